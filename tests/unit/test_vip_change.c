/* A change of the virtual IP: root's rule, one host's steps, and the cluster's. */
#include "agent/cluster/readers.h"
#include "agent/cluster/vip.h"
#include "agent/vip/change.h"
#include "client/setup/vip/rule.h"
#include "tests/unit/policy_fixture.h"

#define OLD "192.0.2.10"
#define NEW "192.0.2.50"
#define OLD6 "2001:db8::10"
#define NEW6 "2001:db8::50"

static void test_roots_rule(void)
{
    static const struct {
        const char *entry, *wanted;
        struct vip_host host;
        const char *refusal;
    } cases[] = {
        {OLD "/32", NEW, {.link_up = true, .subnet_prefix = 24}, NULL},
        {OLD "/32", OLD, {.own_on = "eth0"}, NULL},
        {OLD "/24", NEW, {.link_up = true}, NULL},
        {OLD "/32", NEW, {.link_up = true}, "not in a subnet"},
        {OLD "/28", NEW, {.link_up = true, .subnet_prefix = 24}, "outside the /28"},
        {OLD "/32", "192.0.2.0", {.link_up = true, .subnet_prefix = 24}, "network or broadcast"},
        {OLD "/28", "192.0.2.15", {.link_up = true, .subnet_prefix = 24}, "network or broadcast"},
        {OLD "/32", "127.0.0.2", {.link_up = true, .subnet_prefix = 8}, "clients can reach"},
        {OLD "/1", "224.0.0.1", {.link_up = true}, "clients can reach"},
        {OLD "/24", NEW, {.link_up = false}, "no carrier"},
        {OLD "/24", NEW, {.link_up = true, .own_on = "eth1"}, "own address, on eth1"},
        {OLD "/24", NEW, {.link_up = true, .gateway = true}, "gateway"},
        {OLD "/24", NEW, {.link_up = true, .listens_elsewhere = true}, "does not listen on " NEW},
        {OLD6 "/128", NEW6, {.link_up = true, .subnet_prefix = 64}, NULL},
        {OLD6 "/32", NEW6, {.link_up = true}, NULL},
        {OLD6 "/64", "2001:db8::ffff:ffff:ffff:ffff", {.link_up = true}, NULL},
        {OLD6 "/128", NEW6, {.link_up = true}, "not in a subnet"},
        {OLD6 "/64", "2001:db8:0:1::50", {.link_up = true, .subnet_prefix = 48}, "outside the /64"},
        {OLD6 "/128", "2001:db8::", {.link_up = true, .subnet_prefix = 64}, "routers' anycast"},
        {OLD6 "/128", "fe80::50", {.link_up = true, .subnet_prefix = 64}, "clients can reach"},
        {OLD6 "/128", NEW, {.link_up = true, .subnet_prefix = 24}, "is IPv4, and the virtual IP is not"},
        {OLD "/32", NEW6, {.link_up = true, .subnet_prefix = 64}, "is IPv6, and the virtual IP is not"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct vip_entry entry = {.interface = "eth0"};
        struct ip_address wanted;
        struct error err = {0};

        CU_ASSERT(ip_address_parse_prefix(cases[i].entry, &entry.address, &entry.prefix_length));
        CU_ASSERT(ip_address_parse(cases[i].wanted, &wanted));
        CU_ASSERT_EQUAL(vip_rule_judge(&entry, &wanted, &cases[i].host, &err),
                        cases[i].refusal ? ERR_REFUSED : ERR_OK);
        CU_ASSERT(!cases[i].refusal || strstr(err.text, cases[i].refusal));
    }
}

/* ---- one host ---- */

static struct vip_change change;
static struct vip_change_facts facts;
static struct vip_state vipd;

static enum vip_change_action next(const char *answer)
{
    facts.answer = answer;
    return vip_change_next(&change, &facts);
}

static void reach(enum vip_phase phase)
{
    change = (struct vip_change){0};
    vipd = (struct vip_state){.connected = true, .held = true, .interface = "eth0"};
    facts = (struct vip_change_facts){NOW_US, 5, NEW, true, OLD, &vipd, TERM, NULL};
    CU_ASSERT(next(NULL) == VIP_DO_CHECK && !vip_change_releases(&change));
    if (phase == VIP_CHECKING)
        return;
    CU_ASSERT(next("") == VIP_DO_NOTHING && vip_change_releases(&change));
    vipd.held = false;
    CU_ASSERT_EQUAL(next(""), VIP_DO_NOTHING); /* a lease may be on its way */
    if (phase == VIP_RELEASING)
        return;
    vipd.released_epoch = TERM;
    CU_ASSERT(next("") == VIP_DO_SAVE && vip_change_releases(&change));
    if (phase == VIP_SAVING)
        return;
    CU_ASSERT(next("") == VIP_DO_ADOPT && !vip_change_releases(&change));
    facts.leased = NEW;
    vipd.connected = false;
}

static void test_done_once_vipd_knows_it(void)
{
    reach(VIP_RETURNING);
    next("");
    CU_ASSERT_EQUAL(vip_change_progress(&change), MHA__VIP_PROGRESS__VIP_SWITCHING);
    vipd.connected = true;
    next("");
    CU_ASSERT_EQUAL(vip_change_progress(&change), MHA__VIP_PROGRESS__VIP_DONE);
    CU_ASSERT_EQUAL(next(NULL), VIP_DO_NOTHING);
    facts.id++;
    CU_ASSERT_EQUAL(next(NULL), VIP_DO_CHECK);
    CU_ASSERT(next("") == VIP_DO_SAVE && !change.switches);
}

static void test_no_phase_lasts(void)
{
    for (enum vip_phase phase = VIP_CHECKING; phase <= VIP_RETURNING; phase++) {
        reach(phase);
        facts.now_us += VIP_CHANGE_EDITOR_US;
        next(NULL);
        CU_ASSERT_EQUAL(vip_change_progress(&change), MHA__VIP_PROGRESS__VIP_FAILED);
        CU_ASSERT(next(NULL) == VIP_DO_NOTHING && !vip_change_releases(&change));
        facts.now_us += VIP_CHANGE_RETRY_US;
        vipd.connected = true;
        CU_ASSERT_EQUAL(next(NULL), VIP_DO_CHECK);
    }
}

static void test_the_old_address_stays(void)
{
    reach(VIP_SAVING);
    CU_ASSERT(next("disk full") == VIP_DO_NOTHING && !vip_change_releases(&change));
    CU_ASSERT_STRING_EQUAL(change.trouble, "cannot change to " NEW ": disk full");
    reach(VIP_CHECKING);
    facts.id++;
    CU_ASSERT(next("") == VIP_DO_NOTHING && !vip_change_releases(&change));
    reach(VIP_CHECKING);
    facts.may_begin = false;
    CU_ASSERT(next("") == VIP_DO_NOTHING && !vip_change_releases(&change));
}

static void test_a_host_that_has_the_address_has_not_failed(void)
{
    reach(VIP_CHECKING);
    facts.leased = NEW;
    next("the socket is masked");
    CU_ASSERT_EQUAL(vip_change_progress(&change), MHA__VIP_PROGRESS__VIP_DONE);
    reach(VIP_RETURNING);
    facts.now_us += VIP_CHANGE_VIPD_US;
    next("");
    vipd.connected = true; /* late */
    next(NULL);
    CU_ASSERT(vip_change_progress(&change) == MHA__VIP_PROGRESS__VIP_DONE && !change.trouble[0]);
}

/* ---- the cluster ---- */

/* Through the log and a snapshot. */
static bool commit(const struct cluster_command *command)
{
    uint8_t bytes[CLUSTER_COMMAND_BYTES_MAX];
    struct cluster_command read;
    Mha__ClusterState *snapshot;
    bool applied = cluster_command_unpack(
                       bytes, cluster_command_pack(command, w.state.level, bytes, sizeof bytes), &read) &&
                   !cluster_state_apply(&w.state, &read);

    snapshot = cluster_state_to_message(&w.state);
    CU_ASSERT(cluster_state_from_message(snapshot, &w.state));
    mha__cluster_state__free_unpacked(snapshot, NULL);
    return applied;
}

static void ask(void)
{
    struct cluster_command command;
    char error[256];

    all_well();
    w.report[A].vip = &w.vip;
    w.state.history[0].at_us = 1;
    w.report[A].feature_level = LEVEL_OPERATIONS;
    w.report[B].program_version = (char *)"0.2.0";
    CU_ASSERT_FALSE(policy_request_vip(&w.input, NEW, "", &command, error, sizeof error));
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "b (its agent is 0.2.0)"));
    w.state.level = w.report[B].feature_level = LEVEL_OPERATIONS;
    CU_ASSERT_FALSE(policy_request_vip(&w.input, NEW "\";", "", &command, error, sizeof error));
    CU_ASSERT(policy_request_vip(&w.input, NEW, "", &command, error, sizeof error) && commit(&command));
    w.vip.change = w.vip_b.change = w.state.vip.id;
}

