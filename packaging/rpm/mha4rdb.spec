# `make rpm` builds this in the source tree itself, with in_place defined. `make srpm` fills in the BuildRequires, from
# packaging/build-packages.txt. The guards for PostgreSQL are apart: see mha4rdb-guard.spec.
%{!?mha_version: %define mha_version 0.4.0}
%define debug_package %{nil}
%define _build_id_links none
# make install strips and compresses.
%define __os_install_post %{nil}
%{!?_unitdir: %define _unitdir /usr/lib/systemd/system}
%{!?_systemdgeneratordir: %define _systemdgeneratordir /usr/lib/systemd/system-generators}
%{!?_sysusersdir: %define _sysusersdir /usr/lib/sysusers.d}
%{!?_tmpfilesdir: %define _tmpfilesdir /usr/lib/tmpfiles.d}
# The same places on every build host.
%define _prefix /usr
%define _bindir /usr/bin
%define _sbindir /usr/sbin
%define _libexecdir /usr/libexec
%define _mandir /usr/share/man
%define _docdir /usr/share/doc
%define _datadir /usr/share
%define _includedir /usr/include
%define _libdir /usr/lib64
%define polkit_rules /usr/share/polkit-1/rules.d

Name: mha4rdb
Version: %{mha_version}
Release: 1%{?dist}
Summary: One writable primary behind one virtual IP for MariaDB and MySQL
License: Apache-2.0
Group: Applications/Databases
Packager: mha4rdb developers
Source0: mha4rdb-%{version}.tar.gz
# BuildRequires
Requires: systemd
# For an agent of 0.3.0 or earlier, until it is restarted.
Requires: polkit
Requires: tzdata
Requires: mha4rdb-client >= %{mha_version}
# For backups. Red Hat has age and rclone only in EPEL.
Recommends: zstd, age, tar
Suggests: rclone

%description
mha4rdb (Master High Availability for Relational DataBases) keeps one writable
primary behind one virtual IP, for databases that replicate but do not elect.
No acknowledged write is lost and no two nodes acknowledge writes at once,
whatever dies, hangs, pauses or is cut off.

This package holds what a database host runs: the agent, the database worker,
the virtual IP daemon and, where they are configured, the gate, which answers
health checks and Prometheus, and hooks, which run when the primary changes. A
cluster of two database hosts needs mha4rdb-arbiter on a third.

%package arbiter
Group: Applications/Databases
Summary: Third voter for two-node clusters of mha4rdb
Requires: systemd
Recommends: mha4rdb-client

%description arbiter
Two database hosts cannot tell a dead partner from a cut cable: the arbiter, on
a third host, votes. It hosts no database, needs a few MB of memory, and serves
many clusters.

%package client
Group: Applications/Databases
Summary: Shows and moves the primary of a cluster of mha4rdb
Requires: tzdata
# Which had these files.
Conflicts: mha4rdb < 0.2.0

%description client
This package holds mhactl, which shows the cluster's state and moves the
primary, the manual, and the program of the optional job queue. It is small,
and for every host of a cluster.

%package postgresql
Group: Applications/Databases
Summary: One writable primary behind one virtual IP for PostgreSQL
Requires: mha4rdb = %{mha_version}
# for the scripts
Requires: util-linux, diffutils, findutils, gawk
# Red Hat keeps pg_waldump there.
Requires: (postgresql-contrib if postgresql-server)

%description postgresql
What a database host needs beside the package mha4rdb where its server is
PostgreSQL 15 or later: the database worker, what rewinds or copies a standby,
the step before each start of the server, and samples.

Installing it changes nothing about a server until the agent is enabled.

%package libs
Group: System Environment/Libraries
Summary: For applications: follow the primary of a cluster of mha4rdb

%description libs
This library tells an application where the primary is, and when it moves, for
programs that do not connect by the cluster's virtual IP.

%package devel
Group: Development/Libraries
Summary: Headers, manual pages and examples of libmha4rdb
Requires: mha4rdb-libs = %{mha_version}
Provides: mha4rdb-static = %{mha_version}

%description devel
What programs that use libmha4rdb are compiled with.

