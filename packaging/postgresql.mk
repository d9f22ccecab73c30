# The packages for PostgreSQL: mha4rdb-postgresql, and mha4rdb_guard for each major version. They stand apart so that hosts of MariaDB and
# MySQL need nothing of PostgreSQL's. On Debian these get the first all the same: deb/mha4rdb.control says why.

# The servers that the guard is built for: those from 15 on whose headers are installed.
PG_CONFIGS ?= $(wildcard /usr/lib/postgresql/*/bin/pg_config /usr/pgsql-*/bin/pg_config /usr/bin/pg_server_config)
GUARD_SOURCE := db/postgres/guard/mha4rdb_guard.c
GUARD_CFLAGS = $(filter-out -fPIE,$(CFLAGS_COMMON)) -D_FORTIFY_SOURCE=2 -fstack-protector-strong -fPIC -fno-strict-aliasing -fwrapv

# Runs $(1) for each of them, with $$config, $$major and $$headers.
each_postgresql = set -e; for config in $(PG_CONFIGS); do \
	major=$$($$config --version | sed 's/^[^0-9]*//; s/[^0-9].*//'); headers=$$($$config --includedir-server); \
	if [ "$$major" -ge 15 ] && [ -e "$$headers/postgres.h" ]; then $(1); fi; done

.PHONY: guard install-postgresql install-guard deb-postgresql rpm-postgresql

# Never sanitised: it is loaded into a server that is not. Tests that run side by side may build it at the same time. The headers of a server
# that was built with a glibc before 2.26 ask for xlocale.h, whose contents locale.h has now.
guard: ## build mha4rdb_guard for each PostgreSQL whose headers are installed (build/guard; PG_CONFIGS= names others)
	$(Q)$(call each_postgresql,library=build/guard/$$major/mha4rdb_guard.so; \
		if [ ! -e $$library ] || [ $(GUARD_SOURCE) -nt $$library ] || [ packaging/postgresql.mk -nt $$library ]; then \
			echo "  CC    $$library"; mkdir -p build/guard/$$major; : >build/guard/xlocale.h; \
			$(CC) $(GUARD_CFLAGS) $(CFLAGS) -isystem "$$headers" -idirafter build/guard -shared -Xlinker --hash-style=both -z relro -z now $(GUARD_SOURCE) -o $$library.$$$$; \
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
	$(call put_sample,mha4rdb-postgresql,50-mha4rdb-opengauss.rules)
	$(call put_sample,mha4rdb-postgresql,accounts-opengauss.sql)
	$(call put_sample,mha4rdb-postgresql,agent-opengauss.conf)
	$(call put_sample,mha4rdb-postgresql,mha4rdb-opengauss.service)
	$(call put_sample,mha4rdb-postgresql,mha4rdb-opengauss-promote.service)
	$(call put_sample,mha4rdb-postgresql,opengauss.conf)
	$(call put,644,packaging/copyright,$(DOCDIR)/mha4rdb-postgresql/copyright)
	$(call put,644,LICENSE,$(DOCDIR)/mha4rdb-postgresql/LICENSE)
	$(call put_man,mha4rdb-postgresql,7)

install-guard: guard ## install mha4rdb_guard into the library folder of each PostgreSQL, below DESTDIR
	$(Q)$(call each_postgresql,install -D -m 755 -s build/guard/$$major/mha4rdb_guard.so "$(DESTDIR)$$($$config --pkglibdir)/mha4rdb_guard.so"; \
		install -D -m 644 -t "$(DESTDIR)$(DOCDIR)/mha4rdb-postgresql-$$major-guard" packaging/copyright LICENSE)

# The last steps of `make deb` and `make rpm`.
deb-postgresql:
	@$(MAKE) --no-print-directory install-postgresql DESTDIR=$(abspath $(DEB_TREES))/mha4rdb-postgresql
	@sh packaging/deb/build.sh $(VERSION) $(abspath $(DEB_TREES)) $(abspath $(DEB)) mha4rdb-postgresql
	+@$(call each_postgresql,package=mha4rdb-postgresql-$$major-guard; \
		$(MAKE) --no-print-directory install-guard PG_CONFIGS=$$config DESTDIR=$(abspath $(DEB_TREES))/$$package; \
		sh packaging/deb/build.sh $(VERSION) $(abspath $(DEB_TREES)) $(abspath $(DEB)) $$package)

rpm_of = rpmbuild -bb --build-in-place --nodeps --quiet --define "_topdir $(abspath build/rpm)" --define "_dbpath $(abspath build/rpm)/db" \
	--define "mha_version $(VERSION)"

rpm-postgresql:
	$(Q)$(rpm_of) packaging/rpm/mha4rdb-postgresql.spec
	$(Q)$(call each_postgresql,$(rpm_of) --define "pg_config $$config" --define "pg_major $$major" packaging/rpm/mha4rdb-guard.spec)
