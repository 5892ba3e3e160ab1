# Example Prometheus alerting rules for the observer and the scheduler. This is a rule file, not a Kubernetes object.
# To test a change:
#
#   promtool test rules deploy/observer/alerts.test.yaml
#
# The label `namespace` must be that of the Pending pods, so scrape with `honor_labels: true`.
groups:
  - name: schedscope-cluster
    rules:
      # The causes that are left out are intended, or have the next alert.
      - alert: SchedscopePodsPending
        expr: |
          max by (namespace, cause) (
            schedscope_pending_pod_oldest_age_seconds{cause!~"gated|other-scheduler|fits.*|scheduler-down|unexplained"}
          ) > 15 * 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A pod in {{ $labels.namespace }} has been Pending for {{ $value | humanizeDuration }}: {{ $labels.cause }}"
          description: "Run `schedscope pending` for the workloads and their causes."
      - alert: SchedscopePodsFitButAreNotScheduled
        expr: max(schedscope_pending_pod_oldest_age_seconds{cause=~"fits.*|scheduler-down|unexplained"}) > 5 * 60
        # An old pod that has just become schedulable can wait five minutes for its next attempt.
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Pods fit on a node, but are not scheduled"
          description: "Check the cluster's scheduler, its extenders and the admission webhooks for bindings."

  - name: schedscope-scheduler
    rules:
      # The scheduler can resume and stand down again between two evaluations.
      - alert: SchedscopeStandingDown
        expr: max(max_over_time(schedscope_standing_down[5m])) == 1
        labels: {severity: critical}
        annotations:
          summary: "Another scheduler binds the pods of schedscope's profiles, so schedscope has stopped writing"
          description: "The log of `schedscope serve` names a pod. Its Scheduled Event names the other scheduler. Stop one of the two."

  - name: schedscope-observer
    rules:
      # Decisions that are classified as `sampling` neither agree nor differ.
      - alert: SchedscopeDisagreesWithScheduler
        expr: |
          sum(increase(schedscope_decisions_total{agreement="different"}[1h]))
            / sum(increase(schedscope_decisions_total{agreement!="sampling"}[1h])) > 0.05
          and sum(increase(schedscope_decisions_total{agreement="different"}[1h])) >= 5
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the scheduler's decisions in the last hour were not reproduced"
          description: "The cluster's scheduler may have another configuration or version than the observer. See the observer's log."
      - alert: SchedscopeViewIncomplete
        expr: schedscope_view_partial == 1 or schedscope_view_stale == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A kind of object is forbidden or not listed yet, or its watch is failing"
          description: "The history and the metrics are incomplete. The log names the kind."
      - alert: SchedscopeHistoryNotWritten
        expr: schedscope_history_output_failing{output="disk"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The history cannot be written to its volume"
          description: "Check that the volume is larger than --history-disk. The log has the error."
      # Only an observer has this metric, from its start.
      - alert: SchedscopeObserverDown
        expr: absent(schedscope_decisions_total)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The observer is not running or cannot be scraped"
          description: "While it is not running, the decisions of the cluster's scheduler are not recorded."
