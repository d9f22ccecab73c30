#include <assert.h>
#include <errno.h>
#include <openssl/crypto.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/api/links/backups.h"
#include "agent/api/links/jobs.h"
#include "agent/join/join.h"
#include "common/base/note.h"
#include "db/galera_handover.h"
#include "db/password.h"
#include "db/tls_handover.h"

#define INHERITED_MAX 24 /* as many as a host that joins takes */
#define NAME_BYTES 64
#define VALUE_BYTES 300

struct join_settings {
    char key[KEY_LINE_BYTES];
    unsigned vip_count;
    char vip_texts[VIP_ADDRESSES_MAX][VIP_ADDRESS_BYTES + 8];
    Mha__JoinVip vips[VIP_ADDRESSES_MAX];
    Mha__JoinVip *vip_pointers[VIP_ADDRESSES_MAX];
    char agent_password[DB_TEXT_BYTES];
    char replication_password[DB_TEXT_BYTES];
    struct group_member members[GROUP_TOLD_MAX];
    Mha__JoinNode nodes[GROUP_TOLD_MAX];
    Mha__JoinNode *node_pointers[GROUP_TOLD_MAX];
    char without_site[GROUP_TOLD_MAX * (GROUP_NAME_BYTES + 2)];
    Mha__JoinGalera galera;
    char description[GALERA_DESCRIPTION_BYTES];
    char certificate[GALERA_CERTIFICATE_BYTES];
    char ca[TLS_PEM_BYTES + 1], ca_key[TLS_PEM_BYTES + 1],
        tls_names[TLS_NAMES_BYTES + 1]; /* more: too large */
    unsigned count;
    char why[ERROR_TEXT_BYTES];
    char names[INHERITED_MAX][NAME_BYTES], values[INHERITED_MAX][VALUE_BYTES];
    Mha__JoinSetting settings[INHERITED_MAX];
    Mha__JoinSetting *setting_pointers[INHERITED_MAX];
};

static void __attribute__((format(printf, 3, 4)))
add_setting(struct join_settings *all, const char *name, const char *format, ...)
{
    Mha__JoinSetting *setting = &all->settings[all->count];
    va_list arguments;

    assert(all->count < INHERITED_MAX);
    mha__join_setting__init(setting);
    va_start(arguments, format);
    vsnprintf(all->values[all->count], VALUE_BYTES, format, arguments);
    va_end(arguments);
    setting->name = all->names[all->count];
    snprintf(setting->name, NAME_BYTES, "%s", name);
    setting->value = all->values[all->count];
    all->setting_pointers[all->count++] = setting;
}

static void add_times(struct join_settings *all, const struct group_settings *group)
{
    const char *profile = group_profile_name(group->heartbeat_us, group->election_us);

    if (profile) {
        add_setting(all, "profile", "\"%s\"", profile);
        return;
    }
    add_setting(all, "heartbeat_ms", "%llu", (unsigned long long)group->heartbeat_us / 1000);
    add_setting(all, "election_ms", "%llu", (unsigned long long)group->election_us / 1000);
}

static bool is_default(const struct setting_entry *entry, const struct agent_settings *settings)
{
    const struct setting *row = entry->row;

    if (row->type == SETTING_TEXT)
        return strcmp((const char *)settings + entry->base + row->offset, row->text ?: "") == 0;
    return setting_get(entry, settings) == row->fallback;
}

static bool is_inherited(const struct setting_entry *entry, const struct agent_settings *settings)
{
    const struct setting *row = entry->row;

    return row->flags & SETTING_INHERITED && setting_applies(entry, settings) &&
           !(row->flags & SETTING_IF_CHANGED && is_default(entry, settings));
}

static void add_inherited(struct join_settings *all, const struct agent_settings *settings,
                          Mha__JoinReply *reply)
{
    struct setting_entry entries[SETTINGS_MAX];

    for (unsigned i = 0, count = settings_list(agent_setting_rows, entries); i < count; i++) {
        const struct setting_entry *entry = &entries[i];
        struct text value = {0};
        char name[NAME_BYTES];

        if (!is_inherited(entry, settings))
            continue;
        snprintf(name, sizeof name, "%s%s%s", entry->group, entry->group[0] ? "." : "", entry->row->key);
        setting_print(entry, settings, &value);
        if (value.failed)
            reply->error = (char *)"the agent is out of memory";
        else
            add_setting(all, name, "%s", value.data);
        text_free(&value);
    }
}

