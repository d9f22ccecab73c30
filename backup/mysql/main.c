/* mha4rdb-backup */
#include "backup/program.h"

int main(int argc, char **argv)
{
    static const struct backup_kind *const kinds[] = {&backup_mariadb, &backup_mysql, &backup_galera, NULL};

    return backup_main(argc, argv, kinds);
}
