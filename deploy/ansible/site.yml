---
# Sets up an ssyncd cluster, or rolls changes out to it. See docs/guides/ansible.md.
#
#   ansible-playbook -i inventory.yml site.yml
- name: Set up or update the ssyncd cluster
  hosts: ssyncd
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles:
    - ssyncd
