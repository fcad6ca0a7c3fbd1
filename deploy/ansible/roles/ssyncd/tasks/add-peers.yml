---
# A new balancer that heard no advertisements would take the VIP. Other changes to keepalived.conf wait for their turn.
- name: Add the new balancers to unicast_peer
  ansible.builtin.replace:
    path: /etc/keepalived/keepalived.conf
    regexp: (?<=unicast_peer \{)$
    replace: "{% for peer in ssyncd_unicast_peers | difference(ssyncd_found.peers.split()) %}\n\n        {{ peer }}{% endfor %}"

- name: Reload keepalived with its new peers
  ansible.builtin.systemd:
    name: keepalived
    state: reloaded
