# Prometheus alert rules for what only a time series shows: rates, latencies, past events and conditions that last too
# long. Adjust their thresholds to your applications. `ottla docs troubleshoot/alerts` has a runbook for each alert.
groups:
  - name: ottla-nodes
    rules:
      - alert: OttlaNodeNotReady
        expr: ottla_ready == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running, but not ready"
          runbook: ottla docs troubleshoot/alerts#ottlanodenotready
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottlanodenotready'
      - alert: OttlaAlarmLogged
        expr: increase(ottla_alarms_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has logged an event that needs attention"
          runbook: ottla docs troubleshoot/alerts#ottlaalarmlogged
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottlaalarmlogged'

  - name: ottla-quorum
    rules:
      - alert: OttlaControllerFlapping
        expr: max by (job) (changes(ottla_quorum_epoch[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} keeps electing controllers"
          runbook: ottla docs troubleshoot/alerts#ottlacontrollerflapping
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottlacontrollerflapping'
      - alert: OttlaMetadataBehind
        expr: ottla_metadata_lag_records > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not applied {{ $value }} metadata records"
          runbook: ottla docs troubleshoot/alerts#ottlametadatabehind
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottlametadatabehind'

  - name: ottla-replication
    rules:
      - alert: OttlaIsrFlapping
        expr: sum by (job) (rate(ottla_isr_shrinks_total[5m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Replicas in {{ $labels.job }} keep leaving the ISR"
          runbook: ottla docs troubleshoot/alerts#ottlaisrflapping
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottlaisrflapping'

  - name: ottla-storage
    rules:
      - alert: OttlaDiskFillingUp
        expr: ottla_log_dir_full_in_seconds < 60 * 60
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} will be full in {{ $value | humanizeDuration }}"
          runbook: ottla docs troubleshoot/alerts#ottladiskfillingup
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottladiskfillingup'
      - alert: OttlaUploadsBehind
        expr: max by (job, instance) (min_over_time(ottla_remote_upload_lag_segments[15m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not keep up with the uploads of tiered topics"
          runbook: ottla docs troubleshoot/alerts#ottlauploadsbehind
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottlauploadsbehind'

  - name: ottla-requests
    rules:
      - alert: OttlaProduceSlow
        expr: histogram_quantile(0.99, rate(ottla_request_duration_seconds_bucket{api="Produce"}[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 produce latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          runbook: ottla docs troubleshoot/alerts#ottlaproduceslow
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottlaproduceslow'
      - alert: OttlaCoreSaturated
        expr: rate(ottla_core_lock_held_seconds_total[5m]) > 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The core lock of {{ $labels.instance }} is held {{ $value | humanizePercentage }} of the time"
          runbook: ottla docs troubleshoot/alerts#ottlacoresaturated
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottlacoresaturated'
      - alert: OttlaRequestMemoryExhausted
        expr: ottla_connections_waiting_for_memory > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Connections to {{ $labels.instance }} are waiting for request memory"
          runbook: ottla docs troubleshoot/alerts#ottlarequestmemoryexhausted
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottlarequestmemoryexhausted'
      - alert: OttlaFileDescriptorsExhausted
        expr: rate(ottla_file_descriptor_waits_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Disk operations on {{ $labels.instance }} are waiting for file descriptors"
          runbook: ottla docs troubleshoot/alerts#ottlafiledescriptorsexhausted
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottlafiledescriptorsexhausted'

  - name: ottla-consumers
    rules:
      - alert: OttlaGroupBehind
        expr: max by (job, group) (ottla_group_lag_max_seconds{group!~".+[.]ottla-redrive"}) > 15 * 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The group {{ $labels.group }} is {{ $value | humanizeDuration }} behind"
          runbook: ottla docs troubleshoot/alerts#ottlagroupbehind
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottlagroupbehind'
      - alert: OttlaGroupsUnmonitored
        expr: ottla_groups_unmonitored > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Groups whose lag {{ $labels.instance }} does not monitor: {{ $value }}"
          runbook: ottla docs troubleshoot/alerts#ottlagroupsunmonitored
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottlagroupsunmonitored'
      - alert: OttlaDeliveryLimitReached
        expr: sum by (job, group) (increase(ottla_share_records_exhausted_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The share group {{ $labels.group }} has given up on records after their last delivery"
          runbook: ottla docs troubleshoot/alerts#ottladeliverylimitreached
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottladeliverylimitreached'
      - alert: OttlaTransactionStuck
        # The threshold is the default of transaction.max.timeout.ms.
        expr: ottla_transactions_open_max_age_seconds > 15 * 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot complete a transaction"
          runbook: ottla docs troubleshoot/alerts#ottlatransactionstuck
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottlatransactionstuck'
      - alert: OttlaTransactionHanging
        # The lag decreases whenever the oldest transaction ends, and `resets` counts those decreases.
        expr: ottla_last_stable_offset_lag_max_records > 0 and resets(ottla_last_stable_offset_lag_max_records[5m]) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A transaction blocks read_committed consumers on {{ $labels.instance }}"
          runbook: ottla docs troubleshoot/alerts#ottlatransactionhanging
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottlatransactionhanging'

  - name: ottla-security
    rules:
      - alert: OttlaKeyReloadFailing
        expr: increase(ottla_tls_reload_failures_total[1h]) > 0 or increase(ottla_jwks_refresh_failures_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot load new certificates or OAuth keys"
          runbook: ottla docs troubleshoot/alerts#ottlakeyreloadfailing
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottlakeyreloadfailing'
