---
# The Debian package, on the control machine.
ssyncd_package: ""
# Permits an older package, down to 1.3.0. First read "Downgrade" in docs/operations/upgrade.md.
ssyncd_allow_downgrade: false

# The inventory group with all members of the cluster.
ssyncd_group: ssyncd
ssyncd_cluster_name: ssyncd

# The VIP, or a list of them. One without a prefix length is a host address (/32 or /128). Without a VIP, keepalived is left alone.
ssyncd_vip: []
ssyncd_interface: ""
# With active-active HAProxy, each further VIP takes the next ID.
ssyncd_router_id: 51

# For a network that drops multicast. Each balancer then advertises from its ssyncd_vrrp_address to all others.
ssyncd_unicast: false
ssyncd_vrrp_address: >-
  {{ ssyncd_own_ipv6_address if ssyncd_advertised_addresses[:1] | select('search', ':') | list
     else ansible_facts[ssyncd_interface | replace('-', '_')].ipv4.address | default('') }}
# A script on the control machine that moves the VIP through a provider's API, and the time limit of one call. See docs/guides/clouds.md.
ssyncd_floating_ip_script: ""
ssyncd_floating_ip_seconds: 30
# Set this if the VIP is configured on every balancer, or on none because of NAT. keepalived then neither adds nor removes it.
ssyncd_floating_ip_static: false

# For each host: its name in the cluster, the address at which the other members reach it, and whether it only votes.
# The default is the IPv4 address of ssyncd_interface, or else of the default route. If it is empty, the interface's only global IPv6 address applies.
ssyncd_name: "{{ inventory_hostname_short }}"
ssyncd_address: "{{ (ansible_facts[ssyncd_interface | replace('-', '_')].ipv4 | default(ansible_facts.default_ipv4)).address | default('') }}"
ssyncd_port: 7777
ssyncd_witness: false

# One of active-standby, active-active, none and auto. auto means active-standby if there is a VIP and no other kind of farm.
ssyncd_haproxy: auto

# Pound's farms, such as {shop: /etc/pound/shop.cfg}, and a local URL with which keepalived detects a hung Pound.
ssyncd_pound_farms: {}
ssyncd_pound_check_url: http://127.0.0.1:80/

# The maps of an nftables farm, such as ["inet shop clients*"].
ssyncd_nft_maps: []

# These three take the keys of ssyncd.conf: files.sets, directories.sets and promotion.probes.
ssyncd_file_sets: {}
ssyncd_directories: {}
# Unless you set ssyncd_probes, a new HAProxy cluster instead gets a probe for each HTTP and HTTPS listener that passes at setup.
ssyncd_probes: "{{ {'site': {'type': 'http', 'port': 80, 'path': '/'}} if ssyncd_vip or ssyncd_haproxy not in ['auto', 'none'] else {} }}"

# Any other keys of ssyncd.conf, as nested mappings, such as {haproxy: {summed-tables: [rates]}}. They take precedence.
ssyncd_settings: {}

# What to do with a keepalived.conf that this role did not write: stop, replace or keep.
# With keep, the role never touches keepalived and sets no track file, so leadership follows the VIP.
ssyncd_foreign_keepalived: stop

# The directory with ca.crt and ca.key, on the control machine. The role creates them for a new cluster.
ssyncd_ca_dir: "{{ inventory_dir }}/ssyncd-tls"
ssyncd_certificate_days: 825
ssyncd_renew_before_days: 30

# The names of members to remove from the cluster. They must also be gone from the inventory.
ssyncd_remove: []

# How long a changed member may take to catch up, and how long the role then watches for faults.
ssyncd_catch_up_seconds: 180
ssyncd_watch_seconds: 8
# Warning codes that do not stop a rollout.
ssyncd_accepted_faults: []
