---
- name: Check the address for unicast VRRP
  ansible.builtin.assert:
    that:
      - ssyncd_self.vrrp_address in ansible_facts.all_ipv4_addresses + ansible_facts.all_ipv6_addresses
      - ssyncd_self.vrrp_address not in ssyncd_client_addresses
      - advertised | select('search', ':') | list | length == (advertised | length if ':' in ssyncd_self.vrrp_address else 0)
    fail_msg: >-
      Unicast VRRP needs an address of this host on {{ ssyncd_interface }}, with the IP version of {{ advertised | join(' and ') }}.
      Set ssyncd_vrrp_address, which is now '{{ ssyncd_self.vrrp_address }}'.
    quiet: true
  vars:
    advertised: "{{ ssyncd_advertised_addresses }}"
  when: ssyncd_unicast | bool and ssyncd_runs_keepalived

- name: Check that a new active-active balancer will hear every other one
  ansible.builtin.assert:
    that: leaving | length == 0
    fail_msg: >-
      The role cannot add this host to the unicast peers of {{ leaving | join(' and ') }}, so two balancers would hold one VIP.
      Add this host in one run, and remove {{ leaving | join(' and ') }} in the next.
    quiet: true
  vars:
    leaving: "{{ ssyncd_cluster.members | selectattr('reachable') | rejectattr('witness') | map(attribute='name') | intersect(ssyncd_remove) }}"
  when: ssyncd_unicast | bool and ssyncd_runs_keepalived and ssyncd_active_active and ssyncd_has_cluster and not ssyncd_is_member

# Role defaults are not in hostvars, so a variable that is there has been set on purpose.
- name: Check that a site with unicast keeps its VRRP and its script
  ansible.builtin.assert:
    that: needed | difference(hostvars[inventory_hostname] | list) | length == 0
    fail_msg: >-
      The present keepalived.conf has unicast_peer{{ ' and a notify script' if ssyncd_found.notifies else '' }}, which the role would drop. Set
      {{ needed | join(' and ') }} as docs/guides/clouds.md describes, or to the default value if this site does not need that.
    quiet: true
  vars:
    needed: "{{ ['ssyncd_unicast'] + (['ssyncd_floating_ip_script'] if ssyncd_found.notifies else []) }}"
  when: >-
    ssyncd_runs_keepalived and ssyncd_found.keepalived == 'foreign' and ssyncd_found.peers | trim | length > 0
    and not (ssyncd_unicast | bool and (ssyncd_moves_floating_ip or not ssyncd_found.notifies))

- name: Check that a static floating IP has a script
  ansible.builtin.assert:
    that: ssyncd_moves_floating_ip and ssyncd_wanted_version.stdout is version('1.3', '>=') and not ssyncd_nft_maps
    fail_msg: ssyncd_floating_ip_static needs ssyncd_floating_ip_script and ssyncd 1.3.0 or later. It does not work with an nftables farm.
    quiet: true
  when: ssyncd_floating_ip_static | bool and not ssyncd_self.witness

- name: Check the settings of a floating IP
  when: ssyncd_moves_floating_ip and not ssyncd_self.witness
  block:
    - name: Check that keepalived can run the script
      ansible.builtin.assert:
        that: ssyncd_runs_keepalived and not ssyncd_active_active and ssyncd_floating_ip_seconds | int > 0
        fail_msg: >-
          ssyncd_floating_ip_script needs ssyncd_vip, this role's keepalived.conf and a positive ssyncd_floating_ip_seconds. It does not
          work with active-active HAProxy.
        quiet: true

    - name: Check the script
      ansible.builtin.assert:
        that: ssyncd_floating_ip_path is file and ssyncd_floating_ip_text is match('#!')
        fail_msg: "{{ ssyncd_floating_ip_path }} on the control machine must be a script in UTF-8 whose first line begins with #!."
        quiet: true

    - name: Check that keepalived may remove the address from the standbys
      ansible.builtin.assert:
        that: holders | length < 2
        fail_msg: >-
          {{ holders | join(' and ') }} have the VIP. If it is configured on every host, set ssyncd_floating_ip_static. Otherwise
          repair VRRP first, or stop keepalived on the hosts to which the provider does not route the address.
        quiet: true
      vars:
        holders: "{{ ssyncd_hosts | map('extract', hostvars) | selectattr('ssyncd_holds_vip') | map(attribute='inventory_hostname') | list }}"
      when: not ssyncd_floating_ip_static | bool and ssyncd_found.keepalived != 'managed'

    - name: Check that a static floating IP does not depend on keepalived
      ansible.builtin.assert:
        that:
          - ssyncd_found.vrrp.split() | intersect(ssyncd_client_addresses) | length == 0
          - own | intersect(ssyncd_client_addresses) | length == configured | intersect(ssyncd_client_addresses) | length
        fail_msg: >-
          A static floating IP must be configured on every balancer or on none, and keepalived.conf must not list it. Add it to lo
          in each balancer's network configuration. Then replace it with '{{ ssyncd_marker }} dev lo' in keepalived.conf, and reload keepalived.
        quiet: true
      vars:
        own: "{{ ansible_facts.all_ipv4_addresses + ansible_facts.all_ipv6_addresses }}"
        configured: "{{ ssyncd_host_addresses }}"
      when: ssyncd_floating_ip_static | bool

    # The role could otherwise move the address away from the host that has the sessions.
    - name: Check that a running keepalived shows which host serves
      ansible.builtin.assert:
        that: ssyncd_hosts | map('extract', hostvars, 'ssyncd_holds_vip') is any
        fail_msg: >-
          The role cannot tell which host is MASTER. Add '{{ ssyncd_marker }} dev lo' to virtual_ipaddress_excluded in the present
          keepalived.conf on all balancers, reload keepalived, and run the playbook again.
        quiet: true
      when: ssyncd_floating_ip_static | bool and ssyncd_found.keepalived_active and ssyncd_marker not in ssyncd_found.vrrp.split()
