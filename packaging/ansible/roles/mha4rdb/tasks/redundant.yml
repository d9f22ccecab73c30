- name: Wait until any one member may fail
  ansible.builtin.command:
    argv: [mhactl, status, --redundant, --wait, "{{ mha4rdb_wait_s }}"]
  delegate_to: "{{ _asked }}"
  changed_when: false
