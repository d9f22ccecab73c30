# `make rpm` builds this in place once for each PostgreSQL whose headers it finds, with pg_config and pg_major defined. It is a source package
# of its own because the server's headers cannot be installed beside libpq-devel. To rebuild it for another version: --define 'pg_major 17'.
%{!?pg_major: %define pg_major 16}
%define debug_package %{nil}
%define _build_id_links none
%define __os_install_post %{nil}

Name: mha4rdb-postgresql-%{pg_major}-guard
Version: %{mha_version}
Release: 1%{?dist}
Summary: Keeps PostgreSQL %{pg_major} from reporting commits that no standby has
License: Apache-2.0
Group: Applications/Databases
Packager: mha4rdb developers
Source0: mha4rdb-%{version}.tar.gz
BuildRequires: gcc, make
# PostgreSQL's own package, or the distribution's.
BuildRequires: (postgresql%{pg_major}-devel or (postgresql-server-devel >= %{pg_major} with postgresql-server-devel < %{pg_major}.999))
Requires: (postgresql%{pg_major}-server or (postgresql-server >= %{pg_major} with postgresql-server < %{pg_major}.999))

%description
PostgreSQL tells a client "committed" for a commit that is cancelled while it
waits for a standby, and lets any session lower synchronous_commit. With
mha4rdb_guard in shared_preload_libraries every client's commit waits.

Take it out of shared_preload_libraries before this package is removed: the
server would not start.

%prep
%{!?in_place:%setup -q -n mha4rdb-%{version}}

%build
make guard PG_MAJOR=%{pg_major} %{?pg_config:PG_CONFIGS=%{pg_config}} VERSION=%{mha_version} CFLAGS="$CFLAGS -Wno-error"
[ -e build/guard/%{pg_major}/mha4rdb_guard.so ] || { echo "the headers of PostgreSQL %{pg_major} are not installed" >&2; exit 1; }

%install
make install-guard PG_MAJOR=%{pg_major} %{?pg_config:PG_CONFIGS=%{pg_config}} DESTDIR=%{buildroot} PREFIX=/usr
find %{buildroot} -name mha4rdb_guard.so -printf '/%%P\n' >build/guard/files

%files -f build/guard/files
/usr/share/doc/%{name}

%changelog
* Wed Dec 30 2026 mha4rdb developers - %{version}-%{release}
- See docs/upgrades.md in the package mha4rdb.
