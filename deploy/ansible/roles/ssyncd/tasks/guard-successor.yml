---
# Faults that preceded the rollout pass the gate, so the standbys may all be unready when the leader's turn comes.
# A standby can take over if it has no readiness problem that the leader lacks.
- name: Check that a standby can take over from the leader
  vars:
    report: "{{ ssyncd_status }}"
    # Only a foreign keepalived.conf moves the VIP regardless of the faults of a take-over.
    counted: "{{ ssyncd_accepted_faults + ([] if ssyncd_found.keepalived == 'foreign' else ssyncd_take_over_faults) }}"
    ignored: "{{ ssyncd_rollout_differences + ssyncd_tolerated_faults | difference(counted) }}"
    faults: "{{ lookup('template', 'faults.j2') | from_yaml | select('search', ': (not-ready|out-of-service)') }}"
    own: "{{ faults | select('match', ssyncd_self.name | regex_escape ~ ': ') | map('regex_replace', '^[^:]*', '') }}"
    standbys: "{{ ssyncd_balancers | intersect(ssyncd_status.members | map(attribute='name')) | difference([ssyncd_self.name]) }}"
    obstacles: "{{ faults | difference(ssyncd_balancers | product(own) | map('join')) }}"
  when:
    - ssyncd_status.leader == ssyncd_self.name and 'not-ready' not in ssyncd_accepted_faults
    - standbys | length > 0 and standbys | difference(obstacles | map('regex_replace', ':.*', '')) | length == 0
  block:
    - name: Keep the leader last in the next run
      ansible.builtin.file:
        path: "{{ ssyncd_rollout_dir }}/postponed"
        state: touch
        mode: "0600"

    - name: Stop before the leader's restart
      ansible.builtin.fail:
        msg: >-
          The rollout stops before the leader's restart, because no standby is ready: {{ obstacles | join('; ') }}. Repair a standby, or
          list not-ready in ssyncd_accepted_faults.
