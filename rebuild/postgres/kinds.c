#include "rebuild/postgres/rebuild.h"

const struct rebuild_kind rebuild_postgresql = {
    .name = "postgresql",
    .positions = POSITION_TIMELINE,
    .open = pg_query_open,
    .free = pg_query_free,
    .connect_own = pg_query_connect_own,
    .start_failure = pg_start_failure,
    .connect_other = pg_query_connect_other,
    .is_connected = pg_query_is_connected,
    .close = pg_query_close,
    .position = pg_query_position,
    .own_part = pg_compare_own_part,
    .quiet = pg_compare_quiet,
    .narrow = pg_compare_narrow,
    .check_donor = pg_compare_donor,
    .check_foreign = pg_compare_foreign,
    .find_errant = save_rows_find,
    .write_errant = save_rows_write,
    .explain_errant = save_rows_explain,
    .copy = copy_postgresql,
};
