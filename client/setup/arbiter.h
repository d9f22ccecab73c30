/* arbiter.h - the clusters in this host's arbiter.conf. There may be thousands, so each call passes over the
 * text a fixed number of times. client/ctl/arbiter_host.h puts changes into force. */
#ifndef MHA_CLIENT_SETUP_ARBITER_H
#define MHA_CLIENT_SETUP_ARBITER_H

#include "client/setup/setup.h"
#include "common/base/edit.h"

/* For an arbiter on a database host, where 7420 to 7422 are taken. */
#define SETUP_ARBITER_SECOND_PORT 7423

/* ---- pure ---- */

struct arbiter_entry { /* zeroed before arbiter_conf_next */
    struct conf_element element;
    char cluster[SETUP_NAME_BYTES], node[SETUP_NAME_BYTES], key_file[2 * SETUP_PATH_BYTES];
};

bool arbiter_conf_next(const char *text, struct arbiter_entry *entry);
/* false: there is none of that name, and `entry` is the last one. */
bool arbiter_conf_find(const char *text, const char *cluster, struct arbiter_entry *entry);
/* Adds that entry to `out`, with the spec's nodes and settings. */
void arbiter_conf_render(const char *text, const struct arbiter_entry *entry, const struct setup_spec *spec,
                         struct text *out);
/* Adds the spec's cluster, or updates it. false: the text has no list of clusters that can be made out. */
bool arbiter_conf_set(struct text *text, const struct setup_spec *spec);

/* ---- by this host's files ---- */

/* The port that its arbiter has, or would get. */
unsigned setup_arbiter_port(void);
/* Is `path` arbiter.conf, or the key file of one of its clusters other than `except` ("": any)? */
bool setup_arbiter_uses(const char *path, const char *except);
/* ERR_REFUSED: an agent with this spec would have the arbiter's port, or the name of one of its clusters. */
enum error_code setup_arbiter_check_beside(const struct setup_spec *spec, struct error *err);
/* Of the spec's own node. */
unsigned setup_own_port(const struct setup_spec *spec);

#endif
