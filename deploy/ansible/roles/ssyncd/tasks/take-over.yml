---
# Follows "Install on a live farm" in docs/guides/install.md. Until now, keepalived has run with its old file.
- name: Find the VIP holder, which the rollout may have changed
  ansible.builtin.import_tasks: find-vip.yml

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
         and (ssyncd_active_active or not ssyncd_holds_vip or report.state == 'INGESTING')
         and (ssyncd_self.witness or report.sources | selectattr('started') | map(attribute='connected') is all) }}

- name: Stop before the VIP could move
  ansible.builtin.fail:
    msg: >-
      {{ ["keepalived is unchanged, because the sessions are not replicated yet. Add the following lines to the proxy's
          configuration, make sure that the VIP holder is the leader, and run the playbook again."]
         + (lookup('template', 'proxy-lines.j2') | default('', true)).splitlines()
         + report.warnings | default([]) | map(attribute='text') }}
  vars: *progress
  when: not replicated

- name: Remember the status
  ansible.builtin.set_fact:
    ssyncd_status: "{{ ssyncd_poll.stdout | from_json }}"

- name: Note the faults that the new keepalived.conf need not end
  ansible.builtin.import_tasks: note-faults.yml
  vars:
    ignored: "{{ ssyncd_take_over_faults }}"

- name: Remember the VIP holder whose sessions are replicated
  ansible.builtin.set_fact:
    ssyncd_held_vip: "{{ ssyncd_holds_vip }}"

- name: Find the VIP holder again, because the wait can take minutes
  ansible.builtin.import_tasks: find-vip.yml

- name: Check that the VIP has not moved
  ansible.builtin.assert:
    that: ssyncd_holds_vip == ssyncd_held_vip
    fail_msg: keepalived is unchanged, because the VIP moved during this run. Run the playbook again.
    quiet: true

# A run that continues a stopped take-over must not accept the fault that stopped it.
- name: Note the faults that preceded the take-over
  ansible.builtin.set_fact:
    ssyncd_known_faults: "{{ (interrupted[0].take_over_faults | b64decode).splitlines() if interrupted else ssyncd_present_faults }}"
  vars:
    interrupted: "{{ ssyncd_all_found | selectattr('unfinished_take_over') }}"

- name: Record the unfinished take-over
  ansible.builtin.copy:
    content: "{{ ssyncd_known_faults | join('\n') }}\n"
    dest: "{{ ssyncd_take_over_marker }}"
    mode: "0600"
  diff: false

- name: Write keepalived's configuration
  ansible.builtin.import_tasks: write-files.yml
  vars:
    files: "{{ ssyncd_keepalived_files if ssyncd_runs_keepalived else [] }}"

# A standby with the old VRRP version or router ID would not hear the holder, and would take the VIP too.
- name: Stop keepalived on the standbys
  ansible.builtin.systemd:
    name: keepalived
    state: stopped
  when: ssyncd_runs_keepalived and not ssyncd_holds_vip

- name: Reload keepalived on the VIP holder
  ansible.builtin.systemd:
    name: keepalived
    state: reloaded
    daemon_reload: true
  when: ssyncd_runs_keepalived and ssyncd_holds_vip

- name: Start keepalived on the standbys
  ansible.builtin.systemd:
    name: keepalived
    state: started
    daemon_reload: true
  when: ssyncd_runs_keepalived and not ssyncd_holds_vip

- name: Stop tolerating the old keepalived.conf
  ansible.builtin.set_fact:
    ssyncd_takes_over: false

- name: Check the cluster with the new keepalived.conf
  ansible.builtin.include_tasks: gate.yml
  vars:
    expected: []

- name: Record the finished take-over
  ansible.builtin.file:
    path: "{{ ssyncd_take_over_marker }}"
    state: absent
