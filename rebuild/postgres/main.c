/* mha4rdb-rebuild-postgresql */
#include <string.h>

#include "rebuild/program.h"
#include "rebuild/reader.h"

int main(int argc, char **argv)
{
    static const struct rebuild_kind *const kinds[] = {&rebuild_postgresql, NULL};

    if (argc > 1 && strcmp(argv[1], "verify") == 0)
        return reader_main(argc, argv, &reader_postgresql);
    return rebuild_main(argc, argv, kinds);
}