/* As the files have them now: somebody may have changed them since the agent began. */
static void add_passwords(struct join_settings *all, const struct db_settings *database,
                          Mha__JoinReply *reply)
{
    struct error err = {.text = "password_file is not set"};

    reply->agent_password = all->agent_password;
    reply->replication_password = all->replication_password;
    if (database->password_file[0] &&
        password_read(database->password_file, all->agent_password, sizeof all->agent_password, &err) ==
            ERR_OK &&
        (database->kind->galera ||
         password_read(database->replication_password_file, all->replication_password,
                       sizeof all->replication_password, &err) == ERR_OK))
        return;
    snprintf(all->why, sizeof all->why, "the passwords of the database's accounts are not known here: %.400s",
             err.text);
    reply->error = all->why;
}

static void add_members(struct join_settings *all, const struct agent *agent, Mha__JoinReply *reply)
{
    reply->n_nodes = group_member_count(agent->group);
    reply->nodes = all->node_pointers;
    for (unsigned i = 0; i < reply->n_nodes; i++) {
        struct group_member *member = &all->members[i];
        group_member_at(agent->group, i, member);
        mha__join_node__init(&all->nodes[i]);
        all->nodes[i].name = (char *)member->name;
        all->nodes[i].address = (char *)member->address;
        all->nodes[i].arbiter = member->arbiter;
        all->nodes[i].voter = member->voter;
        all->node_pointers[i] = &all->nodes[i];
    }
}

/* The level may lag: each host that joins a new cluster puts it off. */
static bool all_know_sites(const struct policy_input *input)
{
    if (input->state->level >= LEVEL_DOUBT)
        return true;
    for (const struct policy_node *node = input->nodes; node < input->nodes + input->node_count; node++)
        if (!node->arbiter && !node->self && (!node->report || node->report->feature_level < LEVEL_DOUBT))
            return false;
    return true;
}

static void add_site(struct join_settings *all, const struct admission *admission,
                     const struct admission_cluster *cluster, Mha__JoinReply *reply)
{
    for (const struct group_member *it = cluster->members; it < cluster->members + cluster->count; it++) {
        if (!it->site->name[0] && strcmp(it->name, admission->name) != 0 &&
            strcmp(it->name, admission->replaces) != 0)
            text_append(all->without_site, sizeof all->without_site, "%s%s", all->without_site[0] ? ", " : "",
                        it->name);
    }
    reply->site = (char *)admission->site.name;
    reply->distant = admission->site.distant;
    reply->without_site = all->without_site;
}

static void add_vip(struct join_settings *all, const char *address, const Mha__VipState *state, bool reader)
{
    unsigned i = all->vip_count;
    Mha__JoinVip *vip = &all->vips[i];

    if (i == VIP_ADDRESSES_MAX)
        return;
    all->vip_pointers[all->vip_count++] = vip;
    mha__join_vip__init(vip);
    vip->address = all->vip_texts[i];
    vip->reader = reader;
    vip->routed = strcmp(state->interface, "lo") == 0;
    snprintf(vip->address, sizeof all->vip_texts[i], "%s", address);
    if (state->prefix_length)
        text_append(vip->address, sizeof all->vip_texts[i], "/%u", state->prefix_length);
}

/* Whose addresses the host gets: those of a host in its site, by its last report, or else this one's. */
static const struct policy_node *find_model(const struct policy_input *input,
                                            const struct admission *admission,
                                            const struct admission_cluster *cluster, bool *stays)
{
    const struct policy_node *model = input->self;
    unsigned best = 0;

    *stays = false;
    for (const struct group_member *it = cluster->members; it < cluster->members + cluster->count; it++) {
        const struct policy_node *node = policy_find_named(input, it->name);
        bool leaves = strcmp(it->name, admission->replaces) == 0;

        if (!site_is_shared(it->site, &admission->site) || !node || !node->report || !node->report->vip)
            continue;
        unsigned rank = 1 + 2 * !leaves + policy_node_reachable(input, node);
        if (rank <= best)
            continue;
        best = rank;
        model = node;
        *stays = !leaves;
    }
    return model;
}

static void add_vips(struct join_settings *all, const struct agent *agent, const struct admission *admission,
                     const struct admission_cluster *cluster, Mha__JoinReply *reply)
{
    bool stays;
    const struct policy_node *model = find_model(&agent->step.input, admission, cluster, &stays);
    const Mha__VipState *vip = model && model->report ? model->report->vip : NULL;

    if (!vip && agent->vip) {
        reply->error = (char *)"its agent has just started";
        reply->again = true;
    }
    if (!vip)
        return;
    add_vip(all, cluster_vip_awaits(&agent->state.vip, model->id) ? agent->state.vip.address : vip->address,
            vip, false);
    for (size_t i = 0; i < vip->n_additional; i++)
        add_vip(all, vip->additional[i]->address, vip->additional[i], false);
    for (size_t i = 0; i < vip->n_readers; i++)
        add_vip(all, vip->readers[i]->address, vip->readers[i], true);
    reply->vip = all->vips[0].address;
    reply->vip_routed = all->vips[0].routed;
    reply->other_vips = all->vip_pointers + 1;
    reply->n_other_vips = all->vip_count - 1;
    reply->vips_of_site = stays;
}

