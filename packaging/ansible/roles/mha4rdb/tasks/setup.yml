- name: Run mhactl setup on {{ _step.host }}
  ansible.builtin.command:
    argv: "{{ ['mhactl', '-o', 'json'] + _step.arguments + (['--dry-run'] if ansible_check_mode else []) }}"
  delegate_to: "{{ _step.host }}"
  check_mode: false
  when: _step.can_try or not ansible_check_mode
  register: _mha4rdb_setup
  changed_when: (_mha4rdb_setup.stdout | default('{}', true) | from_json).changed | default(false)

- name: Foresee the setup of {{ _step.host }}
  ansible.builtin.debug:
    msg: "{{ _step.host }} would begin the cluster."
  changed_when: true
  when: _mha4rdb_setup is skipped
