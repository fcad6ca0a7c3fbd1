---
# Hosts that differ in these variables are probably two clusters, which the role would otherwise merge.
- name: Check that the hosts agree on the cluster
  ansible.builtin.assert:
    that: differing | length == 0
    fail_msg: >-
      {{ inventory_hostname }} and {{ reference.host }} differ in {{ differing | join(' and ') }}, but both are in the group
      {{ ssyncd_group }}. If they belong to different clusters, follow "Several clusters" in docs/guides/ansible.md.
    quiet: true
  vars:
    reference: "{{ ssyncd_first_balancer }}"
    # A witness need not know the VIPs, nor the variables that decide whether their order matters.
    known_vips: "{{ [ssyncd_self, reference] | map(attribute='shared.ssyncd_vip') | select | map('sort') | list }}"
    of_witness: >-
      {{ ['ssyncd_cluster_name'] + (['ssyncd_floating_ip_static'] if ssyncd_vips else []) + (['ssyncd_vip'] if known_vips[:1] != known_vips[-1:] else []) }}
    compared: "{{ of_witness if ssyncd_self.witness else ssyncd_self.shared | list }}"
    differing: "{{ ssyncd_self.shared.items() | reject('in', reference.shared.items() | list) | map('first') | select('in', compared) | list }}"
