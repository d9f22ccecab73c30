# Servers for the tests that the distribution's own release does not have: MySQL, other series of each server, and some that are too old.
# MHA_MYSQL=DIR names a folder that is there already, laid out as tests/servers/fetch.sh says; MHA_POSTGRESQL=DIR one with bin/postgres.

# The tests on hosts use this series in place of the usual one: mysql-8.0, mysql-8.4, mariadb-11.8 or postgresql-18. Only the command line sets it.
SERIES =
SERIES_FOLDER = $(CURDIR)/build/servers/$(SERIES)
CONDA_mysql-8.0 = 8.0.33
CONDA_mysql-8.4 = 8.4.2

ifneq ($(filter mysql-8.0 mysql-8.4,$(SERIES)),)
MHA_MYSQL := $(SERIES_FOLDER)
else ifeq ($(SERIES),mariadb-11.8)
SERIES_FETCHED = $(SERIES_FOLDER)/server.cnf
ON_SERIES = sh tests/servers/as-installed.sh $(SERIES_FOLDER)
else ifeq ($(SERIES),postgresql-18)
SERIES_FETCHED = $(SERIES_FOLDER)/bin/postgres
ON_SERIES = env MHA_POSTGRESQL=$(SERIES_FOLDER)
else ifneq ($(SERIES),)
$(error the tests have no series $(SERIES); SERIES takes mysql-8.0, mysql-8.4, mariadb-11.8 or postgresql-18)
endif

MHA_MYSQL ?= $(CURDIR)/build/servers/mysql
# The S3 server for the tests of backups: a folder with bin/weed.
MHA_SEAWEEDFS ?= $(CURDIR)/build/servers/seaweedfs
export MHA_MYSQL MHA_SEAWEEDFS

.PHONY: servers galera-scripts seaweedfs old-versions client-headers client-libraries

servers: $(MHA_MYSQL)/server.cnf galera-scripts $(SERIES_FETCHED) ## fetch MySQL and Galera's state transfer scripts for the tests into build/servers (as root; SERIES=mysql-8.0: that one)
	@:
galera-scripts: build/servers/galera/usr/bin/wsrep_sst_common
	@:

seaweedfs: $(MHA_SEAWEEDFS)/bin/weed ## fetch the tests' S3 server from conda-forge into build/servers (needs micromamba)
	@:

# Those that `mhactl check` finds too old, and the MySQL to upgrade to: PACKAGE=VERSION of conda-forge, with a + for the =.
OLD_SERVERS := $(addprefix $(CURDIR)/build/servers/old/,mysql-server+8.0.26 mysql-server+8.0.28 postgresql+14 postgresql+15.11)

old-versions: $(addsuffix /fetched,$(OLD_SERVERS))
	@$(MAKE) --no-print-directory VARIANT=san programs
	$(Q)$(AS_ROOT) env MHA_OLD_SERVERS=$(CURDIR)/build/servers/old MHA_VARIANT=san MHA_BUILD=build/san \
		$(PYTEST) -q --timeout 180 tests/db/test_old_versions.py

$(CURDIR)/build/servers/old/%/fetched:
	@command -v micromamba >/dev/null || { echo "micromamba is needed to fetch $(subst +, ,$*)" >&2; exit 1; }
	@echo "  FETCH build/servers/old/$*"
	$(Q)rm -rf $(@D) && micromamba create --quiet --yes --prefix $(@D) --override-channels --channel conda-forge $(subst +,=,$*) && touch $@

# Its programs know their folder, so it cannot be made elsewhere and moved.
$(CURDIR)/build/servers/postgresql-18/bin/postgres:
	@command -v micromamba >/dev/null || { echo "micromamba is needed to fetch PostgreSQL 18" >&2; exit 1; }
	@echo "  FETCH build/servers/postgresql-18"
	$(Q)micromamba create --quiet --yes --prefix $(CURDIR)/build/servers/postgresql-18 --override-channels --channel conda-forge postgresql=18 || \
		{ rm -rf build/servers/postgresql-18; exit 1; }

$(CURDIR)/build/servers/seaweedfs/bin/weed:
	@command -v micromamba >/dev/null || { echo "micromamba is needed to fetch SeaweedFS; or name a folder that has it: MHA_SEAWEEDFS=DIR" >&2; exit 1; }
	@echo "  FETCH build/servers/seaweedfs"
	$(Q)micromamba create --quiet --yes --prefix $(CURDIR)/build/servers/seaweedfs --override-channels --channel conda-forge seaweedfs || \
		{ rm -rf build/servers/seaweedfs; exit 1; }