static void test_nodes_are_struck_off(void)
{
    ask();
    w.vip_b.progress = MHA__VIP_PROGRESS__VIP_DONE;
    w.vip_b.change--;
    decide();
    CU_ASSERT(!w.out.propose && !policy_may_change_vip(&w.input));
    w.vip_b.change++;
    decide();
    CU_ASSERT(w.out.propose && commit(&w.out.command) && policy_may_change_vip(&w.input));
    CU_ASSERT(w.state.vip.count == 1 && cluster_vip_awaits(&w.state.vip, A));
    CU_ASSERT_STRING_EQUAL(w.state.vip.address, NEW);
    w.state.vip.awaited[0] = G; /* no longer a member */
    decide();
    CU_ASSERT(w.out.propose && w.out.command.vip.count == 0);
    w.state.vip.id++;
    CU_ASSERT_FALSE(commit(&w.out.command));
    w.raft.current = false;
    CU_ASSERT_FALSE(policy_may_change_vip(&w.input));
}

static bool primary_stays(void)
{
    decide();
    later(3 * E_US);
    decide();
    return w.out.lease_epoch == TERM;
}

static void test_the_primary_moves_only_if_it_alone_fails(void)
{
    ask();
    w.vip.progress = MHA__VIP_PROGRESS__VIP_SWITCHING;
    w.input.vip = NULL;
    CU_ASSERT(primary_stays());
    w.input.vip = &w.vip;
    w.vip.progress = MHA__VIP_PROGRESS__VIP_FAILED;
    w.vip_b.trouble = (char *)"cannot change";
    CU_ASSERT(primary_stays() && w.out.vip_hold);
    w.vip_b.trouble = (char *)"";
    w.vip_b.progress = MHA__VIP_PROGRESS__VIP_SWITCHING; /* it is trying again */
    CU_ASSERT(primary_stays());
    w.vip_b.progress = MHA__VIP_PROGRESS__VIP_DONE;
    CU_ASSERT_FALSE(primary_stays());
}

