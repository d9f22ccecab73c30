/* Which of the primary's settings a joining host gets, and how they are written. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/setup/carry/carry.h"
#include "client/setup/postgres/postgresql.h"
#include "common/base/edit.h"
#include "common/base/quote.h"

#define VALUE_BYTES 4096
#define SHOWN_MAX 60
#define MB (UINT64_C(1) << 20)

struct setting {
    const char *name, *value;
    char own[VALUE_BYTES]; /* this host's value */
    bool known;            /* ... if it has one */
    bool chosen;           /* the primary's is not its default */
    bool earlier;          /* this host's value may be from the file that is now written again */
};

static const char *name_of(const struct word *word)
{
    size_t length = strlen(CONFIGURATION_DEFAULT);

    return word->key + (strncmp(word->key, CONFIGURATION_DEFAULT, length) == 0 ? length : 0);
}

static bool find_own_value(const struct carry_host *host, const char *prefix, const char *name, char *value,
                           size_t size)
{
    char key[160];
    size_t length = (size_t)snprintf(key, sizeof key, "%s%.140s\t", prefix, name);

    for (const char *line = host->variables; line; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncasecmp(line, key, length) == 0) {
            snprintf(value, size, "%.*s", (int)strcspn(line + length, "\n"), line + length);
            return true;
        }
    }
    return false;
}

/* ---- writing ---- */

static void add_item(struct text *list, const char *item)
{
    text_add(list, "%s%s", list->size ? ", " : "", item);
}

static bool is_short_and_plain(const char *value)
{
    size_t length = 0;

    while (value[length] >= ' ' && value[length] <= '~')
        length++;
    return !value[length] && length <= SHOWN_MAX;
}

static void announce_setting(const struct carry_host *host, const char *name, const char *value,
                             struct carry *out)
{
    add_item(&out->carried, name);
    if (!catalogue_may_be_secret(host->server, name, value) && is_short_and_plain(value))
        text_add(&out->carried, !value[0] || strpbrk(value, ", ") ? "='%s'" : "=%s", value);
}

/* "loose_" lets another version of the server start without knowing the option. */
static void write_setting(const struct carry_host *host, const struct setting *setting, const char *value,
                          struct carry *out)
{
    bool postgresql = host->server == CATALOGUE_POSTGRESQL;
    const char *name = setting->name;
    char ignored[1];
    bool secret = catalogue_may_be_secret(host->server, name, value);
    struct text *file = secret && !postgresql ? &out->hidden : &out->file;

    text_add(file, "%s%s = ", postgresql ? "" : "loose_", catalogue_option(host->server, name));
    quote_add(file, postgresql ? QUOTE_PG_SETTING : QUOTE_MYSQL_OPTION, value);
    text_add(file, "\n");
    text_add(&out->variables, "%s\t%.*s\n", name, (int)strcspn(value, "\n"), value);
    if (find_own_value(host, "auto ", name, ignored, sizeof ignored))
        text_add(&out->resets, postgresql ? "ALTER SYSTEM RESET %s;\n" : "RESET PERSIST IF EXISTS %s;\n",
                 postgresql ? QUOTED(PG_NAME, name) : QUOTED(MYSQL_NAME, name));
    out->secret |= secret && postgresql;
    announce_setting(host, name, value, out);
}

/* ---- each kind of setting ---- */

static bool differs_from_own(const struct setting *setting, const char *value)
{
    return !setting->known || strcmp(setting->own, value) != 0;
}

static void carry_value(const struct carry_host *host, const struct setting *setting, const char *value,
                        struct carry *out)
{
    char ignored[1];
    /* Even an equal value must move into the file, where carry_plan turns archiving off for a while. */
    bool in_the_way = strcmp(setting->name, "archive_mode") == 0 &&
                      find_own_value(host, "auto ", setting->name, ignored, sizeof ignored);

    if (setting->earlier || in_the_way || differs_from_own(setting, value))
        write_setting(host, setting, value, out);
}

/* PostgreSQL's "128MB", or MySQL's bytes; 0: neither. */
static uint64_t parse_megabytes(const char *value)
{
    static const char units[] = "kMGT";
    char *end;
    uint64_t number = strtoull(value, &end, 10);
    const char *unit = *end ? strchr(units, *end) : NULL;

    return value[0] == '-' ? 0 : (unit ? number << 10 * (unit - units + 1) : number) / MB;
}

/* A larger size that was chosen for this host stays. Hosts of one type differ by a few per cent. */
static void carry_memory(const struct carry_host *host, const struct setting *setting, uint64_t primary_mb,
                         struct carry *out)
{
    uint64_t wanted_mb = parse_megabytes(setting->value);
    bool smaller = wanted_mb && host->memory_mb && host->memory_mb < primary_mb / 10 * 9;
    char value[32];

    if (smaller)
        wanted_mb = (wanted_mb * host->memory_mb + primary_mb - 1) / primary_mb;
    if (setting->known && !setting->earlier && parse_megabytes(setting->own) >= wanted_mb) {
        if (differs_from_own(setting, setting->value))
            add_item(&out->left, setting->name);
        return;
    }
    snprintf(value, sizeof value, "%" PRIu64 "%s", wanted_mb,
             host->server == CATALOGUE_POSTGRESQL ? "MB" : "M");
    write_setting(host, setting, smaller ? value : setting->value, out);
    if (smaller)
        add_item(&out->scaled, setting->name);
}

