# mha4rdb. `make help` lists the targets; CONTRIBUTING.md says more.

VERSION := 0.4.0
# Texts for people are cut to fit by design (error.h): no warning for that.
# release: what is packaged. san: AddressSanitizer and UBSan, what the tests run.
VARIANT ?= release
# V=1 shows the commands.
Q := $(if $(V),,@)
BUILD := build/$(VARIANT)

CC := gcc
GCC := $(CC)
GCC_MAJOR := $(firstword $(subst ., ,$(shell $(GCC) -dumpversion 2>/dev/null)))
# For the fuzzers, for coverage and for the cross build.
CLANG := clang-22
# Of a build for another architecture (tests/platforms.mk): what the tools' names begin with, what runs the tests, and its libraries.
CROSS :=
EMULATOR :=
SYSROOT :=
PKG_CONFIG ?= pkg-config
PROTOC := protoc-c
CFLAGS_COMMON := -std=gnu23 -O2 -g -fno-omit-frame-pointer -fPIE -D_GNU_SOURCE -DMHA_VERSION='"$(VERSION)"' \
	-Wall -Wextra -Werror -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wvla -Wpointer-arith -Wwrite-strings -Wno-format-truncation
# The folder's name stays out of the programs, so that a commit gives the same packages wherever it is built. The compiler takes it from PWD.
CFLAGS_PACKAGED = -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2 -fstack-protector-strong -fdebug-prefix-map="$$PWD"=.
ifeq ($(VARIANT),san)
CFLAGS_VARIANT := -O1 -fsanitize=address,undefined -fno-sanitize-recover=all
LDFLAGS_VARIANT := -fsanitize=address,undefined -pie
else
CFLAGS_VARIANT := $(CFLAGS_PACKAGED)
LDFLAGS_VARIANT := -pie -Wl,-z,relro,-z,now,--build-id
endif
INCLUDES := -I. -I$(BUILD) -I$(BUILD)/proto --embed-dir=$(BUILD)
# Stops make once something is to be compiled. An older compiler would only say that it does not know an option.
check_gcc = $(if $(filter 4 5 6 7 8 9 10 11 12 13 14 15,$(GCC_MAJOR)),$(error $(GCC) is version $(GCC_MAJOR), and GCC 16 or later is needed; name it: make CC=gcc-16))
# protobuf-c's code relies on {0} to clear a whole union, as clang does and GCC did until 14. Without this it frees stale pointers.
CFLAGS_GCC = $(if $(findstring clang,$(CC)),,$(check_gcc)-fzero-init-padding-bits=all)
ALL_CFLAGS = $(CFLAGS_COMMON) $(CFLAGS_GCC) $(CFLAGS_VARIANT) $(INCLUDES) $(CFLAGS)
ALL_LDFLAGS = $(LDFLAGS_VARIANT) -Wl,--as-needed $(LDFLAGS)

PROTO_LIBS := -lprotobuf-c
EVENT_LIBS := -levent_core -levent_extra
TLS_LIBS := -levent_openssl -lssl -lcrypto
CONFIG_LIBS := -lconfig
NL_CFLAGS := $(shell $(PKG_CONFIG) --cflags libnl-3.0 2>/dev/null)
NL_LIBS := -lnl-3
CONFINE_LIBS := -lcap-ng -lseccomp
# MariaDB's Connector/C or MySQL's own libmysqlclient, whichever the machine has; both of these variables on make's
# command line choose another one (tests/servers.mk does).
MYSQL_CFLAGS := $(shell $(PKG_CONFIG) --cflags mysqlclient 2>/dev/null || mysql_config --cflags 2>/dev/null)
MYSQL_LIBS := $(shell $(PKG_CONFIG) --libs mysqlclient 2>/dev/null || mysql_config --libs 2>/dev/null)

PQ_CFLAGS := $(shell $(PKG_CONFIG) --cflags libpq 2>/dev/null)
PQ_LIBS := -lpq

# ---- sources, by folder; each folder's *.c is one part of one program or library ----

# wildcard's own order depends on the locale.
sorted_files = $(sort $(wildcard $(1)))

