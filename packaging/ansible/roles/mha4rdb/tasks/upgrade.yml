# As docs/upgrades.md says. What is restarted follows from what runs, so a run that was stopped can be repeated.
- name: Wait until the cluster can spare {{ _step.host }}
  vars:
    _asked: "{{ _mha4rdb_plan.inviter }}"
  block:
    - name: Wait for the cluster
      ansible.builtin.import_tasks: redundant.yml

    - name: Wait for its job queue
      ansible.builtin.import_tasks: queue.yml

- name: Upgrade the packages
  ansible.builtin.import_tasks: packages.yml

# The packages only order that restart. A start waits for it.
- name: Wait until the job queue has restarted on {{ _step.host }}
  ansible.builtin.command:
    argv: "{{ ['systemctl', 'start'] + _step.queues }}"
  delegate_to: "{{ _step.host }}"
  changed_when: false
  when: _step.queues | length > 0

- name: Look for replaced programs on {{ _step.host }}
  ansible.builtin.script:
    cmd: survey.sh {{ _mha4rdb.cluster }}
    executable: /bin/sh
  delegate_to: "{{ _step.host }}"
  check_mode: false
  changed_when: false
  register: _mha4rdb_survey

- name: Restart them
  vars:
    _found: "{{ _mha4rdb_survey | mha4rdb_survey }}"
    # The host's other programs, if any, are another cluster's.
    _units: "{{ _found.stale | select('eq' if _step.is_arbiter else 'ne', 'mha4rdb-arbiter') | list }}"
    _asked: "{{ _mha4rdb_plan.inviter if _step.is_arbiter else _step.host }}"
  when: _units | length > 0
  block:
    - name: Foresee the restart on {{ _step.host }}
      ansible.builtin.debug:
        msg: "{{ _step.host }} would restart {{ _units | join(', ') }}."
      changed_when: true
      when: ansible_check_mode

    - name: Move the primary away
      when:
        - not ansible_check_mode
        - _found.status | mha4rdb_must_switch_over(_units)
      block:
        - name: Wait until nothing blocks a switchover
          ansible.builtin.command: mhactl switchover --check
          delegate_to: "{{ _step.host }}"
          register: _mha4rdb_check
          changed_when: false
          until: _mha4rdb_check is succeeded
          retries: "{{ mha4rdb_wait_s | int // 2 + 1 }}"
          delay: 2

        - name: Switch over from {{ _step.host }}
          ansible.builtin.command: mhactl --reason upgrade switchover
          delegate_to: "{{ _step.host }}"
          changed_when: true

    - name: Wait before the restart
      ansible.builtin.import_tasks: redundant.yml

    - name: Restart the programs of {{ _step.host }}
      ansible.builtin.command:
        argv: "{{ ['systemctl', 'restart'] + _units }}"
      delegate_to: "{{ _step.host }}"
      changed_when: true

    # The others may not have missed it yet.
    - name: Wait until the arbiter is back
      ansible.builtin.command:
        argv: [mhactl, status, --cluster, "{{ _mha4rdb.cluster }}", --wait, "{{ mha4rdb_wait_s }}"]
      delegate_to: "{{ _step.host }}"
      changed_when: false
      when: _step.is_arbiter

    - name: Wait after the restart
      ansible.builtin.import_tasks: redundant.yml

- name: Wait until the job queue is whole again
  ansible.builtin.import_tasks: queue.yml
  vars:
    _asked: "{{ _mha4rdb_plan.inviter if _step.is_arbiter else _step.host }}"
  when: _step.queues | length > 0
