#include "kube/declared/dialect.h"

#include "kube/pod/configure.h"

const struct dialect *dialect_of(const struct db_profile *engine)
{
    static const struct dialect *const dialects[] = {[CATALOGUE_MARIADB] = &dialect_mariadb,
                                                     [CATALOGUE_MYSQL] = &dialect_mysql,
                                                     [CATALOGUE_POSTGRESQL] = &dialect_postgresql};

    return dialects[engine->catalogue];
}

void dialect_begin(const struct db_profile *engine, struct text *out)
{
    configure_session(engine, out);
    text_add(out, "%s", dialect_of(engine)->session);
}
