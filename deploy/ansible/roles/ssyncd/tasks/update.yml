---
# Applies new files to a running member, and restarts the daemon only if a change needs that.
- name: Renew the certificate
  ansible.builtin.include_tasks: certificate.yml
  when: ssyncd_needs_certificate

- name: Write the configuration
  ansible.builtin.import_tasks: write-files.yml
  vars:
    files: "{{ ssyncd_member_files }}"

- name: Reload keepalived
  ansible.builtin.systemd:
    name: keepalived
    state: reloaded
    daemon_reload: true
  when: "'keepalived' in ssyncd_effects"

- name: Reload the daemon
  ansible.builtin.command: ssyncdctl reload -o json
  environment: "{{ ssyncd_ctl_environment }}"
  register: ssyncd_reload
  changed_when: true
  when: "'reload' in ssyncd_effects and 'restart' not in ssyncd_effects"

- name: Apply the changes that need a restart
  when: "'restart' in ssyncd_effects or (ssyncd_reload is changed and (ssyncd_reload.stdout | from_json).restart | length > 0)"
  block:
    - name: Protect the leader
      ansible.builtin.import_tasks: guard-successor.yml

    - name: Restart the daemon
      ansible.builtin.systemd:
        name: ssyncd
        state: restarted
        daemon_reload: true
