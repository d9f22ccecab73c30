galaxy_info:
  role_name: mha4rdb
  author: The mha4rdb project
  description: Sets up, extends and upgrades an mha4rdb cluster
  license: see LICENSE
  min_ansible_version: "2.14"
dependencies: []
