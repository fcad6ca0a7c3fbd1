---
# Sets up a host whose daemon is not running. Such hosts do not count towards the quorum, so they need not take turns.
- name: Install the package
  ansible.builtin.include_tasks: package.yml
  when: ssyncd_needs_package

- name: Trust the CA
  ansible.builtin.import_tasks: trust.yml

- name: Issue a certificate
  ansible.builtin.include_tasks: certificate.yml
  when: ssyncd_needs_certificate

- name: Check the existing configuration
  ansible.builtin.command: /usr/sbin/ssyncd --check --config /etc/ssyncd/ssyncd.conf
  register: ssyncd_existing_conf
  changed_when: false
  failed_when: false
  when: ssyncd_found.has_data and ssyncd_found.version | length > 0

- name: Write the configuration
  ansible.builtin.import_tasks: write-files.yml
  vars:
    # A stopped member keeps its files until the running members are upgraded too, unless it cannot start with them.
    upgrade_pending: "{{ ssyncd_hosts | map('extract', hostvars) | selectattr('ssyncd_status') | selectattr('ssyncd_needs_package') | length > 0 }}"
    files: "{{ [] if ssyncd_existing_conf.rc | default(1) == 0 and upgrade_pending else ssyncd_member_files }}"

- name: Add the member to the cluster
  ansible.builtin.command:
    argv: "{{ ['ssyncdctl', 'member', 'add', ssyncd_self.name, ssyncd_self.address] + (['--witness'] if ssyncd_self.witness else []) }}"
  environment: "{{ ssyncd_ctl_environment }}"
  delegate_to: "{{ ssyncd_contact_host }}"
  changed_when: true
  when: ssyncd_has_cluster and not ssyncd_is_member

- name: Start or reload keepalived
  ansible.builtin.systemd:
    name: keepalived
    state: reloaded
    enabled: true
    daemon_reload: true
  when: ssyncd_runs_keepalived and not ssyncd_takes_over

- name: Start the daemon
  ansible.builtin.systemd:
    name: ssyncd
    state: restarted
    enabled: true
    daemon_reload: true
