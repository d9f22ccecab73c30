- name: Read the inventory
  ansible.builtin.set_fact:
    _mha4rdb: "{{ dict(_names | zip(query('ansible.builtin.vars', *_names)))
                  | mha4rdb_inventory(inventory_hostname, hostvars, groups, ansible_play_batch) }}"
  vars:
    _names: "{{ query('ansible.builtin.varnames', '^mha4rdb_') }}"

- name: Refuse mistakes in the inventory
  ansible.builtin.fail:
    msg: "Nothing was changed: {{ _mha4rdb.mistakes | join('; ') }}"
  when: _mha4rdb.mistakes | length > 0

- name: Refuse a missing key
  ansible.builtin.fail:
    msg: "Nothing was changed: mha4rdb_repository_key names {{ mha4rdb_repository_key }}, and there is no such file"
  when: mha4rdb_repository_key | default('') | length > 0 and not query('ansible.builtin.first_found', [mha4rdb_repository_key], skip=true)

- name: Survey all hosts of the cluster, also those outside the limit
  ansible.builtin.script:
    cmd: survey.sh {{ _mha4rdb.cluster }} {{ _mha4rdb.server }}
    executable: /bin/sh
  delegate_to: "{{ item }}"
  loop: "{{ _mha4rdb.names }}"
  ignore_unreachable: true
  check_mode: false
  changed_when: false
  register: _mha4rdb_surveys

- name: Plan
  ansible.builtin.set_fact:
    _mha4rdb_plan: "{{ _mha4rdb | mha4rdb_plan(_mha4rdb_surveys.results) }}"

- name: Refuse what does not fit the hosts
  ansible.builtin.fail:
    msg: "Nothing was changed: {{ _mha4rdb_plan.refusals | join('; ') }}"
  when: _mha4rdb_plan.refusals | length > 0

- name: Install the packages on new hosts
  ansible.builtin.include_tasks: packages.yml
  loop: "{{ _mha4rdb_plan.installs }}"
  loop_control: &step
    loop_var: _step
    label: "{{ _step.host }}"

- name: Let a confined server use their files
  ansible.builtin.include_tasks: apparmor.yml
  loop: "{{ _mha4rdb_plan.confined }}"
  loop_control: *step

- name: Begin the cluster
  ansible.builtin.include_tasks: setup.yml
  loop: "{{ _mha4rdb_plan.setups }}"
  loop_control: *step

- name: Upgrade one host at a time
  ansible.builtin.include_tasks: upgrade.yml
  loop: "{{ _mha4rdb_plan.upgrades }}"
  loop_control: *step

- name: Add hosts
  ansible.builtin.include_tasks: join.yml
  loop: "{{ _mha4rdb_plan.joins }}"
  loop_control: *step

- name: Wait for redundancy
  ansible.builtin.import_tasks: redundant.yml
  vars:
    _asked: "{{ _mha4rdb_plan.inviter }}"
  when: _mha4rdb_plan.completes

- name: Upgrade a cluster that was not redundant
  ansible.builtin.include_tasks: upgrade.yml
  loop: "{{ _mha4rdb_plan.late_upgrades }}"
  loop_control: *step

- name: Warn
  ansible.builtin.debug:
    msg: "{{ _mha4rdb_plan.warnings }}"
  when: _mha4rdb_plan.warnings | length > 0

- name: Finish
  ansible.builtin.set_fact:
    _mha4rdb_finished: true
