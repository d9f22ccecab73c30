#include "common/base/hint.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool begins(const char *text, const char *word)
{
    return strncmp(text, word, strlen(word)) == 0;
}

void hint_adapt(char *text, size_t size, const char *node)
{
    char *control = strstr(text, "systemctl "), *journal = strstr(text, "journalctl ");
    char *command = control && (!journal || control < journal) ? control : journal;
    const char *pod, *namespace;
    bool restarts;
    int depth = 0;

    if (!command || !(pod = getenv("MHA4RDB_POD")) || !(namespace = getenv("MHA4RDB_NAMESPACE")))
        return;
    /* A pod starts its programs by itself, so where one is not running, its log says why. */
    restarts = begins(command, "systemctl restart") || begins(command, "systemctl reload");
    if (begins(text, "ssh ") || begins(text, "scp "))
        command = text;
    for (const char *at = text; at < command; at++)
        depth += (*at == '(') - (*at == ')');
    snprintf(command, size - (size_t)(command - text), "kubectl -n %s %s %s%s%s", namespace,
             restarts ? "delete pod" : "logs", node[0] ? node : pod,
             command > text && command[-1] == '`' ? "`" : "", depth > 0 ? ")" : "");
}
