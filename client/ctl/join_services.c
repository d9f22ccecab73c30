/* A joining host takes the services of the host that invited it, and names those that it cannot take. */
#include <string.h>
#include <unistd.h>

#include "client/ctl/joining.h"
#include "client/setup/changes.h"
#include "client/setup/host/units.h"
#include "client/setup/notice.h"
#include "client/setup/services/gate.h"
#include "client/setup/services/service.h"
#include "common/net/service_call.h"
#include "common/status/backup.h"

static bool has_offers(const struct joining *joining)
{
    return joining->services && !joining->services->error[0];
}

static Mha__ServiceOffer *find_offer(const struct joining *joining, const char *name)
{
    for (size_t i = 0; has_offers(joining) && i < joining->services->n_offers; i++)
        if (strcmp(joining->services->offers[i]->name, name) == 0)
            return joining->services->offers[i];
    return NULL;
}

/* Without offers, the agent still knows of two. */
bool join_knows_of_service(const struct joining *joining, const char *name)
{
    if (has_offers(joining))
        return find_offer(joining, name);
    return strcmp(name, "jobs") == 0
               ? joining->uses_jobs
               : strcmp(name, "backups") == 0 && joining->backups[0] && !joining->arbiter;
}

static bool is_on_here(const struct joining *joining, const struct service *service)
{
    struct service_host host;

    return service && service_host_find(joining->spec.cluster, &host, &(struct error){0}) == ERR_OK &&
           service_is_on(service, &host);
}

/* Setting the host up starts the socket, unless it is masked or was switched off. */
static bool host_consents(bool is_set_up)
{
    return is_set_up ? unit_is(SERVICES_UNIT, "ActiveState", "active")
                     : !unit_is(SERVICES_UNIT, "LoadState", "masked");
}

/* ---- naming what is missing ---- */

static void name_missing(const struct joining *joining, const char *name, const char *problem,
                         const char *remedy)
{
    fprintf(joining->ctl->out, "Not brought along: %s: %s\n    %s\n", name, problem, remedy);
    json_array_append_new(json_object_get(joining->ctl->outcome, "not_brought"),
                          json_pack("{s:o s:o s:o}", "service", text_to_json(name), "problem",
                                    text_to_json(problem), "remedy", text_to_json(remedy)));
}

/* `service` NULL: a later release has it. */
static void name_refused(const struct joining *joining, const struct service *service, const char *name,
                         const char *problem)
{
    if (service && service->stays)
        name_missing(joining, name, "a host takes no programs from another",
                     SPRINTF("From %s, %s", joining->host, service->by_hand));
    else
        name_missing(joining, name, problem,
                     SPRINTF("Remove the cause, then run on %s: mhactl service on %s", joining->host, name));
}

static void remind_of_services(const struct joining *joining)
{
    char remedy[REMEDY_BYTES];

    if (joining->services) {
        text_make_printable(joining->services->error, ' ');
        fprintf(joining->ctl->out, "No services came along from %s: %s\n", joining->host,
                joining->services->error);
    }
    backup_suggest_init(joining->backups, joining->host, false, remedy);
    if (join_knows_of_service(joining, "backups") && !is_on_here(joining, service_named("backups")))
        name_missing(
            joining, "backups",
            "The cluster makes backups. Switch them on here too, or nothing is archived while this host is "
            "the primary:",
            remedy);
    if (joining->uses_jobs && !is_on_here(joining, service_named("jobs")))
        name_missing(
            joining, "jobs",
            "The cluster uses jobs. Switch them on here too, adding --port and --allow as on the other "
            "members:",
            SPRINTF("mhactl job on --cluster %s", joining->spec.cluster));
}

static void name_unfinished(const struct joining *joining)
{
    for (const struct service *service = services; service->name; service++)
        if (join_note_has_service(joining, service->name) && !is_on_here(joining, service))
            name_missing(joining, service->name,
                         "the first join did not get that far, and its code is no longer valid",
                         service->stays
                             ? SPRINTF("From %s, %s", joining->host, service->by_hand)
                             : SPRINTF("Run on %s: mhactl service on %s", joining->host, service->name));
}

/* ---- the gate ---- */

enum ctl_exit join_choose_gate(struct joining *joining)
{
    Mha__ServiceOffer *offer = find_offer(joining, "gate");
    struct service_host host = {0};
    struct text text = {0};
    struct error err;
    enum error_code code;
    unsigned port;

