/* mha4rdb-backup-postgresql */
#include "backup/program.h"

int main(int argc, char **argv)
{
    static const struct backup_kind *const kinds[] = {&backup_postgresql, NULL};

    return backup_main(argc, argv, kinds);
}
