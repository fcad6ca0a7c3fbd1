---
- name: Check that the running daemon belongs to this cluster
  ansible.builtin.assert:
    that:
      - ssyncd_status.cluster == ssyncd_conf.cluster.name
      - ssyncd_status.node == ssyncd_self.name
    fail_msg: This host runs member {{ ssyncd_status.node }} of cluster {{ ssyncd_status.cluster }}. Set ssyncd_name and ssyncd_cluster_name to match.
    quiet: true
  when: ssyncd_status | length > 0

- name: Check that the member keeps its address and role
  ansible.builtin.assert:
    that: current.address == ssyncd_self.address and current.witness == ssyncd_self.witness
    fail_msg: >-
      The cluster knows this member as a {{ 'witness' if current.witness else 'balancer' }} at {{ current.address }}. Set
      ssyncd_address, ssyncd_port and ssyncd_witness to match. To change them, remove the member and add it again.
    quiet: true
  vars:
    current: "{{ ssyncd_cluster.members | selectattr('name', '==', ssyncd_self.name) | first }}"
  when: ssyncd_is_member

- name: Check that a new member is empty
  ansible.builtin.assert:
    that: not ssyncd_found.has_data
    fail_msg: >-
      This host is not a member, but has a Raft log. Stop its daemon, and move {{ ssyncd_data_dir }}
      aside so that it can join.
    quiet: true
  when: ssyncd_has_cluster and not ssyncd_is_member and ssyncd_self.name not in ssyncd_remove

- name: Check that no member is removed by accident
  ansible.builtin.assert:
    that: unlisted | length == 0 and ssyncd_self.name not in ssyncd_remove
    fail_msg: >-
      Each member must be either in the inventory or in ssyncd_remove. That does not hold for
      {{ (unlisted or [ssyncd_self.name]) | join(', ') }}.
    quiet: true
  vars:
    unlisted: "{{ ssyncd_cluster_names | difference(ssyncd_members | map(attribute='name') + ssyncd_remove) }}"
