---
# Changes nothing.
- name: Check that the members' names are distinct
  ansible.builtin.assert:
    that: ssyncd_members | selectattr('name', '==', ssyncd_self.name) | length == 1
    fail_msg: Several hosts have the member name {{ ssyncd_self.name }}. Set ssyncd_name for each.
    quiet: true

- name: Check that the package understands the role's settings
  ansible.builtin.assert:
    that: ssyncd_wanted_version.stdout is version('1.3', '>=')
    fail_msg: The role needs ssyncd 1.3.0 or later, but the package has version {{ ssyncd_wanted_version.stdout }}.
    quiet: true

- name: Check that the package can work with the running daemons
  ansible.builtin.assert:
    that: ssyncd_found.version is version('1.3', '>=')
    fail_msg: >-
      This host runs ssyncd {{ ssyncd_found.version }}, which cannot work with {{ ssyncd_wanted_version.stdout }}. Either run the role with
      the package of 1.3.0 first, or add the keepalived guard, stop all daemons and upgrade them together. See "From a release before
      1.3.0" in docs/operations/upgrade.md.
    quiet: true
  when: ssyncd_found.active and ssyncd_found.version | length > 0 and ssyncd_wanted_version.stdout is version('2', '>=')

- name: Check that the package is no downgrade
  ansible.builtin.assert:
    that: not ssyncd_found.newer or ssyncd_allow_downgrade | bool
    fail_msg: >-
      This host has ssyncd {{ ssyncd_found.version }}, but the package has version {{ ssyncd_wanted_version.stdout }}. Correct
      ssyncd_package, or set ssyncd_allow_downgrade.
    quiet: true

- name: Check that the package's unit applies
  ansible.builtin.assert:
    that: not ssyncd_found.own_unit
    fail_msg: /etc/systemd/system/ssyncd.service overrides the package's unit. First follow "From /opt/ssyncd" in docs/guides/install.md.
    quiet: true

# Otherwise all members could count as stopped, and would restart at once.
- name: Check that a running daemon responds
  ansible.builtin.assert:
    that: ssyncd_status | length > 0 or not ssyncd_found.active
    fail_msg: >-
      The daemon runs, but does not respond on {{ ssyncd_ctl_environment.SSYNCD_SOCKET }}. Copy control.socket of its ssyncd.conf
      to ssyncd_settings, or stop the daemon if it hangs.
    quiet: true

- name: Check the configuration with the new release
  ansible.builtin.include_tasks: guard-upgrade.yml
  when: ssyncd_found.active and ssyncd_found.version != ssyncd_wanted_version.stdout

- name: Check that the control machine has the CA that the host trusts
  ansible.builtin.assert:
    that:
      - trusted | difference(available) | length == 0
      - trusted | length == 0 or (ssyncd_ca_path ~ '/ca.key') is file
    fail_msg: >-
      This host trusts a CA that {{ ssyncd_ca_path }} on the control machine lacks. A new CA would cut the members off from
      each other. Copy the cluster's ca.crt and ca.key to that directory, set ssyncd_ca_dir, or follow "A lost CA" in
      docs/guides/ansible.md.
    quiet: true
  vars:
    trusted: "{{ ssyncd_found.ca | b64decode | regex_replace('\\s', '') | regex_findall(ssyncd_pem_pattern) }}"
    available: "{{ ssyncd_ca_text | regex_replace('\\s', '') | regex_findall(ssyncd_pem_pattern) }}"
  when: ssyncd_uses_tls

- name: Check that an existing member has its CA in the expected place
  ansible.builtin.assert:
    that: ssyncd_found.ca | length > 0
    fail_msg: >-
      This host is already a member, but {{ ssyncd_tls.ca }} does not exist. Copy the section cluster.tls of its ssyncd.conf
      to ssyncd_settings.
    quiet: true
  when: ssyncd_uses_tls and (ssyncd_found.has_data or ssyncd_status | length > 0)

- name: Check that keepalived.conf may be written
  ansible.builtin.assert:
    that: ssyncd_found.keepalived in ['absent', 'managed'] or ssyncd_foreign_keepalived == 'replace'
    fail_msg: >-
      This role did not write /etc/keepalived/keepalived.conf. Set ssyncd_foreign_keepalived to replace, which keeps a backup
      but drops any other VRRP instances, or to keep, which lets leadership follow the VIP.
    quiet: true
  when: ssyncd_runs_keepalived

