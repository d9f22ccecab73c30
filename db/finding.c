#include "db/finding.h"

#include <stddef.h>

#define FINDING_TEXTS(id, name, subject) {name, subject},
static const struct {
    const char *name, *subject;
} texts[] = {FINDINGS(FINDING_TEXTS)};

const char *finding_name(enum finding what)
{
    return texts[what].name;
}

const char *finding_subject(enum finding what)
{
    return texts[what].subject;
}
