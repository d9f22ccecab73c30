/* Members that do not respond, and why: keys and connections. */
#include <stdio.h>

#include "agent/api/compare/compare_parts.h"

#include "common/base/quote.h"

static const char *program_of(const struct compare_node *node)
{
    return node->arbiter ? "mha4rdb-arbiter" : "mha4rdb-agent";
}

/* How many have the key of the one that was asked, itself among them, and how many another one. */
struct keys {
    const struct compare_node *self,
        *other; /* `other`: one with another key, a data node where there is one */
    unsigned same, others;
};

static struct keys count_keys(const struct compare_input *input)
{
    struct keys keys = {0};

    for (unsigned i = 0; i < input->count; i++) {
        const struct compare_node *node = &input->nodes[i];
        if (node->self)
            keys.self = node;
        keys.same += node->reply != NULL;
        if (node->reply || !node->other_key)
            continue;
        keys.others++;
        if (!keys.other || keys.other->arbiter)
            keys.other = node;
    }
    return keys;
}

/* The one that was asked is the odd one: its key is to be replaced, and no other. */
static bool has_odd_key(const struct compare_input *input, const struct keys *keys)
{
    return keys->self && keys->others * 2 > input->count;
}

static void report_own_key(const struct compare_input *input, const struct keys *keys, struct findings *out)
{
    char remedy[REMEDY_BYTES];

    snprintf(remedy, sizeof remedy, "scp %s:%s %s && systemctl restart %s", keys->other->name,
             PASTED(SHELL, input->key_file), PASTED(SHELL, input->key_file), program_of(keys->self));
    finding_add(
        out, FOUND(FINDING_OWN_KEY, .node = keys->self->name),
        REMEDY(REMEDY_RESTART_SERVICE, remedy, keys->self->name),
        "it has another key than %u of the %u members: it cannot take part, and they were not checked",
        keys->others, input->count);
}

static void report_other_key(const struct compare_input *input, const struct keys *keys,
                             const struct compare_node *node, struct findings *out)
{
    bool ours_is_right = keys->same * 2 > input->count;
    char remedy[REMEDY_BYTES];

    if (ours_is_right && node->arbiter)
        snprintf(remedy, sizeof remedy,
                 "mhactl key arbiter | ssh %s dd status=none of=%s && ssh %s systemctl restart %s",
                 node->name, PASTED(SHELL, PASTED(SHELL, input->key_file)) /* two shells read it */,
                 node->name, program_of(node));
    else if (ours_is_right)
        snprintf(remedy, sizeof remedy, "scp %s %s:%s && ssh %s systemctl restart %s",
                 PASTED(SHELL, input->key_file), node->name, PASTED(SHELL, input->key_file), node->name,
                 program_of(node));
    else
        snprintf(
            remedy, sizeof remedy,
            "sha256sum %s   (on every database host: where it differs from the majority, copy their file and "
            "restart the agent; `mhactl key arbiter` prints the arbiter's)",
            PASTED(SHELL, input->key_file));
    finding_add(out, FOUND(FINDING_OTHER_KEY, .node = node->name),
                ours_is_right ? REMEDY(REMEDY_RESTART_SERVICE, remedy, node->name) : remedy,
                "it does not respond and was not checked: %s", node->trouble);
}

static void report_silence(const struct compare_node *node, struct findings *out)
{
    char remedy[REMEDY_BYTES];

    snprintf(remedy, sizeof remedy, "ssh %s systemctl start %s   (and systemctl status %s there%s)",
             node->name, program_of(node), program_of(node),
             node->connected ? "; if it is well, the network may be losing large packets: compare the MTUs"
                             : "");
    finding_add(out, FOUND(FINDING_MEMBER_SILENT, .node = node->name),
                REMEDY(REMEDY_READ_LOG, remedy, node->name), "it does not respond and was not checked: %s",
                node->trouble[0] ? node->trouble : "the cause is unknown");
}

/* Each side sends on a connection of its own, so `silent` cannot be checked although it runs. */
static void report_one_way(const struct compare_node *self, const struct compare_node *silent,
                           struct findings *out)
{
    const struct compare_node *to = silent->only_calls ? silent : self, *from = to == self ? silent : self;
    char remedy[REMEDY_BYTES];

    snprintf(remedy, sizeof remedy,
             "ss -ltn   (on %s: check its address in `nodes`, its `listen` and its firewall)", to->name);
    finding_add(out, FOUND(FINDING_MEMBER_SILENT, .node = silent->name), remedy,
                "it was not checked: %s is connected to %s, but %s has no connection to %s at %s%s%s",
                to->name, from->name, from->name, to->name, to->address, to == silent ? ": " : "",
                to == silent ? silent->trouble : "");
}

