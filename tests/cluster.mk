# The test bed on network namespaces, and what runs on it: cluster, demo.

BED_PROGRAMS := $(addprefix $(BUILD)/tests/cluster/,hostd hostctl powercut.so clockjump.so stretches.so drivers/writes drivers/writes-libpq joiner partners frames)
# The distribution's own: its modules are what `make test-deps` installs.
PYTHON := /usr/bin/python3
PYTEST := env PYTHONPATH=tests PYTHONDONTWRITEBYTECODE=1 $(PYTHON) -m pytest -p no:cacheprovider -p reporting
# Without root everything runs as the only user of a user namespace; what needs separate users is skipped there.
AS_ROOT := $(if $(filter 0,$(shell id -u)),,unshare --user --map-root-user --net --mount --uts)
# Tests side by side; each has hosts and servers of its own.
JOBS = 2
# Of compilers, where `make check` builds without being told -j.
PARALLEL = -j$(shell nproc)

# Of the scenarios' cases all; or some, if the command line says so: CASES="mysql-2 mysql-3". What the environment calls so is not asked.
CASES =

.PHONY: bed circles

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

$(BUILD)/tests/cluster/joiner: $(BUILD)/tests/cluster/joiner.o $(CLIENT_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) -ljansson

$(BUILD)/tests/cluster/frames: $(BUILD)/tests/cluster/frames.o $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS)

$(BUILD)/tests/cluster/partners: $(BUILD)/tests/cluster/partners.o $(ARBITER_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) -lz

# For test_bgp.py. Installing Debian's package would start a routing daemon on this machine, so it is only unpacked.
cluster: build/tools/bird
build/tools/bird:
	@echo "  FETCH $@"
	$(Q)rm -rf $@.new && mkdir -p $@.new/programs
	$(Q)cd $@.new && apt-get -o APT::Sandbox::User=root download -q bird2 $$(apt-cache depends bird2 | grep -o 'libssh.*') >/dev/null && \
		for package in *.deb; do dpkg-deb -x $$package . || exit 1; done && mv usr/sbin/bird usr/sbin/birdc usr/lib/*/libssh* programs
	$(Q)mv $@.new/programs $@ && rm -rf $@.new

bed: $(BED_PROGRAMS) $(BUILD)/tests/sim/replay_trace
	@:

circles: programs $(BUILD)/mha4rdb-kube ## no program includes another, no symbol is defined twice, and no two files of the agent's side need each other
	@PYTHONDONTWRITEBYTECODE=1 $(PYTHON) tests/layout.py $(BUILD)
	@$(PYTHON) tests/circles.py $(BUILD) agent db dbworker rebuild backup kube galera

cluster: test-deps servers releases next-release ## the scenario tests on namespaces alone (TESTS= picks some, as pytest's -k does; CASES=mysql-2)
	@$(MAKE) --no-print-directory VARIANT=san programs bed
	$(AS_ROOT) $(ON_SERIES) env MHA_CASES="$(CASES)" MHA_VARIANT=san $(PYTEST) -v -n $(JOBS) --timeout 300 $(if $(TESTS),-k "$(TESTS)") tests/cluster

# KEEP=1 leaves the cluster up.
demo: test-deps $(if $(filter galera,$(SERVER)),galera-scripts) ## show failovers and a switchover on real servers (SERVER=mariadb|postgresql|galera; KEEP=1 leaves them up)
	@$(MAKE) --no-print-directory $(PARALLEL) VARIANT=release programs bed
	@exec $(AS_ROOT) $(PYTHON) tests/cluster/demo.py --server $(or $(SERVER),mariadb) $(if $(KEEP),--keep)
