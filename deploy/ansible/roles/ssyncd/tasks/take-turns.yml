---
# Runs `step` on one member at a time. A member at which an earlier run stopped goes first, and the leader last.
- name: Fix the order of the members
  ansible.builtin.set_fact:
    ssyncd_order: "{{ (first + due | rejectattr('host', '==', ssyncd_leader_host) + due) | map(attribute='host') | unique }}"
  vars:
    due: "{{ plans | selectattr(step) }}"
    first: "{{ due | selectattr('interrupted') | rejectattr('postponed') }}"

- name: Change one member
  ansible.builtin.include_tasks: turn.yml
  loop: "{{ ssyncd_order }}"
  loop_control:
    loop_var: changing
