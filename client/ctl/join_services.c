/* A joining host takes the services of the host that invited it, and names those that it cannot take. */
#include <string.h>

#include "client/ctl/joining.h"
#include "client/setup/changes.h"
#include "client/setup/notice.h"
#include "client/setup/services/service.h"
#include "common/status/backup.h"

/* Without offers, the agent still knows of these two. */
static void remind_of_services(const struct joining *joining)
{
    FILE *out = joining->ctl->out;
    char remedy[REMEDY_BYTES];

    if (joining->services) {
        text_make_printable(joining->services->error, ' ');
        fprintf(out, "No services came along from %s: %s\n", joining->host, joining->services->error);
    }
    backup_suggest_init(joining->backups, joining->host, remedy);
    if (joining->backups[0] && !joining->arbiter)
        fprintf(
            out,
            "The cluster makes backups. Switch them on here too, or nothing is archived while this host is "
            "the primary:\n    %s\n",
            remedy);
    if (joining->uses_jobs)
        fprintf(out,
                "The cluster uses jobs. Switch them on here too, adding --port and --allow as on the other "
                "members:\n"
                "    mhactl job on --cluster %s\n",
                joining->spec.cluster);
}

/* One that is on here already is left as it is. */
static void bring_service(const struct joining *joining, const Mha__ServiceOffer *offer)
{
    const struct service *service = service_named(offer->name);
    FILE *out = joining->ctl->out;
    struct service_host host;
    struct error err;
    enum error_code code = service_host_find(joining->spec.cluster, &host, &err);
    bool changed = false;

    text_make_printable(offer->name, '?');
    text_make_printable(offer->why_not, ' ');
    text_make_printable(offer->left_out, ' ');
    if (code == ERR_OK && service && service_is_on(service, &host))
        return;
    if (service && service->stays) {
        fprintf(out, "Not brought along: %s, because a host takes no programs from another. From %s, %s\n",
                service->name, joining->host, service->by_hand);
        return;
    }
    if (offer->why_not[0])
        code = error_set(&err, ERR_REFUSED, "on %s, %s", joining->host, offer->why_not);
    else if (joining->dry_run)
        code = ERR_OK;
    else if (code == ERR_OK)
        code = service_take(offer, &host, &changed, &err);
    if (changed || (code == ERR_OK && joining->dry_run))
        changes_note("switch on %s", offer->name);
    if (code != ERR_OK)
        text_make_printable(err.text, ' ');
    if (code != ERR_OK)
        fprintf(out,
                "Not brought along: %s: %s\n    Remove the cause, then run on %s: mhactl service on %s\n",
                offer->name, err.text, joining->host, offer->name);
    else
        fprintf(out, "%s: %s, as on %s.\n", joining->dry_run ? "# To be switched on" : "Switched on",
                offer->name, joining->host);
    if (offer->left_out[0] && !joining->arbiter)
        fprintf(out, "    These settings name that host's own files or addresses, and stayed there: %s.\n",
                offer->left_out);
    fflush(out);
}

bool join_has_offers(const struct joining *joining)
{
    return joining->services && !joining->services->error[0];
}

void join_bring_services(const struct joining *joining, bool is_member)
{
    if (is_member)
        notice_print_poolers(&joining->spec, joining->host, joining->ctl->out);
    if (!join_has_offers(joining)) {
        if (is_member)
            remind_of_services(joining);
        return;
    }
    for (size_t i = 0; i < joining->services->n_offers; i++) {
        const Mha__ServiceOffer *offer = joining->services->offers[i];
        const struct service *service = service_named(offer->name);

        if (is_member == (!service || service->needs_member || service->stays))
            bring_service(joining, offer);
    }
}
