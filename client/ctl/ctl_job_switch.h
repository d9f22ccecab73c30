/* ctl_job_switch.h - `mhactl job on` and `mhactl job off`, which act on this host alone. */
#ifndef MHA_CLIENT_CTL_CTL_JOB_SWITCH_H
#define MHA_CLIENT_CTL_CTL_JOB_SWITCH_H

#include "client/ctl/ctl.h"

/* argv[0] is "on" or "off". */
enum ctl_exit ctl_job_switch(struct ctl *ctl, int argc, char **argv);

#endif
