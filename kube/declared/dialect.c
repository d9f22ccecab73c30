#include "kube/declared/dialect.h"

#include <string.h>

#include "kube/api/object.h"
#include "kube/pod/configure.h"

const struct dialect *dialect_of(const struct db_profile *engine)
{
    static const struct dialect *const dialects[] = {[CATALOGUE_MARIADB] = &dialect_mariadb,
                                                     [CATALOGUE_MYSQL] = &dialect_mysql,
                                                     [CATALOGUE_POSTGRESQL] = &dialect_postgresql};

    return dialects[engine->catalogue];
}

void dialect_add(const struct dialect *dialect, const char *statement, const json_t *item, struct text *out)
{
    for (const char *at = statement; *at; at++) {
        char field[16];

        if (!strchr("?^", *at) || sscanf(at + 1, "{%15[a-z]", field) != 1) {
            text_add_bytes(out, at, 1);
            continue;
        }
        quote_add(out, *at == '?' ? dialect->string : dialect->name, object_text(item, field));
        at = strchr(at, '}');
    }
}

void dialect_begin(const struct db_profile *engine, struct text *out)
{
    configure_session(engine, out);
    text_add(out, "%s", dialect_of(engine)->session);
}