PROTOS := $(call sorted_files,proto/*.proto)
PROTO_C := $(PROTOS:proto/%.proto=$(BUILD)/proto/%.pb-c.c)
PROTO_O := $(PROTO_C:.c=.o)

objects = $(patsubst %.c,$(BUILD)/%.o,$(call sorted_files,$(addsuffix /*.c,$(1))))

# Each program is a main.c and an archive of the rest of its folder, which the tests link too.
library_of = $(filter-out %/main.o,$(call objects,$(1)))

COMMON_LIB := $(BUILD)/libcommon.a
DB_LIB := $(BUILD)/libdb.a
AGENT_LIB := $(BUILD)/libagent.a
DBWORKER_LIB := $(BUILD)/libdbworker.a
REBUILD_LIB := $(BUILD)/librebuild.a
# What needs libpq is apart, so that the other programs build without it.
POSTGRES_LIB := $(BUILD)/libpostgres.a
BACKUP_LIB := $(BUILD)/libbackup.a
VIPD_LIB := $(BUILD)/libvipd.a
ARBITER_LIB := $(BUILD)/libarbiter.a
CLIENT_LIB := $(BUILD)/libclient.a
GATE_LIB := $(BUILD)/libgate.a
HOOKS_LIB := $(BUILD)/libhooks.a
LAUNCHER_LIB := $(BUILD)/liblauncher.a
JOBS_LIB := $(BUILD)/libjobs.a
KUBE_LIB := $(BUILD)/libkube.a
# libmha4rdb, for applications: here for its tests, in $(BUILD)/library as it is installed
LIBRARY_LIB := $(BUILD)/liblibrary.a
SIM_LIB := $(BUILD)/libsim.a

PROGRAMS := mha4rdb-agent mha4rdb-dbworker mha4rdb-rebuild mha4rdb-vipd mha4rdb-arbiter mha4rdb-gate mha4rdb-hooks mhactl mariadb-trim-binlog
PROGRAMS += mha4rdb-systemctl mha4rdb-galera mha4rdb-jobs mha4rdb-backup mha4rdb-dbworker-postgresql mha4rdb-rebuild-postgresql mha4rdb-backup-postgresql
BINARIES := $(PROGRAMS:%=$(BUILD)/%)

UNIT_TESTS := $(patsubst tests/unit/%.c,$(BUILD)/tests/unit/%,$(wildcard tests/unit/test_*.c))
SIM_TESTS := $(patsubst tests/sim/%.c,$(BUILD)/tests/sim/%,$(wildcard tests/sim/test_*.c))

.PHONY: all help deps check demo lint format unit sim cluster deb rpm install clean programs library tests
.DEFAULT_GOAL := all
.SECONDARY:

all: programs library ## build the programs and the library (VARIANT=release or san)

MARIADB_GUARD := $(BUILD)/mha4rdb_guard.so

programs: $(BINARIES) $(MARIADB_GUARD) $(BUILD)/restore-by-hand.sh

help: ## list the targets
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/^([a-z-]+):.*## (.*)/  \1\t\2/' | expand -t 12

$(BUILD)/proto/%.pb-c.c $(BUILD)/proto/%.pb-c.h: proto/%.proto
	@mkdir -p $(@D)
	@echo "  PROTO $<"
	$(Q)cd proto && $(PROTOC) --c_out=$(abspath $(BUILD)/proto) $*.proto

# Generated headers exist before anything is compiled.
PROTO_H := $(PROTOS:proto/%.proto=$(BUILD)/proto/%.pb-c.h)

$(BUILD)/proto/%.o: $(BUILD)/proto/%.c | $(PROTO_H)
	@echo "  CC    $@"
	$(Q)$(CC) $(ALL_CFLAGS) -c $< -o $@

$(BUILD)/db/mysql/%.o $(BUILD)/db/galera/%.o $(BUILD)/rebuild/mysql/%.o $(BUILD)/backup/mysql/%.o $(BUILD)/backup/galera/%.o: ALL_CFLAGS += $(MYSQL_CFLAGS) -pthread
$(BUILD)/db/postgres/%.o $(BUILD)/db/opengauss/%.o $(BUILD)/rebuild/postgres/%.o $(BUILD)/backup/postgres/%.o: ALL_CFLAGS += $(PQ_CFLAGS) -pthread
$(BUILD)/dbworker/%.o $(BUILD)/rebuild/%.o: ALL_CFLAGS += -pthread
$(BUILD)/vipd/%.o: ALL_CFLAGS += $(NL_CFLAGS)
$(BUILD)/tests/unit/%.o: ALL_CFLAGS += $(MYSQL_CFLAGS)

# What says the version is compiled again once that is another one.
SAY_VERSION := $(shell grep -rl --include=*.c MHA_VERSION common agent arbiter vipd client gate hooks db dbworker rebuild backup kube jobs galera)
$(SAY_VERSION:%.c=$(BUILD)/%.o): $(BUILD)/version
$(BUILD)/version: FORCE
	@mkdir -p $(@D)
	@echo '$(VERSION)' | cmp -s - $@ || echo '$(VERSION)' >$@
.PHONY: FORCE

$(BUILD)/%.o: %.c | $(PROTO_H)
	@mkdir -p $(@D)
	@echo "  CC    $@"
	$(Q)$(CC) $(ALL_CFLAGS) -MMD -MP -c $< -o $@

# The gate's status page is one document: its style and its script are put where it has room for them.
$(BUILD)/gate/page.o: $(BUILD)/gate/whole_page.html
$(BUILD)/gate/whole_page.html: $(addprefix gate/page/page.,html css js)
	@mkdir -p $(@D)
	$(Q)sed -e '/<style>/r gate/page/page.css' -e '/<script>/r gate/page/page.js' $< >$@

# Each backup repository gets the package's script, which ends with the part for its server.
$(BUILD)/backup/repository/texts.o: $(BUILD)/restore-by-hand.sh
$(BUILD)/restore-by-hand.sh: $(patsubst %,backup/%/by-hand.sh,repository postgres mysql)
	@mkdir -p $(@D)
	$(Q){ cat $<; echo 'if [[ $$kind == postgresql ]]; then'; cat $(word 2,$^); echo else; cat $(word 3,$^); echo fi; } >$@

$(COMMON_LIB): $(call objects,common/*) $(PROTO_O)
$(DB_LIB): $(call objects,db db/position db/mysql db/galera db/queue)
$(POSTGRES_LIB): $(call library_of,db/postgres db/opengauss rebuild/postgres backup/postgres)
$(AGENT_LIB): $(call library_of,agent agent/* agent/api/*)
$(DBWORKER_LIB): $(call objects,dbworker dbworker/backlog)
$(REBUILD_LIB): $(call library_of,rebuild rebuild/mysql)
$(BACKUP_LIB): $(call library_of,backup backup/base backup/repository backup/archive backup/restore backup/mysql backup/galera)
$(VIPD_LIB): $(call library_of,vipd vipd/unprivileged)
$(ARBITER_LIB): $(call library_of,arbiter)
$(CLIENT_LIB): $(BUILD)/db/postgres/rule.o $(call library_of,client/ctl client/setup client/setup/*)
$(GATE_LIB): $(call library_of,gate)
$(HOOKS_LIB): $(call library_of,hooks)
$(LAUNCHER_LIB): $(call library_of,galera)
$(JOBS_LIB): $(call library_of,jobs jobs/*)
$(KUBE_LIB): $(call library_of,kube kube/*)
$(LIBRARY_LIB): $(call objects,client/lib)
$(SIM_LIB): $(patsubst %.c,$(BUILD)/%.o,$(filter-out tests/sim/test_%,$(wildcard tests/sim/*.c)) tests/unit/memory_files.c tests/unit/memory_crash.c)
$(BUILD)/lib%.a:
	@mkdir -p $(@D)
	@rm -f $@
	@$(CROSS)ar qcs $@ $^  # q: two folders may have a file of the same name

link = @echo "  LINK  $@"; $(if $(V),set -x;) $(CC) $(ALL_LDFLAGS) $(filter %.o,$^) $(filter %.a,$^) -o $@

$(BUILD)/mha4rdb-agent: $(BUILD)/agent/main.o $(AGENT_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) -lz
$(BUILD)/mha4rdb-systemctl: $(call objects,agent/systemctl) $(COMMON_LIB)
	$(link)
$(BUILD)/mha4rdb-dbworker: $(BUILD)/dbworker/mysql/main.o $(DBWORKER_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(CONFIG_LIBS) $(MYSQL_LIBS) -lssl -lcrypto -lm -pthread
$(BUILD)/mha4rdb-dbworker-postgresql: $(BUILD)/dbworker/postgres/main.o $(DBWORKER_LIB) $(POSTGRES_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(CONFIG_LIBS) $(PQ_LIBS) -lssl -lcrypto -lm -pthread
$(BUILD)/mha4rdb-rebuild-postgresql: $(BUILD)/rebuild/postgres/main.o $(POSTGRES_LIB) $(REBUILD_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) $(PQ_LIBS) -lz -pthread
$(BUILD)/mariadb-trim-binlog: $(call objects,db/mysql/trim) $(patsubst %,$(BUILD)/common/base/%.o,log error secret)
	$(link) -lz
$(BUILD)/mha4rdb-rebuild: $(BUILD)/rebuild/mysql/main.o $(REBUILD_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) $(MYSQL_LIBS) -lz -pthread
$(BUILD)/mha4rdb-backup: $(BUILD)/backup/mysql/main.o $(BACKUP_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(CONFIG_LIBS) $(MYSQL_LIBS) -lcrypto -ljansson -lz -lzstd -pthread
$(BUILD)/mha4rdb-backup-postgresql: $(BUILD)/backup/postgres/main.o $(POSTGRES_LIB) $(BACKUP_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(CONFIG_LIBS) $(PQ_LIBS) -lcrypto -ljansson -lz -lzstd -pthread
$(BUILD)/mha4rdb-vipd: $(BUILD)/vipd/main.o $(VIPD_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(CONFIG_LIBS) $(NL_LIBS) $(CONFINE_LIBS)
$(BUILD)/mha4rdb-arbiter: $(BUILD)/arbiter/main.o $(ARBITER_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) -lz -pthread
$(BUILD)/mha4rdb-gate: $(BUILD)/gate/main.o $(GATE_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) -ljansson
$(BUILD)/mha4rdb-hooks: $(BUILD)/hooks/main.o $(HOOKS_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(CONFIG_LIBS) -ljansson
$(BUILD)/mha4rdb-galera: $(BUILD)/galera/main.o $(LAUNCHER_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS)
$(BUILD)/mha4rdb-jobs: $(BUILD)/jobs/main.o $(JOBS_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) -ljansson -lz
# Not among the PROGRAMS: it goes into the image alone, so the packages build without libcurl.
$(BUILD)/mha4rdb-kube: $(BUILD)/kube/main.o $(KUBE_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(CONFIG_LIBS) -lcurl -lssl -lcrypto -ljansson -pthread
$(BUILD)/mhactl: $(BUILD)/client/ctl/main.o $(CLIENT_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) -ljansson

# Never sanitised: it is loaded into a server that is not. Nor ever unmapped: the server may still call it.
$(MARIADB_GUARD): $(call sorted_files,db/mysql/guard/*)
	@mkdir -p $(@D)
	@echo "  CC    $@"
	$(Q)$(CC) $(GUARD_CFLAGS) -I. $(CFLAGS) -shared -pthread -Wl,--hash-style=both,-z,relro,-z,now,-z,nodelete,--build-id $(LDFLAGS) $(filter %.c,$^) -o $@

# ---- libmha4rdb ----

# The interface's own version, by which pkg-config knows it.
LIBRARY_VERSION := $(shell awk '/define MHA4RDB_VERSION/ {printf "%d.%d.%d", $$3 / 10000, $$3 / 100 % 100, $$3 % 100}' client/lib/mha4rdb.h)
LIBRARY_SONAME := libmha4rdb.so.$(firstword $(subst ., ,$(LIBRARY_VERSION)))
LIBRARY_SO := $(BUILD)/library/libmha4rdb.so.$(LIBRARY_VERSION)
LIBRARY_A := $(BUILD)/library/libmha4rdb.a
LIBRARY_O := $(patsubst %.c,$(BUILD)/pic/%.o,$(call sorted_files,client/lib/*.c) common/base/clock.c common/base/text.c common/net/client_key_text.c)
PIC_CFLAGS = $(filter-out -fPIE,$(ALL_CFLAGS)) -fPIC -fvisibility=hidden
# Sanitisers leave their own names to the program.
LIBRARY_LDFLAGS = $(filter-out -pie,$(ALL_LDFLAGS))
ifneq ($(VARIANT),san)
LIBRARY_LDFLAGS += -Wl,-z,defs
endif

library: $(LIBRARY_SO) $(LIBRARY_A) ## build libmha4rdb (client/lib)

$(BUILD)/pic/proto/%.o: $(BUILD)/proto/%.c | $(PROTO_H)
	@mkdir -p $(@D)
	@echo "  CC    $@"
	$(Q)$(CC) $(PIC_CFLAGS) -c $< -o $@
$(BUILD)/pic/%.o: %.c | $(PROTO_H)
	@mkdir -p $(@D)
	@echo "  CC    $@"
	$(Q)$(CC) $(PIC_CFLAGS) -MMD -MP -c $< -o $@
# An archive, so that only what is used is taken.
$(BUILD)/libproto-pic.a: $(PROTOS:proto/%.proto=$(BUILD)/pic/proto/%.pb-c.o)

$(LIBRARY_SO): $(LIBRARY_O) $(BUILD)/libproto-pic.a client/lib/mha4rdb.map
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	$(Q)$(CC) $(LIBRARY_LDFLAGS) -shared -Wl,--hash-style=both -Wl,-soname,$(LIBRARY_SONAME) -Wl,--version-script=client/lib/mha4rdb.map \
		$(filter %.o,$^) $(filter %.a,$^) $(PROTO_LIBS) -lssl -lcrypto -o $@
# One object in which all names but the interface's are its own.
$(LIBRARY_A): $(LIBRARY_O) $(BUILD)/libproto-pic.a
	@mkdir -p $(@D)
	@echo "  AR    $@"
	$(Q)$(CC) -r -nostdlib $(filter %.o,$^) $(filter %.a,$^) -o $(@D)/mha4rdb.o
	$(Q)$(CROSS)objcopy --wildcard --keep-global-symbol='mha4rdb_*' $(@D)/mha4rdb.o
	@rm -f $@
	$(Q)$(CROSS)ar qcs $@ $(@D)/mha4rdb.o

# A unit test links the part that it names and what lies below; the archives give each what it uses.
$(BUILD)/tests/unit/test_%: $(BUILD)/tests/unit/test_%.o $(BACKUP_LIB) $(REBUILD_LIB) $(DBWORKER_LIB) $(ARBITER_LIB) $(LIBRARY_LIB) $(HOOKS_LIB) $(GATE_LIB) $(CLIENT_LIB) $(VIPD_LIB) $(AGENT_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) -lcunit $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) $(MYSQL_LIBS) $(NL_LIBS) $(CONFINE_LIBS) -ljansson -lz -lzstd -lm -pthread
$(filter $(BUILD)/tests/unit/test_kube_%,$(UNIT_TESTS)): %: %.o $(KUBE_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) -lcunit $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) -lcurl -ljansson -pthread
$(filter $(BUILD)/tests/unit/test_jobs_%,$(UNIT_TESTS)): %: %.o $(JOBS_LIB) $(COMMON_LIB)
	$(link) -lcunit $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) -ljansson -lz
$(BUILD)/tests/unit/test_status_views: %: %.o $(KUBE_LIB) $(GATE_LIB) $(CLIENT_LIB) $(AGENT_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) -lcunit $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) $(NL_LIBS) -lcurl -ljansson -lz -lm -pthread
$(filter $(BUILD)/tests/unit/test_galera_%,$(UNIT_TESTS)): %: %.o $(AGENT_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) -lcunit $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) -lz
$(filter $(BUILD)/tests/unit/test_vipd_%,$(filter-out %_client,$(UNIT_TESTS))): %: %.o $(VIPD_LIB) $(COMMON_LIB)
	$(link) -lcunit $(PROTO_LIBS) $(CONFIG_LIBS) $(NL_LIBS) $(CONFINE_LIBS)
$(BUILD)/tests/unit/test_launcher $(BUILD)/tests/unit/test_write_progress: %: %.o $(LAUNCHER_LIB) $(DBWORKER_LIB) $(COMMON_LIB)
	$(link) -lcunit
$(BUILD)/tests/unit/test_guard: %: %.o | $(MARIADB_GUARD)
	$(link) -lcunit -pthread -L$(BUILD) -l:mha4rdb_guard.so -Wl,-rpath,'$$ORIGIN/../..'
# These need common/ alone.
COMMON_TESTS := test_run $(patsubst tests/unit/%.c,%,$(wildcard tests/unit/test_net*.c tests/unit/test_group*.c))
$(COMMON_TESTS:%=$(BUILD)/tests/unit/%): %: %.o $(COMMON_LIB)
	$(link) -lcunit $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) -lz
$(BUILD)/tests/unit/test_net $(BUILD)/tests/unit/test_net_keys $(BUILD)/tests/unit/test_net_names $(BUILD)/tests/unit/test_net_memory_budget $(BUILD)/tests/unit/test_net_unauthenticated: $(BUILD)/tests/unit/net_fixture.o
# The leases of vipd and the dbworker, who may write, and how long a server may take are pure: the simulator runs them as they are.
PERMIT_O := $(patsubst %,$(BUILD)/dbworker/%.o,write_permit lease timeouts)
# So are when PostgreSQL's commit rule needs proof, and which timeline a promotion takes.
POSTGRES_VALUES_O := $(patsubst %,$(BUILD)/db/postgres/%.o,rule timeline)
$(BUILD)/tests/unit/test_postgres_values: %: %.o $(POSTGRES_VALUES_O) $(DB_LIB) $(COMMON_LIB)
	$(link) -lcunit
WAL_READER_O := $(patsubst %,$(BUILD)/backup/postgres/%.o,wal entries names history page catalogue harvest deeds account) $(BUILD)/backup/changes.o $(BUILD)/db/postgres/timeline.o $(BUILD)/tests/unit/wal_stream.o
$(BUILD)/tests/unit/test_postgres_wal: %: %.o $(WAL_READER_O) $(DB_LIB) $(COMMON_LIB)
	$(link) -lcunit -lzstd
$(BUILD)/tests/unit/test_postgres_poolers.o: ALL_CFLAGS += $(PQ_CFLAGS)
$(addprefix $(BUILD)/tests/unit/,test_adapters test_backup_kept test_postgres_poolers): %: %.o $(POSTGRES_LIB) $(BACKUP_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) -lcunit $(PROTO_LIBS) $(EVENT_LIBS) $(CONFIG_LIBS) $(PQ_LIBS) -ljansson -lz -pthread
$(BUILD)/tests/sim/test_%: $(BUILD)/tests/sim/test_%.o $(BUILD)/vipd/lease.o $(PERMIT_O) $(POSTGRES_VALUES_O) $(SIM_LIB) $(JOBS_LIB) $(AGENT_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) -lcunit $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) -lz -Wl,--wrap=getrandom

tests: $(UNIT_TESTS) $(SIM_TESTS) $(BUILD)/mha4rdb-kube

unit: $(UNIT_TESTS) ## run the unit tests of this VARIANT
	@$(call side_by_side,$(UNIT_TESTS))

# Programs of tests, JOBS at a time; each one's output in one piece.
side_by_side = $(MAKE) --no-print-directory -j$(JOBS) --output-sync=target $(1:%=%.run)
RUN_S = 900
%.run: %
	@echo "== $<"; timeout $(RUN_S) $(EMULATOR) $<

clean: ## remove everything that was built
	rm -rf build

-include $(wildcard packaging/*.mk tests/*.mk)
-include $(shell find $(BUILD) -name '*.d' 2>/dev/null)
