# Alerts of an ssyncd cluster, for Prometheus. Its members are the targets of one job of their own:
#
#   scrape_configs:
#     - job_name: ssyncd
#       static_configs: [{ targets: ["10.0.0.1:7780", "10.0.0.2:7780", "10.0.0.3:7780"] }]
#   rule_files: [ssyncd.rules.yml]
#
# Clusters are told apart by their jobs, whose names begin with ssyncd. Severity critical: clients are
# or soon will be logged out, wake somebody. Severity warning: the next failure would be one of these.
# docs/reference/metrics.md says what each metric answers, docs/reference/warnings.md what to do about each warning.
groups:
  - name: ssyncd
    rules:
      - alert: SsyncdNoQuorum
        # Where no daemon answers there is no ssyncd_quorum.
        expr: max by (job) (ssyncd_quorum) == 0 or max by (job) (up{job=~"ssyncd.*"}) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }}: no majority of the members, nothing is replicated"
          description: >-
            Balancers serve on with the sessions that they know; a balancer that fails takes its newer
            ones with it. Bring members back: `ssyncdctl status` on any of them says who does not answer.

      - alert: SsyncdNobodyCollects
        expr: >-
          max by (job) (ssyncd_state{state="INGESTING"}) == 0
          and on (job) max by (job) (ssyncd_quorum) == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }}: no member collects sessions"
          description: >-
            New clients are not replicated. `ssyncdctl status` on the leader says at which state it
            stands and why: mostly a Pound cannot be written, or the virtual address is elsewhere.

      - alert: SsyncdNoneMayFail
        expr: >-
          max by (job) (
            sum by (job, instance) (ssyncd_member_reachable)
            - floor(count by (job, instance) (ssyncd_member_reachable) / 2) - 1
          ) <= 0
          and on (job) max by (job) (ssyncd_quorum) == 1
          and on (job) max by (job) (count by (job, instance) (ssyncd_member_reachable)) > 2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: the next member that fails stops replication"
          description: >-
            `ssyncdctl status` says who does not answer. Look at that host: is ssyncd running, is the
            network?

      - alert: SsyncdDown
        expr: up{job=~"ssyncd.*"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the daemon does not answer"
          description: >-
            This balancer would take over without the sessions of the others. `systemctl status ssyncd`
            there says why; a daemon whose disk is full waits for room, and starts by itself.

      - alert: SsyncdLeaderChangesOften
        expr: max by (job) (changes(ssyncd_term[30m])) >= 4
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: the leader changed {{ $value }} times within half an hour"
          description: >-
            Each change costs clients a moment. Look for a host or a network that is overloaded, and, if
            the address moves too, at keepalived's log.

      - alert: SsyncdDataOld
        # For data.every of up to 5 minutes. Each member tells of all copies; one that is cut off knows less.
        expr: min by (job, set, member) (ssyncd_data_age_seconds) > 900
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.member }}: its copy of {{ $labels.set }} is {{ $value | humanizeDuration }} old"
          description: >-
            A failover to it would lose what was written since. `ssyncdctl status` there and on the leader
            says why.

      - alert: SsyncdWarning
        # Some are choices: they are no trouble of the service.
        expr: ssyncd_warning{code!~"two-nodes|control-open|others-can-change|not-written"} > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.code }}"
          description: >-
            `ssyncdctl status` there says what is wrong and what to do; docs/reference/warnings.md says more of
            {{ $labels.code }}.
