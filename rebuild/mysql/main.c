/* mha4rdb-rebuild */
#include "rebuild/program.h"

int main(int argc, char **argv)
{
    static const struct rebuild_kind *const kinds[] = {&rebuild_mariadb, &rebuild_mysql, NULL};

    return rebuild_main(argc, argv, kinds);
}
