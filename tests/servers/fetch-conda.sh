#!/bin/sh
# Puts a release of MySQL from conda-forge into a folder that is laid out like those of fetch.sh:
#   fetch-conda.sh VERSION DIRECTORY
# Its programs know their folder, so it cannot be made elsewhere and moved: server.cnf comes last, and says that it is whole.
set -eu
final=$(realpath -m "$2")
command -v micromamba >/dev/null || { echo "micromamba is needed to fetch MySQL $1; or name a folder that has it: MHA_MYSQL=DIR" >&2; exit 1; }
rm -rf "$final"
micromamba create --quiet --yes --always-copy --prefix "$final" --override-channels --channel conda-forge "mysql-server=$1" "mysql-client=$1"
chmod -R go-w "$final"  # the product runs no program that a group may write
mkdir "$final/usr"
ln -s ../bin "$final/usr/bin"
ln -s ../bin "$final/usr/sbin"
cat >"$final/server.cnf" <<END
[mysqld]
basedir = $final
lc_messages_dir = $final/share/mysql
plugin_dir = $final/lib/plugin
secure_file_priv = NULL
loose_mysqlx = OFF
plugin_load_add = semisync_source.so
plugin_load_add = semisync_replica.so
plugin_load_add = mysql_clone.so
END
