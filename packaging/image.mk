# For Kubernetes: the operator's image, and the plain manifest that is made from the chart.

IMAGE ?= localhost/mha4rdb:$(VERSION)
IMAGE_PROGRAMS := $(addprefix $(BUILD)/,mha4rdb-kube $(filter-out mha4rdb-systemctl mha4rdb-vipd mha4rdb-hooks mha4rdb-jobs,$(PROGRAMS)))
HELM ?= helm
# The user chooses the server's image, so ours should have the guard for more versions than a distribution has headers for.
GUARD_MAJORS ?= 15 16 17 18

.PHONY: image image-headers manifest

image: PG_CONFIGS += $(wildcard build/headers/*/bin/pg_config)
image: $(IMAGE_PROGRAMS) $(MARIADB_GUARD) guard ## make the OCI image for Kubernetes (build/image/mha4rdb.tar; IMAGE=NAME:TAG)
	$(Q)bash packaging/image.sh '$(IMAGE)' $(VERSION) build/image $(IMAGE_PROGRAMS)
	@for major in $(GUARD_MAJORS); do [ -e build/guard/$$major/mha4rdb_guard.so ] || missing="$$missing $$major"; done; \
		[ -z "$$missing" ] || echo "The image has no mha4rdb_guard for PostgreSQL$$missing. To add it: make image-headers && make image"

image-headers: $(GUARD_MAJORS:%=build/headers/%/bin/pg_config) ## fetch PostgreSQL's headers from conda-forge, for the image's guards (needs micromamba)

build/headers/%/bin/pg_config:
	@command -v micromamba >/dev/null || { echo "micromamba is needed to fetch the headers; or install postgresql-server-dev-$*" >&2; exit 1; }
	@echo "  FETCH build/headers/$*"
	$(Q)micromamba create --quiet --yes --prefix $(CURDIR)/build/headers/$* --override-channels --channel conda-forge postgresql=$* || \
		{ rm -rf build/headers/$*; exit 1; }

MANIFEST ?= mha4rdb.yaml

manifest: ## generate mha4rdb.yaml from the chart (needs helm)
	$(Q)objects=$$($(HELM) template mha4rdb chart --namespace mha4rdb-system --kube-version 1.30.0) && \
		{ cat chart/manifest-head.yaml; printf '%s\n' "$$objects" | grep -v -e '^# Source: ' -e '^ *$$'; } >'$(MANIFEST)'
