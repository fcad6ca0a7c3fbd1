# promtool test rules ssyncd.rules.test.yml
rule_files: [ssyncd.rules.yml]
evaluation_interval: 30s

tests:
  - name: three healthy members
    interval: 30s
    input_series:
      - { series: 'up{job="ssyncd", instance="lb1"}', values: "1x40" }
      - { series: 'ssyncd_quorum{job="ssyncd", instance="lb1"}', values: "1x40" }
      - { series: 'ssyncd_quorum{job="ssyncd", instance="lb2"}', values: "1x40" }
      - { series: 'ssyncd_term{job="ssyncd", instance="lb1"}', values: "7x40" }
      - { series: 'ssyncd_state{job="ssyncd", instance="lb1", state="INGESTING"}', values: "1x40" }
      - { series: 'ssyncd_state{job="ssyncd", instance="lb2", state="INGESTING"}', values: "0x40" }
      - { series: 'ssyncd_member_reachable{job="ssyncd", instance="lb1", member="lb1"}', values: "1x40" }
      - { series: 'ssyncd_member_reachable{job="ssyncd", instance="lb1", member="lb2"}', values: "1x40" }
      - { series: 'ssyncd_member_reachable{job="ssyncd", instance="lb1", member="lb3"}', values: "1x40" }
      - { series: 'ssyncd_warning{job="ssyncd", instance="lb1", code="control-open"}', values: "1x40" }
    promql_expr_test:
      - expr: count(ALERTS) or vector(0)
        eval_time: 20m
        exp_samples: [{ labels: "{}", value: 0 }]

  - name: one of three members fails, then a second
    interval: 30s
    input_series:
      - { series: 'up{job="ssyncd", instance="lb1"}', values: "1x45" }
      - { series: 'up{job="ssyncd", instance="lb3"}', values: "1x5 0x40" }
      - { series: 'ssyncd_quorum{job="ssyncd", instance="lb1"}', values: "1x25 0x20" }
      - { series: 'ssyncd_state{job="ssyncd", instance="lb1", state="INGESTING"}', values: "1x25 0x20" }
      - { series: 'ssyncd_member_reachable{job="ssyncd", instance="lb1", member="lb1"}', values: "1x45" }
      - { series: 'ssyncd_member_reachable{job="ssyncd", instance="lb1", member="lb2"}', values: "1x25 0x20" }
      - { series: 'ssyncd_member_reachable{job="ssyncd", instance="lb1", member="lb3"}', values: "1x5 0x40" }
    alert_rule_test:
      - alertname: SsyncdNoneMayFail
        eval_time: 5m
        exp_alerts: []
      - alertname: SsyncdNoneMayFail
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: ssyncd }
            exp_annotations:
              summary: "ssyncd: one more member failure will stop replication"
              description: >-
                Run `ssyncdctl status` to find the unreachable member. Check its daemon and its network.
      - alertname: SsyncdDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: ssyncd, instance: lb3 }
            exp_annotations:
              summary: "lb3: Prometheus cannot reach ssyncd"
              description: >-
                If the daemon is down, this balancer receives no sessions. Run `systemctl status ssyncd` on
                it. A daemon with a full disk resumes automatically when space is free.
      - alertname: SsyncdNoQuorum
        eval_time: 10m
        exp_alerts: []
      - alertname: SsyncdNoQuorum
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: critical, job: ssyncd }
            exp_annotations:
              summary: "ssyncd: the cluster has no quorum, so replication has stopped"
              description: >-
                Clients are still served, but only one balancer knows each new session. Run `ssyncdctl
                status` on any member to find the unreachable members, and restore them.
      - alertname: SsyncdNobodyCollects # SsyncdNoQuorum covers this case
        eval_time: 20m
        exp_alerts: []

  - name: all daemons are down
    interval: 30s
    input_series:
      - { series: 'up{job="ssyncd", instance="lb1"}', values: "1x5 0x20" }
      - { series: 'up{job="ssyncd", instance="lb2"}', values: "1x5 0x20" }
      - { series: 'ssyncd_quorum{job="ssyncd", instance="lb1"}', values: "1x5 stale" }
      - { series: 'ssyncd_quorum{job="ssyncd", instance="lb2"}', values: "1x5 stale" }
    promql_expr_test:
      - expr: ALERTS{severity="critical"}
        eval_time: 2m
        exp_samples: []
      - expr: ALERTS{severity="critical"}
        eval_time: 5m
        exp_samples:
          - labels: 'ALERTS{alertname="SsyncdNoQuorum", alertstate="firing", job="ssyncd", severity="critical"}'
            value: 1

  - name: frequent elections, no ingest and a warning
    interval: 30s
    input_series:
      - { series: 'ssyncd_quorum{job="ssyncd", instance="lb1"}', values: "1x40" }
      - { series: 'ssyncd_term{job="ssyncd", instance="lb1"}', values: "7x5 8x5 9x5 10x5 11x20" }
      - { series: 'ssyncd_state{job="ssyncd", instance="lb1", state="INGESTING"}', values: "0x40" }
      - { series: 'ssyncd_warning{job="ssyncd", instance="lb1", code="sink-failed"}', values: "1x40" }
    alert_rule_test:
      - alertname: SsyncdNobodyCollects
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, job: ssyncd }
            exp_annotations:
              summary: "ssyncd: no member is ingesting sessions"
              description: >-
                New sessions are not replicated. Run `ssyncdctl status` on the leader for the reason. Usually
                the leader cannot write to Pound, or another host holds the VIP.
      - alertname: SsyncdLeaderChangesOften
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: ssyncd }
            exp_annotations:
              summary: "ssyncd: the leader changed 4 times in 30 minutes"
              description: >-
                Each leader change can interrupt clients briefly. Check for an overloaded host or network. If
                the VIP also moves, read keepalived's log.
      - alertname: SsyncdWarning
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, job: ssyncd, instance: lb1, code: sink-failed }
            exp_annotations:
              summary: "lb1: ssyncd reports the warning sink-failed"
              description: >-
                Run `ssyncdctl status` on this member for the cause and the fix. See also sink-failed in
                docs/reference/warnings.md.

  - name: a dataset replica is old
    interval: 1m
    input_series:
      - { series: 'ssyncd_data_age_seconds{job="ssyncd", instance="lb1", set="www", member="lb2"}', values: "40x40" }
      - { series: 'ssyncd_data_age_seconds{job="ssyncd", instance="lb3", set="www", member="lb2"}', values: "0+60x40" }
      - { series: 'ssyncd_data_age_seconds{job="ssyncd", instance="lb1", set="www", member="lb3"}', values: "0+60x40" }
    alert_rule_test:
      - alertname: SsyncdDataOld
        eval_time: 18m
      - alertname: SsyncdDataOld
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning, job: ssyncd, set: www, member: lb3 }
            exp_annotations:
              summary: "lb3: the replica of dataset www is 25m 0s old"
              description: >-
                A failover to this member would lose all newer writes. Run `ssyncdctl status` on this member
                and on the leader for the reason.

  - name: a balancer is withdrawn
    interval: 1m
    input_series:
      - { series: 'ssyncd_balancer_serving{job="ssyncd", instance="lb1", member="lb2"}', values: "1 0x9 1x5" }
      - { series: 'ssyncd_balancer_serving{job="ssyncd", instance="lb2", member="lb2"}', values: "1 0x9 1x5" }
      # Only lb3 has a stale view of lb1.
      - { series: 'ssyncd_balancer_serving{job="ssyncd", instance="lb1", member="lb1"}', values: "1x16" }
      - { series: 'ssyncd_balancer_serving{job="ssyncd", instance="lb3", member="lb1"}', values: "0x16" }
    alert_rule_test:
      - alertname: SsyncdBalancerWithdrawn
        eval_time: 5m
      - alertname: SsyncdBalancerWithdrawn
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, job: ssyncd, member: lb2 }
            exp_annotations:
              summary: "lb2: the balancer is withdrawn, so the others carry its clients"
              description: >-
                Run `ssyncdctl status` for the reason, or `ssyncdctl maintenance off` on that balancer.
      - alertname: SsyncdBalancerWithdrawn
        eval_time: 12m

  - name: a balancer lags, and then the quorum is lost
    interval: 30s
    input_series:
      - { series: 'ssyncd_quorum{job="ssyncd", instance="lb1"}', values: "1x9 0x10" }
      - { series: 'ssyncd_balancer_lag_seconds{job="ssyncd", instance="lb1", member="lb2"}', values: "0 4x19" }
      - { series: 'ssyncd_balancer_lag_seconds{job="ssyncd", instance="lb2", member="lb2"}', values: "0 3x19" }
      # Only lb3 has a stale view of lb1.
      - { series: 'ssyncd_balancer_lag_seconds{job="ssyncd", instance="lb1", member="lb1"}', values: "0x20" }
      - { series: 'ssyncd_balancer_lag_seconds{job="ssyncd", instance="lb3", member="lb1"}', values: "9x20" }
    alert_rule_test:
      - alertname: SsyncdBalancerLags
        eval_time: 1m
      - alertname: SsyncdBalancerLags
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: ssyncd, member: lb2 }
            exp_annotations:
              summary: "lb2: the balancer lags by 3s"
              description: >-
                New clients that also use another balancer can reach different servers. Check this host's load and its
                connection to the leader, or withdraw it with `ssyncdctl maintenance on`.
      - alertname: SsyncdBalancerLags # SsyncdNoQuorum covers this case
        eval_time: 8m
