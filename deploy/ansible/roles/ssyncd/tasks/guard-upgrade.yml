---
# The package makes the same check, but only after the members before this one have been upgraded.
- name: Check the running configuration with the new release
  block:
    - name: Create a directory for the new release
      ansible.builtin.tempfile:
        state: directory
      register: ssyncd_unpacked
      changed_when: false
      check_mode: false

    - name: Copy the new release for the check
      ansible.builtin.copy:
        src: "{{ ssyncd_package_path }}"
        dest: "{{ ssyncd_unpacked.path }}/ssyncd.deb"
        mode: "0600"
      diff: false
      changed_when: false
      check_mode: false

    # A downgrade to 1.3.0 finds no such script.
    - name: Let the new release read the configuration
      ansible.builtin.shell:
        cmd: dpkg-deb --extract ssyncd.deb new && if [ -e {{ script }} ]; then sh {{ script }}; fi
        chdir: "{{ ssyncd_unpacked.path }}"
      vars:
        script: new/usr/share/ssyncd/lib/check-upgrade.sh
      register: ssyncd_upgrade_check
      changed_when: false
      failed_when: false
      check_mode: false
  always:
    - name: Delete the unpacked release
      ansible.builtin.file:
        path: "{{ ssyncd_unpacked.path }}"
        state: absent
      when: ssyncd_unpacked.path is defined
      changed_when: false
      check_mode: false

- name: Check that the new release would start
  ansible.builtin.assert:
    that: ssyncd_upgrade_check.rc == 0
    fail_msg: >-
      {{ ssyncd_upgrade_check.stderr }} If this role wrote the file, correct ssyncd_settings, and first run the role with the package of
      {{ ssyncd_found.version }}.
    quiet: true
