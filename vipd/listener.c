#include "vipd/listener.h"

#include <endian.h>
#include <errno.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common/base/io.h"

#define BACKLOG 64    /* an agent dials once for each address, all at once */
#define LINGER_MS 200 /* the helper of a vipd that was killed ends a moment after it */

/* connect(2) tells a live socket from one left behind. */
static bool is_served(const char *path)
{
    for (int waited_ms = 0; waited_ms < LINGER_MS; waited_ms += LINGER_MS / 4) {
        int fd = io_connect(path, SOCK_SEQPACKET);

        if (fd < 0 && errno != EAGAIN)
            return false;
        io_close(&fd);
        poll(NULL, 0, LINGER_MS / 4);
    }
    return true;
}

/* On a file system without ACLs everybody may connect, and is turned away unless it is the peer. */
static bool admit_peer(const char *path, uid_t peer)
{
    const uint16_t both = htole16(ACL_READ | ACL_WRITE);
    const struct {
        struct posix_acl_xattr_header header;
        struct posix_acl_xattr_entry entries[5];
    } acl = {{htole32(POSIX_ACL_XATTR_VERSION)},
             {{htole16(ACL_USER_OBJ), both, 0},
              {htole16(ACL_USER), both, htole32(peer)},
              {htole16(ACL_GROUP_OBJ), 0, 0},
              {htole16(ACL_MASK), both, 0},
              {htole16(ACL_OTHER), 0, 0}}};

    if (geteuid() == 0)
        return lchown(path, peer, (gid_t)-1) == 0;
    return lsetxattr(path, "system.posix_acl_access", &acl, sizeof acl, 0) == 0 || chmod(path, 0666) == 0;
}

enum error_code listener_open(const struct vipd_settings *settings, int *out, struct error *err)
{
    struct sockaddr_un where = {.sun_family = AF_UNIX};
    const char *path = settings->socket, *what = NULL;

    strcpy(where.sun_path, path);
    if (is_served(path))
        return error_set(err, ERR_BUSY,
                         "%s: another mha4rdb-vipd is listening there; stop it first, or name another socket",
                         path);
    umask(0177);
    *out = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (unlink(path) < 0 && errno != ENOENT)
        what = "cannot replace the socket left by an earlier run";
    else if (bind(*out, (struct sockaddr *)&where, sizeof where) < 0 || listen(*out, BACKLOG) < 0)
        what = "cannot be bound";
    else if (settings->peer_uid != geteuid() && !admit_peer(path, settings->peer_uid))
        what = "cannot be given to peer_user";
    if (!what)
        return ERR_OK;
    return error_set(err, ERR_IO, "%s: %s: %s; its directory must exist and be writable by user %u", path,
                     what, strerror(errno), (unsigned)geteuid());
}
