# Unit tests of alerts.yaml for promtool. Each series has one sample a minute.
rule_files: [alerts.yaml]
evaluation_interval: 1m

tests:
  - name: a pod that stays Pending alerts once with its cause, and until it is scheduled
    interval: 1m
    input_series:
      - {series: 'schedscope_pending_pod_oldest_age_seconds{job="observer",namespace="shop",cause="full"}', values: 0+60x30 stale}
      - {series: 'schedscope_pending_pod_oldest_age_seconds{job="scheduler",namespace="shop",cause="full"}', values: 0+60x30 stale}
      - {series: 'schedscope_pending_pod_oldest_age_seconds{namespace="web",cause="full"}', values: 120x40}
      - {series: 'schedscope_pending_pod_oldest_age_seconds{namespace="ml",cause="gated"}', values: 0+60x40}
      - {series: 'schedscope_pending_pod_oldest_age_seconds{namespace="ml",cause="other-scheduler"}', values: 0+60x40}
    alert_rule_test:
      - {alertname: SchedscopePodsPending, eval_time: 17m, exp_alerts: []}
      - alertname: SchedscopePodsPending
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop, cause: full}
            exp_annotations:
              summary: "A pod in shop has been Pending for 20m 0s: full"
              description: "Run `schedscope pending` for the workloads and their causes."
      - {alertname: SchedscopePodsPending, eval_time: 31m, exp_alerts: []}
      - {alertname: SchedscopePodsFitButAreNotScheduled, eval_time: 30m, exp_alerts: []}

  - name: a scheduler that stops has its own alert, also if the cause changes
    interval: 1m
    input_series:
      - {series: 'schedscope_pending_pod_oldest_age_seconds{namespace="shop",cause="fits"}', values: 0+60x9 stale}
      - {series: 'schedscope_pending_pod_oldest_age_seconds{namespace="shop",cause="scheduler-down"}', values: _x10 600+60x20}
    alert_rule_test:
      - {alertname: SchedscopePodsFitButAreNotScheduled, eval_time: 15m, exp_alerts: []}
      - alertname: SchedscopePodsFitButAreNotScheduled
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "Pods fit on a node, but are not scheduled"
              description: "Check the cluster's scheduler, its extenders and the admission webhooks for bindings."
      - {alertname: SchedscopePodsPending, eval_time: 30m, exp_alerts: []}

  - name: an old pod that fits may wait for its next attempt
    interval: 1m
    input_series:
      - {series: 'schedscope_pending_pod_oldest_age_seconds{namespace="shop",cause="fits"}', values: 3600+60x6 stale}
    alert_rule_test:
      - {alertname: SchedscopePodsFitButAreNotScheduled, eval_time: 6m, exp_alerts: []}

  - name: disagreement alerts, and sampled decisions do not dilute it
    interval: 1m
    input_series:
      - {series: 'schedscope_decisions_total{agreement="same"}', values: 0+4x90}
      - {series: 'schedscope_decisions_total{agreement="tie"}', values: 0+5x90}
      - {series: 'schedscope_decisions_total{agreement="sampling"}', values: 0+1000x90}
      - {series: 'schedscope_decisions_total{agreement="different"}', values: 0+1x90}
    alert_rule_test:
      - {alertname: SchedscopeDisagreesWithScheduler, eval_time: 15m, exp_alerts: []}
      - alertname: SchedscopeDisagreesWithScheduler
        eval_time: 90m
        exp_alerts:
          - exp_labels: {severity: info}
            exp_annotations:
              summary: "10% of the scheduler's decisions in the last hour were not reproduced"
              description: "The cluster's scheduler may have another configuration or version than the observer. See the observer's log."

  - name: a small share of differences does not alert
    interval: 1m
    input_series:
      - {series: 'schedscope_decisions_total{agreement="same"}', values: 0+99x90}
      - {series: 'schedscope_decisions_total{agreement="different"}', values: 0+1x90}
    alert_rule_test:
      - {alertname: SchedscopeDisagreesWithScheduler, eval_time: 90m, exp_alerts: []}

  - name: one difference in a quiet cluster does not alert
    interval: 1m
    input_series:
      - {series: 'schedscope_decisions_total{agreement="same"}', values: 0x60}
      - {series: 'schedscope_decisions_total{agreement="different"}', values: 0x10 1x50}
    alert_rule_test:
      - {alertname: SchedscopeDisagreesWithScheduler, eval_time: 60m, exp_alerts: []}

  - name: a view that stays partial or stale alerts, and one that is partial at the start does not
    interval: 1m
    input_series:
      - {series: 'schedscope_view_partial{instance="forbidden"}', values: 1x20}
      - {series: 'schedscope_view_stale{instance="forbidden"}', values: 0x20}
      - {series: 'schedscope_view_partial{instance="failing"}', values: 0x20}
      - {series: 'schedscope_view_stale{instance="failing"}', values: 1x20}
      - {series: 'schedscope_view_partial{instance="starting"}', values: 1x2 0x18}
    alert_rule_test:
      - {alertname: SchedscopeViewIncomplete, eval_time: 2m, exp_alerts: []}
      - alertname: SchedscopeViewIncomplete
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, instance: forbidden}
            exp_annotations: &incomplete
              summary: "A kind of object is forbidden or not listed yet, or its watch is failing"
              description: "The history and the metrics are incomplete. The log names the kind."
          - exp_labels: {severity: warning, instance: failing}
            exp_annotations: *incomplete

  - name: a volume that stays unwritable alerts
    interval: 1m
    input_series:
      - {series: 'schedscope_history_output_failing{output="disk"}', values: 0x9 1x10}
    alert_rule_test:
      - {alertname: SchedscopeHistoryNotWritten, eval_time: 14m, exp_alerts: []}
      - alertname: SchedscopeHistoryNotWritten
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, output: disk}
            exp_annotations:
              summary: "The history cannot be written to its volume"
              description: "Check that the volume is larger than --history-disk. The log has the error."

  - name: an observer that is gone alerts, and an idle one does not
    interval: 1m
    input_series:
      - {series: 'schedscope_decisions_total{agreement="same"}', values: 0x19 stale}
    alert_rule_test:
      - {alertname: SchedscopeObserverDown, eval_time: 29m, exp_alerts: []}
      - alertname: SchedscopeObserverDown
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "The observer is not running or cannot be scraped"
              description: "While it is not running, the decisions of the cluster's scheduler are not recorded."

  - name: a scheduler that stands down alerts at once, and until five minutes after it has resumed
    interval: 1m
    input_series:
      - {series: 'schedscope_standing_down{pod="leader"}', values: 0x4 1x1 0x20}
      - {series: 'schedscope_standing_down{pod="standby"}', values: 0x30}
    alert_rule_test:
      - {alertname: SchedscopeStandingDown, eval_time: 4m, exp_alerts: []}
      - alertname: SchedscopeStandingDown
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "Another scheduler binds the pods of schedscope's profiles, so schedscope has stopped writing"
              description: "The log of `schedscope serve` names a pod. Its Scheduled Event names the other scheduler. Stop one of the two."
      - {alertname: SchedscopeStandingDown, eval_time: 12m, exp_alerts: []}
