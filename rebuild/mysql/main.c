/* mha4rdb-rebuild */
#include <string.h>

#include "rebuild/program.h"
#include "rebuild/reader.h"

int main(int argc, char **argv)
{
    static const struct rebuild_kind *const kinds[] = {&rebuild_mariadb, &rebuild_mysql, NULL};

    if (argc > 1 && strcmp(argv[1], "verify") == 0)
        return reader_main(argc, argv, &reader_mysql);
    return rebuild_main(argc, argv, kinds);
}
