---
# All hosts run these tasks in step. Tasks for one member at a time are repeated for each, and the other hosts skip them.
- name: Bring the cluster in line with the inventory
  any_errors_fatal: true
  block:
    - name: Inspect the hosts
      ansible.builtin.import_tasks: inspect.yml

    - name: Refuse unsafe changes
      ansible.builtin.import_tasks: guards.yml

    - name: Report the changes
      ansible.builtin.include_tasks: report.yml
      when: ansible_check_mode

    - name: Make the changes
      ansible.builtin.include_tasks: converge.yml
      when: not ansible_check_mode
