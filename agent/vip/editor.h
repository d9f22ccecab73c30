/* editor.h - the agent's connection to `mhactl vip serve`, which systemd runs as root for each connection to
 * mha4rdb-vip.socket (VipEdit of vipd.proto). Nothing here blocks, and deadlines are the caller's. */
#ifndef MHA_VIP_EDITOR_H
#define MHA_VIP_EDITOR_H

#include <event2/event.h>
#include <stdbool.h>

#include "vipd.pb-c.h"

/* Zeroed at first. */
struct vip_editor {
    struct event *readable; /* NULL: closed */
    struct event *wake;
    const char *answer; /* to the last request. NULL: none yet; "": yes; else why not */
    char text[400];
};

/* Connects, and asks whether the address would do. `wake` is activated with each answer; a failure to connect
 * is one. */
void vip_editor_check(struct vip_editor *editor, const char *path, const Mha__VipEdit *edit,
                      struct event *wake);
/* After a yes. */
void vip_editor_save(struct vip_editor *editor, bool restart);
/* Also if it is closed already. Without vip_editor_save nothing was changed. */
void vip_editor_close(struct vip_editor *editor);

#endif
