/* The option file that the container's MYSQL_HOME names. Our own programs set another, and never read this one. */
#include <stdlib.h>

#include "common/base/log.h"
#include "db/password.h"
#include "kube/api/object.h"
#include "kube/pod/server.h"
#include "kube/pod/volume.h"

/* Not as root: people pick any pod, and MariaDB lets root write on a replica. */
void volume_configure_shell(const struct kube_pod *pod)
{
    char password[DB_TEXT_BYTES];
    struct text login = {0};
    struct error err;

    if (!getenv("MYSQL_HOME") ||
        password_read(KUBE_APPLICATION_PASSWORD, password, sizeof password, &err) != ERR_OK)
        return; /* PostgreSQL needs none, and Ready tells of a bad password */
    pod_server_login(object_text(pod->spec, "application.user"), password, &login);
    if (volume_update(KUBE_RUN "/my.cnf", &login, NULL, &err) != ERR_OK)
        log_warning("%s", err.text);
}
