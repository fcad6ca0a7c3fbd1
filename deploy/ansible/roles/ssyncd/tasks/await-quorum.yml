---
- name: Wait for a quorum
  ansible.builtin.command: ssyncdctl status -o json
  environment: "{{ ssyncd_ctl_environment }}"
  register: ssyncd_poll
  until: ssyncd_poll.rc in [0, 1]
  retries: "{{ ssyncd_catch_up_seconds | int // 2 }}"
  delay: 2
  failed_when: ssyncd_poll.rc not in [0, 1]
  changed_when: false
  # Beside existing members, an empty host has no quorum until it is added.
  when: >-
    (ssyncd_starts or ssyncd_has_no_quorum)
    and (ssyncd_found.has_data or ssyncd_is_member or ssyncd_all_found | map(attribute='has_data') is not any)

- name: Read the cluster's status
  ansible.builtin.import_tasks: status.yml

- name: Check the inventory against the cluster
  ansible.builtin.import_tasks: guard-membership.yml
