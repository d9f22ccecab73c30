- name: Add the repository
  when: mha4rdb_repository | default('') | length > 0
  block:
    - name: Copy the repository's key
      ansible.builtin.copy:
        src: "{{ mha4rdb_repository_key }}"
        dest: /etc/apt/keyrings/mha4rdb.gpg
        mode: "0644"

    - name: Name the repository
      ansible.builtin.copy:
        content: "deb [signed-by=/etc/apt/keyrings/mha4rdb.gpg] {{ mha4rdb_repository }} ./\n"
        dest: /etc/apt/sources.list.d/mha4rdb.list
        mode: "0644"

- name: Update the lists of packages
  ansible.builtin.apt:
    update_cache: true
  changed_when: false
  when: not ansible_check_mode

- name: Install or upgrade the packages
  ansible.builtin.apt:
    name: "{{ _step.packages }}"
    state: "{{ _step.state }}"
    install_recommends: false
    fail_on_autoremove: true
  register: _mha4rdb_packages
  # A check has not added the repository.
  failed_when: _mha4rdb_packages is failed and not (ansible_check_mode and 'No package matching' in _mha4rdb_packages.msg | default(''))
