# The programs of earlier releases, built from this repository's history: what tests/cluster/upgrade upgrades from. The next release is one more
# word in the file below.

RELEASES := $(file <tests/cluster/upgrade/RELEASES)

.PHONY: releases last-release next-release upgrades

releases: $(RELEASES:%=build/releases/%/built) ## build the programs of earlier releases into build/releases
	@:

# What `make check` upgrades from.
last-release: build/releases/$(lastword $(RELEASES))/built
	@:

# Warnings of a compiler that came later are no faults of a release.
# Only the first release is optimised, as `make bench` measures it; the others are built in less than half the time.
IN_RELEASE = --no-print-directory -s -C $(@D) VARIANT=release \
	CFLAGS="-Wno-error -g0 -fzero-init-padding-bits=all $(if $(filter-out $(firstword $(RELEASES)),$*),-O0 -w)"

build/releases/%/built: | tests/cluster/upgrade/extract.sh
	@echo "  PAST  $*"
	$(Q)sh tests/cluster/upgrade/extract.sh $* $(@D)
	$(Q)$(MAKE) $(IN_RELEASE) programs >/dev/null
	$(Q)touch $@

# Its Debian packages, and its image with the guards whose headers have been fetched here.
build/releases/%/packaged: build/releases/%/built
	$(Q)$(MAKE) $(IN_RELEASE) deb >/dev/null
	$(Q)touch $@
build/releases/%/imaged: build/releases/%/built
	$(Q)ln -sfn $(CURDIR)/build/headers $(@D)/build/headers
	$(Q)$(MAKE) $(IN_RELEASE) image >/dev/null
	$(Q)touch $@

# Today's programs, with one feature level more than they have.
LEVEL_NEXT = $(shell sed -n 's/^\#define LEVEL_NEWEST \([0-9]*\)u$$/\1+1/p' agent/cluster/level.h)

next-release:
	@$(MAKE) --no-print-directory $(PARALLEL) VARIANT=next CFLAGS="-DLEVEL_NEWEST=$$(($(LEVEL_NEXT)))u" programs

upgrades: test-deps servers releases next-release ## upgrades from earlier releases, in every order of hosts, on both servers (TESTS= picks some, as pytest's -k does)
	@$(MAKE) --no-print-directory VARIANT=san programs bed
	$(AS_ROOT) env MHA_VARIANT=san $(PYTEST) -v -n $(JOBS) --timeout 300 $(if $(TESTS),-k "$(TESTS)") tests/cluster/upgrade
