/* mha4rdb-dbworker-postgresql */
#include "dbworker/program.h"

int main(int argc, char **argv)
{
    static const struct dbworker_adapter adapters[] = {{"postgresql", &adapter_postgresql},
                                                       {"opengauss", &adapter_gauss},
                                                       {"vastbase", &adapter_gauss},
                                                       {0}};

    return dbworker_main(argc, argv, adapters);
}
