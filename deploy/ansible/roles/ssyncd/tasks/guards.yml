---
# Changes nothing.
- name: Check that the members' names are distinct
  ansible.builtin.assert:
    that: ssyncd_members | selectattr('name', '==', ssyncd_self.name) | length == 1
    fail_msg: Several hosts have the member name {{ ssyncd_self.name }}. Set ssyncd_name for each.
    quiet: true

- name: Check that the control machine has the CA that the host trusts
  ansible.builtin.assert:
    that:
      - trusted | difference(available) | length == 0
      - trusted | length == 0 or (ssyncd_ca_dir ~ '/ca.key') is file
    fail_msg: >-
      This host trusts a CA that {{ ssyncd_ca_dir }} on the control machine lacks. A new CA would cut the members off from
      each other. Copy the cluster's ca.crt and ca.key to that directory, or set ssyncd_ca_dir.
    quiet: true
  vars:
    trusted: "{{ ssyncd_found.ca | b64decode | regex_replace('\\s', '') | regex_findall(ssyncd_pem_pattern) }}"
    available: "{{ ssyncd_ca_text | regex_replace('\\s', '') | regex_findall(ssyncd_pem_pattern) }}"
  when: ssyncd_uses_tls

- name: Check that an existing member has its CA in the expected place
  ansible.builtin.assert:
    that: ssyncd_found.ca | length > 0
    fail_msg: >-
      This host is already a member, but {{ ssyncd_tls.ca }} does not exist. Copy the section cluster.tls of its ssyncd.conf
      to ssyncd_settings.
    quiet: true
  when: ssyncd_uses_tls and (ssyncd_found.has_data or ssyncd_status | length > 0)

- name: Check that keepalived.conf may be written
  ansible.builtin.assert:
    that: ssyncd_found.keepalived in ['absent', 'managed'] or ssyncd_foreign_keepalived == 'replace'
    fail_msg: >-
      This role did not write /etc/keepalived/keepalived.conf. Set ssyncd_foreign_keepalived to replace, which keeps a backup
      but drops any other VRRP instances, or to keep, which lets leadership follow the VIP.
    quiet: true
  when: ssyncd_runs_keepalived

- name: Check the inventory against the running cluster
  ansible.builtin.import_tasks: guard-membership.yml
