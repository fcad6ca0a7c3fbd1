---
# Changes nothing.
- name: Check the names of the variables
  ansible.builtin.assert:
    that: unknown | length == 0
    fail_msg: The role has no variable {{ unknown | join(' or ') }}. Its defaults/main.yml lists the variables.
    quiet: true
  vars:
    known: "{{ lookup('file', role_path ~ '/defaults/main.yml') | from_yaml | list }}"
    unknown: "{{ hostvars[inventory_hostname] | select('match', 'ssyncd_') | difference(known) }}"
  # After an earlier play with this role, the host also has the role's facts.
  when: ssyncd_self is undefined

- name: Check the inventory
  ansible.builtin.assert:
    that:
      - ssyncd_package_path is file
      - ssyncd_haproxy in ['auto', 'active-standby', 'active-active', 'none']
      - ssyncd_foreign_keepalived in ['stop', 'replace', 'keep']
      - ssyncd_certificate_days | int > ssyncd_renew_before_days | int
      - ssyncd_name is match('[A-Za-z0-9._-]{1,63}$') and ssyncd_cluster_name is match('[A-Za-z0-9._-]{1,63}$')
      - ssyncd_remove is not string
      # YAML reads an unquoted 0660 as 432, which the daemon would take for a mode that admits all users.
      - ssyncd_settings.control.mode | default('') is string
    fail_msg: The inventory fails this assertion. The role's defaults/main.yml describes the variables.
    quiet: true

- name: Gather the network facts
  ansible.builtin.setup:
    gather_subset: ["!all", "!min", network]
  register: ssyncd_gathered
  # any_errors_fatal ends the play at an unreachable host unless both are set.
  ignore_unreachable: true
  ignore_errors: true

- name: Check that the host is reachable
  ansible.builtin.assert:
    that: ssyncd_gathered is reachable and ssyncd_gathered is success
    fail_msg: >-
      Nothing was changed, because Ansible cannot run tasks on this host. Correct the error above. If the host is gone for good, delete
      it from the inventory and list {{ ssyncd_name }} in ssyncd_remove.
    quiet: true

- name: Check that the play includes every member
  ansible.builtin.assert:
    that: ansible_play_hosts | sort == ssyncd_hosts
    fail_msg: >-
      The play must reach exactly the hosts of the group {{ ssyncd_group }}, because it checks all members at each step. Do not use serial, and give
      --limit only that whole group.
    quiet: true

- name: Check the interface and the address
  ansible.builtin.assert:
    that:
      - not ssyncd_runs_keepalived or ssyncd_interface in ansible_facts.interfaces
      - ssyncd_own_address | length > 0 and ssyncd_own_address not in ssyncd_client_addresses
    fail_msg: >-
      {% if ssyncd_interface in ansible_facts.interfaces %}The role cannot tell which address on {{ ssyncd_interface }} is this host's own.
      Set ssyncd_address.{% else %}This host has no interface '{{ ssyncd_interface }}'. Set ssyncd_interface to one of
      {{ ansible_facts.interfaces | join(', ') }}, and if necessary ssyncd_address to this host's own address.{% endif %}
    quiet: true

- name: Describe this member
  ansible.builtin.set_fact:
    ssyncd_self:
      host: "{{ inventory_hostname }}"
      name: "{{ ssyncd_name }}"
      address: "{{ '[' ~ ssyncd_own_address ~ ']' if ':' in ssyncd_own_address else ssyncd_own_address }}:{{ ssyncd_port }}"
      witness: "{{ ssyncd_witness | bool }}"
      vrrp_address: "{{ ssyncd_vrrp_address }}"
      # The variables on which the members must agree. The order of active-active VIPs determines their router IDs.
      shared:
        ssyncd_cluster_name: "{{ ssyncd_settings.cluster.name | default(ssyncd_cluster_name) }}"
        ssyncd_vip: >-
          {{ ssyncd_client_addresses | map('lower') | sort if not ssyncd_active_active
             else ssyncd_client_addresses | map('lower') | list if ssyncd_writes_keepalived else [] }}
        ssyncd_router_id: "{{ ssyncd_router_id | int }}"
        ssyncd_unicast: "{{ ssyncd_unicast | bool }}"
        ssyncd_floating_ip_script: "{{ ssyncd_moves_floating_ip }}"
        ssyncd_floating_ip_static: "{{ ssyncd_floating_ip_static | bool }}"

- name: Refuse hosts of different clusters
  ansible.builtin.import_tasks: guard-agreement.yml

- name: Choose the default probes
  ansible.builtin.include_tasks: choose-probes.yml
  when: ssyncd_has_default_probes and ssyncd_haproxy_mode != 'none'

- name: Derive the daemon's settings
  ansible.builtin.set_fact:
    ssyncd_conf: "{{ lookup('template', 'settings.yml.j2') | from_yaml | combine(ssyncd_settings, recursive=true) }}"

- name: Read the package's version
  ansible.builtin.command:
    argv: [dpkg-deb, --field, "{{ ssyncd_package_path }}", Version]
  delegate_to: localhost
  become: false
  run_once: true # noqa: run-once
  register: ssyncd_wanted_version
  changed_when: false
  check_mode: false

- name: Read the host's state
  ansible.builtin.command:
    argv: >-
      {{ ['sh', '-s', ssyncd_tls.ca, ssyncd_tls.certificate, ssyncd_tls.key, ssyncd_renew_before_days | string, ssyncd_rollout_dir,
          ssyncd_take_over_marker, ssyncd_data_dir, ssyncd_vrrp_pattern,
          ssyncd_wanted_version.stdout] + ssyncd_packages }}
    stdin: "{{ lookup('file', 'inspect') }}"
  register: ssyncd_inspection
  changed_when: false
  check_mode: false

- name: Remember the host's state
  ansible.builtin.set_fact:
    ssyncd_found: "{{ ssyncd_inspection.stdout | from_yaml }}"

- name: Find the VIP holder
  ansible.builtin.import_tasks: find-vip.yml

- name: Derive what this host needs
  ansible.builtin.set_fact:
    ssyncd_in_container: "{{ ssyncd_found.container }}"
    ssyncd_needs_package: "{{ ssyncd_found.version != ssyncd_wanted_version.stdout or ssyncd_found.missing_packages | length > 0 }}"
    ssyncd_needs_certificate: "{{ ssyncd_uses_tls and not ssyncd_found.certificate_lasts }}"
    ssyncd_adds_vip: "{{ ssyncd_runs_keepalived and ssyncd_found.reads_track_file and 0 < ssyncd_held.stdout_lines | length < ssyncd_vips | length }}"

- name: Detect a VIP that a rolling reload of keepalived could move
  ansible.builtin.set_fact:
    ssyncd_needs_take_over: >-
      {{ ssyncd_runs_keepalived and (ssyncd_found.unfinished_take_over or ssyncd_holds_vip and
         (ssyncd_found.keepalived == 'foreign' and not ssyncd_found.reads_track_file
          or ssyncd_found.vrrp.split()
             != lookup('template', ssyncd_keepalived_template) | regex_replace('unicast_peer[^}]*', 'unicast_peer')
                | regex_findall(ssyncd_vrrp_pattern, multiline=true) | map('split') | flatten)) }}

- name: Decide whether keepalived changes on all balancers at once
  ansible.builtin.set_fact:
    ssyncd_takes_over: "{{ ssyncd_hosts | map('extract', hostvars, 'ssyncd_needs_take_over') is any }}"

- name: Read the cluster's status
  ansible.builtin.import_tasks: status.yml
