/* edit.h - root's part in a change of the virtual IP: judging the address, and writing it into agent.conf
 * and vipd.conf. The agent chooses the address and nothing else; which entry it replaces, on which interface
 * and with which prefix length, comes from root's own files. */
#ifndef MHA_CLIENT_SETUP_VIP_EDIT_H
#define MHA_CLIENT_SETUP_VIP_EDIT_H

#include "common/base/error.h"
#include "vipd.pb-c.h"

/* `folder` has both files. Changes nothing. ERR_REFUSED: by rule.h, or the address is a member's or in
 * use; ERR_INVALID, ERR_IO: a file could not be edited. */
enum error_code vip_edit_check(const char *folder, const Mha__VipEdit *edit, struct error *err);
/* Only after a successful check. A second call completes one that was interrupted. */
enum error_code vip_edit_save(const char *folder, const char *address, struct error *err);

#endif
