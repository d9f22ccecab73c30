#include "client/setup/kind.h"

#include "client/setup/encryption.h"
#include "client/setup/galera/galera.h"
#include "client/setup/mysql/mysql.h"
#include "client/setup/postgres/postgresql.h"
#include "client/setup/queue/queue.h"

const struct setup_kind *setup_kind_of(const struct db_profile *profile)
{
    static const struct setup_kind mysql = {setup_mysql_check,
                                            setup_mysql_plan,
                                            setup_mysql_close,
                                            setup_mysql_release,
                                            setup_mysql_open,
                                            encryption_why_no_ca,
                                            NULL};
    static const struct setup_kind galera = {
        galera_check_host, galera_plan, galera_plan_close, galera_plan_release, galera_plan_open,
        galera_why_no_ca,  NULL};
    static const struct setup_kind postgresql = {
        NULL, postgresql_plan, postgresql_plan_close, postgresql_plan_open, NULL, encryption_why_no_ca, NULL};

    if (profile->queue_only)
        return &setup_queue;
    if (profile->galera)
        return &galera;
    return profile == &db_postgresql ? &postgresql : &mysql;
}
