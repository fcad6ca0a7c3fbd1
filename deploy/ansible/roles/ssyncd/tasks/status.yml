---
# Sets ssyncd_status, which is empty unless the daemon responds.
- name: Ask the daemon for its status
  ansible.builtin.command:
    argv: [sh, -c, 'command -v ssyncdctl >/dev/null || exit 3; exec ssyncdctl status -o json']
  environment: "{{ ssyncd_ctl_environment }}"
  register: ssyncd_response
  failed_when: ssyncd_response.rc not in [0, 1, 2, 3]
  changed_when: false
  check_mode: false

- name: Remember the status
  ansible.builtin.set_fact:
    ssyncd_status: "{{ ssyncd_response.stdout | from_json if ssyncd_response.rc < 3 else {} }}"
