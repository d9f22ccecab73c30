# ansible-playbook -i INVENTORY mha4rdb.yml; see docs/ansible.md.
- name: An mha4rdb cluster
  hosts: "{{ mha4rdb_group | default('mha4rdb') }}"
  become: true
  gather_facts: false
  roles:
    - mha4rdb
