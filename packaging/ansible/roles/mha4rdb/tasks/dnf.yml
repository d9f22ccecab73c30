- name: Add the repository
  when: mha4rdb_repository | default('') | length > 0
  block:
    - name: Copy the repository's key
      ansible.builtin.copy:
        src: "{{ mha4rdb_repository_key }}"
        dest: /etc/pki/rpm-gpg/RPM-GPG-KEY-mha4rdb
        mode: "0644"

    - name: Name the repository
      ansible.builtin.yum_repository:
        name: mha4rdb
        description: mha4rdb
        baseurl: "{{ mha4rdb_repository }}"
        gpgcheck: true
        repo_gpgcheck: true
        gpgkey: file:///etc/pki/rpm-gpg/RPM-GPG-KEY-mha4rdb

- name: Install or upgrade the packages
  ansible.builtin.dnf:
    name: "{{ _step.packages }}"
    state: "{{ _step.state }}"
    update_cache: "{{ not ansible_check_mode }}"
  register: _mha4rdb_packages
  # A check has not added the repository.
  failed_when: _mha4rdb_packages is failed and not (ansible_check_mode and 'No package' in _mha4rdb_packages.failures | default([]) | join)
