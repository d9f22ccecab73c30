# The packages under a real systemd: see tests/machines/machines.py. They fetch a Debian system the first time.

.PHONY: machines machines-ready machines-operations machines-units systemd-quick

MACHINES_PACKAGES = debootstrap systemd-container

# FROM=e9840e4, a release of tests/cluster/upgrade/RELEASES: begin with its packages, and upgrade them.
# SETUP=1: set up by `mhactl setup` and `mhactl join`; SETUP=pair: of two servers that replicate already; SETUP=host: what these commands do to
# their own host, on one machine. TESTS="mysql leave": on MySQL, those of that name. Without SETUP, TESTS=access: hooks, roles, library and
# maintenance alone. SETUP=readme: the README's commands and a power cut of each host; TESTS=arbiter or TESTS=three: one of its two clusters.
# DEBIAN=12 or DEBIAN=13: the machines' release, if it is not this machine's; that needs micromamba.
machines_setup = $(or $(patsubst %,%.py,$(filter pair readme,$(SETUP))),$(patsubst %,one_%.py,$(filter host,$(SETUP))),three_commands.py)
machines_python = $(AS_ROOT) env MHA_DEBIAN=$(DEBIAN) $(PYTHON)
ifeq ($(SERVER),postgresql)
machines: machines-ready
	@exec $(machines_python) tests/machines/postgresql.py
else
machines: machines-ready ## the packages on three machines with a systemd each, set up by hand (FROM=RELEASE: upgraded from it; SETUP=1: by three commands, SETUP=pair: of a pair that replicates, SETUP=host: on one machine, SETUP=readme: through power cuts; DEBIAN=13: on that release); then an operator's day
	@exec $(machines_python) tests/machines/$(if $(SETUP),$(machines_setup) $(TESTS),machines.py $(FROM) $(filter access,$(TESTS)))
endif

# For `make check`.
systemd-quick:
	@$(MAKE) --no-print-directory machines SETUP=1 TESTS=fresh

machines-units: machines-ready ## what the packages do to the units of a database server, on one such machine (FROM=RELEASE: upgraded from it)
	@exec $(machines_python) tests/machines/units.py $(FROM)

machines-ready: test-deps $(if $(FROM),build/releases/$(FROM)/packaged) $(if $(filter mysql,$(TESTS)),servers)
	@$(AS_ROOT) env DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends $(MACHINES_PACKAGES) >/dev/null
	@$(MAKE) --no-print-directory repository
	@$(machines_python) tests/machines/systems.py

machines-operations: machines-ready servers $(patsubst %,build/releases/%/packaged,$(wordlist 2,99,$(file <tests/cluster/upgrade/RELEASES))) ## the runbooks and other operator's tasks on such machines, with each server (TESTS= picks some, as pytest's -k does)
	@$(AS_ROOT) env MHA_DEBIAN=$(DEBIAN) $(PYTEST) $(NO_REPEATS) -v -n $(JOBS) --timeout 1200 $(if $(TESTS),-k "$(TESTS)") tests/machines