/* Our own file adds the guard, and a plugin must not be loaded twice. */
static void carry_libraries(const struct carry_host *host, const struct setting *setting, struct carry *out)
{
    bool postgresql = host->server == CATALOGUE_POSTGRESQL;
    const char *separator = postgresql ? "," : ";";
    char list[VALUE_BYTES], kept[VALUE_BYTES] = "", *rest;

    snprintf(list, sizeof list, "%s", setting->value);
    for (char *one = strtok_r(list, separator, &rest); one; one = strtok_r(NULL, separator, &rest)) {
        if (postgresql ? strstr(one, POSTGRESQL_GUARD) != NULL
                       : strstr(setting->own, one) && !strstr(host->earlier, one))
            continue;
        text_append(kept, sizeof kept, "%s%s", kept[0] ? separator : "", one);
        text_add(&out->libraries, "%s,", one);
    }
    if (postgresql || kept[0])
        carry_value(host, setting, kept, out);
}

/* The server must start with its own WAL segments, which may be larger, before it gets the primary's data. */
static bool is_below_two_segments(const struct carry_host *host, const struct setting *setting)
{
    char segment[32];

    return (strcmp(setting->name, "min_wal_size") == 0 || strcmp(setting->name, "max_wal_size") == 0) &&
           find_own_value(host, "", "wal_segment_size", segment, sizeof segment) &&
           parse_megabytes(setting->value) < 2 * parse_megabytes(segment);
}

static enum error_code carry_setting(const struct carry_host *host, const struct setting *setting,
                                     uint64_t primary_mb, struct carry *out, struct error *err)
{
    const char *name = setting->name, *value = setting->value;
    char ignored[SETUP_PATH_BYTES];

    switch (catalogue_carry(host->server, name, value)) {
    case CARRY_NEVER:
        break;
    case CARRY_HOST:
        if (differs_from_own(setting, value) && (setting->known || setting->chosen) &&
            !strstr(value, FILES_CONFIGURATION))
            add_item(&out->left, name);
        break;
    case CARRY_MEMORY:
        carry_memory(host, setting, primary_mb, out);
        break;
    case CARRY_LIBRARIES:
        carry_libraries(host, setting, out);
        break;
    case CARRY_LOCALE:
        text_add(&out->locales, "%s,", value);
        carry_value(host, setting, value, out);
        break;
    case CARRY_FIXED:
        if (setting->known && differs_from_own(setting, value))
            return error_set(
                err, ERR_REFUSED,
                "%s is %lu on the primary and %.20s here, and is fixed when a data directory is "
                "created: put the primary's value into this server's option file, and initialise it again",
                name, strtoul(value, NULL, 10), setting->own);
        carry_value(host, setting, value, out);
        break;
    case CARRY_VALUE:
        if (is_below_two_segments(host, setting))
            add_item(&out->left, name);
        else if (!option_get(host->ours, name, ignored, sizeof ignored))
            carry_value(host, setting, value, out);
        else if (differs_from_own(setting, value) &&
                 (catalogue_classes(host->server, name) & CATALOGUE_EQUAL))
            announce_setting(host, name, value, out);
        break;
    }
    return ERR_OK;
}

/* ---- all of them ---- */

enum error_code carry_decide(const struct words *primary, const struct carry_host *host, struct carry *out,
                             struct error *err)
{
    const char *locales = words_find(primary, CONFIGURATION_LOCALES);

    text_add(&out->locales, "%s,", locales ? locales : "");
    for (unsigned i = 0; i < primary->count; i++) {
        const struct word *word = &primary->list[i];
        struct setting setting = {.name = name_of(word), .value = word->value ? word->value : ""};
        char earlier[VALUE_BYTES];

        setting.chosen = setting.name == word->key;
        setting.known = find_own_value(host, "", setting.name, setting.own, sizeof setting.own);
        setting.earlier =
            option_get(host->earlier, catalogue_option(host->server, setting.name), earlier, sizeof earlier);
        if (!setting.known && !setting.chosen && host->variables[0]) /* this version lacks it */
            continue;
        if (host->galera && strncmp(setting.name, "auto_increment_", 15) == 0) /* they follow the view */
            continue;
        TRY(carry_setting(host, &setting, words_number(primary, CONFIGURATION_MEMORY), out, err));
    }
    if (out->file.failed || out->hidden.failed || out->variables.failed || out->resets.failed ||
        out->carried.failed || out->libraries.failed || out->locales.failed)
        return error_set(err, ERR_NO_MEMORY, "no memory for the primary's settings");
    return ERR_OK;
}

void carry_free(struct carry *carry)
{
    struct text *all[] = {&carry->file,   &carry->hidden, &carry->variables, &carry->resets, &carry->carried,
                          &carry->scaled, &carry->left,   &carry->libraries, &carry->locales};

    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        text_free(all[i]);
}

void carry_render_options(const struct setup_spec *spec, struct text *options)
{
    struct words primary = {0};
    bool read = spec->configuration && words_read(&primary, spec->configuration);

    for (unsigned i = 0; read && i < primary.count; i++) {
        const char *name = name_of(&primary.list[i]), *value = primary.list[i].value;
        /* All of these are numbers, ON or OFF. */
        if (value && value[0] && !value[strspn(value, "0123456789ONF")] &&
            catalogue_carry(spec->server->catalogue, name, value) == CARRY_VALUE)
            option_set(options, name, value);
    }
    words_free(&primary);
}

unsigned carry_port(const struct setup_spec *spec, const struct setup_host *host)
{
    struct words primary = {0};
    uint64_t port = 0;

    if (spec->configuration && words_read(&primary, spec->configuration))
        port = words_number(&primary, words_find(&primary, "port") ? "port" : CONFIGURATION_DEFAULT "port");
    words_free(&primary);
    return port > 0 && port <= 65535 ? (unsigned)port : host->port;
}
