---
# Installs the list `files`, and sets ssyncd_effects to what must follow.
- name: Create the directories
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    mode: "0755"
  loop: "{{ files | map(attribute='dest') | map('dirname') | select('match', '/etc/systemd/') }}"

- name: Validate and install the files
  ansible.builtin.template:
    src: "{{ item.template }}"
    dest: "{{ item.dest }}"
    mode: "{{ item.mode | default('0644') }}"
    validate: "{{ item.validate }}"
    backup: "{{ item.dest is match('/etc/(ssyncd|keepalived)/.*conf') }}"
  loop: "{{ files }}"
  loop_control:
    label: "{{ item.dest }}"
  diff: "{{ ansible_diff_mode and not item.hide_diff | default(false) }}"
  register: ssyncd_written

- name: Note what must follow
  ansible.builtin.set_fact:
    # An interrupted run may have written any of the files.
    ssyncd_effects: >-
      {{ (files if ssyncd_found.unfinished_files else ssyncd_written.results | select('changed') | map(attribute='item')) | map(attribute='effect') }}
