---
# Faults that preceded the rollout pass the gate, so the standbys may all be unready when the leader's turn comes.
- name: Check that a standby can take over from the leader
  ansible.builtin.assert:
    that: ssyncd_balancers | difference(unready + [ssyncd_self.name]) | length > 0
    fail_msg: >-
      The rollout stops before the leader's restart, because no standby is ready: {{ faults | join('; ') }}. Repair a standby, or list
      not-ready in ssyncd_accepted_faults.
    quiet: true
  vars:
    report: "{{ ssyncd_status }}"
    ignored: "{{ ssyncd_rollout_differences + ssyncd_tolerated_faults | difference(ssyncd_accepted_faults) }}"
    faults: "{{ lookup('template', 'faults.j2').splitlines() | select('search', ': (not-ready|out-of-service)') }}"
    unready: "{{ faults | map('regex_replace', ':.*', '') }}"
  when:
    - ssyncd_status.leader == ssyncd_self.name and ssyncd_balancers | length > 1
    - ssyncd_self.name not in unready and 'not-ready' not in ssyncd_accepted_faults