    /* An inviter without a gate is followed in that too, unless --no-vip asks for one as it does in setup. */
    joining->spec.gate_is_offered = offer ? host_consents(false) : has_offers(joining) && !joining->no_vip;
    if (!offer || !joining->spec.gate_is_offered || !joining->spec.no_vip ||
        access(SETUP_IDENTITY, F_OK) == 0)
        return CTL_OK;
    text_make_printable(offer->why_not, ' ');
    config_parse_address(joining->own_address, host.address, sizeof host.address, &port);
    code = offer->why_not[0] ? error_set(&err, ERR_REFUSED, "this host needs the gate, but on %s, %s",
                                         joining->host, offer->why_not)
                             : service_foresee(service_named("gate"), offer, &host, &text, &err);
    if (code == ERR_OK)
        code = gate_check_ports(text.data, &err);
    text_free(&text);
    return code == ERR_OK ? CTL_OK : join_fail(joining, &err);
}

/* ---- bringing ---- */

/* One that is on may be left from another cluster, so it takes the offer too. */
static enum error_code take_offer(const struct joining *joining, const Mha__ServiceOffer *offer, bool is_on,
                                  struct error *err)
{
    FILE *out = joining->ctl->out;
    struct service_host host;
    bool changed = !is_on;

    if (!host_consents(!joining->dry_run))
        return error_set(err, ERR_REFUSED,
                         "this host takes no offers, because " SERVICES_UNIT " is off or masked");
    if (offer->why_not[0])
        return error_set(err, ERR_REFUSED, "on %s, %s", joining->host, offer->why_not);
    if (!joining->dry_run) {
        TRY(service_host_find(joining->spec.cluster, &host, err));
        host.joins = out;
        TRY(service_take(offer, &host, &changed, err));
    } else if (is_on) {
        fprintf(out, "# On already, and to be brought into line with %s: %s.\n", joining->host, offer->name);
    }
    if (!changed)
        return ERR_OK;
    changes_note("switch on %s", offer->name);
    fprintf(out, "%s: %s, as on %s.\n", joining->dry_run ? "# To be switched on" : "Switched on", offer->name,
            joining->host);
    if (offer->left_out[0] && !joining->arbiter)
        fprintf(out, "    These settings name that host's own files or addresses, and stayed there: %s.\n",
                offer->left_out);
    return ERR_OK;
}

static enum ctl_exit bring_service(const struct joining *joining, const Mha__ServiceOffer *offer)
{
    const struct service *service = service_named(offer->name);
    bool is_on = is_on_here(joining, service);
    struct error err = {0};

    text_make_printable(offer->name, '?');
    text_make_printable(offer->why_not, ' ');
    text_make_printable(offer->left_out, ' ');
    if (service && service->stays ? is_on : take_offer(joining, offer, is_on, &err) == ERR_OK)
        return CTL_OK;
    text_make_printable(err.text, ' ');
    if (strcmp(offer->name, "gate") == 0 && joining->spec.no_vip && host_consents(!joining->dry_run))
        return ctl_fail(
            joining->ctl, CTL_REFUSED,
            "mhactl join: no balancer would find this host without the gate: %s\nCorrect that, then run "
            "the same command again.\n",
            err.text);
    name_refused(joining, service, offer->name, err.text);
    return CTL_OK;
}

enum ctl_exit join_bring_services(const struct joining *joining, bool is_member)
{
    enum ctl_exit result = CTL_OK;

    if (is_member)
        notice_print_poolers(&joining->spec, joining->host, joining->ctl->out);
    if (is_member && !has_offers(joining))
        (joining->is_member ? name_unfinished : remind_of_services)(joining);
    for (size_t i = 0; has_offers(joining) && result == CTL_OK && i < joining->services->n_offers; i++) {
        const Mha__ServiceOffer *offer = joining->services->offers[i];
        const struct service *service = service_named(offer->name);

        if (is_member == (!service || service->needs_member || service->stays))
            result = bring_service(joining, offer);
        fflush(joining->ctl->out);
    }
    if (is_member && has_offers(joining) && !joining->arbiter && !find_offer(joining, "remote") &&
        is_on_here(joining, service_named("remote")))
        fprintf(joining->ctl->out,
                "Remote access is on here, with this host's own client.key, but not on %s. If it is left "
                "from another "
                "cluster: systemctl disable --now mha4rdb-remote\n",
                joining->host);
    return result;
}
