# The packages for PostgreSQL: mha4rdb-postgresql, and mha4rdb_guard for each major version. They stand apart so that hosts of MariaDB and
# MySQL need nothing of PostgreSQL's. On Debian these get the first all the same: deb/mha4rdb.control says why.

# The servers that the guard is built for: those from 15 on whose headers are installed, or unpacked by `make guard-headers`.
UNPACKED_HEADERS := $(CURDIR)/build/guard-headers
PG_CONFIG_PLACES := /usr/lib/postgresql/*/bin/pg_config /usr/pgsql-*/bin/pg_config /usr/bin/pg_server_config
PG_CONFIGS ?= $(wildcard $(PG_CONFIG_PLACES) $(addprefix $(UNPACKED_HEADERS),$(PG_CONFIG_PLACES)))
# Only this major version.
PG_MAJOR :=
GUARDS := build/guard
GUARD_SOURCE := db/postgres/guard/mha4rdb_guard.c
GUARD_CFLAGS = $(filter-out -fPIE,$(CFLAGS_COMMON)) $(CFLAGS_GCC) $(CFLAGS_PACKAGED) -fPIC -fno-strict-aliasing -fwrapv

# Runs $(1) for each of them, with $$config, $$major and $$headers.
each_postgresql = set -e; for config in $(PG_CONFIGS); do \
	major=$$($$config --version | sed 's/^[^0-9]*//; s/[^0-9].*//'); headers=$$($$config --includedir-server); \
	if [ "$$major" -ge 15 ] && [ "$$major" = "$(or $(PG_MAJOR),$$major)" ] && [ -e "$$headers/postgres.h" ]; then $(1); fi; done

.PHONY: guard guard-headers install-postgresql install-guard deb-postgresql rpm-guards

# Installing them would replace libpq-devel, and tie our programs to one server's private libpq.
PG_PACKAGES := postgresql-server-devel
guard-headers: ## with dnf: unpack the server's headers for the guard, without installing them (PG_PACKAGES="postgresql17 postgresql17-devel")
	$(Q)rm -rf $(UNPACKED_HEADERS).new && mkdir -p $(UNPACKED_HEADERS).new $(UNPACKED_HEADERS)
	$(Q)$(DNF) -y $(with_crb) download --arch $$(uname -m) --destdir $(UNPACKED_HEADERS).new $(PG_PACKAGES)
	$(Q)set -e; for package in $(UNPACKED_HEADERS).new/*.rpm; do rpm2cpio $$package | cpio --quiet -idu -D $(UNPACKED_HEADERS); done
	$(Q)rm -rf $(UNPACKED_HEADERS).new
	@$(MAKE) --no-print-directory guard
	@ls build/guard/*/mha4rdb_guard.so >/dev/null 2>&1 || \
		{ echo "$@: these are no headers of PostgreSQL 15 or later; first run: dnf module enable postgresql:16" >&2; exit 1; }

# Never sanitised: it is loaded into a server that is not. Tests that run side by side may build it at the same time. The headers of a server
# that was built with a glibc before 2.26 ask for xlocale.h, whose contents locale.h has now.
guard: ## build mha4rdb_guard for each PostgreSQL whose headers are installed (build/guard; PG_CONFIGS= names others)
	$(Q)$(call each_postgresql,library=$(GUARDS)/$$major/mha4rdb_guard.so; \
		if [ ! -e $$library ] || [ $(GUARD_SOURCE) -nt $$library ] || [ packaging/postgresql.mk -nt $$library ]; then \
			echo "  CC    $$library"; mkdir -p $(GUARDS)/$$major; : >$(GUARDS)/xlocale.h; \
			$(CC) $(GUARD_CFLAGS) $(CFLAGS) -isystem "$$headers" -idirafter $(GUARDS) -shared -Xlinker --hash-style=both -Xlinker --build-id -z relro -z now $(GUARD_SOURCE) -o $$library.$$$$; \
			mv $$library.$$$$ $$library; \
		fi)

ifndef WITHOUT_POSTGRESQL
install: install-postgresql
endif

