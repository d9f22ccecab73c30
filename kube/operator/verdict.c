#include "kube/operator/verdict.h"

#include <stdio.h>

struct verdict verdict_of(const char *status, const char *reason, const char *message)
{
    struct verdict verdict = {.status = status, .reason = reason};

    snprintf(verdict.message, sizeof verdict.message, "%s", message);
    return verdict;
}

struct verdict verdict_for_user(const char *reason, const char *message)
{
    struct verdict verdict = verdict_of("False", reason, message);

    verdict.needs_user = true;
    return verdict;
}
