# Unit tests for alerts.yml: `promtool test rules alerts.test.yml`.
#
# In each test, the series that are labelled `bad` must fire an alert, and those labelled `ok` must not. The samples are
# one minute apart, and `1+2x3` stands for `1 3 5 7`.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: a node that stays down fires, but a restart or another job's target does not
    interval: 1m
    input_series:
      - {series: 'up{job="ottla", instance="bad"}', values: 0+0x40}
      - {series: 'up{job="ottla", instance="ok"}', values: 1x38 0 0}
      - {series: 'up{job="postgres", instance="ok"}', values: 0+0x40}
      - {series: 'ottla_controller_active{job="ottla", instance="ok"}', values: 1x40}
    promql_expr_test:
      - expr: &firing group by (alertname, job, instance, group) (ALERTS{alertstate="firing"})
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
              runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlanodedown

  - name: a cluster has no controller if none is active or all of its nodes are down
    interval: 1m
    input_series:
      - {series: 'up{job="ottla-bad", instance="1"}', values: 0+0x40}
      - {series: 'ottla_controller_active{job="bad", instance="1"}', values: 0+0x40}
      - {series: 'ottla_controller_active{job="ok", instance="1"}', values: 1x38 0 0}
      - {series: 'ottla_controller_active{job="ok", instance="2"}', values: 0x39 1}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaNoController", job="bad"}', value: 1}
          - {labels: '{alertname="OttlaNoController", job="ottla-bad"}', value: 1}
          - {labels: '{alertname="OttlaNodeDown", job="ottla-bad", instance="1"}', value: 1}

  - name: nodes and the quorum
    interval: 1m
    input_series:
      - {series: 'ottla_ready{instance="bad"}', values: 0+0x40}
      - {series: 'ottla_ready{instance="ok"}', values: 1x34 0x5}
      - {series: 'ottla_brokers_fenced{job="bad"}', values: 1x40}
      - {series: 'ottla_brokers_fenced{job="ok"}', values: 0x37 1x2}
      - {series: 'ottla_alarms_total{instance="bad"}', values: 0x35 1x4}
      - {series: 'ottla_alarms_total{instance="ok"}', values: 0 3x39}
      - {series: 'ottla_controller_missing{instance="bad"}', values: 1x40}
      - {series: 'ottla_controller_missing{instance="ok"}', values: 0x39 1}
      - {series: 'ottla_voter_recovering{instance="bad"}', values: 1x40}
      - {series: 'ottla_voter_recovering{instance="ok"}', values: 0x38 1 1}
      - {series: 'ottla_quorum_epoch{job="bad"}', values: 1+1x40}
      - {series: 'ottla_quorum_epoch{job="ok"}', values: 1x37 2 3 4}
      - {series: 'ottla_metadata_lag_records{instance="bad"}', values: 5000x40}
      - {series: 'ottla_metadata_lag_records{instance="ok"}', values: 5x40}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaNodeNotReady", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaBrokerFenced", job="bad"}', value: 1}
          - {labels: '{alertname="OttlaAlarmLogged", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaControllerUnreachable", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaVoterRecovering", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaControllerFlapping", job="bad"}', value: 1}
          - {labels: '{alertname="OttlaMetadataBehind", instance="bad"}', value: 1}

  - name: replication
    interval: 1m
    input_series:
      - {series: 'ottla_partitions_leaderless{job="bad"}', values: 2x40}
      - {series: 'ottla_partitions_leaderless{job="ok"}', values: 0x39 2}
      - {series: 'ottla_partitions_under_min_isr{job="bad"}', values: 2x40}
      - {series: 'ottla_partitions_under_min_isr{job="ok"}', values: 0x39 2}
      - {series: 'ottla_unclean_leader_elections_total{job="bad"}', values: 0x20 1x19}
      - {series: 'ottla_unclean_leader_elections_total{job="ok"}', values: 1x20 0x19}
      - {series: 'ottla_isr_shrinks_total{job="bad"}', values: 0+1x40}
      - {series: 'ottla_isr_shrinks_total{job="ok"}', values: 0x20 500x19}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaLeaderless", job="bad"}', value: 1}
          - {labels: '{alertname="OttlaUnderMinIsr", job="bad"}', value: 1}
          - {labels: '{alertname="OttlaUncleanElection", job="bad"}', value: 1}
          - {labels: '{alertname="OttlaIsrFlapping", job="bad"}', value: 1}

  - name: under-replication keeps firing when leadership moves
    interval: 1m
    input_series:
      - {series: 'ottla_partitions_under_replicated{job="bad", instance="1"}', values: 3x37 0x2}
      - {series: 'ottla_partitions_under_replicated{job="bad", instance="2"}', values: 0x37 3x2}
      - {series: 'ottla_partitions_under_replicated{job="ok", instance="1"}', values: 0x34 3x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaUnderReplicated", job="bad"}', value: 1}

  - name: leaders are not unbalanced while a broker is fenced
    interval: 1m
    input_series:
      - {series: 'ottla_partitions_leader_not_preferred{job="bad"}', values: 30x40}
      - {series: 'ottla_partitions_leader_not_preferred{job="ok"}', values: 30x40}
      - {series: 'ottla_cluster_partitions{job="bad"}', values: 90x40}
      - {series: 'ottla_cluster_partitions{job="ok"}', values: 90x40}
      - {series: 'ottla_brokers_fenced{job="bad"}', values: 0+0x40}
      - {series: 'ottla_brokers_fenced{job="ok"}', values: 1x38 0 0}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaLeadersUnbalanced", job="bad"}', value: 1}

  - name: storage
    interval: 1m
    input_series:
      - {series: 'ottla_log_dir_online{instance="bad"}', values: 1x39 0}
      - {series: 'ottla_log_dir_online{instance="ok"}', values: 1x40}
      - {series: 'ottla_stalls{instance="bad"}', values: 1x40}
      - {series: 'ottla_stalls{instance="ok"}', values: 0x39 1}
      - {series: 'ottla_log_dirs_full{instance="bad"}', values: 1x40}
      - {series: 'ottla_log_dirs_full{instance="ok"}', values: 0+0x40}
      - {series: 'ottla_log_dir_free_bytes{instance="bad"}', values: 9x40}
      - {series: 'ottla_log_dir_free_bytes{instance="ok"}', values: 11x40}
      - {series: 'ottla_log_dir_capacity_bytes{instance="bad"}', values: 100x40}
      - {series: 'ottla_log_dir_capacity_bytes{instance="ok"}', values: 100x40}
      - {series: 'ottla_replicas_withdrawn{instance="bad"}', values: 1x40}
      - {series: 'ottla_replicas_withdrawn{instance="ok"}', values: 0x38 1 1}
      - {series: 'ottla_replicas_offline{instance="bad"}', values: 1x40}
      - {series: 'ottla_replicas_offline{instance="ok"}', values: 0x38 1 1}
      - {series: 'ottla_log_damaged_ranges{instance="bad"}', values: 1x40}
      - {series: 'ottla_log_damaged_ranges{instance="ok"}', values: 0x38 1 1}
      - {series: 'ottla_log_unrepairable_ranges{instance="bad"}', values: 1x40}
      - {series: 'ottla_log_unrepairable_ranges{instance="ok"}', values: 0x39 1}
      - {series: 'ottla_coordinator_partitions_failed{instance="bad"}', values: 1x40}
      - {series: 'ottla_coordinator_partitions_failed{instance="ok"}', values: 0x39 1}
      - {series: 'ottla_logs_uncleanable_total{instance="bad"}', values: 1x40}
      - {series: 'ottla_logs_uncleanable_total{instance="ok"}', values: 1x20 0x19}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaLogDirFailed", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaStall", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaLogDirFull", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaDiskSpaceLow", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaReplicasWithdrawn", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaReplicasOffline", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaRecordsDamaged", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaRecordsUnrepairable", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaCoordinatorFailed", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaLogUncleanable", instance="bad"}', value: 1}

  - name: produce requests
    interval: 1m
    input_series:
      - {series: 'ottla_batches_failed_total{job="bad"}', values: 0+5x40}
      - {series: 'ottla_batches_failed_total{job="ok"}', values: 0+5x40}
      - {series: 'ottla_produce_ack_seconds_count{job="bad"}', values: 0+0x40}
      - {series: 'ottla_produce_ack_seconds_count{job="ok"}', values: 0+1000x40}
      - {series: 'ottla_request_duration_seconds_bucket{instance="bad", api="Produce", le="1"}', values: 0+90x40}
      - {series: 'ottla_request_duration_seconds_bucket{instance="bad", api="Produce", le="5"}', values: 0+100x40}
      - {series: 'ottla_request_duration_seconds_bucket{instance="bad", api="Produce", le="+Inf"}', values: 0+100x40}
      - {series: 'ottla_request_duration_seconds_bucket{instance="ok", api="Fetch", le="5"}', values: 0+0x40}
      - {series: 'ottla_request_duration_seconds_bucket{instance="ok", api="Fetch", le="+Inf"}', values: 0+100x40}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaProduceFailing", job="bad"}', value: 1}
          - {labels: '{alertname="OttlaProduceSlow", instance="bad"}', value: 1}

  - name: resource limits
    interval: 1m
    input_series:
      - {series: 'ottla_core_lock_held_seconds_total{instance="bad"}', values: 0+55x40}
      - {series: 'ottla_core_lock_held_seconds_total{instance="ok"}', values: 0+30x40}
      - {series: 'ottla_connections_waiting_for_memory{instance="bad"}', values: 4x40}
      - {series: 'ottla_connections_waiting_for_memory{instance="ok"}', values: 0x38 4 4}
      - {series: 'ottla_state_memory_bytes{instance="bad", kind="offsets"}', values: 70x40}
      - {series: 'ottla_state_memory_bytes{instance="ok", kind="offsets"}', values: 60x40}
      - {series: 'ottla_state_memory_max_bytes{instance="bad", kind="offsets"}', values: 100x40}
      - {series: 'ottla_state_memory_max_bytes{instance="ok", kind="offsets"}', values: 100x40}
      - {series: 'ottla_connections{instance="bad"}', values: 95x40}
      - {series: 'ottla_connections{instance="ok"}', values: 85x40}
      - {series: 'ottla_connections_max{instance="bad"}', values: 100x40}
      - {series: 'ottla_connections_max{instance="ok"}', values: 100x40}
      - {series: 'ottla_file_descriptor_waits_total{instance="bad"}', values: 0+1x40}
      - {series: 'ottla_file_descriptor_waits_total{instance="ok"}', values: 0x30 9x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaCoreSaturated", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaRequestMemoryExhausted", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaStateMemoryHigh", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaConnectionsNearLimit", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaFileDescriptorsExhausted", instance="bad"}', value: 1}

  - name: a group is not stalled if it commits, is idle, or has just received a record
    interval: 1m
    input_series:
      - {series: 'ottla_group_lag_records{group="bad"}', values: 5x40}
      - {series: 'ottla_group_lag_records{group="ok"}', values: 5x40}
      - {series: 'ottla_group_committed_offset{group="bad"}', values: 7x40}
      - {series: 'ottla_group_committed_offset{group="ok"}', values: 0+1x40}
      - {series: 'ottla_group_lag_records{group="ok-idle"}', values: 0x35 1x4}
      - {series: 'ottla_group_committed_offset{group="ok-idle"}', values: 7x40}
      - {series: 'ottla_group_lag_max_seconds{group="bad"}', values: 1000x40}
      - {series: 'ottla_group_lag_max_seconds{group="ok"}', values: 800x40}
      - {series: 'ottla_group_lag_unknown_partitions{group="bad"}', values: 1x40}
      - {series: 'ottla_group_lag_unknown_partitions{group="ok"}', values: 0x30 1x9}
      - {series: 'ottla_groups_unmonitored{instance="bad"}', values: 1x40}
      - {series: 'ottla_groups_unmonitored{instance="ok"}', values: 0x30 1x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaGroupStalled", group="bad"}', value: 1}
          - {labels: '{alertname="OttlaGroupBehind", group="bad"}', value: 1}
          - {labels: '{alertname="OttlaGroupLagUnknown", group="bad"}', value: 1}
          - {labels: '{alertname="OttlaGroupsUnmonitored", instance="bad"}', value: 1}

  - name: tiered storage and backups
    interval: 1m
    input_series:
      - {series: 'ottla_remote_storage_failing{instance="bad"}', values: 0x40}
      - {series: 'ottla_remote_partitions_failing{instance="bad"}', values: 1x40}
      - {series: 'ottla_remote_storage_failing{instance="ok"}', values: 0x38 1 1}
      - {series: 'ottla_remote_partitions_failing{instance="ok"}', values: 0x40}
      - {series: 'ottla_remote_upload_lag_segments{instance="bad"}', values: 1+1x40}
      - {series: 'ottla_remote_upload_lag_segments{instance="ok"}', values: 1x19 0 1x19}
      - {series: 'ottla_backup_overdue{instance="bad"}', values: 1x40}
      - {series: 'ottla_backup_overdue{instance="ok"}', values: 0x39 1}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaRemoteStorageFailing", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaUploadsBehind", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaBackupOverdue", instance="bad"}', value: 1}

  - name: share groups
    interval: 1m
    input_series:
      - {series: 'ottla_share_partitions_dead_letters_failing{instance="bad"}', values: 1x40}
      - {series: 'ottla_share_partitions_dead_letters_failing{instance="ok"}', values: 0x39 1}
      - {series: 'ottla_share_records_exhausted_total{group="bad"}', values: 0x35 1x4}
      - {series: 'ottla_share_records_exhausted_total{group="ok"}', values: 0 3x35 0x3}
      - {series: 'ottla_group_lag_records{group="ok.ottla-redrive"}', values: 5x40}
      - {series: 'ottla_group_committed_offset{group="ok.ottla-redrive"}', values: 7x40}
      - {series: 'ottla_group_lag_max_seconds{group="ok.ottla-redrive"}', values: 1000x40}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaDeadLettersFailing", instance="bad"}', value: 1}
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

  - name: certificates and keys
    interval: 1m
    input_series:
      - {series: 'ottla_tls_certificate_expiry_timestamp_seconds{instance="bad"}', values: 2500000x40}
      - {series: 'ottla_tls_certificate_expiry_timestamp_seconds{instance="ok"}', values: 2700000x40}
      - {series: 'ottla_tls_reload_failures_total{instance="bad"}', values: 0x20 1x19}
      - {series: 'ottla_tls_reload_failures_total{instance="ok"}', values: 2x40}
      - {series: 'ottla_jwks_refresh_failures_total{instance="bad-oauth"}', values: 0x20 1x19}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OttlaCertificateExpiring", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaKeyReloadFailing", instance="bad"}', value: 1}
          - {labels: '{alertname="OttlaKeyReloadFailing", instance="bad-oauth"}', value: 1}
