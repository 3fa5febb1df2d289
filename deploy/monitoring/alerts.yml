# Prometheus alert rules for Ottla. docs/monitoring.md has a runbook for each alert.
#
# The label `job` identifies a cluster, and must contain "ottla". A critical alert means that data is unavailable or at
# risk. To test a change, run `promtool test rules alerts.test.yml`.
groups:
  - name: ottla-nodes
    rules:
      - alert: OttlaNodeDown
        expr: up{job=~".*ottla.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlanodedown
      - alert: OttlaNodeNotReady
        expr: ottla_ready == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running, but not ready"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlanodenotready
      - alert: OttlaBrokerFenced
        expr: max by (job) (ottla_brokers_fenced) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Fenced brokers in {{ $labels.job }}: {{ $value }}"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlabrokerfenced
      - alert: OttlaAlarmLogged
        expr: increase(ottla_alarms_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has logged an event that needs attention"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlaalarmlogged

  - name: ottla-quorum
    rules:
      - alert: OttlaNoController
        # A node that is down counts as 0, so that this also fires if all nodes are down.
        expr: sum by (job) (ottla_controller_active or 0 * up{job=~".*ottla.*"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no active controller"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlanocontroller
      - alert: OttlaControllerUnreachable
        expr: ottla_controller_missing == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot find the active controller"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlacontrollerunreachable
      - alert: OttlaVoterRecovering
        expr: ottla_voter_recovering == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot vote until it has recovered its metadata log"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlavoterrecovering
      - alert: OttlaControllerFlapping
        expr: max by (job) (changes(ottla_quorum_epoch[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} keeps electing controllers"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlacontrollerflapping
      - alert: OttlaMetadataBehind
        expr: ottla_metadata_lag_records > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not applied {{ $value }} metadata records"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlametadatabehind

  - name: ottla-replication
    rules:
      - alert: OttlaLeaderless
        expr: max by (job) (ottla_partitions_leaderless) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Partitions without a leader in {{ $labels.job }}: {{ $value }}"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlaleaderless
      - alert: OttlaUnderMinIsr
        expr: sum by (job) (ottla_partitions_under_min_isr) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Partitions that reject acks=all writes in {{ $labels.job }}: {{ $value }}"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlaunderminisr
      - alert: OttlaUncleanElection
        expr: max by (job) (increase(ottla_unclean_leader_elections_total[1h])) > 0
        labels: {severity: critical}
        annotations:
          summary: "A leader election in {{ $labels.job }} may have lost records"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlauncleanelection
      - alert: OttlaUnderReplicated
        expr: sum by (job) (ottla_partitions_under_replicated) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Under-replicated partitions in {{ $labels.job }}: {{ $value }}"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlaunderreplicated
      - alert: OttlaIsrFlapping
        expr: sum by (job) (rate(ottla_isr_shrinks_total[5m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Replicas in {{ $labels.job }} keep leaving the ISR"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlaisrflapping
      - alert: OttlaLeadersUnbalanced
        expr: |
          max by (job) (ottla_partitions_leader_not_preferred) / max by (job) (ottla_cluster_partitions) > 0.1
          and max by (job) (ottla_brokers_fenced) == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the leaders in {{ $labels.job }} are not preferred"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlaleadersunbalanced

  - name: ottla-storage
    rules:
      - alert: OttlaLogDirFailed
        expr: ottla_log_dir_online == 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} has failed"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlalogdirfailed
      - alert: OttlaStall
        expr: ottla_stalls > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports a stall of the kind {{ $labels.kind }}"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlastall
      - alert: OttlaLogDirFull
        expr: ottla_log_dirs_full > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A log directory on {{ $labels.instance }} is full"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlalogdirfull
      - alert: OttlaDiskSpaceLow
        expr: ottla_log_dir_free_bytes / ottla_log_dir_capacity_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} free"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottladiskspacelow
      - alert: OttlaReplicasOffline
        expr: ottla_replicas_offline > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Offline replicas on {{ $labels.instance }}: {{ $value }}"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlareplicasoffline
      - alert: OttlaReplicasWithdrawn
        expr: ottla_replicas_withdrawn > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Withdrawn replicas on {{ $labels.instance }}: {{ $value }}"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlareplicaswithdrawn
      - alert: OttlaRecordsDamaged
        expr: ottla_log_damaged_ranges > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Damaged records on {{ $labels.instance }} are still being repaired"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlarecordsdamaged
      - alert: OttlaRecordsUnrepairable
        expr: ottla_log_unrepairable_ranges > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No replica has an intact copy of some records on {{ $labels.instance }}"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlarecordsunrepairable
      - alert: OttlaRemoteStorageFailing
        expr: ottla_remote_storage_failing + ottla_remote_partitions_failing > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use its object store, or some objects in it"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlaremotestoragefailing
      - alert: OttlaUploadsBehind
        expr: max by (job, instance) (min_over_time(ottla_remote_upload_lag_segments[15m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not keep up with the uploads of tiered topics"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlauploadsbehind
      - alert: OttlaBackupOverdue
        expr: ottla_backup_overdue > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The backup of {{ $labels.instance }} is older than ottla.backup.interval.ms"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlabackupoverdue
      - alert: OttlaCoordinatorFailed
        expr: ottla_coordinator_partitions_failed > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot load some groups or transactions"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlacoordinatorfailed
      - alert: OttlaLogUncleanable
        # The condition lasts until the node restarts, which also resets the counter.
        expr: ottla_logs_uncleanable_total > 0
        labels: {severity: warning}
        annotations:
          summary: "Compaction has found a corrupt log on {{ $labels.instance }}"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlaloguncleanable

  - name: ottla-requests
    rules:
      - alert: OttlaProduceFailing
        expr: |
          sum by (job) (rate(ottla_batches_failed_total[5m]))
          / sum by (job) (rate(ottla_batches_failed_total[5m]) + rate(ottla_produce_ack_seconds_count[5m])) > 0.01
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} rejects {{ $value | humanizePercentage }} of the produced batches"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlaproducefailing
      - alert: OttlaProduceSlow
        expr: histogram_quantile(0.99, rate(ottla_request_duration_seconds_bucket{api="Produce"}[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 produce latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlaproduceslow
      - alert: OttlaCoreSaturated
        expr: rate(ottla_core_lock_held_seconds_total[5m]) > 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The core lock of {{ $labels.instance }} is held {{ $value | humanizePercentage }} of the time"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlacoresaturated
      - alert: OttlaRequestMemoryExhausted
        expr: ottla_connections_waiting_for_memory > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Connections to {{ $labels.instance }} are waiting for request memory"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlarequestmemoryexhausted
      - alert: OttlaStateMemoryHigh
        expr: ottla_state_memory_bytes / ottla_state_memory_max_bytes > 2 / 3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.kind }} use {{ $value | humanizePercentage }} of their budget on {{ $labels.instance }}"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlastatememoryhigh
      - alert: OttlaConnectionsNearLimit
        expr: ottla_connections / ottla_connections_max > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is at {{ $value | humanizePercentage }} of its connection limit"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlaconnectionsnearlimit
      - alert: OttlaFileDescriptorsExhausted
        expr: rate(ottla_file_descriptor_waits_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Disk operations on {{ $labels.instance }} are waiting for file descriptors"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlafiledescriptorsexhausted

  - name: ottla-consumers
    rules:
      - alert: OttlaGroupStalled
        # A group that ends in .ottla-redrive only records which dead letters were sent back.
        expr: |
          count by (job, group) (
            min_over_time(ottla_group_lag_records{group!~".+[.]ottla-redrive"}[10m]) > 0
            and changes(ottla_group_committed_offset[10m]) == 0
          ) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Partitions in which the group {{ $labels.group }} has lag and makes no progress: {{ $value }}"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlagroupstalled
      - alert: OttlaGroupBehind
        expr: max by (job, group) (ottla_group_lag_max_seconds{group!~".+[.]ottla-redrive"}) > 15 * 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The group {{ $labels.group }} is {{ $value | humanizeDuration }} behind"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlagroupbehind
      - alert: OttlaGroupLagUnknown
        expr: max by (job, group) (ottla_group_lag_unknown_partitions) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Partitions in which the lag of the group {{ $labels.group }} is unknown: {{ $value }}"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlagrouplagunknown
      - alert: OttlaGroupsUnmonitored
        expr: ottla_groups_unmonitored > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Groups whose lag {{ $labels.instance }} does not monitor: {{ $value }}"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlagroupsunmonitored
      - alert: OttlaDeadLettersFailing
        expr: ottla_share_partitions_dead_letters_failing > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Share-partitions whose dead letters {{ $labels.instance }} cannot write: {{ $value }}"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottladeadlettersfailing
      - alert: OttlaDeliveryLimitReached
        expr: sum by (job, group) (increase(ottla_share_records_exhausted_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The share group {{ $labels.group }} has given up on records after their last delivery"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottladeliverylimitreached
      - alert: OttlaTransactionStuck
        # The threshold is the default of transaction.max.timeout.ms.
        expr: ottla_transactions_open_max_age_seconds > 15 * 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot complete a transaction"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlatransactionstuck
      - alert: OttlaTransactionHanging
        # The lag decreases whenever the oldest transaction ends, and `resets` counts those decreases.
        expr: ottla_last_stable_offset_lag_max_records > 0 and resets(ottla_last_stable_offset_lag_max_records[5m]) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A transaction blocks read_committed consumers on {{ $labels.instance }}"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlatransactionhanging

  - name: ottla-security
    rules:
      - alert: OttlaCertificateExpiring
        expr: ottla_tls_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.listener }} on {{ $labels.instance }} has less than 30 days left"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlacertificateexpiring
      - alert: OttlaKeyReloadFailing
        expr: increase(ottla_tls_reload_failures_total[1h]) > 0 or increase(ottla_jwks_refresh_failures_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot load new certificates or OAuth keys"
          runbook_url: https://github.com/ottla/ottla/blob/main/docs/monitoring.md#ottlakeyreloadfailing
