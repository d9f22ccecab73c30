/* The epoch record, when its table is not what this cluster wrote.
 *
 * mysqldump --all-databases takes our tables along, and loading such a dump replaces them on every server: by
 * another cluster's records, by old ones of this one, and for a moment by none. That says nothing about what
 * the server holds. So the newest record that was seen counts for as long as the server runs and its log does
 * not go back, and the primary writes it again (worker_upkeep.c). A promotion that comes first removes what
 * is beyond its epoch. */
#include "agent/db/worker/worker.h"

void worker_see_records(struct worker *worker, bool first)
{
    struct worker_records *records = &worker->records;
    struct db_view *view = &worker->view;
    const struct lease *lease = &worker->right.lease;
    bool ahead = view->written_epoch > lease->epoch_seen;

    if (!worker->kind->restore_record)
        return;
    if (first || view->logged < records->logged)
        *records = (struct worker_records){.newest = 0};
    records->logged = view->logged;
    /* A replica may get a record before its agent tells of that epoch; a primary cannot. */
    if (view->written_epoch >= records->newest && !(ahead && records->newest && lease->open_epoch)) {
        if (!ahead) {
            records->newest = view->written_epoch;
            records->older_data = view->older_data;
        }
        records->wrong_since_us = 0;
        return;
    }
    if (!records->wrong_since_us)
        records->wrong_since_us = worker->view_us;
    records->found = view->written_epoch;
    view->written_epoch = records->newest;
    view->older_data = view->older_data || records->older_data;
    view->foreign = false;
}
