# For Kubernetes: the operator's image, and the plain manifest that is made from the chart.

IMAGE ?= $(or $(IMG),localhost/mha4rdb:$(VERSION))
IMAGE_PROGRAMS := $(addprefix $(BUILD)/,mha4rdb-kube $(filter-out mha4rdb-systemctl mha4rdb-vipd mha4rdb-hooks mha4rdb-jobs,$(PROGRAMS)))
HELM ?= helm
# The user chooses the server's image, so ours should have the guard for more versions than a distribution has headers for.
GUARD_MAJORS ?= 15 16 17 18

NATIVE = $(shell dpkg --print-architecture 2>/dev/null)
IMAGE_ARCHES = $(or $(ARCHES),$(NATIVE))
FOREIGN = $(filter-out $(NATIVE),$(IMAGE_ARCHES))
IMAGE_FOLDER := build/image

.PHONY: image image-check image-layers image-headers manifest docker-build docker-push deploy undeploy

image: $(if $(ARCHES),$(if $(filter $(NATIVE),$(ARCHES)),image-layers,image-check),image-layers)
image: ## make the OCI image for Kubernetes (build/image/mha4rdb.tar; IMG=NAME:TAG, ARCHES="amd64 arm64")
	+$(Q)$(if $(FOREIGN),$(MAKE) --no-print-directory $(ARM64_ROOT) && $(MAKE) --no-print-directory VARIANT=arm64 image-layers)
	$(Q)bash packaging/image.sh '$(IMAGE)' $(VERSION) $(IMAGE_FOLDER) $(sort $(IMAGE_ARCHES))
	@for major in $(GUARD_MAJORS); do [ -e $(if $(FOREIGN),build/arm64/guard,$(GUARDS))/$$major/mha4rdb_guard.so ] || missing="$$missing $$major"; done; \
		[ -z "$$missing" ] || echo "The image has no mha4rdb_guard for PostgreSQL$$missing. To add it: make image-headers && make image"

image-check:
	@echo '$(IMAGE)' | grep -Eqx '[a-z0-9][a-z0-9._:-]*/[a-z0-9._/-]+:[A-Za-z0-9_][A-Za-z0-9._-]*' || \
		{ echo 'make image: "$(IMAGE)" is not REGISTRY/NAME:TAG; write it like IMG=registry.example.com/mha4rdb:$(VERSION)' >&2; exit 1; }
	@[ -n '$(NATIVE)' ] || { echo "make image: the image is made from Debian's packages; build it on Debian" >&2; exit 1; }
	@[ -z '$(filter-out arm64,$(FOREIGN))' ] || \
		{ echo 'make image: this machine builds for $(sort $(NATIVE) arm64); leave $(filter-out arm64,$(FOREIGN)) out of ARCHES' >&2; exit 1; }
	@[ -z '$(FOREIGN)' ] || { command -v $(CLANG) && command -v aarch64-linux-gnu-gcc; } >/dev/null || \
		{ echo 'make image: arm64 needs a cross compiler; run: sudo apt-get install $(CLANG) gcc-aarch64-linux-gnu' >&2; exit 1; }

# PostgreSQL's headers give the same guard on amd64 and arm64, as tests/image_platforms.py shows.
image-layers: PG_CONFIGS += $(wildcard build/headers/*/bin/pg_config)
image-layers: image-check $(IMAGE_PROGRAMS) $(MARIADB_GUARD) guard
	$(Q)bash packaging/image.layers.sh $(IMAGE_FOLDER)/$(if $(CROSS),$(VARIANT),$(NATIVE)) '$(SYSROOT)' '$(CROSS)' $(GUARDS) $(IMAGE_PROGRAMS)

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

# ---- the targets that other operators have ----

NAMESPACE := mha4rdb-system
comma := ,
IMAGE_TAG = $(lastword $(subst :, ,$(IMAGE)))
# Those that were asked for, or else those of the last `make image` if that had this name.
DEPLOY_ARCHES = $(or $(ARCHES),$(shell awk '$$1 == "$(IMAGE)" { $$1 = ""; print }' $(IMAGE_FOLDER)/made 2>/dev/null))
# Only if one is named: otherwise a release keeps its image.
DEPLOY_IMAGE = --set-string 'image.repository=$(IMAGE:%:$(IMAGE_TAG)=%),image.tag=$(IMAGE_TAG)' \
	--set 'image.architectures=$(if $(DEPLOY_ARCHES),{$(subst $() ,$(comma),$(strip $(DEPLOY_ARCHES)))},null)'

docker-build: image

docker-push: $(filter image docker-build,$(MAKECMDGOALS)) ## push that image to the registry in IMG (needs skopeo; PUSH_FLAGS= are its options)
	@command -v skopeo >/dev/null || { echo "make docker-push: skopeo is needed; run: sudo apt-get install skopeo" >&2; exit 1; }
	@[ -e $(IMAGE_FOLDER)/mha4rdb.tar ] || { echo "make docker-push: there is no image; run: make image IMG=$(IMAGE)" >&2; exit 1; }
	skopeo copy --all $(PUSH_FLAGS) oci-archive:$(IMAGE_FOLDER)/mha4rdb.tar 'docker://$(IMAGE)'

deploy: $(filter image docker-build docker-push,$(MAKECMDGOALS)) ## install or upgrade the operator in kubectl's context (needs helm; IMG=, NAMESPACE=, HELM_FLAGS=)
	@echo '$(IMAGE)' | grep -Eq ':[^/]+$$' || { echo 'make deploy: "$(IMAGE)" has no tag; write it like IMG=$(IMAGE):$(VERSION)' >&2; exit 1; }
	$(HELM) upgrade --install mha4rdb chart --namespace '$(NAMESPACE)' --create-namespace --reset-then-reuse-values --wait \
		$(if $(IMG)$(filter-out file,$(origin IMAGE)),$(DEPLOY_IMAGE)) $(HELM_FLAGS)

undeploy: ## remove the operator; its clusters keep running, and their kinds stay defined
	$(HELM) uninstall mha4rdb --namespace '$(NAMESPACE)' --ignore-not-found --wait
