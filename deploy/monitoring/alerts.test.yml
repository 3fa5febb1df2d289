# Unit tests for the alert rules: `promtool test rules alerts.test.yml`.
#
# In each test, the series that are labelled `bad` must fire an alert, and those labelled `ok` must not. The samples are
# one minute apart, and `1+2x3` stands for `1 3 5 7`.
rule_files: [alerts.yml, trends.yml]
evaluation_interval: 1m

tests:
  - name: a node that stays down fires, but a restart or another job's target does not
    interval: 1m
    external_labels: {runbook_console: https://ottla.example}
    input_series:
      - {series: 'up{job="ottla", instance="bad"}', values: 0+0x40}
      - {series: 'up{job="ottla", instance="ok"}', values: 1x38 0 0}
      - {series: 'up{job="ottla", instance="ok-2"}', values: 1x40}
      - {series: 'up{job="postgres", instance="ok"}', values: 0+0x40}
    promql_expr_test:
      - expr: &firing group by (alertname, job, instance, group, cause) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaNodeDown", job="ottla", instance="bad"}', value: 1}
    alert_rule_test:
      - alertname: OttlaNodeDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: ottla, instance: bad, severity: warning}
            exp_annotations:
              summary: Prometheus cannot scrape bad
              runbook: ottla docs troubleshoot/alerts#ottlanodedown
              runbook_url: https://ottla.example/docs/troubleshoot/alerts#ottlanodedown

  - name: a cluster is down if none of its nodes can be scraped
    interval: 1m
    input_series:
      - {series: 'up{job="ottla-bad", instance="1"}', values: 0+0x40}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaClusterDown", job="ottla-bad"}', value: 1}
          - {labels: '{alertname="OttlaNodeDown", job="ottla-bad", instance="1"}', value: 1}

  - name: one cause fires one alert, whatever its effects
    interval: 1m
    input_series:
      - series: ottla_problems{job="bad", instance="1", area="nodes", severity="failing", cause="fenced_brokers"}
        values: 1x40
      - series: ottla_problems{job="bad", instance="2", area="partitions", severity="degraded", cause="fenced_brokers"}
        values: 1x40
      - series: ottla_problems{job="bad", instance="1", area="applications", severity="failing", cause="fenced_brokers"}
        values: 1x40
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaClusterFailing", job="bad", cause="fenced_brokers"}', value: 1}

  - name: a lasting risk fires, but a restart does not
    interval: 1m
    input_series:
      - series: ottla_problems{job="bad", instance="1", area="storage", severity="warning", cause="low_disk_space"}
        values: 1x40
      - series: ottla_problems{job="ok", instance="1", area="nodes", severity="degraded", cause="fenced_brokers"}
        values: _x38 1 1 1
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaClusterAtRisk", job="bad", cause="low_disk_space"}', value: 1}

  - name: applications and groups do not make the cluster fail
    interval: 1m
    input_series:
      - series: ottla_problems{job="bad", instance="1", area="applications", severity="failing", cause="missing_topics"}
        values: 1x40
      - {series: 'ottla_group_problems{group="bad"}', values: 1x40}
      - {series: 'ottla_group_problems{group="ok"}', values: _x38 1 1 1}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaApplicationProblem", job="bad", cause="missing_topics"}', value: 1}
          - {labels: '{alertname="OttlaGroupProblem", group="bad"}', value: 1}

  - name: unread records page only when their deletion is close
    interval: 1m
    input_series:
      - series: ottla_problems{job="bad", area="groups", kind="expiring_records", severity="degraded", cause="expiring_records"}
        values: 1x40
      - series: ottla_problems{job="ok", area="groups", kind="expiring_records", severity="warning", cause="expiring_records"}
        values: 1x40
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaRecordsExpiring", job="bad", cause="expiring_records"}', value: 1}

  - name: nodes and the quorum
    interval: 1m
    input_series:
      - {series: 'ottla_ready{instance="bad"}', values: 0+0x40}
      - {series: 'ottla_ready{instance="ok"}', values: 1x34 0x5}
      - {series: 'ottla_alarms_total{instance="bad"}', values: 0x35 1x4}
      - {series: 'ottla_alarms_total{instance="ok"}', values: 0 3x39}
      - {series: 'ottla_quorum_epoch{job="bad"}', values: 1+1x40}
      - {series: 'ottla_quorum_epoch{job="ok"}', values: 1x37 2 3 4}
      - {series: 'ottla_metadata_lag_records{instance="bad"}', values: 5000x40}
      - {series: 'ottla_metadata_lag_records{instance="ok"}', values: 5x40}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaNodeNotReady", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaAlarmLogged", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaControllerFlapping", job="bad"}', value: 1}
          - {labels: '{alertname="OttlaMetadataBehind", instance="bad"}', value: 1}

  - name: replication
    interval: 1m
    input_series:
      - {series: 'ottla_isr_shrinks_total{job="bad"}', values: 0+1x40}
      - {series: 'ottla_isr_shrinks_total{job="ok"}', values: 0x20 500x19}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaIsrFlapping", job="bad"}', value: 1}

  - name: produce requests
    interval: 1m
    input_series:
      - {series: 'ottla_request_duration_seconds_bucket{instance="bad", api="Produce", le="1"}', values: 0+90x40}
      - {series: 'ottla_request_duration_seconds_bucket{instance="bad", api="Produce", le="5"}', values: 0+100x40}
      - {series: 'ottla_request_duration_seconds_bucket{instance="bad", api="Produce", le="+Inf"}', values: 0+100x40}
      - {series: 'ottla_request_duration_seconds_bucket{instance="ok", api="Fetch", le="5"}', values: 0+0x40}
      - {series: 'ottla_request_duration_seconds_bucket{instance="ok", api="Fetch", le="+Inf"}', values: 0+100x40}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaProduceSlow", instance="bad"}', value: 1}

  - name: resource limits
    interval: 1m
    input_series:
      - {series: 'ottla_core_lock_held_seconds_total{instance="bad"}', values: 0+55x40}
      - {series: 'ottla_core_lock_held_seconds_total{instance="ok"}', values: 0+30x40}
      - {series: 'ottla_connections_waiting_for_memory{instance="bad"}', values: 4x40}
      - {series: 'ottla_connections_waiting_for_memory{instance="ok"}', values: 0x38 4 4}
      - {series: 'ottla_file_descriptor_waits_total{instance="bad"}', values: 0+1x40}
      - {series: 'ottla_file_descriptor_waits_total{instance="ok"}', values: 0x30 9x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaCoreSaturated", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaRequestMemoryExhausted", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaFileDescriptorsExhausted", instance="bad"}', value: 1}

  - name: groups
    interval: 1m
    input_series:
      - {series: 'ottla_group_lag_max_seconds{group="bad"}', values: 1000x40}
      - {series: 'ottla_group_lag_max_seconds{group="ok"}', values: 800x40}
      - {series: 'ottla_groups_unmonitored{instance="bad"}', values: 1x40}
      - {series: 'ottla_groups_unmonitored{instance="ok"}', values: 0x30 1x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaGroupBehind", group="bad"}', value: 1}
          - {labels: '{alertname="OttlaGroupsUnmonitored", instance="bad"}', value: 1}

  - name: disk forecast
    interval: 1m
    input_series:
      - {series: 'ottla_log_dir_full_in_seconds{instance="bad"}', values: 5000-60x40}
      - {series: 'ottla_log_dir_full_in_seconds{instance="ok"}', values: 50000-60x39 600}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaDiskFillingUp", instance="bad"}', value: 1}

  - name: tiered storage
    interval: 1m
    input_series:
      - {series: 'ottla_remote_upload_lag_segments{instance="bad"}', values: 1+1x40}
      - {series: 'ottla_remote_upload_lag_segments{instance="ok"}', values: 1x19 0 1x19}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaUploadsBehind", instance="bad"}', value: 1}

  - name: share groups
    interval: 1m
    input_series:
      - {series: 'ottla_share_records_exhausted_total{group="bad"}', values: 0x35 1x4}
      - {series: 'ottla_share_records_exhausted_total{group="ok"}', values: 0 3x35 0x3}
      - {series: 'ottla_group_lag_max_seconds{group="ok.ottla-redrive"}', values: 1000x40}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaDeliveryLimitReached", group="bad"}', value: 1}

  - name: transactions do not hang while the last stable offset keeps catching up
    interval: 1m
    input_series:
      - {series: 'ottla_transactions_open_max_age_seconds{instance="bad"}', values: 0+60x40}
      - {series: 'ottla_transactions_open_max_age_seconds{instance="ok"}', values: 30x40}
      - {series: 'ottla_last_stable_offset_lag_max_records{instance="bad"}', values: 1+9x40}
      - {series: 'ottla_last_stable_offset_lag_max_records{instance="ok"}', values: 1+9x9 1+9x9 1+9x9 1+9x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaTransactionStuck", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaTransactionHanging", instance="bad"}', value: 1}

  - name: keys
    interval: 1m
    input_series:
      - {series: 'ottla_tls_reload_failures_total{instance="bad"}', values: 0x20 1x19}
      - {series: 'ottla_tls_reload_failures_total{instance="ok"}', values: 2x40}
      - {series: 'ottla_jwks_refresh_failures_total{instance="bad-oauth"}', values: 0x20 1x19}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaKeyReloadFailing", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaKeyReloadFailing", instance="bad-oauth"}', value: 1}
