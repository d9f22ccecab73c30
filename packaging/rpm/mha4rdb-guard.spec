# Built by `make rpm` once for each PostgreSQL whose headers are installed, with pg_config and pg_major defined.
%define debug_package %{nil}
%define _build_id_links none
%define __os_install_post %{nil}

Name: mha4rdb-postgresql-%{pg_major}-guard
Version: %{mha_version}
Release: 1
Summary: Keeps PostgreSQL %{pg_major} from reporting commits that no standby has
License: Apache-2.0
Group: Applications/Databases
Packager: mha4rdb developers
# PostgreSQL's own package, or the distribution's.
Requires: (postgresql%{pg_major}-server or (postgresql-server >= %{pg_major} with postgresql-server < %{pg_major}.999))

%description
PostgreSQL tells a client "committed" for a commit that is cancelled while it
waits for a standby, and lets any session lower synchronous_commit. With
mha4rdb_guard in shared_preload_libraries every client's commit waits.

Take it out of shared_preload_libraries before this package is removed: the
server would not start.

%prep

%build

%install
make install-guard PG_CONFIGS=%{pg_config} DESTDIR=%{buildroot} PREFIX=/usr

%files
%(%{pg_config} --pkglibdir)/mha4rdb_guard.so
/usr/share/doc/%{name}

%changelog
* Wed Dec 30 2026 mha4rdb developers - %{version}-%{release}
- See docs/upgrades.md in the package mha4rdb.
