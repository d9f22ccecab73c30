/* render.h - the files and statements of one host, from the samples or from what is there. Pure: texts in,
 * texts out.
 *
 * Each takes the sample, or the file that is there, and changes only the values that have to differ. */
#ifndef MHA_CLIENT_SETUP_RENDER_H
#define MHA_CLIENT_SETUP_RENDER_H

#include "client/setup/server.h"
#include "client/setup/setup.h"
#include "common/base/text.h"

struct rendering {
    const struct setup_spec *spec; /* completed */
    const struct setup_host *host;
    const struct server_facts *facts; /* of a server that was not asked: zeros */
};

/* `sample`: the text is the sample's, not a file that is in use. */
void render_agent(const struct rendering *rendering, bool sample, struct text *text);
/* Of a text with one cluster; arbiter.h handles files with several. */
void render_arbiter(const struct rendering *rendering, bool sample, struct text *text);
void render_vipd(const struct rendering *rendering, struct text *text);

#endif
