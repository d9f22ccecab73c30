# Figures: see tests/bench/bench.py. For a quiet machine.

.PHONY: bench kills

$(BUILD)/tests/bench/commits: tests/bench/commits.c tests/cluster/drivers/sql.h
	@mkdir -p $(@D)
	@echo "  CC    $@"
	$(Q)$(CC) $(CFLAGS_COMMON) -D_FORTIFY_SOURCE=2 $(MYSQL_CFLAGS) $< -o $@ $(MYSQL_LIBS) -pthread

$(BUILD)/tests/bench/requests $(BUILD)/tests/bench/job_cycles: $(BUILD)/%: %.c
	@mkdir -p $(@D)
	@echo "  CC    $@"
	$(Q)$(CC) $(CFLAGS_COMMON) -D_FORTIFY_SOURCE=2 $< -o $@

# Of the ordinary clients those on Node.js need a package from its registry; without it the bench leaves them out, and says so.
build/node/node_modules/mysql2:
	@echo "  FETCH build/node"
	$(Q)mkdir -p build/node && npm install --prefix build/node --no-audit --no-fund --loglevel=error mysql2@^3.27 || true

$(BUILD)/tests/bench/log: $(BUILD)/tests/bench/log.o $(AGENT_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) -lz

# The same source with the headers and libraries of an earlier release, which may call a group a replica, and an exclusion an aside,
# and then takes a single key.
build/releases/%/log: tests/bench/log.c | build/releases/%/built
	@echo "  CC    $@"
	$(Q)if [ -d $(@D)/common/group ]; then cat $<; \
		else sed -E 's,group/group\.h,replica/replica.h,; s/\braft_group\b/replica/; s/member_at\b/member/; s/\bgroup_/replica_/g; s/exclusion/aside/g; s/EXCLUSION/ASIDE/g' \
			$< | sed -E 's/struct keyring keyring = .*/uint8_t key[NET_KEY_BYTES] = {7};/; s/\.keyring = &keyring/.key = key/'; fi >$@.c
	$(Q)$(CC) $(filter-out -I%,$(CFLAGS_COMMON)) -Wno-error -D_FORTIFY_SOURCE=2 \
		$(addprefix -I$(@D)/,. build/release build/release/proto) $@.c $(@D)/build/release/libagent.a $$(ls $(@D)/build/release/libdb.a 2>/dev/null) $(@D)/build/release/libcommon.a -o $@ \
		$(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) -lz

# pgbench comes with PostgreSQL.
/usr/bin/sysbench:
	@echo "  FETCH sysbench"
	$(Q)env DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends sysbench >/dev/null

# These packages would start services by being installed, so they are only unpacked, with the libraries that this machine lacks.
PATRONI_PACKAGES := patroni python3-etcd etcd-server
build/tools/patroni:
	@echo "  FETCH $@"
	$(Q)rm -rf $@.new && mkdir -p $@.new
	$(Q)cd $@.new && apt-get -o APT::Sandbox::User=root download -q $(PATRONI_PACKAGES) \
		$$(apt-get install --simulate --no-install-recommends $(PATRONI_PACKAGES) | awk '$$1 == "Inst" { print $$2 }') >/dev/null
	$(Q)cd $@.new && for package in *.deb; do dpkg-deb -x $$package . && rm $$package || exit 1; done
	$(Q)mv $@.new $@

comma := ,
BENCH_PARTS := $(subst $(comma), ,$(or $(PARTS),events cost rest log gate backup))
BENCH_NEEDS = $(if $(filter-out log arbiter kubernetes jobs galera busy peers sites,$(BENCH_PARTS)),programs bed build/release/tests/bench/commits build/release/tests/bench/commits-libpq build/release/tests/bench/requests \
		$(if $(or $(findstring node,$(DRIVERS)),$(if $(DRIVERS),,all)),build/node/node_modules/mysql2)) \
	$(if $(filter kubernetes,$(BENCH_PARTS)),kube-ready) \
	$(if $(filter jobs,$(BENCH_PARTS)),programs bed build/release/tests/bench/job_cycles) \
	$(if $(filter busy,$(BENCH_PARTS)),programs bed $(if $(shell command -v sysbench),,/usr/bin/sysbench)) \
	$(if $(filter peers,$(BENCH_PARTS)),programs bed build/tools/patroni) \
	$(if $(filter sites,$(BENCH_PARTS)),programs bed build/release/tests/bench/commits build/release/tests/bench/commits-libpq) \
	$(if $(filter arbiter galera,$(BENCH_PARTS)),programs bed) \
	$(if $(filter log,$(BENCH_PARTS)),build/release/tests/bench/log build/releases/$(firstword $(RELEASES))/log)

# ROUNDS=10; parts of it: SERVERS=mariadb,mysql,postgresql,postgresql_1mb PROFILES=lan,fast EVENTS=host_cut,... DRIVERS=c,pymysql,node,libpq,psycopg2 PARTS=events,cost,rest,log,gate,backup,archive,large,polite,pieces,probe,arbiter,kubernetes,jobs,galera,addresses,ipv6,readers,balancer,busy,peers,sites LOADS=disk,... (of probe) or oltp,batch (of busy) GIGABYTES=1,10 (of large)
bench: test-deps $(if $(filter-out log arbiter kubernetes jobs peers,$(BENCH_PARTS)),servers) ## how long clients wait in each event, what the commit rule and the programs cost, how fast the log and the gate are (ROUNDS=10, SERVERS= PROFILES= EVENTS= DRIVERS= PARTS= LOADS= RECORD=)
	@$(MAKE) --no-print-directory VARIANT=release $(BENCH_NEEDS)
	@exec $(AS_ROOT) $(PYTHON) tests/bench/bench.py --rounds $(or $(ROUNDS),10) $(if $(SERVERS),--servers $(SERVERS)) \
		$(if $(PROFILES),--profiles $(PROFILES)) $(if $(EVENTS),--events $(EVENTS)) $(if $(DRIVERS),--drivers $(DRIVERS)) $(if $(PARTS),--parts $(PARTS)) $(if $(LOADS),--loads $(LOADS)) \
		$(if $(RECORD),--record $(RECORD)) $(if $(GIGABYTES),--gigabytes $(GIGABYTES))

kills: test-deps $(if $(shell command -v sysbench),,/usr/bin/sysbench) ## kill a busy MariaDB primary again and again, and check all indexes after each rejoin (ROUNDS=200)
	@$(MAKE) --no-print-directory VARIANT=release programs bed
	@exec $(AS_ROOT) $(PYTHON) tests/bench/kills.py --rounds $(or $(ROUNDS),200)
