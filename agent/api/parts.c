#include "agent/api/parts.h"

#include "agent/api/links/backups.h"
#include "agent/api/links/jobs.h"
#include "agent/api/tries/addresses.h"
#include "agent/api/tries/verify_record.h"

bool api_parts_start(struct api_parts *parts)
{
    struct agent *agent = parts->agent;

    parts->forwards.agent = agent;
    agent->address_tries = address_tries_new(agent, &parts->forwards);
    parts->checks = checks_new(agent, &parts->forwards, switchover_checked, parts);
    parts->switchover_hooks = switchover_hooks_new(agent, parts->cleared, parts->context);
    parts->donor = donor_new(agent, &parts->forwards);
    parts->reader = reader_link_new(agent, &parts->forwards);
    agent->verify_record = verify_record_new(agent);
    if (!parts->reader || !agent->verify_record)
        return false;
    parts->join = join_new(agent, &parts->forwards, parts->checks);
    parts->watch = watch_new(agent);
    parts->fresh = fresh_status_new(agent, status_is_fresh, agent);
    parts->vip_set = (struct vip_set){
        .agent = agent, .forwards = &parts->forwards, .checked = parts->cleared, .context = parts->context};
    agent->backups = backups_new(agent);
    agent->jobs = jobs_link_new(agent);
    return agent->address_tries && parts->checks && parts->switchover_hooks && parts->donor && parts->join &&
           parts->watch && parts->fresh && agent->backups && agent->jobs;
}

void api_parts_step(struct api_parts *parts)
{
    confirmations_step(parts);
    leaving_step(&parts->leaving, parts->agent);
    forward_step(&parts->forwards);
    address_tries_step(parts->agent->address_tries);
    donor_step(parts->donor);
    checks_step(parts->checks);
    vip_set_step(&parts->vip_set);
    backups_step(parts->agent->backups);
    reader_link_step(parts->reader);
    verify_record_step(parts->agent->verify_record);
    watch_step(parts->watch);
    fresh_status_step(parts->fresh);
}

void api_parts_stop(struct api_parts *parts)
{
    struct agent *agent = parts->agent;

    confirmations_stop(parts);
    fresh_status_free(parts->fresh);
    vip_set_stop(&parts->vip_set);
    services_stop(parts);
    checks_free(parts->checks);
    address_tries_free(agent->address_tries);
    agent->address_tries = NULL;
    switchover_hooks_free(parts->switchover_hooks);
    donor_free(parts->donor);
    reader_link_free(parts->reader);
    verify_record_free(agent->verify_record);
    agent->verify_record = NULL;
    join_free(parts->join);
    jobs_link_free(agent->jobs);
    agent->jobs = NULL;
    watch_free(parts->watch);
    backups_free(agent->backups);
    agent->backups = NULL;
}