/* A in east with OLD, B in west. */
static void begin_with_sites(const char *wests)
{
    all_well();
    w.state.level = LEVEL_DOUBT;
    placements_set(&w.state.placements, &(struct placement){.name = "a", .site = {"east", false}});
    placements_set(&w.state.placements, &(struct placement){.name = "b", .site = {"west", false}});
    w.report[A].vip = &w.vip;
    w.vip.address = (char *)OLD;
    w.vip_b.address = (char *)wests;
}

static void test_each_site_changes_its_own(void)
{
    struct cluster_command command;
    char error[256];

    begin_with_sites(OLD);
    CU_ASSERT(policy_request_vip(&w.input, NEW, "", &command, error, sizeof error) && command.vip.count == 2);
    w.report[B].vip = NULL;
    CU_ASSERT_FALSE(policy_request_vip(&w.input, NEW, "", &command, error, sizeof error));
    begin_with_sites("198.51.100.10");
    CU_ASSERT(!policy_request_vip(&w.input, NEW, "", &command, error, sizeof error) &&
              strstr(error, "--site west"));
    CU_ASSERT(!policy_request_vip(&w.input, NEW, "West", &command, error, sizeof error) &&
              strstr(error, "no database host"));
    CU_ASSERT(policy_request_vip(&w.input, NEW, "west", &command, error, sizeof error) && commit(&command));
    CU_ASSERT(w.state.vip.count == 1 && cluster_vip_awaits(&w.state.vip, B));
    CU_ASSERT(!policy_request_vip(&w.input, NEW, "east", &command, error, sizeof error) &&
              strstr(error, "b has yet to"));
    CU_ASSERT(policy_request_vip(&w.input, OLD, "west", &command, error, sizeof error));
}

