# What the build, the tests and the demo need from the distribution: packaging/build-packages.txt names it.

BUILD_PACKAGES = $(shell sed '/^\# ---- image/,$$d; s/\#.*//' packaging/build-packages.txt)
IMAGE_PACKAGES = $(shell sed '/^\# ---- tests/,$$d; s/\#.*//' packaging/build-packages.txt)
TEST_PACKAGES = $(shell sed '/^\# ---- full/,$$d; s/\#.*//' packaging/build-packages.txt)
ALL_PACKAGES = $(shell sed 's/\#.*//' packaging/build-packages.txt)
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

deps: ## install what the build needs (Debian, as root)
	$(call install_missing,$(BUILD_PACKAGES))

image-deps: ## install what `make image` needs (Debian, as root)
	$(call install_missing,$(IMAGE_PACKAGES))

test-deps: ## install what the build, the tests, the demo and the linters need (Debian, as root)
	$(call install_missing,$(TEST_PACKAGES))

full-deps: ## install what `make check-full` needs besides: a browser and PgBouncer (Debian, as root)
	$(call install_missing,$(ALL_PACKAGES))
