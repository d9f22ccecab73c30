# What can be shown on Debian of other systems: see docs/testing.md#other-systems.

MULTIARCH = $(shell dpkg-architecture -qDEB_HOST_MULTIARCH)
sysroot = @echo "  FETCH $(@:$(CURDIR)/%=%)"; sh tests/servers/sysroot.sh
from_conda = $(Q)micromamba create --quiet --yes --prefix $@ --override-channels --channel conda-forge --no-deps $(1) || { rm -rf $@; exit 1; }
OWN_SUITE = $(shell sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
OWN_ARCHITECTURE = $(shell dpkg --print-architecture)
# The programs, the library and the unit tests of the variant $(1), and then those tests.
define build_and_test
	+@$(MAKE) --no-print-directory $(PARALLEL) VARIANT=$(1) programs library $(UNIT_TESTS:$(BUILD)/%=build/$(1)/%)
	+@$(MAKE) --no-print-directory -k VARIANT=$(1) unit
endef

.PHONY: arm64 image-platforms other-libraries packages-platforms

# ---- arm64 ----

ARM64_ROOT := $(CURDIR)/build/sysroot-arm64
ARM64_LIBRARIES = $(filter %-dev,$(IMAGE_PACKAGES)) libc6-dev libcunit1-dev
ARM64_TOOLS := age ca-certificates rclone zstd

ifeq ($(VARIANT),arm64)
CROSS := aarch64-linux-gnu-
# Debian 12's cross gcc does not know C23. Warnings are for gcc to give.
override CC := $(CLANG) -w --target=aarch64-linux-gnu --gcc-toolchain=/usr --sysroot=$(ARM64_ROOT)
ARM64_FLAGS_OF = $(shell PKG_CONFIG_SYSROOT_DIR=$(ARM64_ROOT) PKG_CONFIG_LIBDIR=$(ARM64_ROOT)/usr/lib/aarch64-linux-gnu/pkgconfig $(PKG_CONFIG) $(1))
NL_CFLAGS := $(call ARM64_FLAGS_OF,--cflags libnl-3.0)
MYSQL_CFLAGS := $(call ARM64_FLAGS_OF,--cflags mysqlclient)
MYSQL_LIBS := $(call ARM64_FLAGS_OF,--libs mysqlclient)
PQ_CFLAGS := $(call ARM64_FLAGS_OF,--cflags libpq)
SYSROOT := $(ARM64_ROOT)
GUARDS := $(BUILD)/guard
EMULATOR := tests/servers/emulate.sh $(ARM64_ROOT)
$(BUILD)/tests/unit/test_vipd_filter.run: EMULATOR := echo "not run, since qemu-user loads no filter of system calls:"
endif

arm64: $(ARM64_ROOT) ## cross-build for arm64 (build/arm64), and run the unit tests under qemu
	$(call build_and_test,arm64)

$(ARM64_ROOT): tests/servers/sysroot.sh packaging/build-packages.txt
	$(sysroot) $(OWN_SUITE) arm64 $@ $(ARM64_LIBRARIES) $(ARM64_TOOLS)

# The guards for arm64 are built with this machine's headers, and the test compares that with Debian's own for arm64.
ARM64_HEADERS := $(CURDIR)/build/sysroot-arm64-postgresql
image-platforms: $(ARM64_HEADERS) ## make the image for amd64 and arm64 (build/image-platforms), and start its programs under qemu
	+@$(MAKE) --no-print-directory $(PARALLEL) VARIANT=release image ARCHES="amd64 arm64" IMAGE_FOLDER=build/image-platforms
	$(PYTEST) -q tests/image_platforms.py

$(ARM64_HEADERS):
	$(sysroot) --alone $(OWN_SUITE) arm64 $@ $(filter postgresql-server-dev-%,$(TEST_PACKAGES))

# ---- the libraries of Ubuntu 22.04 and Red Hat 9 ----

# Debian 11 has the same versions or earlier ones. Of libpq only the headers are taken: it would need that release's OpenSSL.
OLDER := $(CURDIR)/build/sysroot-older
OLDER_PACKAGES := protobuf-c-compiler libprotoc23 libprotobuf23 libprotobuf-c-dev libprotobuf-c1 libjansson-dev libjansson4 libcap-ng-dev libcap-ng0 \
	libseccomp-dev libseccomp2 libzstd-dev libzstd1 libnl-3-dev libnl-3-200 libpq-dev
# Red Hat's libconfig is 1.7, and Debian 12 and Ubuntu have 1.5.
NEWER := $(CURDIR)/build/sysroot-newer
# Ubuntu builds with the client library of MySQL 8.0.
MYSQL_8 := $(CURDIR)/build/sysroot-mysql-8

ifeq ($(VARIANT),other-libraries)
OTHER_LIBDIRS := $(OLDER)/usr/lib/$(MULTIARCH) $(NEWER)/lib
PROTOC := LD_LIBRARY_PATH=$(firstword $(OTHER_LIBDIRS)) $(OLDER)/usr/bin/protoc-c
INCLUDES += -isystem $(OLDER)/usr/include -isystem $(NEWER)/include
NL_CFLAGS := -isystem $(OLDER)/usr/include/libnl3
PQ_CFLAGS := -isystem $(OLDER)/usr/include/postgresql
PQ_LIBS := /usr/lib/$(MULTIARCH)/libpq.so
LDFLAGS_VARIANT += $(foreach folder,$(OTHER_LIBDIRS),-L$(folder) -Wl,-rpath,$(folder))
endif

other-libraries: $(OLDER) $(NEWER) $(MYSQL_8) ## build with the library versions of Ubuntu 22.04 and Red Hat 9, and run the unit tests (needs micromamba)
	@$(MAKE) --no-print-directory client-headers MYSQLCLIENT_CFLAGS='-isystem $(MYSQL_8)/include/mysql'
	$(call build_and_test,other-libraries)

$(OLDER):
	$(sysroot) --alone bullseye $(OWN_ARCHITECTURE) $@ $(OLDER_PACKAGES)
$(NEWER):
	$(call from_conda,libconfig=1.7)
$(MYSQL_8):
	$(call from_conda,mysql-devel=8.0.33)

# ---- the packages ----

# Installing these would start a firewall, and load profiles.
SYSTEM_TOOLS := $(CURDIR)/build/sysroot-tools
PACKAGES_PLATFORMS = $(PYTEST) -q -o markers=full tests/packaging_platforms.py

packages-platforms: rpm srpm $(SYSTEM_TOOLS) ## the source RPMs, `make deps` and the repository with dnf, the services with firewalld, the rules with AppArmor
	$(PACKAGES_PLATFORMS)

$(SYSTEM_TOOLS):
	$(sysroot) --alone $(OWN_SUITE) $(OWN_ARCHITECTURE) $@ firewalld python3-firewall python3-nftables apparmor
