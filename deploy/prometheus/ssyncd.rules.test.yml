# promtool test rules ssyncd.rules.test.yml
rule_files: [ssyncd.rules.yml]
evaluation_interval: 30s

tests:
  - name: three members, all well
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

  - name: one of three is gone, then another one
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
              summary: "ssyncd: the next member that fails stops replication"
              description: >-
                `ssyncdctl status` says who does not answer. Look at that host: is ssyncd running, is
                the network?
      - alertname: SsyncdDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: ssyncd, instance: lb3 }
            exp_annotations:
              summary: "lb3: the daemon does not answer"
              description: >-
                This balancer would take over without the sessions of the others. `systemctl status
                ssyncd` there says why; a daemon whose disk is full waits for room, and starts by itself.
      - alertname: SsyncdNoQuorum
        eval_time: 10m
        exp_alerts: []
      - alertname: SsyncdNoQuorum
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: critical, job: ssyncd }
            exp_annotations:
              summary: "ssyncd: no majority of the members, nothing is replicated"
              description: >-
                Balancers serve on with the sessions that they know; a balancer that fails takes its
                newer ones with it. Bring members back: `ssyncdctl status` on any of them says who does
                not answer.
      - alertname: SsyncdNobodyCollects # is what no quorum says already
        eval_time: 20m
        exp_alerts: []

  - name: no daemon answers any more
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

  - name: a leader that does not come to collect, after many changes, with a warning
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
              summary: "ssyncd: no member collects sessions"
              description: >-
                New clients are not replicated. `ssyncdctl status` on the leader says at which state it
                stands and why: mostly a Pound cannot be written, or the virtual address is elsewhere.
      - alertname: SsyncdLeaderChangesOften
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: ssyncd }
            exp_annotations:
              summary: "ssyncd: the leader changed 4 times within half an hour"
              description: >-
                Each change costs clients a moment. Look for a host or a network that is overloaded, and,
                if the address moves too, at keepalived's log.
      - alertname: SsyncdWarning
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, job: ssyncd, instance: lb1, code: sink-failed }
            exp_annotations:
              summary: "lb1: sink-failed"
              description: >-
                `ssyncdctl status` there says what is wrong and what to do; docs/reference/warnings.md says more of
                sink-failed.

  - name: a copy is old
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
              summary: "lb3: its copy of www is 25m 0s old"
              description: >-
                A failover to it would lose what was written since. `ssyncdctl status` there and on the leader
                says why.
