---
# Removes the members in the list `leaving`.
- name: Remove a member
  ansible.builtin.command:
    argv: [ssyncdctl, member, remove, "{{ item }}"]
  loop: "{{ leaving }}"
  environment: "{{ ssyncd_ctl_environment }}"
  changed_when: true
  when: inventory_hostname == ssyncd_contact_host

- name: Remember the removed members
  ansible.builtin.set_fact:
    ssyncd_removed: "{{ ssyncd_removed | default([]) + leaving }}"

- name: Check the remaining members
  ansible.builtin.include_tasks: gate.yml
  vars:
    expected: "{{ ssyncd_rollout_differences }}"
