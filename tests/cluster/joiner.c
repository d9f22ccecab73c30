/* joiner HOST CODE settings|configuration|enter|remind NAME ADDRESS data|arbiter [KIND [old]]: one question of a new host, as `mhactl
 * join` asks it, without anything done on this host. Prints the answer as JSON, except to remind; exit status 1: there was
 * none, and why is on standard error. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "client/ctl/joining.h"

/* As a host with MariaDB does while it waits for its copy. */
static int remind(char **argv)
{
    static struct joining joining = {.here.server = &db_mariadb};

    snprintf(joining.spec.node, sizeof joining.spec.node, "%s", argv[4]);
    snprintf(joining.own_address, sizeof joining.own_address, "%s", argv[5]);
    if (join_find_listener(argv[1], argv[2], &joining.listener, &(struct error){0}) != ERR_OK)
        return 1;
    join_remind(&joining);
    return 0;
}

int main(int argc, char **argv)
{
    Mha__JoinRequest request = MHA__JOIN_REQUEST__INIT;
    Mha__JoinReply *reply;
    struct join_listener listener;
    struct error err;
    json_t *nodes, *settings, *vips, *answer;

    if (argc < 7)
        return 2;
    if (strcmp(argv[3], "remind") == 0)
        return remind(argv);
    request.version = 1;
    request.takes_over = true;
    request.knows_vips = request.knows_arbiter_key = argc <= 8;
    request.step =
        strcmp(argv[3], "enter") == 0 ? MHA__JOIN_STEP__JOIN_STEP_ENTER : MHA__JOIN_STEP__JOIN_STEP_SETTINGS;
    if (strcmp(argv[3], "configuration") == 0)
        request.step = MHA__JOIN_STEP__JOIN_STEP_CONFIGURATION;
    request.name = argv[4];
    request.address = argv[5];
    request.arbiter = strcmp(argv[6], "arbiter") == 0;
    request.server_kind = argc > 7 ? argv[7] : (char *)"";
    if (join_find_listener(argv[1], argv[2], &listener, &err) != ERR_OK ||
        join_ask(&listener, &request, &reply, &err) != ERR_OK) {
        fprintf(stderr, "%s\n", err.text);
        return 1;
    }
    nodes = json_array();
    for (size_t i = 0; i < reply->n_nodes; i++)
        json_array_append_new(nodes, json_pack("[s s b b]", reply->nodes[i]->name, reply->nodes[i]->address,
                                               reply->nodes[i]->arbiter, reply->nodes[i]->voter));
    settings = json_object();
    for (size_t i = 0; i < reply->n_settings; i++)
        json_object_set_new(settings, reply->settings[i]->name, json_string(reply->settings[i]->value));
    vips = json_array();
    for (size_t i = 0; i < reply->n_other_vips; i++)
        json_array_append_new(
            vips, json_pack("[s b]", reply->other_vips[i]->address, reply->other_vips[i]->reader));
    answer =
        json_pack("{s:s s:b s:s s:s s:o s:o s:s s:s s:s s:s s:b s:o s:s}", "error", reply->error, "again",
                  reply->again, "cluster", reply->cluster, "key", reply->key, "nodes", nodes, "settings",
                  settings, "vip", reply->vip, "server_kind", reply->server_kind, "agent_password",
                  reply->agent_password, "replication_password", reply->replication_password, "member",
                  reply->member, "other_vips", vips, "configuration", reply->configuration);
    json_object_set_new(answer, "backups", json_string(reply->backups));
    json_dumpf(answer, stdout, 0);
    json_decref(answer);
    mha__join_reply__free_unpacked(reply, NULL);
    return 0;
}
