---
# A new cluster cannot be healthy before the proxy has its lines, so the steps that remain replace the warnings about that.
- name: Wait until a new cluster has settled
  ansible.builtin.command: ssyncdctl status -o json
  environment: "{{ ssyncd_ctl_environment }}"
  register: ssyncd_poll
  until: not ssyncd_is_being_set_up or unexplained | length == 0 or ssyncd_poll.attempts | default(0) >= 10
  retries: 10
  delay: 2
  failed_when: false
  changed_when: false
  vars: &faults
    report: "{{ ssyncd_poll.stdout | from_json }}"
    ignored: []
    faults: "{{ lookup('template', 'faults.j2') | from_yaml }}"
    others: "{{ faults | reject('search', ssyncd_setup_faults) | list }}"
    unexplained: "{{ others if others == faults else others | reject('search', ssyncd_setup_consequences) | list }}"

- name: Ask for the final status
  ansible.builtin.command: ssyncdctl status
  environment: "{{ ssyncd_ctl_environment }}"
  register: ssyncd_summary
  failed_when: ssyncd_summary.rc > 1
  changed_when: false

- name: Show the final status and the remaining steps
  ansible.builtin.debug:
    msg: "{{ lookup('template', 'summary.j2').splitlines() }}"
  vars: *faults
