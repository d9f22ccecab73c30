# As docs/install.md says for Ubuntu's MySQL. The rules come with the packages.
- name: Extend the AppArmor profile of MySQL on {{ _step.host }}
  ansible.builtin.lineinfile:
    path: /etc/apparmor.d/local/usr.sbin.mysqld
    line: include if exists "/usr/share/mha4rdb/apparmor/mysqld"
    create: true
    mode: "0644"
  delegate_to: "{{ _step.host }}"

# Also if the line was there: it may be older than the packages.
- name: Reload the profile on {{ _step.host }}
  ansible.builtin.command: apparmor_parser -r /etc/apparmor.d/usr.sbin.mysqld
  delegate_to: "{{ _step.host }}"
  changed_when: true
