/* Messages that were written for hosts, put in the words of Kubernetes. */
#include <stdlib.h>
#include <string.h>

#include "common/base/remedy.h"
#include "common/base/text.h"

#define DEPTH_MAX 8
#define MEMBERS "the operator manages the members"
#define IMAGE "name an image that has it in spec.image"
#define LOG "see kubectl logs for that pod"

/* In order: the first that fits a clause counts. A leading space keeps a file's name apart from its path. */
static const struct rewording {
    const char *on_host, *in_pod;
    bool whole; /* nothing of that clause holds in a pod */
} rewordings[] = {
    {"and in my.cnf: ", "and in spec.settings, unless that refuses it: ", false},
    {" my.cnf", " spec.settings", false},
    {"in postgresql.conf", "in spec.settings", false},
    {"restart this server", "delete its pod", false},
    {"mha4rdb data_dir", "volume", false},
    {"in that database on the primary, if all hosts",
     "in that database, with mhactl sql DATABASE, if all pods", false},
    {"give them the same glibc or ICU", "set spec.image to an exact version", false},
    {"replication_tls = true", "set spec.tls.enabled, or remove what demands TLS", true},
    {" password_file", "the passwords must be those in the cluster's Secret", true},
    {" replication_password_file", "the passwords must be those in the cluster's Secret", true},
    {"in pg_hba.conf", "delete the pod, to have its access rules written again", true},
    {"mhactl key ", "delete the pods that have another key than the cluster's Secret", true},
    {"mhactl member add", MEMBERS, true},
    {"mhactl member remove", MEMBERS, true},
    {"mhactl member replace", MEMBERS, true},
    {"mhactl join", MEMBERS, true},
    {"mhactl leave", MEMBERS, true},
    {"make `nodes` the same", MEMBERS, true},
    {"arbiters; make them the same", "arbiters; " MEMBERS, false},
    {"address in `nodes`", "check the pods' network and its policies", true},
    {"`nodes`", "members", false},
    {"mhactl setup --from", "create a new cluster with spec.restore", true},
    {"apt install", IMAGE, true},
    {"dnf install", IMAGE, true},
    {"dpkg-reconfigure", IMAGE, true},
    {"install its package", IMAGE, true},
    {"install it from", IMAGE, true},
    {"install the version", "set spec.programsImage", true},
    {"clone_dir in backup.conf", "raise spec.storage.size", true},
    {"server_programs in backup.conf", IMAGE, true},
    {" backup.conf", " spec.backup", false},
    {" agent.conf", "the operator writes the agent's settings", true},
    {"systemctl ", LOG, true},
    {"journalctl ", LOG, true},
};

/* The length of what separates two clauses there; 0: nothing does. Three spaces lead to a remedy's note. */
static size_t separator_at(const char *text)
{
    return (text[0] == ';' || text[0] == '.') && text[1] == ' ' && text[2] != ' ' ? 2 : 0;
}

static size_t find_clause_start(const char *text, size_t at)
{
    size_t starts[DEPTH_MAX] = {0};
    unsigned depth = 0;

    for (size_t i = 0; i < at; i++) {
        size_t skipped = strncmp(text + i, ", or ", 5) == 0 ? 5 : separator_at(text + i);

        if (text[i] == '(' && depth + 1 < DEPTH_MAX)
            starts[++depth] = i + 1;
        else if (text[i] == ')' && depth)
            depth--;
        else if (skipped)
            starts[depth] = i + skipped;
    }
    return starts[depth];
}

static size_t find_clause_end(const char *text, size_t at)
{
    for (unsigned depth = 0; text[at]; at++) {
        if (!depth && (text[at] == ')' || separator_at(text + at) || strcmp(text + at, ".") == 0))
            break;
        depth += (unsigned)((text[at] == '(') - (text[at] == ')'));
    }
    return at;
}

/* Returns where the rest goes on. */
static size_t splice_text(char *text, size_t size, size_t start, size_t end, const char *new)
{
    const char *rest = SPRINTF("%s", text + end);
    size_t next;

    text[start] = '\0';
    text_append(text, size, "%s", new);
    next = strlen(text);
    text_append(text, size, "%s", rest);
    return next;
}

static void apply_rewording(const struct rewording *row, char *text, size_t size)
{
    size_t next = 0;

    for (const char *found; (found = strstr(text + next, row->on_host));) {
        size_t start = (size_t)(found - text), end = start + strlen(row->on_host);

        if (row->whole) {
            start = find_clause_start(text, start);
            end = find_clause_end(text, end);
        }
        if (row->whole && start >= 5 && strncmp(text + start - 5, ", or ", 5) == 0) /* it may be no choice */
            next = splice_text(text, size, start - 5, end, SPRINTF("; %s", row->in_pod));
        else
            next = splice_text(text, size, start, end, row->in_pod);
    }
}

static void name_plugin(const char *cluster, const char *namespace, char *text, size_t size)
{
    static const char program[] = "mhactl ";
    size_t next = 0;

    for (const char *found; (found = strstr(text + next, program));) {
        const char *verb = found + strlen(program);
        int length = (int)strspn(verb, "abcdefghijklmnopqrstuvwxyz");

        next = (size_t)(verb + length - text);
        if (length && (found == text || strchr(" `(", found[-1])))
            next = splice_text(text, size, (size_t)(found - text), next,
                               SPRINTF("kubectl mha4rdb %.*s %s -n %s", length, verb, cluster, namespace));
    }
}

void remedy_reword(const char *cluster, const char *namespace, char *text, size_t size)
{
    for (size_t i = 0; i < sizeof rewordings / sizeof rewordings[0]; i++)
        apply_rewording(&rewordings[i], text, size);
    name_plugin(cluster, namespace, text, size);
}

void remedy_reword_in_pod(char *text, size_t size)
{
    const char *cluster = getenv("MHA4RDB_CLUSTER"), *namespace = getenv("MHA4RDB_NAMESPACE");

    if (cluster && namespace && remedy_is_for_pod())
        remedy_reword(cluster, namespace, text, size);
}
