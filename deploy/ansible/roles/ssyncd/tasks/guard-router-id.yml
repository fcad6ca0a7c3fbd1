---
# Routers with the same ID compete, and the one with the lower priority gives up its VIP. IPv4 and IPv6 have separate IDs.
- name: Listen for other VRRP routers
  ansible.builtin.command:
    argv: [python3, "-", "{{ ssyncd_interface }}"]
    stdin: "{{ lookup('file', 'find-routers.py') }}"
  register: ssyncd_routers
  changed_when: false
  check_mode: false

- name: Check that no other host uses the router ID
  ansible.builtin.assert:
    that: foreign | length == 0
    fail_msg: >-
      {{ foreign[0].source | default('') }} is not in the inventory, but advertises router ID {{ foreign[0].id | default('') }}. One of the
      two sites would lose its VIP. Set ssyncd_router_id to a number from 1 to 255 other than
      {{ heard | map(attribute='id') | unique | sort | join(', ') }}. To run anyway, list vrrp-foreign-router in ssyncd_accepted_faults.
    quiet: true
  vars:
    heard: "{{ ssyncd_routers.stdout | from_json }}"
    # The leader advertises until this run has removed it.
    leaving: "{{ ssyncd_vip_addresses if ssyncd_remove | intersect(ssyncd_cluster_names) else [] }}"
    advertised: "{{ ssyncd_advertised_addresses }}"
    versions: "{{ ([true] if ':' in advertised | join else []) + ([false] if '.' in advertised | join else []) }}"
    foreign: >-
      {{ heard | selectattr('id', 'in', range(ssyncd_router_id | int, ssyncd_router_id | int + advertised | length) | list)
         | selectattr('ipv6', 'in', versions)
         | rejectattr('source', 'in', ssyncd_host_addresses) | rejectattr('address', 'in', leaving) | list }}
