---
- name: Protect the leader
  ansible.builtin.import_tasks: guard-successor.yml

- name: Install the package
  ansible.builtin.import_tasks: package.yml

- name: Start the new daemon if the package has not
  ansible.builtin.systemd:
    name: ssyncd
    state: started
