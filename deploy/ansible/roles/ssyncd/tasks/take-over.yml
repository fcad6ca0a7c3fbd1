---
# Follows "Install on a live farm" in docs/guides/install.md. Until now, keepalived has run with the site's own file.
- name: Wait until the VIP holder has replicated its sessions
  ansible.builtin.command: ssyncdctl status -o json
  environment: "{{ ssyncd_ctl_environment }}"
  register: ssyncd_poll
  until: replicated
  retries: "{{ ssyncd_catch_up_seconds | int // 3 }}"
  delay: 2
  failed_when: false
  changed_when: false
  ignore_errors: true
  vars: &progress
    report: "{{ ssyncd_poll.stdout | from_json }}"
    replicated: >-
      {{ report.inSync | default(false)
         and (ssyncd_active_active or not ssyncd_self.holds_vip or report.state == 'INGESTING')
         and (ssyncd_self.witness or report.sources | selectattr('started') | map(attribute='connected') is all) }}

- name: Stop before the VIP could move
  ansible.builtin.fail:
    msg: >-
      {{ ["keepalived is unchanged, because the sessions are not replicated yet. Add the lines shown above to the proxy's
          configuration, make sure that the VIP holder is the leader, and run the playbook again."]
         + report.warnings | default([]) | map(attribute='text') }}
  vars: *progress
  when: not replicated

- name: Write keepalived's configuration
  ansible.builtin.import_tasks: write-files.yml
  vars:
    files: "{{ ssyncd_keepalived_files if ssyncd_runs_keepalived else [] }}"

# A standby with the old VRRP version or router ID would not hear the holder, and would take the VIP too.
- name: Stop keepalived on the standbys
  ansible.builtin.systemd:
    name: keepalived
    state: stopped
  when: ssyncd_runs_keepalived and not ssyncd_self.holds_vip

- name: Reload keepalived on the VIP holder
  ansible.builtin.systemd:
    name: keepalived
    state: reloaded
    daemon_reload: true
  when: ssyncd_runs_keepalived and ssyncd_self.holds_vip

- name: Start keepalived on the standbys
  ansible.builtin.systemd:
    name: keepalived
    state: started
    daemon_reload: true
  when: ssyncd_runs_keepalived and not ssyncd_self.holds_vip
