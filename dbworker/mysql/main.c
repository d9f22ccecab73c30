/* mha4rdb-dbworker */
#include "dbworker/program.h"

int main(int argc, char **argv)
{
    static const struct dbworker_adapter adapters[] = {{"mariadb", &adapter_mariadb},
                                                       {"galera", &adapter_galera},
                                                       {"mysql", &adapter_mysql},
                                                       {"none", &adapter_queue},
                                                       {0}};

    return dbworker_main(argc, argv, adapters);
}
