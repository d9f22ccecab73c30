#include "agent/api/doors.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/asker.h"
#include "agent/api/author.h"
#include "common/base/clock.h"
#include "common/base/log.h"

/* So many refusals are noted in that time; how many more there were is noted after it. */
#define REFUSALS_NOTED 20
#define REFUSALS_US 10000000u
#define WHY_BYTES 512

enum { ADMIN, OPERATE, OBSERVE, REMOTE, COUNT };

struct door {
    struct doors *doors;
    struct control *control; /* NULL: closed */
    enum role role;          /* of REMOTE the most */
    bool remote;
    uint64_t refusals_since_us;
    unsigned refusals;
};

struct doors {
    struct agent *agent;
    doors_handler handler;
    void *context;
    struct door list[COUNT];
};

static bool note_refusal(struct door *door)
{
    uint64_t now_us = clock_now_us();

    if (now_us - door->refusals_since_us > REFUSALS_US) {
        if (door->refusals > REFUSALS_NOTED)
            log_notice("%u more commands were refused in the %u s after the last one logged",
                       door->refusals - REFUSALS_NOTED, REFUSALS_US / 1000000);
        door->refusals_since_us = now_us;
        door->refusals = 0;
    }
    return door->refusals++ < REFUSALS_NOTED;
}

/* What a door believes of whom it lets in: false: `why` says what is wrong. */
static bool meet(const struct door *door, Mha__ControlRequest *asked, enum role *role, char *why)
{
    *role = door->role;
    if (!door->remote) {
        mha__visitor__free_unpacked(asked->visitor, NULL);
        asked->visitor = NULL;
        return true;
    }
    if (!asked->visitor || !role_parse(asked->visitor->role, role)) {
        snprintf(why, WHY_BYTES, "the request names no user; install the same version of all packages");
        return false;
    }
    if (asked->visitor->revoked) {
        snprintf(why, WHY_BYTES,
                 "the key \"%s\" was revoked (gate.conf); ask for a new one, under another name",
                 asked->visitor->name);
        return false;
    }
    if (strcmp(asked->visitor->cluster, door->doors->agent->settings->group.cluster) != 0) {
        snprintf(why, WHY_BYTES,
                 "this is cluster \"%s\", and the key is for \"%s\"; use the one for this cluster",
                 door->doors->agent->settings->group.cluster, asked->visitor->cluster);
        return false;
    }
    if (*role > door->role)
        *role = door->role;
    return true;
}

static void explain(const struct door *door, const Mha__ControlRequest *asked, enum role role, char *why)
{
    enum role own;

    if (door->remote && role_parse(asked->visitor->role, &own) && own >= role_needed(asked))
        snprintf(why, WHY_BYTES,
                 "remote admin access is disabled here; run the command as root on a database host, or set "
                 "remote_admin = true in agent.conf");
    else
        role_explain(asked, role, door->remote, why, WHY_BYTES);
}

static void refuse(const struct doors *doors, const struct asker *asker, char *why, bool denied)
{
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;

    reply.error = why;
    reply.denied = denied;
    asker_reply(doors->agent, asker, &reply);
}

static void on_request(void *context, struct control_request *request, const uint8_t *data, size_t size)
{
    struct door *door = context;
    struct doors *doors = door->doors;
    struct asker asker = {.request = request};
    Mha__ControlRequest *asked = mha__control_request__unpack(NULL, size, data);
    enum role role;
    char why[WHY_BYTES];
    bool met, allowed;

    if (!asked) {
        asker_reply_text(doors->agent, &asker, "the request cannot be read; is the client the same version?",
                         "");
        return;
    }
    met = meet(door, asked, &role, why);
    allowed = met && role >= role_needed(asked);
    if (met && !allowed)
        explain(door, asked, role, why);
    if (role_needed(asked) > ROLE_OBSERVER &&
        !author_sign(doors->agent, request, role, !allowed && !note_refusal(door), asked))
        asker_reply_text(doors->agent, &asker, "the agent is out of memory", "");
    else if (allowed)
        doors->handler(doors->context, request, role, asked);
    else
        refuse(doors, &asker, why, !met);
    mha__control_request__free_unpacked(asked, NULL);
}

static enum error_code open_door(struct doors *doors, unsigned which, const char *path, enum role role,
                                 struct error *err)
{
    struct door *door = &doors->list[which];
    struct event_base *base = doors->agent->base;

    *door = (struct door){.doors = doors, .role = role, .remote = which == REMOTE};
    if (which == OBSERVE)
        return control_new_public(base, path, on_request, door, &door->control, err);
    if (which == REMOTE)
        return control_new_shared(base, path, on_request, door, &door->control, err);
    return control_new(base, path, on_request, door, &door->control, err);
}

enum error_code doors_new(struct agent *agent, doors_handler handler, void *context, struct doors **out,
                          struct error *err)
{
    const struct agent_settings *settings = agent->settings;
    struct doors *doors = calloc(1, sizeof *doors);
    struct error problem;
    enum error_code code;

    if (!doors)
        return error_set(err, ERR_NO_MEMORY, "no memory for the control socket");
    *doors = (struct doors){.agent = agent, .handler = handler, .context = context};
    code = open_door(doors, ADMIN, settings->control_socket, ROLE_ADMIN, err);
    if (code != ERR_OK) {
        free(doors);
        return code;
    }
    if (settings->observe_socket[0] &&
        open_door(doors, OBSERVE, settings->observe_socket, ROLE_OBSERVER, &problem) != ERR_OK)
        log_notice("%s; without it mha4rdb-gate and users outside the group mha4rdb cannot get the status",
                   problem.text);
    if (settings->operate_socket[0] &&
        open_door(doors, OPERATE, settings->operate_socket, ROLE_OPERATOR, &problem) != ERR_OK)
        log_info("%s; without it the group mha4rdb-operator can do nothing", problem.text);
    if (settings->remote_socket[0] &&
        open_door(doors, REMOTE, settings->remote_socket, settings->remote_admin ? ROLE_ADMIN : ROLE_OPERATOR,
                  &problem) != ERR_OK)
        log_info("%s; without it requests from other machines cannot be served", problem.text);
    *out = doors;
    return ERR_OK;
}

void doors_free(struct doors *doors)
{
    if (!doors)
        return;
    for (unsigned i = 0; i < COUNT; i++)
        control_free(doors->list[i].control);
    free(doors);
}