static ProtobufCBinaryData read_file(const char *path, char *buffer, size_t size)
{
    note_read(path, buffer, size);
    return (ProtobufCBinaryData){strlen(buffer), (uint8_t *)buffer};
}

/* A file that is there must arrive: without it the host would join with less, and nobody would notice. */
static void add_ca(struct join_settings *all, const char *ca_file, Mha__JoinReply *reply)
{
    const char *const files[] = {ca_file, TLS_CA_KEY_FILE, TLS_NAMES_FILE};
    const char *unread;

    if (!ca_file[0])
        return;
    reply->ca = read_file(ca_file, all->ca, sizeof all->ca);
    reply->ca_key = read_file(TLS_CA_KEY_FILE, all->ca_key, sizeof all->ca_key);
    reply->tls_names = read_file(TLS_NAMES_FILE, all->tls_names, sizeof all->tls_names);
    unread = reply->ca.len ? NULL : ca_file;
    for (unsigned i = 0; i < sizeof files / sizeof files[0] && !unread; i++)
        if (access(files[i], R_OK) != 0 && errno != ENOENT)
            unread = files[i];
    if (!unread)
        return;
    snprintf(all->why, sizeof all->why, "its agent cannot read %.300s; let the group mha4rdb read it there",
             unread);
    reply->error = all->why;
}

static void add_galera(struct join_settings *all, const struct agent *agent, Mha__JoinReply *reply)
{
    const Mha__DbObservation *seen = agent->worker ? dbworker_observation(agent->worker) : NULL;
    const Mha__GaleraView *view = seen && seen->galera ? seen->galera->view : NULL;

    if (!view) {
        reply->error = (char *)"its server has not been in a Primary component yet; see mhactl status there";
        reply->again = true;
        return;
    }
    mha__join_galera__init(&all->galera);
    all->galera.uuid = view->uuid;
    for (size_t i = 0; i < view->n_members; i++)
        all->galera.has_garbd |= view->members[i]->garbd;
    all->galera.description = read_file(GALERA_DESCRIPTION_FILE, all->description, sizeof all->description);
    all->galera.certificate = read_file(GALERA_CERTIFICATE_FILE, all->certificate, sizeof all->certificate);
    reply->galera = &all->galera;
}

static void add_key(struct join_settings *all, const struct agent *agent, bool full_key)
{
    const uint8_t *key = group_keyring(agent->group)->keys[0];
    struct key_line line = {0};

    if (full_key)
        memcpy(line.key, key, NET_KEY_BYTES);
    else
        key_derive_for_arbiter(key, agent->settings->group.cluster, &line);
    key_line_write(&line, all->key);
    all->key[strcspn(all->key, "\n")] = '\0';
    OPENSSL_cleanse(&line, sizeof line);
}

struct join_settings *join_settings_new(struct agent *agent, const struct admission *admission,
                                        const struct admission_cluster *cluster,
                                        const Mha__JoinRequest *asked, Mha__JoinReply *reply)
{
    const bool arbiter = admission->arbiter;
    const struct agent_settings *settings = agent->settings;
    struct join_settings *all = calloc(1, sizeof *all);
    Mha__BackupState backup;

    if (!all)
        return NULL;
    add_key(all, agent, admission_gives_full_key(admission, cluster, asked));
    reply->cluster = (char *)settings->group.cluster;
    reply->key = all->key;
    reply->gives_services = true;
    reply->uses_jobs = agent->jobs && jobs_link_summary(agent->jobs);
    if (agent->backups && agent->step.input.self &&
        backups_state(agent->backups, agent->step.input.self, &backup))
        reply->backups = backup.repository;
    add_members(all, agent, reply);
    add_site(all, admission, cluster, reply);
    reply->heeds_sites = all_know_sites(&agent->step.input);
    add_times(all, &settings->group);
    if (settings->database.kind->galera)
        add_galera(all, agent, reply);
    if (!arbiter) {
        add_vips(all, agent, admission, cluster, reply);
        reply->server_kind = (char *)settings->database.kind->name;
        add_inherited(all, settings, reply);
    }
    if (!arbiter && !settings->database.kind->queue_only) {
        reply->gives_configuration = true;
        add_passwords(all, &settings->database, reply);
        add_ca(all, settings->database.replication_ca_file, reply);
    }
    reply->n_settings = all->count;
    reply->settings = all->setting_pointers;
    return all;
}

void join_settings_free(struct join_settings *settings)
{
    if (settings)
        OPENSSL_cleanse(settings, sizeof *settings);
    free(settings);
}