%prep
%{!?in_place:%setup -q}

# A warning of the distribution's compiler is no reason to fail here.
%build
%{!?in_place:make %{?_smp_mflags} VERSION=%{mha_version} CFLAGS="$CFLAGS -Wno-error" programs library}

%install
make install VERSION=%{mha_version} DESTDIR=%{buildroot} PREFIX=%{_prefix} BINDIR=%{_bindir} SBINDIR=%{_sbindir} LIBEXECDIR=%{_libexecdir}/mha4rdb \
    LIBDIR=%{_libdir} INCLUDEDIR=%{_includedir} LIBRARY_PACKAGE=mha4rdb-libs LIBRARY_DEV_PACKAGE=mha4rdb-devel \
    MANDIR=%{_mandir} DOCDIR=%{_docdir} UNITDIR=%{_unitdir} GENERATORDIR=%{_systemdgeneratordir} SYSUSERSDIR=%{_sysusersdir} TMPFILESDIR=%{_tmpfilesdir} \
    POLKITDIR=%{polkit_rules} ZSHDIR=%{_datadir}/zsh/site-functions STRIP_ARCHIVE=: PLUGINDIR=%{_libdir}/mariadb/plugin
# rpm finds what a library provides and needs only if it is executable.
chmod 755 %{buildroot}%{_libdir}/libmha4rdb.so.*.* %{buildroot}%{_libdir}/mariadb/plugin/mha4rdb_guard.so
# Where the server of MariaDB's own packages looks.
install -d %{buildroot}%{_libdir}/mysql/plugin
ln -s ../../mariadb/plugin/mha4rdb_guard.so %{buildroot}%{_libdir}/mysql/plugin

# Nothing is enabled or started: there is no configuration yet, and a restart of a member in service is the
# operator's to time (mhactl pause). /var/lib/mha4rdb is left behind by a removal: a vote that was forgotten is
# one too many.
%post
systemd-sysusers mha4rdb.conf
systemd-tmpfiles --create mha4rdb.conf
if [ -d /run/systemd/system ]; then
    # An agent that runs, enabled or not, was started by an older package, which put the server's units under it without this.
    if systemctl is-active --quiet mha4rdb-agent.service; then
        : >/run/mha4rdb-member
        systemctl daemon-reload
        systemctl start mha4rdb-member.service
    else
        systemctl daemon-reload
    fi
fi

# Units of an older package are gone only now.
%posttrans
[ ! -d /run/systemd/system ] || systemctl daemon-reload
[ ! -d /run/systemd/system ] || systemctl try-restart --no-block mha4rdb-backup.service || :

%preun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
    systemctl disable --now mha4rdb-jobs.service mha4rdb-backup.service mha4rdb-remote.service mha4rdb-hooks.service mha4rdb-gate.service mha4rdb-agent.service mha4rdb-vipd.service mha4rdb-donate.socket mha4rdb-receive.socket
    systemctl stop mha4rdb-server.socket
    systemctl disable --now mha4rdb-nodes.path mha4rdb-services.socket 2>/dev/null || :
fi
[ "$1" != 0 ] || %{_libexecdir}/mha4rdb/leave-server

%post arbiter
systemd-sysusers mha4rdb-arbiter.conf
systemd-tmpfiles --create mha4rdb-arbiter.conf
[ ! -d /run/systemd/system ] || systemctl daemon-reload

%preun arbiter
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
    systemctl disable --now mha4rdb-arbiter.service
    systemctl disable mha4rdb-garbd@.service
    systemctl stop 'mha4rdb-garbd@*.service'
    systemctl disable --now mha4rdb-nodes.path mha4rdb-services.socket 2>/dev/null || :
    systemctl disable mha4rdb-jobs@.service 2>/dev/null || :
    systemctl stop 'mha4rdb-jobs@*.service'
fi

%posttrans client
[ ! -d /run/systemd/system ] || systemctl daemon-reload
[ ! -d /run/systemd/system ] || systemctl try-restart --no-block 'mha4rdb-jobs*.service' || :

%preun client
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
    systemctl disable mha4rdb-jobs@.service
    systemctl stop 'mha4rdb-jobs@*.service'