# Unpacked, not installed: their package would start a server on this machine.
build/servers/galera/usr/bin/wsrep_sst_common:
	@echo "  FETCH build/servers/galera"
	$(Q)rm -rf build/servers/galera build/servers/galera.new && mkdir -p build/servers/galera.new
	$(Q)cd build/servers/galera.new && apt-get -qq -o APT::Sandbox::User=root -o Acquire::Retries=3 download mariadb-server && \
		dpkg-deb --fsys-tarfile mariadb-server_*.deb | tar -x --no-same-owner --wildcards './usr/bin/wsrep_sst_*' && rm mariadb-server_*.deb
	$(Q)mv build/servers/galera.new build/servers/galera

$(CURDIR)/build/servers/mysql-%/server.cnf: tests/servers/fetch-conda.sh
	@echo "  FETCH build/servers/mysql-$*"
	$(Q)sh $< $(CONDA_mysql-$*) $(@D)

$(CURDIR)/build/servers/%/server.cnf: tests/servers/fetch.sh
	@echo "  FETCH build/servers/$*"
	$(Q)sh $< $(firstword $(subst -, ,$*)) $(@D)

# The dbworker and the rebuild with MySQL's own client library, which comes with that server: it brings its own loader and C library.
# Both servers are spoken to; what authenticates against MariaDB is a plugin there.
MYSQL_USR := $(MHA_MYSQL)/usr
MYSQL_LIBDIR = $(patsubst %/libmysqlclient.so,%,$(firstword $(wildcard $(MYSQL_USR)/lib/*/libmysqlclient.so)))
MYSQLCLIENT_BUILD := build/mysqlclient
CLIENT_LIBRARY_TESTS := test_rule or without_tls or test_resend_ack or test_acknowledging or test_primary or test_check or (test_fence and (asked_for or waiting)) or \
	(test_mysql and (hold_a_fence or any_number or stranded or own_writes or tls or server))

MYSQLCLIENT_CFLAGS := -isystem $(MYSQL_USR)/include/mysql -isystem $(MYSQL_USR)/include

# The part of that which is quick enough for every `make check`: each library's headers lack names that the other's have.
client-headers: servers $(PROTO_H)
	$(Q)$(CC) -fsyntax-only $(ALL_CFLAGS) $(MYSQLCLIENT_CFLAGS) $(wildcard db/mysql/*.c db/galera/*.c rebuild/mysql/*.c backup/mysql/*.c backup/galera/*.c)

client-libraries: servers ## build what talks to the server with MySQL's client library, too, and try it on both
	@$(MAKE) --no-print-directory VARIANT=release BUILD=$(MYSQLCLIENT_BUILD) \
		MYSQL_CFLAGS="$(MYSQLCLIENT_CFLAGS)" \
		MYSQL_LIBS="-L$(MYSQL_LIBDIR) -lmysqlclient -Wl,--allow-shlib-undefined -Wl,--disable-new-dtags,-rpath,$(MYSQL_LIBDIR) \
			-Wl,--dynamic-linker=$(firstword $(wildcard $(MYSQL_USR)/lib64/ld-linux*.so*))" \
		$(MYSQLCLIENT_BUILD)/mha4rdb-dbworker $(MYSQLCLIENT_BUILD)/mha4rdb-rebuild $(MYSQLCLIENT_BUILD)/mha4rdb_guard.so
	$(Q)$(AS_ROOT) env MHA_BUILD=$(MYSQLCLIENT_BUILD) LIBMYSQL_PLUGIN_DIR=$(MYSQL_USR)/lib/mysql/plugin \
		$(PYTEST) -q -n $(JOBS) --timeout 180 tests/db -k "not postgresql and ($(CLIENT_LIBRARY_TESTS))"
	$(Q)$(AS_ROOT) env MHA_BUILD=$(MYSQLCLIENT_BUILD) LIBMYSQL_PLUGIN_DIR=$(MYSQL_USR)/lib/mysql/plugin \
		$(PYTEST) -q -n $(JOBS) --timeout 180 tests/rebuild -k "not postgresql and (diverged_node_under_load or tls)"