- name: Check the variables for a cloud
  ansible.builtin.import_tasks: guard-cloud.yml

- name: Check that the probes of a hand-written ssyncd.conf are kept
  ansible.builtin.assert:
    that: ssyncd_status.probes | default([]) | length == 0
    fail_msg: The role would replace this cluster's probes. Copy promotion.probes of its ssyncd.conf to ssyncd_probes.
    quiet: true
  when: ssyncd_has_default_probes and not ssyncd_found.managed and ssyncd_settings.promotion.probes is undefined

- name: Check that keepalived keeps its track file
  ansible.builtin.assert:
    that: "'track-file' in ssyncd_conf.promotion"
    fail_msg: >-
      keepalived.conf reads ssyncd's track file, which the new settings omit, so no balancer would take the VIP. Copy track-file,
      gate and notify-fifo from the section promotion of ssyncd.conf to ssyncd_settings, or first remove the file from keepalived.conf.
    quiet: true
  when: ssyncd_found.reads_track_file and not ssyncd_self.witness

- name: Check that keepalived can get a new VIP before the daemons do
  ansible.builtin.assert:
    that: ssyncd_keepalived_first and not drops_vip
    fail_msg: >-
      Add the new VIP in a run of its own. All hosts must be running members with this role's keepalived.conf, and ssyncd_vip must
      still list the present VIPs.
    quiet: true
  vars:
    drops_vip: "{{ ssyncd_found.vrrp.split() | select('search', ':|[.].*[.]') | length > ssyncd_held.stdout_lines | length }}"
  when: ssyncd_adds_vip and not ssyncd_found.unfinished_take_over

- name: Check that one run does not replace all VIPs
  ansible.builtin.assert:
    that: present | length == 0 or present | intersect(ssyncd_vip_addresses) | length > 0
    fail_msg: Add the new VIP in a run of its own, and remove {{ present | join(', ') }} in the next run.
    quiet: true
  vars:
    present: "{{ ssyncd_found.vrrp.split() | select('search', ':|[.].*[.]') }}"
  # The assertion compares text. Skip it if a host holds a listed VIP, because an IPv6 address has several notations.
  when:
    - ssyncd_runs_keepalived and ssyncd_found.keepalived == 'managed'
    - ssyncd_hosts | map('extract', hostvars, 'ssyncd_holds_vip') is not any

- name: Check that keepalived can start before ssyncd
  ansible.builtin.assert:
    that: not ssyncd_found.keepalived_starts_later
    fail_msg: Remove After=ssyncd.service from keepalived's unit, because it forms a cycle with the order that this role sets.
    quiet: true
  when: ssyncd_runs_keepalived

- name: Check that HAProxy's replication does not end by accident
  ansible.builtin.assert:
    that: ssyncd_status.sources | default([]) | selectattr('kind', '==', 'haproxy') | length == 0
    fail_msg: This member replicates HAProxy's tables. Set ssyncd_haproxy to its mode to continue that, or to none to end it.
    quiet: true
  when: ssyncd_haproxy == 'auto' and not ssyncd_conf.haproxy.enabled | default(false)

- name: Check that empty hosts cannot form a second cluster
  ansible.builtin.assert:
    that: with_data | length == 0 or with_data | length * 2 >= ssyncd_hosts | length
    fail_msg: >-
      There is no quorum, and most hosts have no Raft log, so they could form a new, empty cluster. Follow "After a disaster" in
      docs/operations/backup.md. If the cluster never ran, stop the daemons and delete their data directories.
    quiet: true
  vars:
    with_data: "{{ ssyncd_all_found | selectattr('has_data') }}"
  when: not ssyncd_has_cluster

- name: Check the inventory against the running cluster
  ansible.builtin.import_tasks: guard-membership.yml

# This follows the check of the inventory, because a member that is missing there would look like another site.
- name: Check the router ID
  ansible.builtin.import_tasks: guard-router-id.yml
  when: ssyncd_runs_keepalived and 'vrrp-foreign-router' not in ssyncd_accepted_faults
