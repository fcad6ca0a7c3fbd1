---
# The check mode. A real run reports these changes as it makes them.
- name: Report the changes that are not files
  ansible.builtin.debug:
    msg: "{{ item.text }}"
  changed_when: true
  loop: "{{ changes | selectattr('due') }}"
  loop_control:
    label: "{{ item.text }}"
  vars:
    leaving: "{{ ssyncd_remove | intersect(ssyncd_cluster_names) }}"
    changes:
      - text: Create a CA in {{ ssyncd_ca_path }}.
        due: "{{ ssyncd_uses_tls and not ssyncd_ca_text and inventory_hostname == ssyncd_hosts[0] }}"
      - text: Install {{ (['ssyncd ' ~ ssyncd_wanted_version.stdout] + ssyncd_found.missing_packages) | join(', ') }}.
        due: "{{ ssyncd_needs_package }}"
      - text: Issue a certificate.
        due: "{{ ssyncd_needs_certificate }}"
      - text: Start the daemon.
        due: "{{ not ssyncd_status }}"
      - text: Add this host to the cluster.
        due: "{{ ssyncd_has_cluster and not ssyncd_is_member }}"
      - text: Remove {{ leaving | join(', ') }} from the cluster.
        due: "{{ leaving | length > 0 and inventory_hostname == ssyncd_hosts[0] }}"
      - text: Finish the interrupted rollout.
        due: "{{ ssyncd_found.unfinished_package or ssyncd_found.unfinished_files }}"
      - text: Stop keepalived on the standbys, reload it on the VIP holders, and start it on the standbys.
        due: "{{ ssyncd_takes_over and inventory_hostname == ssyncd_hosts[0] }}"
      - text: Start keepalived.
        due: "{{ ssyncd_runs_keepalived and not ssyncd_found.keepalived_active }}"

- name: Show what the proxy's configuration needs
  ansible.builtin.debug:
    msg: "{{ (lookup('template', 'proxy-lines.j2') | default('', true)).splitlines() + ssyncd_unprobed | default([]) }}"
  when: inventory_hostname == ssyncd_first_balancer.host

- name: Report a change of the trusted CAs
  ansible.builtin.import_tasks: trust.yml
  when: ssyncd_ca_text | length > 0

- name: Report the changes to files
  ansible.builtin.import_tasks: compare-files.yml
  vars:
    files: "{{ ssyncd_all_files }}"

- name: Show the keepalived.conf whose diff is hidden
  ansible.builtin.debug:
    msg: "{{ lookup('template', ssyncd_keepalived_template).splitlines() }}"
  when: ansible_diff_mode and ssyncd_runs_keepalived and ssyncd_found.keepalived == 'foreign'
