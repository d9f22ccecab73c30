/* arbiter.h - what `mhactl join` and `mhactl leave` do on an arbiter's host. */
#ifndef MHA_CLIENT_SETUP_ARBITER_H
#define MHA_CLIENT_SETUP_ARBITER_H

#include "client/setup/plan.h"
#include "client/setup/render.h"

/* Adds the steps that make this host's arbiter vote for the spec's cluster. */
enum error_code plan_arbiter(struct setup_plan *plan, const struct rendering *rendering, struct error *err);

#endif
