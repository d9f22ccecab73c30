# What the build, the tests and the demo need from the distribution: packaging/build-packages.txt names it.

# The names before the part $(1).
debian_names = $(shell sed '/^\# ---- $(1)/,$$d; s/[\# ].*//; /^-/d' packaging/build-packages.txt)
red_hat_names = $(shell sed '/^\# ---- $(1)/,$$d; s/\#.*//; s/^[^ ]*//' packaging/build-packages.txt)
BUILD_PACKAGES = $(call debian_names,image)
IMAGE_PACKAGES = $(call debian_names,tests)
TEST_PACKAGES = $(call debian_names,full)
ALL_PACKAGES = $(call debian_names,no such part)
# Without -s dpkg-query also says yes to packages that were removed and left their configuration behind.
packages_missing = $(shell for p in $(1); do \
	[ "$$(dpkg-query -W -f='$${db:Status-Status}' $$p 2>/dev/null)" = installed ] || echo $$p; done)

.PHONY: deps image-deps test-deps full-deps

# The -core packages of the servers bring no service, and PostgreSQL's is told to make no cluster: nothing starts by being installed.
NO_CLUSTER := /etc/postgresql-common/createcluster.d/mha4rdb-tests.conf
define install_missing
	@missing="$(call packages_missing,$(1))"; \
	if [ -z "$$missing" ]; then exit 0; fi; \
	echo "missing packages: $$missing"; \
	if [ "$$(id -u)" != 0 ]; then echo "$@: root is needed to install them: sudo make $@" >&2; exit 1; fi; \
	export DEBIAN_FRONTEND=noninteractive; \
	case " $$(echo $$missing) " in *" postgresql "*) \
		mkdir -p $(dir $(NO_CLUSTER)) && echo "create_main_cluster = false" >$(NO_CLUSTER); trap 'rm -f $(NO_CLUSTER)' EXIT;; esac; \
	apt-get update -q && apt-get install -q -y --no-install-recommends $$missing
endef

OS_RELEASE := /etc/os-release
HAS_DNF = $(filter rhel fedora,$(shell . $(OS_RELEASE) && echo "$$ID $$ID_LIKE"))
DNF := dnf
RPM := rpm
# Some headers are in CodeReady Builder, which is off by default. Each distribution has its own name for it.
with_crb = $$($(DNF) -q repolist --all | \
	awk '$$1 ~ /^(crb|ol[0-9]+_codeready_builder|codeready-builder-for-rhel-[0-9]+-(x86_64-|aarch64-)?(rhui-)?rpms)$$/ { print "--enablerepo=" $$1 }')
define dnf_install_missing
	@missing=$$(for p in $(1); do $(RPM) --quiet -q --whatprovides $$p || echo $$p; done); \
	if [ -z "$$missing" ]; then exit 0; fi; \
	echo "missing packages:" $$missing; \
	if [ "$$(id -u)" != 0 ]; then echo "$@: root is needed to install them: sudo make $@" >&2; exit 1; fi; \
	$(DNF) -y $(with_crb) install $$missing
endef

deps: ## install what the build needs (with apt or dnf, as root)
	$(if $(HAS_DNF),$(call dnf_install_missing,$(call red_hat_names,image)),$(call install_missing,$(BUILD_PACKAGES)))

image-deps: ## install what `make image` needs (Debian, as root)
	$(call install_missing,$(IMAGE_PACKAGES))

test-deps: ## install what the build, the tests, the demo and the linters need (Debian, as root)
	$(call install_missing,$(TEST_PACKAGES))

full-deps: ## install what `make check-full` needs besides: a browser, PgBouncer, JDBC drivers, dnf and a cross compiler (Debian, as root)
	$(call install_missing,$(ALL_PACKAGES))
