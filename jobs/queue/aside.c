#include "jobs/queue/aside.h"

#include <sys/param.h>

#include "jobs/queue/internal.h"

static uint64_t room_left(uint64_t used, uint64_t most)
{
    return most - MIN(used, most);
}

void queue_run_trial(struct queue *trial, const struct queue *real, const Mha__JobCommand *command)
{
    if (TAILQ_EMPTY(&trial->sessions)) {
        session_new(trial, 0, 0, ++trial->last_number);
        trial->tube_count = real->tube_count;
    }
    trial->jobs_max = room_left(real->job_count, real->jobs_max);
    trial->bytes_max = room_left(real->body_bytes + QUEUE_BODY_BYTES_MAX, real->bytes_max);
    client_run_command(trial, client_find_or_new(trial, TAILQ_FIRST(&trial->sessions), 0), command);
    tubes_settle(trial);
}

struct queue *queue_new_preview(const struct queue *real)
{
    struct queue *preview = queue_new(queue_say_nothing, NULL);

    preview->board->last_result = real->board->last_result;
    for (size_t i = 0; i < real->board->n_schedules; i++)
        OWNED_ADD(preview->board, schedules, owned_copy(real->board->schedules[i]));
    for (const struct session *session = TAILQ_FIRST(&real->sessions); session;
         session = TAILQ_NEXT(session, entry))
        session_new(preview, session->host, session->nonce, session->number)->sequence = session->sequence;
    return preview;
}

/* The log also has entries that a host has repeated. */
static bool take_turn(struct queue *preview, const Mha__JobEntry *entry)
{
    struct session *session = session_of(preview, entry->host) ?: session_new(preview, entry->host, 0, 0);

    if (entry->session > session->number) {
        session->number = entry->session;
        session->sequence = 0;
    }
    if (entry->session != session->number || entry->sequence != session->sequence + 1)
        return false;
    session->sequence++;
    return true;
}

void queue_preview(struct queue *preview, const void *data, size_t size)
{
    Mha__JobEntry *entry = mha__job_entry__unpack(NULL, size, data);
    size_t count = entry && take_turn(preview, entry) ? entry->n_commands : 0;

    for (size_t i = 0; i < count; i++) {
        const Mha__JobCommand *command = entry->commands[i];

        preview->wall_ms = entry->wall_ms;
        if (command->request && !command->step && command->request->action >= MHA__JOBS_ACTION__JOBS_SET &&
            !queue_command_is_newer(command))
            request_run(preview, NULL, command);
    }
    owned_free(entry);
}
