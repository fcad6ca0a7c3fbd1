# Prometheus alerts for an ssyncd cluster. Scrape each cluster's members in a separate job:
#
#   scrape_configs:
#     - job_name: ssyncd
#       static_configs: [{ targets: ["10.0.0.1:7780", "10.0.0.2:7780", "10.0.0.3:7780"] }]
#   rule_files: [ssyncd.rules.yml]
#
# Each job name must start with ssyncd. A critical alert means that clients are losing their sessions or soon will.
# A warning means that one more failure could have that effect. docs/reference/metrics.md describes the metrics, and
# docs/reference/warnings.md describes the warning codes.
groups:
  - name: ssyncd
    rules:
      - alert: SsyncdNoQuorum
        # The second condition applies when all daemons are down, because ssyncd_quorum is then absent.
        expr: max by (job) (ssyncd_quorum) == 0 or max by (job) (up{job=~"ssyncd.*"}) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }}: the cluster has no quorum, so replication has stopped"
          description: >-
            Clients are still served, but only one balancer knows each new session. Run `ssyncdctl status`
            on any member to find the unreachable members, and restore them.

      - alert: SsyncdNobodyCollects
        expr: >-
          max by (job) (ssyncd_state{state="INGESTING"}) == 0
          and on (job) max by (job) (ssyncd_quorum) == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }}: no member is ingesting sessions"
          description: >-
            New sessions are not replicated. Run `ssyncdctl status` on the leader for the reason. Usually the
            leader cannot write to Pound, or another host holds the VIP.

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
          summary: "{{ $labels.job }}: one more member failure will stop replication"
          description: >-
            Run `ssyncdctl status` to find the unreachable member. Check its daemon and its network.

      - alert: SsyncdBalancerWithdrawn
        # Only active-active balancers have this metric and the next. max ignores an isolated member's stale view.
        expr: max by (job, member) (ssyncd_balancer_serving) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.member }}: the balancer is withdrawn, so the others carry its clients"
          description: >-
            Run `ssyncdctl status` for the reason, or `ssyncdctl maintenance off` on that balancer.

      - alert: SsyncdBalancerLags
        expr: >-
          min by (job, member) (ssyncd_balancer_lag_seconds) > 1
          and on (job) max by (job) (ssyncd_quorum) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.member }}: the balancer lags by {{ $value | humanizeDuration }}"
          description: >-
            New clients that also use another balancer can reach different servers. Check this host's load and its
            connection to the leader, or withdraw it with `ssyncdctl maintenance on`.

      - alert: SsyncdDown
        expr: up{job=~"ssyncd.*"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: Prometheus cannot reach ssyncd"
          description: >-
            If the daemon is down, this balancer receives no sessions. Run `systemctl status ssyncd` on it. A
            daemon with a full disk resumes automatically when space is free.

      - alert: SsyncdLeaderChangesOften
        expr: max by (job) (changes(ssyncd_term[30m])) >= 4
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: the leader changed {{ $value }} times in 30 minutes"
          description: >-
            Each leader change can interrupt clients briefly. Check for an overloaded host or network. If the
            VIP also moves, read keepalived's log.

      - alert: SsyncdDataOld
        # The threshold suits a data.every of up to 5 minutes. min ignores stale reports from an isolated member.
        expr: min by (job, set, member) (ssyncd_data_age_seconds) > 900
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.member }}: the replica of dataset {{ $labels.set }} is {{ $value | humanizeDuration }} old"
          description: >-
            A failover to this member would lose all newer writes. Run `ssyncdctl status` on this member and
            on the leader for the reason.

      - alert: SsyncdWarning
        # The excluded codes report configuration choices, not failures. For a member-fault, the member that has the
        # fault raises this alert itself.
        expr: ssyncd_warning{code!~"two-nodes|control-open|others-can-change|not-written|member-fault|haproxy-only-active-active"} > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: ssyncd reports the warning {{ $labels.code }}"
          description: >-
            Run `ssyncdctl status` on this member for the cause and the fix. See also {{ $labels.code }} in
            docs/reference/warnings.md.