fi

%posttrans postgresql
[ ! -d /run/systemd/system ] || systemctl daemon-reload

# Without this package the agent of a PostgreSQL server cannot go on; that of another kind of server is left alone.
%preun postgresql
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
    /usr/libexec/mha4rdb/postgresql-unit leave || :
    systemctl disable --now mha4rdb-postgresql-receive.socket
fi

%postun postgresql
[ ! -d /run/systemd/system ] || systemctl daemon-reload

%post libs -p /sbin/ldconfig
%postun libs -p /sbin/ldconfig

%files
%dir %{_sysconfdir}/mha4rdb
%dir %{_sysconfdir}/mha4rdb/scripts
%{_sbindir}/mha4rdb-agent
%{_sbindir}/mha4rdb-dbworker
%{_sbindir}/mha4rdb-gate
%{_sbindir}/mha4rdb-hooks
%{_sbindir}/mha4rdb-backup
%{_sbindir}/mha4rdb-rebuild
%{_sbindir}/mha4rdb-vipd
%{_libdir}/mariadb/plugin/mha4rdb_guard.so
%{_libdir}/mysql/plugin/mha4rdb_guard.so
%{_libexecdir}/mha4rdb
%exclude %{_libexecdir}/mha4rdb/garbd-run
%exclude %{_libexecdir}/mha4rdb/opengauss-ctl
%exclude %{_libexecdir}/mha4rdb/postgresql-*
%{_unitdir}/mha4rdb-agent.service
%{_unitdir}/mha4rdb-server.socket
%{_unitdir}/mha4rdb-server@.service
%{_unitdir}/mha4rdb-vip.socket
%{_unitdir}/mha4rdb-vip@.service
%{_unitdir}/mha4rdb-vipd.service
%{_unitdir}/mha4rdb-gate.service
%{_unitdir}/mha4rdb-hooks.service
%{_unitdir}/mha4rdb-backup.service
%{_unitdir}/mha4rdb-jobs.service
%{_unitdir}/mha4rdb-script.socket
%{_unitdir}/mha4rdb-script@.service
%{_unitdir}/mha4rdb-remote.service
%{_unitdir}/mha4rdb-donate.socket
%{_unitdir}/mha4rdb-copy.socket
%{_unitdir}/mha4rdb-donate@.service
%{_unitdir}/mha4rdb-copy@.service
%{_unitdir}/mha4rdb-receive.socket
%{_unitdir}/mha4rdb-receive@.service
%{_unitdir}/mha4rdb-mariadb-follow.service
%{_unitdir}/mha4rdb-member.service
%{_systemdgeneratordir}/mha4rdb-generator
%{_datadir}/mha4rdb/units
%exclude %{_datadir}/mha4rdb/units/postgresql.service.conf
%{_datadir}/mha4rdb/apparmor
%{_sysusersdir}/mha4rdb.conf
%{_tmpfilesdir}/mha4rdb.conf
%{polkit_rules}/50-mha4rdb.rules
%{_docdir}/mha4rdb
%dir %{_datadir}/mha4rdb
%dir %{_datadir}/mha4rdb/samples
%{_datadir}/mha4rdb/samples/accounts-mysql.sql
%{_datadir}/mha4rdb/samples/accounts.sql
%{_datadir}/mha4rdb/samples/agent.conf
%{_datadir}/mha4rdb/samples/accounts-galera.sql
%{_datadir}/mha4rdb/samples/agent-galera.conf
%{_datadir}/mha4rdb/samples/agent-none.conf
%{_datadir}/mha4rdb/samples/galera.cnf
%{_datadir}/mha4rdb/samples/gate.conf
%{_datadir}/mha4rdb/samples/hooks.conf
%{_datadir}/mha4rdb/samples/backup.conf
%{_datadir}/mha4rdb/restore-by-hand.sh
%{_datadir}/mha4rdb/samples/bird.conf
%{_datadir}/mha4rdb/samples/mariadb.cnf
%{_datadir}/mha4rdb/samples/mysql.cnf
%{_datadir}/mha4rdb/samples/vipd.conf
%{_mandir}/man7/mha4rdb-metrics.7.gz
%{_mandir}/man8/mha4rdb-agent.8.gz
%{_mandir}/man8/mha4rdb-dbworker.8.gz
%{_mandir}/man8/mha4rdb-galera.8.gz
%{_mandir}/man8/mha4rdb-gate.8.gz
%{_mandir}/man8/mha4rdb-hooks.8.gz
%{_mandir}/man8/mha4rdb-backup.8.gz
%{_mandir}/man8/mha4rdb-rebuild.8.gz
%{_mandir}/man8/mha4rdb-vipd.8.gz

