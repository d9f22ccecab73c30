# Formatting and static checks of everything that git tracks. Quick: it belongs before every commit.

# The checkout may belong to another user than root; a tree without git has all its files checked.
tracked = $(shell git -c safe.directory='*' ls-files $(foreach p,$(1),'$(p)') 2>/dev/null | grep . || \
	find * -path build -prune -o -type f \( -false $(foreach p,$(1),-o -path '$(p)') \) -print)
C_TRACKED = $(call tracked,*.c *.h)
C_SOURCES = $(call tracked,*.c)
SHELL_TRACKED = $(call tracked,*.sh client/kubectl-mha4rdb packaging/systemd/mariadb-follow packaging/systemd/postgresql-generator packaging/libexec/* packaging/deb/*inst packaging/deb/*rm)
PYTHON_TRACKED = $(call tracked,*.py)
MAN_PAGES = $(wildcard man/*.[1-8])

.PHONY: lint-format lint-c lint-shell lint-python lint-ansible lint-man lint-manual

lint: ## formatting, cppcheck, shellcheck, flake8, the Ansible role, man pages
	@$(MAKE) --no-print-directory -k $(PARALLEL) --output-sync=target lint-c lint-format lint-shell lint-python lint-ansible lint-man lint-manual

format: ## bring all C files into the repository's format
	clang-format -i $(C_TRACKED)

lint-format:
	@echo "  LINT  clang-format"
	$(Q)clang-format --dry-run -Werror $(C_TRACKED)

# The generated headers tell nothing that the compiler has not checked; -j 2 needs no unusedFunction.
# cppcheck reads no system headers, so it is told that jansson's macros are loops.
lint-c:
	@echo "  LINT  cppcheck"
	$(Q)$(if $(C_SOURCES),,:) cppcheck --quiet --error-exitcode=1 --inline-suppr --std=c11 --language=c -j 2 -D_GNU_SOURCE '-DMHA_VERSION=""' \
		'-Djson_array_foreach(a,i,v)=while (json_next(a, &i, &v))' \
		'-Djson_object_foreach(o,k,v)=while (json_next(o, &k, &v))' '-Djson_object_foreach_safe(o,n,k,v)=while (json_next(o, &n, &k, &v))' \
		--enable=warning,performance,portability --suppressions-list=packaging/cppcheck.txt -I. $(C_SOURCES)

lint-shell:
	@echo "  LINT  shellcheck"
	$(Q)shellcheck $(SHELL_TRACKED)

lint-python:
	@echo "  LINT  flake8"
	$(Q)/usr/bin/python3 -m flake8 --config packaging/flake8.cfg $(PYTHON_TRACKED)

# The syntax check follows no include_tasks, so each file of tasks is imported here.
lint-ansible:
	@echo "  LINT  yamllint, ansible-playbook"
	$(Q)yamllint --strict --config-file packaging/ansible/yamllint.yml packaging/ansible
	$(Q)mkdir -p $(BUILD) && { echo '- hosts: all'; echo '  tasks:'; for tasks in $(notdir $(wildcard packaging/ansible/roles/mha4rdb/tasks/*)); do \
		echo "    - import_role: {name: mha4rdb, tasks_from: $$tasks}"; done; } >$(BUILD)/all-tasks.yml
	$(Q)LC_ALL=C.UTF-8 PYTHONDONTWRITEBYTECODE=1 ANSIBLE_HOME=$(abspath $(BUILD))/ansible ANSIBLE_ROLES_PATH=packaging/ansible/roles \
		ansible-playbook --syntax-check -i none, -e mha4rdb_group=all packaging/ansible/mha4rdb.yml $(BUILD)/all-tasks.yml </dev/null >/dev/null

lint-man:
	@echo "  LINT  mandoc"
	$(Q)mandoc -Tlint -W warning $(MAN_PAGES)

lint-manual: $(patsubst %,$(BUILD)/mha4rdb-%,agent arbiter backup gate hooks jobs vipd)
	@echo "  LINT  the manual against the code's tables"
	$(Q)python3 -B packaging/check-manual.py $(BUILD)