static void test_another_sites_address_may_be_free(void)
{
    Mha__VipState second = MHA__VIP_STATE__INIT, *additional = &second;

    second.address = (char *)OLD6;
    for (unsigned apart = 0; apart < 2; apart++) {
        begin_with_sites(apart ? "198.51.100.10" : OLD);
        w.vip.n_additional = 1;
        w.vip.additional = &additional;
        CU_ASSERT_EQUAL(policy_could_hold_address(&w.input, &w.nodes[B - 1]), apart);
        w.vip.held = false;
        w.vip.conflict = true;
        CU_ASSERT_EQUAL(policy_could_hold_address(&w.input, &w.nodes[B - 1]), apart);
    }
}

/* Whom A, which leads, gives the reader address that B claims. */
static uint64_t reader_granted(bool claimed_by_a)
{
    static struct readers readers;
    Mha__ReaderReport report = MHA__READER_REPORT__INIT, own;
    Mha__ReaderClaim claim = MHA__READER_CLAIM__INIT, *claims = &claim;

    memset(&readers, 0, sizeof readers);
    claim.address = (char *)NEW;
    claim.able = true;
    report.run = report.stamp_us = 1;
    report.leader = A;
    report.n_claims = 1;
    report.claims = &claims;
    own = report;
    w.report[B].readers = &report;
    w.report[A].readers = claimed_by_a ? &own : NULL;
    readers_decide(&readers, &(struct reader_facts){0}, &w.input);
    return readers.report.n_grants ? readers.report.grants[0]->node : 0;
}

static void test_the_leader_grants_other_sites_readers(void)
{
    all_well();
    CU_ASSERT_EQUAL(reader_granted(false), 0);
    begin_with_sites("198.51.100.10");
    CU_ASSERT_EQUAL(reader_granted(false), B);
    w.raft.leader_since_us = NOW_US - E_US; /* the leader before may have given it away */
    CU_ASSERT_EQUAL(reader_granted(false), 0);
    begin_with_sites(OLD);
    CU_ASSERT_EQUAL(reader_granted(true), B);
    w.state.placements.list[1].site.distant = true;
    CU_ASSERT_EQUAL(reader_granted(true), A);
    CU_ASSERT_EQUAL(reader_granted(false), B);
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"root's rule", test_roots_rule},
        {"done once vipd knows it", test_done_once_vipd_knows_it},
        {"no phase lasts", test_no_phase_lasts},
        {"the old address stays", test_the_old_address_stays},
        {"a host that has the address has not failed", test_a_host_that_has_the_address_has_not_failed},
        {"nodes are struck off", test_nodes_are_struck_off},
        {"the primary moves only if it alone fails", test_the_primary_moves_only_if_it_alone_fails},
        {"each site changes its own", test_each_site_changes_its_own},
        {"another site's address may be free", test_another_sites_address_may_be_free},
        {"the leader grants other sites' reader addresses", test_the_leader_grants_other_sites_readers},
    };

    return run_policy_tests("change of the virtual IP", tests, sizeof tests / sizeof tests[0]);
}
