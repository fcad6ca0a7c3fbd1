---
# `plans` holds each host's ssyncd_plan. Packages come first, because an older daemon rejects the keys of a newer one.
# A run that continues a stopped rollout must not accept the fault that stopped it.
- name: Note the faults that preceded the rollout
  ansible.builtin.set_fact:
    ssyncd_known_faults: "{{ (interrupted[0].known_faults | b64decode).splitlines() if interrupted else ssyncd_present_faults }}"
  vars:
    interrupted: "{{ ssyncd_all_found | selectattr('unfinished_rollout') }}"

- name: Create the record of the rollout
  ansible.builtin.file:
    path: "{{ ssyncd_rollout_dir }}"
    state: directory
    mode: "0700"

- name: Record the known faults
  ansible.builtin.copy:
    content: "{{ ssyncd_known_faults | join('\n') }}\n"
    dest: "{{ ssyncd_rollout_dir }}/known-faults"
    mode: "0600"
  diff: false

- name: Remove the unreachable members, which would block the other steps
  ansible.builtin.include_tasks: remove.yml
  vars:
    leaving: "{{ ssyncd_cluster.members | rejectattr('reachable') | map(attribute='name') | intersect(ssyncd_remove) }}"
  when: leaving | length > 0

# After a stopped rollout, this check would prevent the repair.
- name: Check the members that were started
  ansible.builtin.include_tasks: gate.yml
  vars:
    expected: "{{ ssyncd_rollout_differences }}"
  when: ssyncd_restores_members and plans | map(attribute='interrupted') is not any

- name: Upgrade the packages
  ansible.builtin.include_tasks: take-turns.yml
  vars:
    step: package
  when: plans | map(attribute='package') is any

- name: Add the new members
  ansible.builtin.include_tasks: take-turns.yml
  vars:
    step: join
  when: plans | map(attribute='join') is any

- name: Remove the other members
  ansible.builtin.include_tasks: remove.yml
  loop: "{{ ssyncd_cluster_names | intersect(ssyncd_remove) | batch(1) }}"
  loop_control:
    loop_var: leaving

# Another interface may repair VRRP. A new router ID takes the path of take-over.yml.
- name: Check that VRRP arrives before the guard is added
  ansible.builtin.assert:
    that: "'vrrp-not-received' not in ssyncd_status.warnings | default([]) | map(attribute='code') | difference(ssyncd_accepted_faults)"
    fail_msg: >-
      keepalived.conf is unchanged, because a balancer does not receive VRRP. With the guard, a failed daemon would leave two
      VIP holders. Run ssyncdctl status and repair VRRP, or list vrrp-not-received in ssyncd_accepted_faults.
    quiet: true
  when:
    - plans | map(attribute='adds_guard') is any
    - plans | map(attribute='changes_interface') is not any

- name: Roll out the settings and certificates
  ansible.builtin.include_tasks: take-turns.yml
  vars:
    step: files
  when: plans | map(attribute='files') is any

- name: Check that the members no longer differ
  ansible.builtin.include_tasks: gate.yml
  vars:
    expected: []

- name: Delete the record of the rollout
  ansible.builtin.file:
    path: "{{ ssyncd_rollout_dir }}"
    state: absent
