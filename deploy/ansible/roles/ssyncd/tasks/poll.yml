---
- name: Poll the status
  ansible.builtin.command: ssyncdctl status -o json
  environment: "{{ ssyncd_ctl_environment }}"
  register: ssyncd_poll
  until: problems | length == 0
  retries: "{{ ssyncd_catch_up_seconds | int // 3 }}"
  delay: 2
  failed_when: false
  changed_when: false
  ignore_errors: true

- name: Stop the rollout
  ansible.builtin.fail:
    msg: >-
      {{ ['The rollout has stopped, because of these faults: ' ~ problems | join('; ') ~ '.']
         + report.warnings | default([]) | rejectattr('severity', '==', 'notice') | map(attribute='text')
         + ['Correct the cause or the inventory, and run the playbook again.'] }}
  when: problems | length > 0
