---
- name: Check that the cluster keeps its quorum without {{ changing }}
  ansible.builtin.assert:
    that: missing | length == 0
    fail_msg: >-
      The rollout stops, because these members are unreachable: {{ missing | join(', ') }}. Repair them, or move them from the
      inventory to ssyncd_remove.
    quiet: true
  vars:
    missing: "{{ ssyncd_cluster.members | rejectattr('reachable') | map(attribute='name') | difference([ssyncd_self.name]) }}"
  when: inventory_hostname == changing

- name: Record the unfinished step on {{ changing }}
  ansible.builtin.file:
    path: "{{ ssyncd_rollout_dir }}/{{ step }}"
    state: touch
    mode: "0600"
  when: inventory_hostname == changing

- name: Forget an earlier postponement of {{ changing }}
  ansible.builtin.file:
    path: "{{ ssyncd_rollout_dir }}/postponed"
    state: absent
  when: inventory_hostname == changing

- name: Change {{ changing }}
  ansible.builtin.include_tasks: "{{ {'package': 'upgrade.yml', 'join': 'start.yml', 'files': 'update.yml'}[step] }}"
  when: inventory_hostname == changing

- name: Check the cluster after the change of {{ changing }}
  ansible.builtin.include_tasks: gate.yml
  vars:
    expected: "{{ ssyncd_rollout_differences }}"

- name: Record the finished step on {{ changing }}
  ansible.builtin.file:
    path: "{{ ssyncd_rollout_dir }}/{{ step }}"
    state: absent
  when: inventory_hostname == changing
