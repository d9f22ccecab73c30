/* vips.h - the virtual IPs of a spec: from the command line or this host's files, and each on its interface.
 * Pure. */
#ifndef MHA_CLIENT_SETUP_VIP_VIPS_H
#define MHA_CLIENT_SETUP_VIP_VIPS_H

#include "client/setup/host/network.h"
#include "client/setup/setup.h"
#include "client/setup/vip/rule.h"

/* `text`: an address in any spelling, with or without a prefix length. The primary's first address is added
 * first. ERR_INVALID: it is none, is named twice, or is one too many. */
enum error_code vips_add(struct setup_spec *spec, const char *text, bool reader, struct error *err);
enum error_code vips_add_all(struct setup_spec *spec, const char *const *texts, unsigned count, bool readers,
                             struct error *err);
/* NULL: the spec lacks it. */
struct setup_vip *vips_find(struct setup_spec *spec, const char *address);
/* The values of --interface: "ADDRESS=NAME" for one address, "NAME" for all the rest. ERR_INVALID. */
enum error_code vips_name_interfaces(struct setup_spec *spec, const char *const *values, unsigned count,
                                     struct error *err);
/* For a host that is set up: what the spec leaves out is taken from the texts of its files (`vipd` NULL: there
 * is none yet). ERR_REFUSED: the spec has an address that they lack. */
enum error_code vips_take_own(struct setup_spec *spec, const char *agent, const char *vipd,
                              struct error *err);
/* Gives each address the interface of its subnet, unless it has one, and checks it against this host's
 * addresses and the members'. ERR_INVALID, ERR_REFUSED. */
enum error_code vips_place(struct setup_spec *spec, const struct setup_host *host,
                           const struct network *network, struct error *err);

/* It is announced by a routing daemon, so hosts need not share a subnet, and no neighbour can be asked. */
bool vip_is_routed(const struct setup_vip *vip);
/* Whether the database hosts, later ones too, may be in any subnet. With sites they may. */
bool vips_allow_any_subnet(const struct setup_spec *spec);
/* Where applications connect, for a sentence. */
const char *vips_name_entrance(const struct setup_spec *spec);
bool vips_have_family(const struct setup_spec *spec, int family);

/* ---- the files' texts ---- */

/* Of vipd.conf. false: the list has ended, or the entry is not understood. */
bool vips_read_entry(const char *vipd, unsigned number, struct vip_entry *out);
/* Of agent.conf: "additional" or "readers", if that list has the address; else NULL. */
const char *vips_list_of(const char *agent, const struct ip_address *address);

#endif
