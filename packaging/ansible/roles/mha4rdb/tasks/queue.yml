# `mhactl status --redundant` lets a missing member of the queue pass.
- name: Wait until the job queue has all its members
  ansible.builtin.command: mhactl -o json status
  delegate_to: "{{ _asked }}"
  when: not ansible_check_mode
  register: _mha4rdb_queue
  changed_when: false
  failed_when: _mha4rdb_queue | mha4rdb_queue_lacks | length > 0
  until: _mha4rdb_queue | mha4rdb_queue_lacks | length == 0
  retries: "{{ mha4rdb_wait_s | int // 2 + 1 }}"
  delay: 2
