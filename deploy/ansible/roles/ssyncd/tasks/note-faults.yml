---
# Sets ssyncd_present_faults to the faults in the last status of all hosts, apart from the codes in `ignored`.
- name: Note this member's faults
  ansible.builtin.set_fact:
    ssyncd_own_faults: "{{ lookup('template', 'faults.j2', template_vars={'report': ssyncd_status}) | from_yaml }}"

- name: Note the faults of all members
  ansible.builtin.set_fact:
    ssyncd_present_faults: "{{ ssyncd_hosts | map('extract', hostvars, 'ssyncd_own_faults') | flatten | unique }}"
