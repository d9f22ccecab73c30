# Built by `make rpm` after mha4rdb.spec, and in the same way.
%define debug_package %{nil}
%define _build_id_links none
%define __os_install_post %{nil}

Name: mha4rdb-postgresql
Version: %{mha_version}
Release: 1
Summary: One writable primary behind one virtual IP for PostgreSQL
License: Apache-2.0
Group: Applications/Databases
Packager: mha4rdb developers
Requires: mha4rdb = %{mha_version}
# for the scripts
Requires: util-linux, diffutils, findutils, gawk
# Red Hat keeps pg_waldump there.
Requires: (postgresql-contrib if postgresql-server)
# cmp
Requires: diffutils

%description
What a database host needs beside the package mha4rdb where its server is
PostgreSQL 15 or later: the database worker, what rewinds or copies a standby,
the step before each start of the server, and samples.

Installing it changes nothing about a server until the agent is enabled.

%prep

%build

%install
make install-postgresql VERSION=%{mha_version} DESTDIR=%{buildroot} PREFIX=/usr

%posttrans
[ ! -d /run/systemd/system ] || systemctl daemon-reload

# Without this package the agent of a PostgreSQL server cannot go on; that of another kind of server is left alone.
%preun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
    /usr/libexec/mha4rdb/postgresql-unit leave || :
    systemctl disable --now mha4rdb-postgresql-receive.socket
fi

%postun
[ ! -d /run/systemd/system ] || systemctl daemon-reload

%files
/usr/sbin/mha4rdb-dbworker-postgresql
/usr/sbin/mha4rdb-rebuild-postgresql
/usr/sbin/mha4rdb-backup-postgresql
/usr/libexec/mha4rdb/opengauss-ctl
/usr/libexec/mha4rdb/postgresql-*
/usr/lib/systemd/system-generators/mha4rdb-postgresql-generator
/usr/lib/systemd/system/mha4rdb-postgresql-receive.socket
/usr/lib/systemd/system/mha4rdb-postgresql-receive@.service
/usr/share/doc/mha4rdb-postgresql
/usr/share/man/man7/mha4rdb-postgresql.7.gz
/usr/share/mha4rdb/samples/*
/usr/share/mha4rdb/units/postgresql.service.conf
/usr/share/polkit-1/rules.d/50-mha4rdb-postgresql.rules

%changelog
* Wed Dec 30 2026 mha4rdb developers - %{version}-%{release}
- See docs/upgrades.md in the package mha4rdb.
