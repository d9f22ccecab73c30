/* kind_that_waits.h - for tests of the policy, which tell servers apart only by how their commits wait. */
#ifndef MHA_TESTS_KIND_THAT_WAITS_H
#define MHA_TESTS_KIND_THAT_WAITS_H

#include "db/kind.h"

static inline const struct db_kind *db_kind_that_waits(enum db_waits waits)
{
    return db_kind_find(waits == DB_WAITS_ONE ? "mariadb" : waits == DB_WAITS_COUNT ? "mysql" : "postgresql");
}

#endif
