---
- name: Remove the member {{ leaving }}
  ansible.builtin.command:
    argv: [ssyncdctl, member, remove, "{{ leaving }}"]
  environment: "{{ ssyncd_ctl_environment }}"
  changed_when: true
  when: inventory_hostname == ssyncd_contact_host

- name: Explain what remains to be done on {{ leaving }}
  ansible.builtin.debug:
    msg: "{{ leaving }} is no longer a member. Stop and disable ssyncd and keepalived there."
  run_once: true # noqa: run-once

- name: Check the cluster without {{ leaving }}
  ansible.builtin.include_tasks: gate.yml
  vars:
    expected: "{{ ssyncd_rollout_differences + (['member-unreachable'] if ssyncd_cluster_names | intersect(ssyncd_remove) | length > 1 else []) }}"
