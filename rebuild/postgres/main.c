/* mha4rdb-rebuild-postgresql */
#include "rebuild/program.h"

int main(int argc, char **argv)
{
    static const struct rebuild_kind *const kinds[] = {&rebuild_postgresql, NULL};

    return rebuild_main(argc, argv, kinds);
}
