#!/bin/sh
# lintian and rpmlint find no errors in any package. Run after `make deb rpm`, from the top folder.
set -u
status=0

# Warnings are shown only next to errors.
lint() {
	said=$("$@" 2>&1) && return
	printf '%s\nFAILED: %s\n' "$said" "$1" >&2
	status=1
}

lint lintian --no-cfg --fail-on error build/deb/*.deb
lint rpmlint --config packaging/rpm/rpmlint.toml build/rpm/RPMS/*/*.rpm
[ $status != 0 ] || echo "packaging-lint: no errors"
exit $status
