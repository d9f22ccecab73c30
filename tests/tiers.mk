# `make check` and `make check-full`: tests/tiers.py says which test runs when, tests/run_tiers.py calls the targets below.

# Only the command line sets these: the environment may use such names for something else.
BASE =
SUITES =
TURN =
SLICE =
PICK =
ONCE =

TIERS = env PYTHONDONTWRITEBYTECODE=1 $(PYTHON) tests/run_tiers.py
TIERS_CHOICE = --base='$(BASE)' --suites='$(SUITES)' --turn='$(TURN)'

.PHONY: check-plan check-full check-report check-build check-build-core check-build-last-release check-build-seeds check-build-releases check-self check-lint check-side-by-side

# Each part is a make of its own, which reads the Makefile again: what `test-deps` has just installed is found only then.
check: test-deps servers ## the core tests, and the suites of what has changed (BASE=commit; SUITES=all or their names; TURN=0 or 1)
	@$(TIERS) check $(TIERS_CHOICE)

check-plan: ## what `make check` would run, and why
	@$(TIERS) plan $(TIERS_CHOICE)

check-full: full-deps servers ## every test, in slices; goes on where it was stopped (SLICE="mysql-3 db" picks some; COVERAGE=1 collects for `coverage`)
	@$(TIERS) full --slices='$(SLICE)' --coverage='$(COVERAGE)'

check-report: ## the results of all slices, and the table of scenarios
	@$(TIERS) report

# -g1 is enough for stack traces, and is a fifth quicker to compile.
CHECK_MAKE = $(MAKE) --no-print-directory $(PARALLEL) CFLAGS='-g1 $(CFLAGS)'

check-build: check-build-core
	@$(CHECK_MAKE) VARIANT=release programs bed image $(PROMETHEUS) build/tools/bird

check-build-core:
	@$(CHECK_MAKE) VARIANT=release library
	@$(CHECK_MAKE) VARIANT=san programs bed tests guard

check-build-last-release:
	@$(MAKE) --no-print-directory $(PARALLEL) last-release

check-build-seeds:
	@$(CHECK_MAKE) $(SIM_RANDOM)

check-build-releases:
	@$(MAKE) --no-print-directory $(PARALLEL) releases
	@$(MAKE) --no-print-directory next-release

# The tests of the tests: of the tiers, of mutants and planted bugs, of the proof after chaos.
check-self:
	@$(PYTEST) -q tests/test_*.py tests/chaos

check-lint:
	@$(MAKE) --no-print-directory -k VARIANT=san lint rules circles client-headers fuzz-syntax

# For TARGETS that spend most of their time fetching and waiting.
check-side-by-side:
	@$(MAKE) --no-print-directory -k -j2 --output-sync=recurse $(TARGETS)

# Options of pytest. The slices leave out the cases that repeat others; ONCE=1 says so to `kube` and `machines-operations`.
NO_REPEATS = $(if $(ONCE)$(filter --slice=%,$(PICK)),-p repeats $(if $(SERIES),--other-series))

# One folder's tests on hosts, of what is built already. PICK: options of pytest.
on_hosts = @$(AS_ROOT) $(ON_SERIES) env MHA_VARIANT=$(1) MHA_BUILD=build/$(1) $(PYTEST) -p tiers -q -n $(JOBS) $(NO_REPEATS) $(PICK)

.PHONY: on-hosts-vip on-hosts-vip-release on-hosts-db on-hosts-rebuild on-hosts-cluster

# vipd is also run as it is packaged: its memory at rest means nothing in a sanitised build.
on-hosts-vip:
	$(call on_hosts,san) --timeout 180 tests/vip -k "not at_rest"
on-hosts-vip-release:
	$(call on_hosts,release) --timeout 180 tests/vip
on-hosts-db on-hosts-rebuild: on-hosts-%:
	$(call on_hosts,san) --timeout 180 tests/$*
on-hosts-cluster:
	$(call on_hosts,san) --timeout $(if $(filter --slice=%,$(PICK)),300,180) --durations 10 tests/cluster
