/* Which certificates Galera uses. */
#include <string.h>

#include "client/setup/galera/galera.h"
#include "common/base/edit.h"

const char *galera_why_no_ca(const struct setup_spec *spec)
{
    if (!spec->galera.created)
        return "a Galera cluster that is taken over keeps its own certificates";
    return spec->galera.encrypted ? NULL : "this cluster does not encrypt Galera's traffic";
}

static void set_provider_option(struct text *options, const char *name, const char *value)
{
    char all[4096];
    const char *at =
        option_get(options->data, "wsrep_provider_options", all, sizeof all) ? strstr(all, name) : NULL;

    if (at)
        option_set(options, "wsrep_provider_options",
                   SPRINTF("%.*s%s=%s%s", (int)(at - all), all, name, value, at + strcspn(at, ";\"")));
}

/* The group also trusts garbd's certificate, by socket.ssl_ca. Whole copies do not. */
void galera_render_certificate(const struct tls_paths *paths, const char *ca_file, struct text *options)
{
    set_provider_option(options, "socket.ssl_cert", paths->certificate);
    set_provider_option(options, "socket.ssl_key", paths->key);
    option_set(options, "tca", ca_file);
    option_set(options, "tcert", paths->certificate);
    option_set(options, "tkey", paths->key);
}
