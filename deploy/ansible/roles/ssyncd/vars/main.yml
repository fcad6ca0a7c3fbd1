---
# Values that the tasks derive. They follow the facts ssyncd_self, ssyncd_conf and ssyncd_status, which the tasks set.
ssyncd_header: "# Ansible's ssyncd role writes this file, and overwrites any edits."
ssyncd_probes_comment: "# Probes that passed at setup: "
ssyncd_deploy_dir: "{{ role_path }}/../../.."
# Holds the record of an unfinished rollout, so that the next run continues it.
ssyncd_rollout_dir: /var/lib/ssyncd-ansible
ssyncd_take_over_marker: /var/lib/ssyncd-ansible.take-over
# Tasks on the control machine run in the playbook's directory, but a relative path refers to the user's.
ssyncd_package_path: "{{ ssyncd_package | expanduser | realpath }}"
ssyncd_ca_path: "{{ ssyncd_ca_dir | expanduser | realpath }}"
ssyncd_floating_ip_path: "{{ ssyncd_floating_ip_script | expanduser | realpath }}"

ssyncd_hosts: "{{ groups[ssyncd_group] | sort }}"
ssyncd_members: "{{ ssyncd_hosts | map('extract', hostvars, 'ssyncd_self') }}"
ssyncd_balancers: "{{ ssyncd_members | rejectattr('witness') | map(attribute='name') }}"
ssyncd_first_balancer: "{{ (ssyncd_members | rejectattr('witness') | list + ssyncd_members) | first }}"
ssyncd_all_found: "{{ ssyncd_hosts | map('extract', hostvars, 'ssyncd_found') }}"
ssyncd_host_addresses: >-
  {{ ssyncd_hosts | map('extract', hostvars, ['ansible_facts', 'all_ipv4_addresses']) | flatten
     + ssyncd_hosts | map('extract', hostvars, ['ansible_facts', 'all_ipv6_addresses']) | flatten }}
ssyncd_client_addresses: "{{ [ssyncd_vip] | flatten | select | map('regex_replace', '/.*', '') }}"
# One of several addresses might be temporary, so the operator must then choose.
ssyncd_ipv6_addresses: >-
  {{ ansible_facts[ssyncd_interface | replace('-', '_')].ipv6 | default([]) | selectattr('scope', '==', 'global')
     | map(attribute='address') | difference(ssyncd_client_addresses | map('lower') | list) }}
ssyncd_own_ipv6_address: "{{ ssyncd_ipv6_addresses[0] if ssyncd_ipv6_addresses | length == 1 else '' }}"
ssyncd_own_address: "{{ ssyncd_address or ssyncd_own_ipv6_address }}"
# The addresses that keepalived adds to its MASTER. In place of a static floating IP, it adds the marker that the daemon expects.
ssyncd_marker: 169.254.112.1
ssyncd_vips: "{{ [ssyncd_marker ~ '/32 dev lo'] if ssyncd_floating_ip_static | bool and ssyncd_client_addresses else [ssyncd_vip] | flatten | select }}"
ssyncd_vip_addresses: "{{ ssyncd_vips | map('regex_replace', '/.*', '') }}"
# The first address of each VRRP instance, which determines its IP version.
ssyncd_advertised_addresses: "{{ ssyncd_vip_addresses if ssyncd_active_active else ssyncd_vip_addresses[:1] }}"
# A removed host that still runs keepalived would take the VIP, so it gets advertisements until ssyncd_remove is empty.
ssyncd_unicast_peers: >-
  {{ (ssyncd_members | rejectattr('witness') | map(attribute='vrrp_address') | list
      + ((ssyncd_all_found | selectattr('keepalived', '==', 'managed') | map(attribute='peers') | join(' ')).split() if ssyncd_remove else []))
     | difference([ssyncd_self.vrrp_address]) | sort }}
ssyncd_moves_floating_ip: "{{ ssyncd_floating_ip_script | length > 0 }}"
# The kernel does not find a script's interpreter behind a byte order mark, or before a carriage return.
ssyncd_floating_ip_text: "{{ lookup('file', ssyncd_floating_ip_path) | regex_replace('^\\uFEFF|\\r(?=\\n)', '') }}"
ssyncd_haproxy_mode: >-
  {{ ssyncd_haproxy if ssyncd_haproxy != 'auto'
     else 'none' if not ssyncd_vips or ssyncd_pound_farms or ssyncd_nft_maps else 'active-standby' }}