install-postgresql: programs
	$(call put_program,mha4rdb-dbworker-postgresql,$(SBINDIR))
	$(call put_program,mha4rdb-rebuild-postgresql,$(SBINDIR))
	$(call put_program,mha4rdb-backup-postgresql,$(SBINDIR))
	$(call put,755,packaging/libexec/opengauss-ctl,$(LIBEXECDIR)/opengauss-ctl)
	$(call put,755,packaging/libexec/postgresql-before-start,$(LIBEXECDIR)/postgresql-before-start)
	$(call put,755,packaging/libexec/postgresql-receive,$(LIBEXECDIR)/postgresql-receive)
	$(call put,755,packaging/libexec/postgresql-unit,$(LIBEXECDIR)/postgresql-unit)
	$(call put,755,packaging/systemd/postgresql-generator,$(GENERATORDIR)/mha4rdb-postgresql-generator)
	$(call put,644,packaging/systemd/postgresql.service.conf,$(DATADIR)/units/postgresql.service.conf)
	$(call put,644,packaging/systemd/mha4rdb-postgresql-receive.socket,$(UNITDIR)/mha4rdb-postgresql-receive.socket)
	$(call put,644,packaging/systemd/mha4rdb-postgresql-receive@.service,$(UNITDIR)/mha4rdb-postgresql-receive@.service)
	$(call put,644,packaging/polkit/50-mha4rdb-postgresql.rules,$(POLKITDIR)/50-mha4rdb-postgresql.rules)
	$(call put_sample,mha4rdb-postgresql,accounts-postgresql.sql)
	$(call put_sample,mha4rdb-postgresql,agent-postgresql.conf)
	$(call put_sample,mha4rdb-postgresql,pg_hba.conf)
	$(call put_sample,mha4rdb-postgresql,postgresql.conf)
	$(call put_sample,mha4rdb-postgresql,accounts-opengauss.sql)
	$(call put_sample,mha4rdb-postgresql,agent-opengauss.conf)
	$(call put_sample,mha4rdb-postgresql,mha4rdb-opengauss.service)
	$(call put_sample,mha4rdb-postgresql,mha4rdb-opengauss-promote.service)
	$(call put_sample,mha4rdb-postgresql,opengauss.conf)
	$(call put,644,packaging/copyright,$(DOCDIR)/mha4rdb-postgresql/copyright)
	$(call put,644,LICENSE,$(DOCDIR)/mha4rdb-postgresql/LICENSE)
	$(call put_man,mha4rdb-postgresql,7)

install-guard: guard ## install mha4rdb_guard into the library folder of each PostgreSQL, below DESTDIR
	$(Q)$(call each_postgresql,folder=$$($$config --pkglibdir); \
		install -D -m 755 -s build/guard/$$major/mha4rdb_guard.so "$(DESTDIR)$${folder#$(UNPACKED_HEADERS)}/mha4rdb_guard.so"; \
		install -D -m 644 -t "$(DESTDIR)$(DOCDIR)/mha4rdb-postgresql-$$major-guard" packaging/copyright LICENSE)

# The last steps of `make deb` and `make rpm`.
deb-postgresql:
	@$(MAKE) --no-print-directory install-postgresql DESTDIR=$(abspath $(DEB_TREES))/mha4rdb-postgresql
	@sh packaging/deb/build.sh $(VERSION) $(abspath $(DEB_TREES)) $(abspath $(DEB)) mha4rdb-postgresql
	+@$(call each_postgresql,package=mha4rdb-postgresql-$$major-guard; \
		$(MAKE) --no-print-directory install-guard PG_CONFIGS=$$config DESTDIR=$(abspath $(DEB_TREES))/$$package; \
		sh packaging/deb/build.sh $(VERSION) $(abspath $(DEB_TREES)) $(abspath $(DEB)) $$package)

rpm-guards: guard
	$(Q)$(call each_postgresql,$(rpm_in_place) --define "pg_config $$config" --define "pg_major $$major" packaging/rpm/mha4rdb-guard.spec)
