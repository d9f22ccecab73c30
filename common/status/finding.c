#include "common/status/finding.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/quote.h"
#include "common/base/secret.h"

#define REMEDY_UNPRINTABLE "(not shown, as a name in it cannot be printed: rename that first)"
#define PROBLEM_BYTES 1280
#define FRAME_BYTES 4    /* a finding's tag and length in a message */
#define NOTICE_BYTES 160 /* the finding that ends a shortened list, packed */

/* ---- the table ---- */

enum level { LEVEL_WARNING, LEVEL_FATAL, LEVEL_VARIES };

#define ROW(id, name, subject, level) {name, subject, LEVEL_##level},
static const struct {
    const char *name, *subject;
    enum level level;
} rows[] = {FINDINGS(ROW)};

const char *finding_name(enum finding_id what)
{
    return rows[what].name;
}

const char *finding_subject(enum finding_id what)
{
    return rows[what].subject;
}

bool finding_is(const char *name, enum finding_id what)
{
    return strcmp(name, rows[what].name) == 0;
}

bool finding_concerns_certificate(const char *name)
{
    return finding_is(name, FINDING_CERTIFICATE_EXPIRES) || finding_is(name, FINDING_CERTIFICATE_INVALID) ||
           finding_is(name, FINDING_CERTIFICATE_LACKS_ADDRESS);
}

bool finding_looks_back(const char *name)
{
    return finding_is(name, FINDING_STALLS_RECUR) || finding_is(name, FINDING_REBUILD_FUTILE);
}

/* ---- adding ---- */

static bool grow_list(struct findings *list)
{
    size_t room = list->room ? list->room * 2 : 16;
    Mha__Finding **items = realloc(list->items, room * sizeof *items);

    if (!items)
        return false;
    list->items = items;
    list->room = room;
    return true;
}

/* The copy is one block, with its texts behind it. NULL: no memory. */
static Mha__Finding *copy_finding(Mha__Finding finding)
{
    char **texts[] = {&finding.name, &finding.node, &finding.subject, &finding.problem, &finding.remedy};
    const size_t count = sizeof texts / sizeof texts[0];
    size_t size = sizeof finding;
    Mha__Finding *copy;
    char *next;

    for (size_t i = 0; i < count; i++)
        size += strlen(*texts[i]) + 1;
    copy = malloc(size);
    if (!copy)
        return NULL;
    next = (char *)(copy + 1);
    for (size_t i = 0; i < count; i++) {
        *texts[i] = strcpy(next, *texts[i]);
        next += strlen(next) + 1;
    }
    *copy = finding;
    return copy;
}

static const char *remedy_to_show(const char *remedy)
{
    return strlen(remedy) >= REMEDY_BYTES - 1 ? REMEDY_TOO_LONG
           : quote_can_be_pasted(remedy)      ? remedy
                                              : REMEDY_UNPRINTABLE;
}

void findings_take(struct findings *list, const char *node, const Mha__Finding *finding)
{
    Mha__Finding shown = MHA__FINDING__INIT, *copy = NULL;

    shown.name = finding->name;
    shown.node = finding->node[0] ? finding->node : (char *)node;
    shown.subject = finding->subject;
    shown.problem = finding->problem;
    shown.remedy = (char *)remedy_to_show(finding->remedy);
    shown.fatal = finding->fatal;
    if (list->count < list->room || grow_list(list))
        copy = copy_finding(shown);
    if (!copy) {
        list->incomplete = true;
        return;
    }
    /* A newline in a name would begin what looks like a remedy. */
    text_make_printable(copy->subject, '?');
    text_make_printable(copy->problem, ' ');
    list->items[list->count++] = copy;
}

void finding_add(struct findings *list, const struct finding *found, const char *remedy, const char *problem,
                 ...)
{
    enum level level = rows[found->what].level;
    Mha__Finding finding = MHA__FINDING__INIT;
    char text[PROBLEM_BYTES], reworded[REMEDY_BYTES];
    va_list args;

    assert(level == LEVEL_VARIES || !found->fatal);
    va_start(args, problem);
    vsnprintf(text, sizeof text, problem, args);
    va_end(args);
    secret_hide(text, strlen(text) == sizeof text - 1);
    snprintf(reworded, sizeof reworded, "%s", remedy);
    remedy_reword_in_pod(reworded, sizeof reworded);
    remedy_reword_in_pod(text, sizeof text);
    finding.name = (char *)finding_name(found->what);
    finding.subject = (char *)(found->subject ? found->subject : finding_subject(found->what));
    finding.problem = text;
    finding.remedy = reworded;
    finding.fatal = level == LEVEL_FATAL || found->fatal;
    assert(finding.subject);
    findings_take(list, found->node ? found->node : "", &finding);
}

/* ---- removing ---- */

void findings_remove(struct findings *list, size_t index)
{
    free(list->items[index]);
    list->count--;
    memmove(&list->items[index], &list->items[index + 1], (list->count - index) * sizeof list->items[0]);
}

static size_t packed_bytes(const Mha__Finding *finding)
{
    return mha__finding__get_packed_size(finding) + FRAME_BYTES;
}

static bool is_dropped_first(const Mha__Finding *finding)
{
    return !finding->fatal && !finding_is(finding->name, FINDING_SETTING);
}

void findings_shorten(struct findings *list, size_t count_max, size_t bytes_max)
{
    const Mha__Finding *kept = findings_first_fatal(list);
    size_t bytes = 0, dropped[2] = {0, 0}; /* warnings, fatal ones */

    for (size_t i = 0; i < list->count; i++)
        bytes += packed_bytes(list->items[i]);
    if (list->count <= count_max && bytes <= bytes_max)
        return;
    for (int round = 0; round < 2; round++)
        for (size_t i = list->count;
             i-- > 0 && (list->count >= count_max || bytes + NOTICE_BYTES > bytes_max);)
            if (round == 0 ? is_dropped_first(list->items[i]) : list->items[i] != kept) {
                bytes -= packed_bytes(list->items[i]);
                dropped[list->items[i]->fatal != 0]++;
                findings_remove(list, i);
            }
    finding_add(list, FOUND(FINDING_LIST_INCOMPLETE), NO_REMEDY,
                "there is no room for %zu more (%zu fatal): deal with these findings, and check again",
                dropped[0] + dropped[1], dropped[1]);
}

void findings_free(struct findings *list)
{
    for (size_t i = 0; i < list->count; i++)
        free(list->items[i]);
    free(list->items);
    *list = (struct findings){0};
}

/* ---- questions ---- */

size_t findings_find(const struct findings *list, enum finding_id what)
{
    size_t i = 0;

    while (i < list->count && !finding_is(list->items[i]->name, what))
        i++;
    return i;
}

const Mha__Finding *findings_first_fatal(const struct findings *list)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->items[i]->fatal)
            return list->items[i];
    return NULL;
}

enum error_code findings_require_complete(const struct findings *list, struct error *err)
{
    return list->incomplete ? error_set(err, ERR_NO_MEMORY, "out of memory, so the findings are incomplete")
                            : ERR_OK;
}
