# What the tests reach: see tests/covered.py.

# Only the command line sets these.
COVERAGE =
OF =

COVERED = env PYTHONDONTWRITEBYTECODE=1 $(PYTHON) tests/covered.py
# The folder of the counters. Only the build folder that covered.py mounts has this file.
COUNTERS := $(file <build/counters)

ifneq ($(and $(COUNTERS),$(filter san release,$(VARIANT))),)
# %c: the counters are in the mapped file all the time, so a process that is killed loses none. Warnings are for gcc to give.
# No build ID: clang cannot find it in a program that patchelf has changed, which would shift its counters in the file that it shares with the original.
override CC := $(CLANG) -w -fprofile-instr-generate=$(COUNTERS)/%m%c.profraw -fcoverage-mapping -mllvm -runtime-counter-relocation -Wl,--build-id=none
LDFLAGS_VARIANT += -Wl,--build-id=none
# A static function is known by this name and its own. Without the folder, those of two files main.c would be one.
ALL_CFLAGS += -Xclang -main-file-name -Xclang $<
ifeq ($(VARIANT),san)
# As with gcc, whose UBSan allows a null pointer plus 0 and any cast of a float.
CFLAGS_VARIANT += -D__SANITIZE_ADDRESS__ -fno-sanitize=pointer-overflow,float-cast-overflow
endif
# The hosts, and what is preloaded into the servers.
$(addprefix $(BUILD)/tests/cluster/,hostd hostctl %.so drivers/%): override CC := $(GCC)
endif

.PHONY: coverage coverage-build coverage-check

coverage: ## lines by folder, and the functions that no test has run, as `check-full COVERAGE=1` has collected them (OF="cluster TESTS=x" adds that run)
	@$(if $(OF),$(COVERED) run $(MAKE) --no-print-directory $(OF),:)
	@$(COVERED) report $(MAKE) --no-print-directory coverage-build

# All of the product, whether a test has needed it or not.
coverage-build:
	@$(CHECK_MAKE) VARIANT=san programs guard build/san/mha4rdb-kube build/san/liblibrary.a

coverage-check:
	@$(PYTEST) -q tests/covered_sample.py