ssyncd_active_active: "{{ ssyncd_haproxy_mode == 'active-active' }}"
ssyncd_writes_keepalived: "{{ ssyncd_vips | length > 0 and ssyncd_foreign_keepalived != 'keep' }}"
ssyncd_runs_keepalived: "{{ ssyncd_writes_keepalived and not ssyncd_witness | bool }}"
# Role defaults are not in hostvars. Neither are a play's variables, so the value must match the default too.
ssyncd_has_default_probes: >-
  {{ 'ssyncd_probes' not in hostvars[inventory_hostname]
     and ssyncd_probes == ({'site': {'type': 'http', 'port': 80, 'path': '/'}} if ssyncd_vip or ssyncd_haproxy not in ['auto', 'none'] else {}) }}
ssyncd_tls: "{{ ssyncd_conf.cluster.tls }}"
ssyncd_uses_tls: "{{ ssyncd_tls.enabled | default(true) | bool }}"
ssyncd_data_dir: "{{ ssyncd_conf['data-dir'] | default('/var/lib/ssyncd') }}"

ssyncd_packages: "{{ ['openssl'] + (['keepalived', 'curl', 'iproute2'] if ssyncd_runs_keepalived else []) }}"

# The status of a member that has a quorum, or an empty mapping.
ssyncd_cluster: >-
  {{ (ssyncd_hosts | map('extract', hostvars, 'ssyncd_status') | selectattr('quorum', 'defined') | selectattr('quorum') + [{}]) | first }}
ssyncd_has_cluster: "{{ ssyncd_cluster | length > 0 }}"
ssyncd_cluster_names: "{{ ssyncd_cluster.members | default([]) | map(attribute='name') }}"
ssyncd_is_member: "{{ ssyncd_self.name in ssyncd_cluster_names }}"
ssyncd_leader_host: "{{ ssyncd_members | selectattr('name', '==', ssyncd_cluster.leader) | map(attribute='host') | first | default('') }}"
# Ansible evaluates delegate_to even for a task that it skips, so this needs a value without a cluster too.
ssyncd_contact_host: "{{ ssyncd_members | selectattr('name', '==', ssyncd_cluster.node | default(ssyncd_self.name)) | map(attribute='host') | first }}"

# The members differ in these respects while a rollout has reached only some of them.
ssyncd_rollout_differences:
  - members-differ
  - haproxy-mode-differs
  - haproxy-sums-incomplete
  - keepalived-differs
  - vrrp-not-received
  - files-differ
  - directory-differs
  - directory-unknown-member
  - data-differ
# These last until the site's own keepalived.conf is replaced.
ssyncd_take_over_faults: [notify-fifo, vip-refused, vip-elsewhere, vip-move-failed]
# A VIP holder without a daemon has the newest sessions. A rollout must wait until that member has become the leader.
ssyncd_faults_ended_by_start: >-
  {{ ['vip-elsewhere'] if ssyncd_hosts | map('extract', hostvars) | selectattr('ssyncd_starts') | selectattr('ssyncd_holds_vip') | list else [] }}
# The operator must publish the first version of a new file set or dataset.
ssyncd_first_use_faults: [files-not-started, data-not-started]
# These last until the operator has configured the proxy or the kernel's rules, and published the files.
ssyncd_setup_faults: ": (not-ready )?(haproxy|pound|http|nft|files)"
ssyncd_setup_consequences: ": (not-ready )?(probe|sink-failed|promotion-late|not-kept-current)"
ssyncd_is_being_set_up: >-
  {{ ssyncd_all_found | map(attribute='has_data') is not any
     or (ssyncd_haproxy_mode != 'none' and ssyncd_all_found | map(attribute='haproxy_has_peer') is not any
         and ssyncd_status.sources | default([]) | selectattr('kind', '==', 'haproxy') | map(attribute='connected') is not any) }}
ssyncd_tolerated_faults: "{{ ssyncd_first_use_faults + ssyncd_accepted_faults + (ssyncd_take_over_faults if ssyncd_takes_over else []) }}"

ssyncd_keepalived_template: keepalived-{{ 'active' if ssyncd_active_active else 'standby' }}.conf.j2
# Matches the settings on which all keepaliveds must agree: the VRRP version, router IDs, intervals, unicast and addresses.
ssyncd_vrrp_pattern: vrrp_version +[0-9]+|virtual_router_id +[0-9]+|advert_int +[0-9.]+|unicast_peer|^ *[0-9a-fA-F]*[.:][0-9a-fA-F.:]+