%files arbiter
%dir %{_sysconfdir}/mha4rdb
%{_sbindir}/mha4rdb-arbiter
%{_unitdir}/mha4rdb-arbiter.service
%{_unitdir}/mha4rdb-garbd@.service
%dir %{_libexecdir}/mha4rdb
%{_libexecdir}/mha4rdb/garbd-run
%{_sysusersdir}/mha4rdb-arbiter.conf
%{_tmpfilesdir}/mha4rdb-arbiter.conf
%{_docdir}/mha4rdb-arbiter
%dir %{_datadir}/mha4rdb
%dir %{_datadir}/mha4rdb/samples
%{_datadir}/mha4rdb/samples/arbiter.conf
%{_mandir}/man8/mha4rdb-arbiter.8.gz

%files client
%{_bindir}/kubectl-mha4rdb
%{_bindir}/mhactl
%{_sbindir}/mha4rdb-jobs
%{_unitdir}/mha4rdb-jobs@.service
%{_unitdir}/mha4rdb-nodes.path
%{_unitdir}/mha4rdb-nodes.service
%{_unitdir}/mha4rdb-services.socket
%{_unitdir}/mha4rdb-services@.service
%dir /usr/lib/firewalld
%dir /usr/lib/firewalld/services
/usr/lib/firewalld/services/mha4rdb*.xml
%{_docdir}/mha4rdb-client
%dir %{_datadir}/mha4rdb
%dir %{_datadir}/mha4rdb/samples
%{_datadir}/mha4rdb/samples/jobs.conf
%{_datadir}/bash-completion/completions/mhactl
%{_datadir}/fish/vendor_completions.d/mhactl.fish
%{_datadir}/zsh/site-functions/_mhactl
%{_mandir}/man1/kubectl-mha4rdb.1.gz
%{_mandir}/man1/mhactl.1.gz
%{_mandir}/man8/mha4rdb-jobs.8.gz
%{_mandir}/man8/mha4rdb-kube.8.gz
%{_mandir}/man5/mha4rdb.conf.5.gz
%{_mandir}/man7/mha4rdb.7.gz

%files postgresql
%{_sbindir}/mha4rdb-*-postgresql
%{_libexecdir}/mha4rdb/opengauss-ctl
%{_libexecdir}/mha4rdb/postgresql-*
%{_systemdgeneratordir}/mha4rdb-postgresql-generator
%{_unitdir}/mha4rdb-postgresql-receive.socket
%{_unitdir}/mha4rdb-postgresql-receive@.service
%{_docdir}/mha4rdb-postgresql
%{_mandir}/man7/mha4rdb-postgresql.7.gz
%{_datadir}/mha4rdb/samples/*opengauss*
%{_datadir}/mha4rdb/samples/*postgresql*
%{_datadir}/mha4rdb/samples/pg_hba.conf
%{_datadir}/mha4rdb/units/postgresql.service.conf
%{polkit_rules}/50-mha4rdb-postgresql.rules

%files libs
%{_libdir}/libmha4rdb.so.*
%{_docdir}/mha4rdb-libs

%files devel
%{_includedir}/mha4rdb.h
%{_libdir}/libmha4rdb.a
%{_libdir}/libmha4rdb.so
%{_libdir}/pkgconfig/mha4rdb.pc
%{_docdir}/mha4rdb-devel
%{_mandir}/man3/*.3.gz

%changelog
* Wed Dec 30 2026 mha4rdb developers - %{version}-%{release}
- See docs/upgrades.md in the package mha4rdb.
