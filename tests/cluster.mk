# The test bed on network namespaces, and what runs on it: cluster, demo; and the whole of `make check`.

BED_PROGRAMS := $(addprefix $(BUILD)/tests/cluster/,hostd hostctl powercut.so clockjump.so drivers/writes drivers/writes-libpq joiner)
# The distribution's own: its modules are what `make test-deps` installs.
PYTHON := /usr/bin/python3
PYTEST := env PYTHONPATH=tests PYTHONDONTWRITEBYTECODE=1 $(PYTHON) -m pytest -p no:cacheprovider -p reporting
# Without root everything runs as the only user of a user namespace; what needs separate users is skipped there.
AS_ROOT := $(if $(filter 0,$(shell id -u)),,unshare --user --map-root-user --net --mount --uts)
# Tests side by side; each has hosts and servers of its own.
JOBS = 2
# Of compilers, where `make check` builds without being told -j.
PARALLEL = -j$(shell nproc)

# Of the scenarios those that are marked as quick, and of all else what is not marked as full; `make check-full` runs all.
CLUSTER_TESTS = -m "quick or not (scenario or full)"
OTHER_TESTS = -m "not full"
# What is for MariaDB and MySQL, without a cluster around, is tried on one of them, which stays the same; empty: on both.
ONE_KIND = 1
# Of their cases all; or some, if the command line says so: CASES="mysql-2 mysql-3". What the environment calls so is not asked.
CASES =

.PHONY: bed tests-on-hosts check-full check-all-but-hosts circles

# Not sanitised: they are the hosts, not what is tested.
$(BUILD)/tests/cluster/%: tests/cluster/%.c
	@mkdir -p $(@D)
	@echo "  CC    $@"
	$(Q)$(CC) $(CFLAGS_COMMON) -D_FORTIFY_SOURCE=2 $< -o $@

$(BUILD)/tests/cluster/%.so: tests/cluster/%.c
	@mkdir -p $(@D)
	@echo "  CC    $@"
	$(Q)$(CC) $(CFLAGS_COMMON) -D_FORTIFY_SOURCE=2 -fPIC -shared $< -o $@

$(BUILD)/tests/cluster/drivers/writes: tests/cluster/drivers/writes.c tests/cluster/drivers/sql.h
	@mkdir -p $(@D)
	@echo "  CC    $@"
	$(Q)$(CC) $(CFLAGS_COMMON) -D_FORTIFY_SOURCE=2 $(MYSQL_CFLAGS) $< -o $@ $(MYSQL_LIBS) -pthread

$(BUILD)/tests/%-libpq: tests/%.c tests/cluster/drivers/sql.h
	@mkdir -p $(@D)
	@echo "  CC    $@"
	$(Q)$(CC) $(CFLAGS_COMMON) -D_FORTIFY_SOURCE=2 -DLIBPQ $(shell pkg-config --cflags libpq) $< -o $@ $(shell pkg-config --libs libpq) -pthread

$(BUILD)/tests/cluster/joiner: $(BUILD)/tests/cluster/joiner.o $(CLIENT_LIB) $(VIPD_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) -ljansson

bed: $(BED_PROGRAMS) $(BUILD)/tests/sim/replay_trace
	@:

# A second make reads the Makefile again: what `test-deps` has just installed is found only then.

check: test-deps servers ## build, format, unit tests, simulations, tests on hosts and real servers
	@$(MAKE) --no-print-directory check-all-but-hosts
	@$(MAKE) --no-print-directory tests-on-hosts CASES="$(CASES)"

# A failure of one of the last three does not keep the others from running.
check-full: full-deps servers ## the same and mutants, fuzzing, models, other versions of the servers, every scenario on every kind of cluster, with a table of the results
	@$(MAKE) --no-print-directory check-all-but-hosts CHECK_SEEDS=
	@$(MAKE) --no-print-directory $(PARALLEL) releases
	@$(MAKE) --no-print-directory next-release
	@$(MAKE) --no-print-directory mutants
	@$(MAKE) --no-print-directory fuzz-check
	@$(MAKE) --no-print-directory spin
	@failed=0; \
	$(MAKE) --no-print-directory client-libraries || failed=1; \
	$(MAKE) --no-print-directory other-versions || failed=1; \
	$(MAKE) --no-print-directory tests-on-hosts CASES="$(CASES)" CLUSTER_TESTS="--scenario-table --timeout 300" OTHER_TESTS= ONE_KIND= || failed=1; \
	exit $$failed

# So many seeds are simulated in `check`; in `check-full` as many as in `make sim`.
CHECK_SEEDS = 1500

check-all-but-hosts:
	@$(MAKE) --no-print-directory $(PARALLEL) VARIANT=release programs bed
	@$(MAKE) --no-print-directory $(PARALLEL) VARIANT=san programs bed tests
	@$(MAKE) --no-print-directory $(PARALLEL) last-release
	@GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=safe.directory GIT_CONFIG_VALUE_0='*' $(MAKE) --no-print-directory lint
	@$(MAKE) --no-print-directory rules
	@$(MAKE) --no-print-directory packages-check
	@$(MAKE) --no-print-directory VARIANT=san circles unit sim-few
	@$(MAKE) --no-print-directory sim $(if $(CHECK_SEEDS),SIM_SEEDS=$(CHECK_SEEDS))

circles: programs ## no two files of agent/ need each other, by whatever way round
	@$(PYTHON) tests/circles.py $(BUILD) agent

# One run for each folder, as each has a conftest.py of its own; a failure does not keep the others from running.
# vipd is also run as it is packaged: its memory at rest means nothing in a sanitised build.
tests-on-hosts:
	@failed=0; \
	run() { build=$$1; shift; echo "== pytest $$*"; \
		$(AS_ROOT) env MHA_CASES="$(CASES)" MHA_ONE_KIND=$(ONE_KIND) MHA_VARIANT=$$build MHA_BUILD=build/$$build $(PYTEST) -q -n $(JOBS) --timeout 180 "$$@" || failed=1; }; \
	run san tests/vip -k "not at_rest"; \
	run release tests/vip; \
	$(if $(wildcard tests/db/test_*),run san tests/db $(OTHER_TESTS);) \
	run san tests/rebuild $(OTHER_TESTS); \
	run release tests/chaos; \
	run san tests/cluster --durations 10 $(CLUSTER_TESTS); \
	exit $$failed

cluster: test-deps servers releases next-release ## the scenario tests on namespaces alone (TESTS= picks some, as pytest's -k does)
	@$(MAKE) --no-print-directory VARIANT=san programs bed
	$(AS_ROOT) env MHA_VARIANT=san $(PYTEST) -v -n $(JOBS) --timeout 300 $(if $(TESTS),-k "$(TESTS)") tests/cluster

# KEEP=1 leaves the cluster up.
demo: test-deps ## show failovers and a switchover on real servers (SERVER=mariadb|postgresql; KEEP=1 leaves them up)
	@$(MAKE) --no-print-directory $(PARALLEL) VARIANT=release programs bed
	@exec $(AS_ROOT) $(PYTHON) tests/cluster/demo.py --server $(or $(SERVER),mariadb) $(if $(KEEP),--keep)
