# The alerts, recording rules and dashboard in packaging/monitoring, tried with Prometheus' own promtool; and the server, for
# tests/cluster/test_prometheus.py.

# Debian's package would bring a server that starts by being installed, so only the programs are taken out of it.
PROMTOOL ?= $(or $(shell command -v promtool),build/tools/promtool)
PROMETHEUS := $(or $(shell command -v prometheus),build/tools/prometheus)

build/tools/promtool build/tools/prometheus &:
	@echo "  FETCH build/tools/prometheus"
	$(Q)rm -rf build/tools/unpacked build/tools/prometheus && mkdir -p build/tools/unpacked
	$(Q)cd build/tools/unpacked && apt-get -o APT::Sandbox::User=root download -q prometheus >/dev/null && dpkg-deb -x prometheus_*.deb .
	$(Q)mv build/tools/unpacked/usr/bin/promtool build/tools/unpacked/usr/bin/prometheus build/tools && rm -rf build/tools/unpacked

# The gate's memory is measured as it is packaged, whichever variant the other tests run.
.PHONY: gate-tests-need
cluster: gate-tests-need
gate-tests-need: test-deps
	@$(MAKE) --no-print-directory VARIANT=release $(PROMETHEUS) programs bed

.PHONY: consul
consul: test-deps ## try what docs/monitoring.md says about Consul, which Debian does not have (CONSUL=/path/to/consul)
	@test -x "$(CONSUL)" || { echo "consul: name the program: make consul CONSUL=/path/to/consul" >&2; exit 2; }
	@$(MAKE) --no-print-directory VARIANT=san programs bed
	$(AS_ROOT) env MHA_VARIANT=san MHA_CONSUL="$(abspath $(CONSUL))" $(PYTEST) -v --timeout 300 tests/cluster/try_consul.py

.PHONY: rules
rules: $(PROMTOOL) ## test the alerts and recording rules for Prometheus
	$(Q)rm -rf build/rules && mkdir -p build/rules
	$(Q)cp packaging/monitoring/mha4rdb-rules.yml tests/monitoring/rules_test.yml build/rules
	$(Q)python3 tests/monitoring/dashboard_rules.py packaging/monitoring/grafana-dashboard.json >build/rules/dashboard.yml
	$(Q)$(PROMTOOL) check rules build/rules/mha4rdb-rules.yml build/rules/dashboard.yml
	$(Q)python3 tests/monitoring/alert_names.py
	$(Q)$(PROMTOOL) test rules build/rules/rules_test.yml
	$(Q)for f in tests/unit/client_golden/gate_metrics_*.txt; do $(PROMTOOL) check metrics <$$f || exit 1; done
