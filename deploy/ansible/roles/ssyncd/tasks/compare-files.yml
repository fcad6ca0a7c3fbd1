---
# Sets ssyncd_comparison for the list `files`, and changes nothing.
- name: Compare the files
  ansible.builtin.template:
    src: "{{ item.template }}"
    dest: "{{ item.dest }}"
    mode: "{{ item.mode | default('0644') }}"
  loop: "{{ files }}"
  loop_control:
    label: "{{ item.dest }}"
  check_mode: true
  diff: "{{ ansible_check_mode and ansible_diff_mode and not item.hide_diff | default(false) }}"
  register: ssyncd_comparison
