#include "common/base/remedy.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/base/text.h"

static const char *const kubectl_verbs[] = {
    [REMEDY_READ_LOG] = "logs", [REMEDY_RESTART_SERVICE] = "delete pod"};

bool remedy_is_for_pod(void)
{
    return getenv("MHA4RDB_POD") && getenv("MHA4RDB_NAMESPACE");
}

const char *remedy_render(const struct remedy *remedy, char text[REMEDY_BYTES])
{
    const char *pod = getenv("MHA4RDB_POD"), *namespace = getenv("MHA4RDB_NAMESPACE");

    if (pod && namespace)
        snprintf(text, REMEDY_BYTES, "kubectl -n %s %s %s", namespace, kubectl_verbs[remedy->kind],
                 remedy->node ? remedy->node : pod);
    else
        snprintf(text, REMEDY_BYTES, "%s", remedy->on_host);
    if (remedy->condition)
        text_append(text, REMEDY_BYTES, "   (%s)", remedy->condition);
    return text;
}
