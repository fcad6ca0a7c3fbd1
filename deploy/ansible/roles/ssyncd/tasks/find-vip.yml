---
# Sets ssyncd_holds_vip. `ip` compares the addresses, because an IPv6 address has several notations.
- name: Look for the VIPs
  ansible.builtin.command:
    argv: "{{ ['sh', '-ec', 'for vip; do ip -o address show to \"$vip\"; done', 'sh'] + ssyncd_vip_addresses }}"
  register: ssyncd_held
  changed_when: false
  check_mode: false

- name: Note whether this host holds a VIP
  ansible.builtin.set_fact:
    ssyncd_holds_vip: "{{ ssyncd_held.stdout | length > 0 }}"
