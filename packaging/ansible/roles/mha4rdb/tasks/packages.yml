- name: Packages of {{ _step.host }}
  ansible.builtin.include_tasks:
    file: "{{ _step.manager }}.yml"
    apply:
      delegate_to: "{{ _step.host }}"
