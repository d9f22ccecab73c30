- name: Foresee the join of {{ _step.host }}
  ansible.builtin.debug:
    msg: "{{ _step.host }} would join."
  changed_when: true
  when: ansible_check_mode

# Whoever has the code gets the cluster's key. It goes by standard input, and the join's result replaces it in its variable.
- name: Let one host join
  when: not ansible_check_mode
  block:
    - name: Run mhactl invite for {{ _step.host }}
      ansible.builtin.command:
        argv: "{{ ['mhactl', '-o', 'json', 'invite'] + _step.invite }}"
      delegate_to: "{{ _mha4rdb_plan.inviter }}"
      register: _mha4rdb_join
      no_log: true
      changed_when: false
      failed_when: false

    - name: Report a refused invitation
      ansible.builtin.fail:
        msg: "{{ _mha4rdb_plan.inviter }}: {{ _mha4rdb_join.stderr | default(_mha4rdb_join.msg, true) }}"
      when: _mha4rdb_join.rc | default(1) != 0

    - name: Run mhactl join on {{ _step.host }}
      ansible.builtin.command:
        argv: "{{ ['mhactl', '-o', 'json', 'join', (_mha4rdb_join.stdout | from_json).address, '--code-file', '-'] + _step.options }}"
        stdin: "{{ (_mha4rdb_join.stdout | from_json).code }}"
      delegate_to: "{{ _step.host }}"
      # Otherwise the task, with the code, is copied to the host as a file.
      vars:
        ansible_pipelining: true
        ansible_ssh_pipelining: true
      register: _mha4rdb_join
      no_log: true
      changed_when: (_mha4rdb_join.stdout | default('{}', true) | from_json).changed | default(false)
      failed_when: false

    - name: Report a failed join
      ansible.builtin.fail:
        msg: "{{ _step.host }}: {{ _mha4rdb_join.stderr | default(_mha4rdb_join.msg, true) }}"
      when: _mha4rdb_join.rc | default(1) != 0

    - name: Show what the join said
      ansible.builtin.debug:
        msg: "{{ _mha4rdb_join.stderr_lines }}"

    - name: Name the services that did not come along
      ansible.builtin.debug:
        msg: "{{ _step.host }} lacks {{ _lacking.service }}: {{ _lacking.problem }} ({{ _lacking.remedy }})"
      loop: "{{ (_mha4rdb_join.stdout | from_json).not_brought | default([]) }}"
      loop_control:
        loop_var: _lacking
        label: "{{ _lacking.service }}"
