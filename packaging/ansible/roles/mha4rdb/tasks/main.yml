# One host's tasks do everything, by delegation. So the steps come one after the other and end at the first failure, whatever forks and
# serial say. With run_once, the next host would carry on after one that has become unreachable.
- name: Begin
  ansible.builtin.set_fact:
    _mha4rdb_conductor: "{{ ansible_play_batch[0] }}"
    _mha4rdb_finished: false

- name: Make the cluster what the inventory says
  ansible.builtin.include_tasks: cluster.yml
  when: inventory_hostname == _mha4rdb_conductor

- name: Stop on all hosts after a failure
  ansible.builtin.assert:
    that: hostvars[_mha4rdb_conductor]._mha4rdb_finished
    fail_msg: The role did not finish; see the failure above.
    quiet: true

- name: Report the hosts that were left out
  ansible.builtin.assert:
    that: inventory_hostname not in hostvars[_mha4rdb_conductor]._mha4rdb_plan.unreachable
    fail_msg: "{{ inventory_hostname }} cannot be reached."
    quiet: true