const char *compare_retry_remedy(const char *node, char remedy[REMEDY_BYTES])
{
    snprintf(remedy, REMEDY_BYTES, "mhactl check   (once more; if it persists, %s)",
             REMEDY(REMEDY_READ_LOG, "journalctl -n 50 -u mha4rdb-agent there", node));
    return remedy;
}

static void compare_presence(const struct compare_input *input, struct findings *out)
{
    struct keys keys = count_keys(input);
    bool odd = has_odd_key(input, &keys);
    char remedy[REMEDY_BYTES];

    if (odd)
        report_own_key(input, &keys, out);
    for (unsigned i = 0; i < input->count; i++) {
        const struct compare_node *node = &input->nodes[i];
        if (node->reply && node->reply->error[0])
            finding_add(out, FOUND(FINDING_MEMBER_NOT_CHECKED, .node = node->name),
                        compare_retry_remedy(node->name, remedy), "it could not be checked: %s",
                        node->reply->error);
        else if (!node->reply && keys.self && (node->only_calls || node->only_answers))
            report_one_way(keys.self, node, out);
        else if (!node->reply && !node->other_key)
            report_silence(node, out);
        else if (!node->reply && !odd)
            report_other_key(input, &keys, node, out);
    }
}

static unsigned count_voters(const struct compare_input *input)
{
    unsigned voters = 0;

    for (unsigned i = 0; i < input->count; i++)
        voters += input->nodes[i].voter;
    return voters;
}

/* Two that hear the one who was asked, but not each other: a partial cut. Two of three voters could not replace
 * the third. */
static void compare_connections(const struct compare_input *input, struct findings *out)
{
    for (unsigned i = 0; i < input->count; i++) {
        const Mha__CheckFacts *facts = facts_of(&input->nodes[i]);
        for (size_t k = 0; facts && k < facts->n_peers; k++) {
            const struct compare_node *other = node_named(input, facts->peers[k]->name);
            if (other && other->reply) /* who answers nobody was named already */
                finding_add(out,
                            FOUND(FINDING_MEMBERS_APART, .node = input->nodes[i].name,
                                  .fatal = other->voter && input->nodes[i].voter && count_voters(input) == 3),
                            "check the firewalls and routes between the two hosts",
                            "it has no connection to %s: %s", other->name, facts->peers[k]->trouble);
        }
    }
}

/* One finding, of a member that has both keys: only such a one can list all the steps that remain. */
static void check_rotation(const struct compare_input *input, struct findings *out)
{
    const struct compare_node *named = NULL;
    unsigned count = 0;
    char remedy[REMEDY_BYTES];

    for (unsigned i = 0; i < input->count; i++) {
        const struct compare_node *node = &input->nodes[i];
        count += node->two_keys;
        if (node->two_keys && (!named || named->arbiter))
            named = node;
    }
    if (!named)
        return;
    snprintf(remedy, sizeof remedy, "mhactl key status%s%s   (on %s; then run the commands that it prints)",
             named->arbiter ? " --cluster " : "", named->arbiter ? input->cluster : "", named->name);
    finding_add(out, FOUND(FINDING_KEY_ROTATION, .node = named->name), remedy,
                "a rotation of the cluster's key was not finished: the old key is still accepted (two keys "
                "on %u of the %u members)",
                count, input->count);
}

/* In pods the operator gives the arbiter the cluster's key, and there is no other way. */
static void check_arbiter_key(const struct compare_input *input, struct findings *out)
{
    const struct compare_node *arbiter = NULL;
    bool older = false;

    for (const struct compare_node *node = input->nodes; node < input->nodes + input->count; node++) {
        older |= node->takes_no_arbiter_key;
        if (node->arbiter && node->full_key)
            arbiter = node;
    }
    if (arbiter && !remedy_is_for_pod())
        finding_add(out, FOUND(FINDING_ARBITER_KEY, .node = arbiter->name),
                    older
                        ? "mhactl key rotate   (on a database host, once all members are upgraded; then run "
                          "the commands that it prints)"
                        : "mhactl key rotate   (on a database host; then run the commands that it prints)",
                    "it has the cluster's key, which makes its host an admin of the cluster; it needs only "
                    "the arbiter's key");
}

static void check_voters(const struct compare_input *input, struct findings *out)
{
    bool arbiter = false;

    for (unsigned i = 0; i < input->count; i++)
        arbiter |= input->nodes[i].voter && input->nodes[i].arbiter;
    if (count_voters(input) == 2)
        finding_add(out, FOUND(FINDING_TWO_VOTERS),
                    input->count > 2 ? "mhactl member list   (it shows what the third is waiting for)"
                    : arbiter || input->unmanaged ? "mhactl invite"
                                                  : "mhactl invite --arbiter",
                    "only two members vote: if either fails, no server can accept writes");
}

void compare_members(const struct compare_input *input, struct findings *out)
{
    compare_presence(input, out);
    compare_connections(input, out);
    check_arbiter_key(input, out);
    check_voters(input, out);
    check_rotation(input, out);
}
