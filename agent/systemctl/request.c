#include "agent/systemctl/request.h"

#include <stdio.h>
#include <string.h>

#include "common/base/text.h"

#define LETTERS_AND_DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define ONE_OF(word, ...) find_word(word, (const char *const[]){__VA_ARGS__, NULL})

static const char *find_word(const char *word, const char *const *words)
{
    while (*words && strcmp(*words, word) != 0)
        words++;
    return *words;
}

/* No pattern, path or option gets through. */
static bool take_name(char *out, size_t size, const char *before, const char *name, const char *after)
{
    return name && strspn(name, LETTERS_AND_DIGITS) > 0 && !name[strspn(name, LETTERS_AND_DIGITS "@._-")] &&
           (size_t)snprintf(out, size, "%s%s%s", before, name, after) < size;
}

static bool take_option(const char *word, char **rest, struct systemctl_request *out)
{
    const char *value;

    if (ONE_OF(word, "-s", "--signal"))
        return take_name(out->signal, sizeof out->signal, "--signal=", strtok_r(NULL, " \t", rest), "");
    if ((value = text_after(word, "--signal=")) || (value = text_after(word, "-s")))
        return take_name(out->signal, sizeof out->signal, "--signal=", value, "");
    /* The shorter spelling is the one that every systemd takes. */
    if ((value = text_after(word, "--kill-who=")) || (value = text_after(word, "--kill-whom=")))
        return (out->whom = ONE_OF(SPRINTF("--kill-who=%s", value), "--kill-who=main", "--kill-who=control",
                                   "--kill-who=all")) != NULL;
    if (text_after(word, "--job-mode="))
        return (out->mode = ONE_OF(word, "--job-mode=triggering", "--job-mode=isolate")) != NULL;
    if (strcmp(word, "--no-block") == 0)
        return out->does_not_wait = true;
    return ONE_OF(word, "--no-ask-password", "--quiet", "-q") != NULL;
}

static bool take_word(const char *word, char **rest, struct systemctl_request *out)
{
    if (word[0] == '-')
        return take_option(word, rest, out);
    if (!out->verb)
        return (out->verb = ONE_OF(word, "start", "stop", "kill")) != NULL;
    return !out->unit[0] && take_name(out->unit, sizeof out->unit, "", word,
                                      text_ends_with(word, ".service") ? "" : ".service");
}

bool systemctl_read_request(const char *line, struct systemctl_request *out)
{
    char words[1024], *rest;

    *out = (struct systemctl_request){0};
    if ((size_t)snprintf(words, sizeof words, "%s", line) >= sizeof words)
        return false;
    for (const char *word = strtok_r(words, " \t", &rest); word; word = strtok_r(NULL, " \t", &rest))
        if (!take_word(word, &rest, out))
            return false;
    /* With the other verb, these modes would stop other units. */
    return out->unit[0] &&
           (!out->mode || strcmp(out->verb, strstr(out->mode, "isolate") ? "stop" : "start") == 0);
}

void systemctl_word_request(const struct systemctl_request *request,
                            const char *argv[SYSTEMCTL_ARGUMENTS_MAX])
{
    const char *const words[] = {
        "systemctl",   "--no-ask-password", request->signal[0] ? request->signal : NULL,
        request->whom, request->mode,       request->does_not_wait ? "--no-block" : NULL,
        request->verb, request->unit};
    unsigned count = 0;

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (words[i])
            argv[count++] = words[i];
    argv[count] = NULL;
}

/* `paths` has blanks between them. One must be `end`, or unless `whole`, end with it. */
static bool has_path(const char *paths, const char *end, bool whole)
{
    for (const char *at = paths; (at = strstr(at, end)); at++)
        if ((!whole || at == paths || at[-1] == ' ') && strchr(" \n", at[strlen(end)]))
            return true;
    return false;
}

bool systemctl_is_allowed(const struct systemctl_request *request, const char *drop_ins)
{
    if (strcmp(request->unit, "mha4rdb-mariadb-follow.service") == 0)
        return strcmp(request->verb, "kill") != 0;
    /* A host may have several PostgreSQL servers. Only the agent's has the generator's drop-in. */
    return ONE_OF(request->unit, "mariadb.service", "mysql.service", "mysqld.service",
                  "mha4rdb-opengauss.service", "mha4rdb-opengauss-promote.service") ||
           has_path(drop_ins, SPRINTF("/run/systemd/generator/%s.d/50-mha4rdb.conf", request->unit), true) ||
           has_path(drop_ins, ".service.d/" SYSTEMCTL_ALLOWING_DROP_IN, false);
}
