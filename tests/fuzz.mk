# Fuzzing of every decoder of outside bytes (tests/fuzz/): libFuzzer, built by clang in a variant of its own.

FUZZ_TARGETS := $(patsubst tests/fuzz/fuzz_%.c,%,$(wildcard tests/fuzz/fuzz_*.c))
MEMORY_DISK = $(BUILD)/tests/unit/memory_files.o $(BUILD)/tests/unit/memory_crash.o
FUZZ_PROGRAMS := $(FUZZ_TARGETS:%=$(BUILD)/tests/fuzz/fuzz_%)

ifeq ($(VARIANT),fuzz)
override CC := $(CLANG)
CFLAGS_VARIANT := -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all -Wno-unknown-warning-option
LDFLAGS_VARIANT := -fsanitize=fuzzer,address,undefined -pie
endif

.PHONY: fuzz fuzz-check fuzz-merge fuzz-planted fuzz-programs fuzz-syntax

# `make check` builds neither the fuzzers nor the bench, so it would not notice that a function they call has changed.
fuzz-syntax: $(PROTO_H)
	$(Q)$(CC) -fsyntax-only $(ALL_CFLAGS) $(MYSQL_CFLAGS) $(wildcard tests/fuzz/*.c) tests/bench/log.c

# TARGET=t builds and runs that one alone.
fuzz-programs: $(if $(TARGET),$(BUILD)/tests/fuzz/fuzz_$(TARGET),$(FUZZ_PROGRAMS))
	@:

$(BUILD)/tests/fuzz/%.o: ALL_CFLAGS += $(MYSQL_CFLAGS)

# The archives give each target what it uses. A target may take in the source file that it tests, to reach what is
# static there; then the archive's object of that file stays out.
$(BUILD)/tests/fuzz/fuzz_%: $(BUILD)/tests/fuzz/fuzz_%.o $(BUILD)/tests/fuzz/fuzz.o $(BUILD)/tests/fuzz/mutator.o \
		$(MEMORY_DISK) $(JOBS_LIB) $(BACKUP_LIB) $(REBUILD_LIB) $(DBWORKER_LIB) $(ARBITER_LIB) $(GATE_LIB) $(CLIENT_LIB) $(VIPD_LIB) $(AGENT_LIB) $(DB_LIB) $(COMMON_LIB)
	$(link) $(PROTO_LIBS) $(EVENT_LIBS) $(TLS_LIBS) $(CONFIG_LIBS) $(NL_LIBS) $(MYSQL_LIBS) -ljansson -lz -lzstd -lm -pthread
$(BUILD)/tests/fuzz/fuzz_binlog: $(BUILD)/db/mysql/trim/binlog_end.o
$(BUILD)/tests/fuzz/fuzz_endpoints: $(patsubst %,$(BUILD)/client/lib/%.o,endpoint key why) $(BUILD)/common/net/client_key_text.o
$(BUILD)/tests/fuzz/fuzz_galera: $(patsubst %,$(BUILD)/galera/%.o,options position server_log)
$(BUILD)/tests/fuzz/fuzz_kube: $(BUILD)/kube/api/object.o $(BUILD)/kube/pod/output.o
$(BUILD)/tests/fuzz/fuzz_waldump: $(BUILD)/rebuild/postgres/tail.o $(BUILD)/backup/postgres/history.o $(POSTGRES_VALUES_O)
$(BUILD)/tests/fuzz/fuzz_postgres: $(WAL_READER_O) $(BUILD)/backup/postgres/secrets.o

fuzz-check: ## replay the fuzzers' corpus, then a fixed number of runs of each target
	@$(MAKE) --no-print-directory $(PARALLEL) VARIANT=fuzz fuzz-programs
	@sh tests/fuzz/run.sh check $(FUZZ_TARGETS)

fuzz-planted: ## each fuzz target is shown to find the bug that is planted for it (TARGET= picks one)
	@$(MAKE) --no-print-directory $(PARALLEL) VARIANT=fuzz fuzz-programs
	@$(PYTHON) tests/fuzz/planted.py $(TARGET)

fuzz: test-deps ## fuzz for longer (SECONDS=60 each, TARGET=one of tests/fuzz/fuzz_*.c)
	@$(MAKE) --no-print-directory VARIANT=fuzz fuzz-programs
	@sh tests/fuzz/run.sh $(or $(SECONDS),60) $(or $(TARGET),$(FUZZ_TARGETS))

fuzz-merge: ## bring what `make fuzz` has found into the kept corpus, minimised
	@$(MAKE) --no-print-directory VARIANT=fuzz fuzz-programs
	@sh tests/fuzz/run.sh merge $(or $(TARGET),$(FUZZ_TARGETS))

# raft_stop ends the process by design: the target must see what for.
$(BUILD)/tests/fuzz/fuzz_raft: LDFLAGS_VARIANT += -Wl,--wrap=raft_stop
