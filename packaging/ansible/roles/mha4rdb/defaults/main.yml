# docs/ansible.md describes these, and the variables without a default.
mha4rdb_group: mha4rdb
mha4rdb_upgrade: false
mha4rdb_wait_s: 300
