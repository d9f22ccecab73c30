#!/bin/sh
# Runs a command that finds a fetched MariaDB, with its tools, client library and Galera, in place of the distribution's:
#   as-installed.sh DIRECTORY COMMAND...
# So neither the tests nor the product need to be told where it is. Nothing outside the command sees the mount.
set -eu
# shellcheck disable=SC2016  # the inner shell's
exec unshare --mount sh -ec 'mount -t overlay overlay -o "lowerdir=$0/installed/usr:/usr" /usr; exec "$@"' "$@"
