---
# The package stops a running daemon, and starts the new one. A leader hands over first.
- name: Copy the package
  ansible.builtin.copy:
    src: "{{ ssyncd_package_path }}"
    dest: /var/cache/ssyncd.deb
    mode: "0644"
  diff: false

- name: Install the programs that this member needs
  ansible.builtin.apt:
    name: "{{ ssyncd_packages }}"
    cache_valid_time: 3600
    install_recommends: false
  when: ssyncd_found.missing_packages | length > 0 or not ssyncd_found.version

- name: Install the package
  ansible.builtin.apt:
    deb: /var/cache/ssyncd.deb
    allow_downgrade: "{{ ssyncd_allow_downgrade }}"
  # Unlike apt, dpkg does not wait for its lock, which unattended upgrades or an interrupted run may hold.
  register: ssyncd_installed
  until: ssyncd_installed is success or ssyncd_installed.stderr | default('') is not search('locked by another process')
  retries: 60
  delay: 5

- name: Delete the copy
  ansible.builtin.file:
    path: /var/cache/ssyncd.deb
    state: absent

- name: Note that the package is current
  ansible.builtin.set_fact:
    ssyncd_needs_package: false
