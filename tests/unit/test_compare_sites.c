/* What `mhactl check` finds about sites. */
#include "agent/api/compare/compare.h"
#include "common/base/text.h"
#include "tests/unit/golden.h"

#define COUNT 5

static struct compare_node nodes[COUNT];
static Mha__ControlReply replies[COUNT];
static Mha__CheckFacts facts[COUNT];
static Mha__VipState vips[COUNT];
static char settings[COUNT][128];
static struct compare_input input;
static char told[16384];

static void give_address(unsigned i, const char *address, unsigned prefix_length)
{
    snprintf(settings[i], sizeof settings[i], "election_ms=150\nvip={ address = \"%s\"; }\n", address);
    vips[i].address = (char *)address;
    vips[i].prefix_length = prefix_length;
}

/* A letter for each member: east, west, north, far (distant), or - for none. The arbiter's is a capital. */
static void lay_out(const char *sites)
{
    static const char *const names[] = {"db1", "db2", "db3", "db4", "db5"};

    input = (struct compare_input){.count = (unsigned)strlen(sites),
                                   .nodes = nodes,
                                   .primary = "db1",
                                   .primary_open = true,
                                   .vip = "192.0.2.10"};
    for (unsigned i = 0; sites[i]; i++) {
        bool arbiter = sites[i] >= 'A' && sites[i] <= 'Z';
        char site = arbiter ? sites[i] - 'A' + 'a' : sites[i];

        nodes[i] = (struct compare_node){.name = arbiter ? "arb" : names[i],
                                         .arbiter = arbiter,
                                         .self = i == 0,
                                         .voter = site != 'f',
                                         .site.distant = site == 'f',
                                         .reply = &replies[i]};
        strcpy(nodes[i].site.name, site == 'e'   ? "east"
                                   : site == 'w' ? "west"
                                   : site == 'n' ? "north"
                                   : site == 'f' ? "far"
                                                 : "");
        mha__control_reply__init(&replies[i]);
        mha__check_facts__init(replies[i].facts = &facts[i]);
        if (arbiter)
            continue;
        mha__vip_state__init(facts[i].vip_state = &vips[i]);
        vips[i].held = i == 0;
        facts[i].settings = settings[i];
        give_address(i, input.vip, 24);
    }
}

static void tell_findings(const char *title)
{
    struct findings found = {0};

    compare_nodes(&input, &found);
    text_append(told, sizeof told, "%s\n", title);
    for (Mha__Finding **it = found.items; it < found.items + found.count; it++)
        text_append(told, sizeof told, "  %s%s (%s): %s: %s\n    %s\n", (*it)->fatal ? "FATAL " : "",
                    (*it)->name, (*it)->node, (*it)->subject, (*it)->problem, (*it)->remedy);
    findings_free(&found);
}

static void tell_layouts(void)
{
    static const char *const layouts[] = {"---", "e",     "eewwN", "ewn", "ewN",   "eeffE", "eee",
                                          "eeN", "eewwE", "ewW",   "eew", "eeewN", "eewwX", "ew-"};

    for (size_t i = 0; i < sizeof layouts / sizeof layouts[0]; i++) {
        lay_out(layouts[i]);
        tell_findings(layouts[i]);
    }
    lay_out("eewwN");
    nodes[2].never_promoted = nodes[3].never_promoted = true;
    tell_findings("west is never promoted");
    lay_out("eeffE");
    nodes[3].site.distant = false;
    tell_findings("db4 does not say that it is distant");
}

static void tell_round_trips(void)
{
    static Mha__RoundTrip trip = MHA__ROUND_TRIP__INIT, *trips[] = {&trip};
    static const struct {
        const char *layout;
        unsigned us;
    } cases[] = {{"eewwN", 15000}, {"eewwN", 20400}, {"eeffE", 90000}, {"---", 90000}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        lay_out(cases[i].layout);
        trip.name = (char *)"db3";
        trip.us = cases[i].us;
        facts[1].round_trips = trips;
        facts[1].n_round_trips = 1;
        tell_findings(SPRINTF("%s, with %u us from db2 to db3", cases[i].layout, cases[i].us));
    }
}

static void tell_addresses(void)
{
    lay_out("eewwN");
    give_address(2, "198.51.100.10", 25);
    give_address(3, "198.51.100.10", 25);
    tell_findings("an address for each site");
    vips[2].held = true;
    tell_findings("west holds its own");
    vips[2].held = false;
    give_address(3, "198.51.100.11", 26);
    tell_findings("west disagrees");
    give_address(3, "198.51.100.10", 25);
    give_address(1, "198.51.100.10", 24);
    nodes[1].site.name[0] = '\0';
    tell_findings("a host without a site has another address than the primary");
}

static void test_findings(void)
{
    tell_layouts();
    tell_round_trips();
    tell_addresses();
    golden_compare("tests/unit/client_golden", "site_findings.txt", told);
}

int main(void)
{
    unsigned failures;

    CU_initialize_registry();
    CU_ADD_TEST(CU_add_suite("comparing sites", NULL, NULL), test_findings);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
