#include "agent/api/access/audit.h"

#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/text.h"

void audit_reason(const char *reason, char *text, size_t size)
{
    size_t kept = size - sizeof "...";

    if ((size_t)snprintf(text, size, "%s", reason) >= size) {
        while (kept > 0 && ((unsigned char)text[kept] & 0xc0) == 0x80)
            kept--;
        strcpy(text + kept, "...");
    }
    text_make_printable(text, '?');
}

void audit_name(long uid, const char *known, const char *claimed, char name[AUDIT_NAME_BYTES])
{
    if (uid == 0 && claimed[0])
        snprintf(name, AUDIT_NAME_BYTES, "%s", claimed);
    else if (known[0])
        snprintf(name, AUDIT_NAME_BYTES, "%s", known);
    else if (claimed[0])
        snprintf(name, AUDIT_NAME_BYTES, "uid %ld, \"%.24s\"", uid, claimed);
    else
        snprintf(name, AUDIT_NAME_BYTES, "uid %ld", uid);
    text_make_printable(name, '?');
}

/* From the local list only: a directory service may take its time, and the agent has none. */
static void find_user(long uid, char name[AUDIT_NAME_BYTES])
{
    FILE *users = fopen("/etc/passwd", "re");
    const struct passwd *user;

    name[0] = '\0';
    while (users && (user = fgetpwent(users)))
        if ((long)user->pw_uid == uid) {
            snprintf(name, AUDIT_NAME_BYTES, "%s", user->pw_name);
            break;
        }
    if (users)
        fclose(users);
}

static bool set_author(Mha__ControlRequest *asked, const char *by)
{
    char *copy = strdup(by);

    if (!copy)
        return false;
    if (asked->by != protobuf_c_empty_string)
        free(asked->by);
    asked->by = copy;
    return true;
}

bool audit_sign(const struct agent *agent, struct control_request *request, enum role role, const char *what,
                Mha__ControlRequest *asked)
{
    const Mha__Visitor *visitor = asked->visitor;
    long uid = (long)(int)control_request_uid(request);
    char who[CLUSTER_BY_BYTES], by[CLUSTER_BY_BYTES], how[64], note[512];

    if (visitor) {
        snprintf(who, sizeof who, "%.40s@%.45s", visitor->name, visitor->address);
        snprintf(how, sizeof how, "%s, by key", role_name(role));
    } else {
        char known[AUDIT_NAME_BYTES], name[AUDIT_NAME_BYTES];
        find_user(uid, known);
        audit_name(uid, known, asked->by, name);
        snprintf(who, sizeof who, "%s@%.*s", name, (int)(sizeof who - sizeof name - 2),
                 agent->settings->group.node);
        snprintf(how, sizeof how, "%s, uid %ld", role_name(role), uid);
    }
    text_make_printable(who, '?');
    snprintf(by, sizeof by, "%s", who);
    if (asked->reason[0] && strlen(who) + sizeof " (...)" <= sizeof by) {
        char reason[CLUSTER_BY_BYTES];
        audit_reason(asked->reason, reason, sizeof by - strlen(who) - strlen(" ()"));
        text_append(by, sizeof by, " (%s)", reason);
    }
    if (what) {
        log_notice("%s (%s) asks for %s%s%s", who, how, what, asked->reason[0] ? "; reason: " : "",
                   asked->reason);
        snprintf(note, sizeof note, "%s, asked for by %s", what, who);
        if (!control_request_set_note(request, note))
            return false;
    }
    return set_author(asked, by);
}