ssyncd_validate_drop_in: >-
  sh -c 'd=$(mktemp -d) && trap "rm -r $d" EXIT &&
  cat "/lib/systemd/system/$0" "$1" >"$d/$0" && systemd-analyze verify --man=no --recursive-errors=no "$d/$0"'

# The managed files, in the order of their installation. `effect` names what must follow a change.
ssyncd_daemon_files:
  - dest: /etc/systemd/system/ssyncd.service.d/ansible.conf
    template: ssyncd-drop-in.conf.j2
    validate: "{{ ssyncd_validate_drop_in }} ssyncd.service %s"
    effect: restart
  - dest: /etc/ssyncd/ssyncd.conf
    template: ssyncd.conf.j2
    validate: /usr/sbin/ssyncd --check --config %s
    effect: reload
ssyncd_floating_ip_files:
  - dest: /etc/keepalived/ssyncd-floating-ip
    template: ssyncd-floating-ip.j2
    mode: "0755"
    validate: sh -n %s
    effect: none
  - dest: /etc/keepalived/move-floating-ip
    template: move-floating-ip.j2
    # The operator's script may contain an API token.
    mode: "0700"
    hide_diff: true
    validate: >-
      sh -c 'ls -L "$(sed -n "1s/^#! *\([^ ]*\).*/\1/p" "$0")"' %s
    effect: none
ssyncd_keepalived_files: "{{ (ssyncd_floating_ip_files if ssyncd_moves_floating_ip else []) + ssyncd_vrrp_files }}"
ssyncd_vrrp_files:
  - dest: /etc/systemd/system/keepalived.service.d/ssyncd.conf
    template: "{{ ssyncd_deploy_dir }}/systemd/keepalived.conf"
    validate: "{{ ssyncd_validate_drop_in }} keepalived.service %s"
    effect: keepalived
  # The script precedes keepalived.conf, because it also accepts the arguments of older configurations.
  - dest: /etc/keepalived/ssyncd-alive
    template: ssyncd-alive.j2
    mode: "0755"
    validate: sh -n %s
    effect: keepalived
  - dest: /etc/keepalived/keepalived.conf
    template: "{{ ssyncd_keepalived_template }}"
    # The site's own file may contain a VRRP password.
    hide_diff: "{{ ssyncd_found.keepalived == 'foreign' }}"
    # The configuration test of keepalived 2.2.7 ends with SIGTERM if a script's user is not root.
    validate: >-
      sh -c 'f=$(mktemp) && trap "rm $f" EXIT && sed "s/user nobody/user root/" "$0" >"$f" &&
      /usr/sbin/keepalived --config-test --use-file "$f"' %s
    effect: keepalived
ssyncd_all_files: "{{ ssyncd_daemon_files + (ssyncd_keepalived_files if ssyncd_runs_keepalived else []) }}"
# On a live site, keepalived must not follow ssyncd before the sessions are replicated.
ssyncd_member_files: "{{ ssyncd_daemon_files if ssyncd_takes_over else ssyncd_all_files }}"
# A daemon is not ready while keepalived lacks one of its VIPs, so keepalived gets a new VIP first, and loses an old one last.
# An unfinished take-over also comes first if it has left keepalived stopped, because the leader could not hand over.
ssyncd_keepalived_first: >-
  {{ (ssyncd_hosts | map('extract', hostvars, 'ssyncd_adds_vip') is any
      or ssyncd_all_found | selectattr('unfinished_take_over') | selectattr('reads_track_file') | rejectattr('keepalived_active') | length > 0)
     and ssyncd_takes_over and 'foreign' not in ssyncd_all_found | map(attribute='keepalived')
     and ssyncd_all_found | map(attribute='active') is all and ssyncd_members | map(attribute='name') is subset(ssyncd_cluster_names) }}

ssyncd_ctl_environment:
  SSYNCD_SOCKET: "{{ ssyncd_conf.control.socket | default('/run/ssyncd/ssyncd.sock') }}"
ssyncd_authority: [bash, "{{ role_path }}/files/authority"]
ssyncd_ca_text: "{{ lookup('file', ssyncd_ca_path ~ '/ca.crt') if (ssyncd_ca_path ~ '/ca.crt') is file else '' }}"
ssyncd_pem_pattern: -----BEGINCERTIFICATE-----([^-]*)-----
