# Prometheus alert rules for Ottla. They judge nothing themselves: each displays the problems that the nodes report.
#
# The label `job` identifies a cluster, and must contain "ottla". A critical alert means that requests fail, or that
# unread records are about to be deleted. To test a change, run `promtool test rules alerts.test.yml`.
#
# `runbook` is the command that prints an alert's runbook, and needs no node. `runbook_url` is the same page in the web
# console whose address is in Prometheus's external label `runbook_console`.
groups:
  - name: ottla-problems
    rules:
      - alert: OttlaClusterFailing
        expr: max by (job, cause) (ottla_problems{area!~"groups|applications", severity="failing"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} is failing: {{ $labels.cause }}"
          runbook: ottla docs troubleshoot/problems#{{ $labels.cause }}
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/problems#{{ $labels.cause }}'
      - alert: OttlaClusterAtRisk
        expr: |
          max by (job, cause) (ottla_problems{area!~"groups|applications"}) > 0
          unless on (job, cause) ALERTS{alertname="OttlaClusterFailing", alertstate="firing"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} needs attention: {{ $labels.cause }}"
          runbook: ottla docs troubleshoot/problems#{{ $labels.cause }}
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/problems#{{ $labels.cause }}'
      - alert: OttlaApplicationProblem
        expr: |
          max by (job, cause) (ottla_problems{area="applications"}) > 0
          unless on (job, cause) ottla_problems{area!~"groups|applications"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "An application of {{ $labels.job }} needs attention: {{ $labels.cause }}"
          runbook: ottla docs troubleshoot/problems#{{ $labels.cause }}
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/problems#{{ $labels.cause }}'
      - alert: OttlaGroupProblem
        # A group that keeps rebalancing alternates between kinds, which must not restart the wait.
        expr: max by (job, group) (max_over_time(ottla_group_problems[1m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The group {{ $labels.group }} needs attention"
          runbook: ottla docs troubleshoot/problems#groups
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/problems#groups'
      - alert: OttlaRecordsExpiring
        # OttlaGroupProblem has fired earlier, while the problem was a warning, and names the groups.
        expr: max by (job, cause) (ottla_problems{kind="expiring_records", severity="degraded"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Retention is about to delete records of {{ $labels.job }} that a group has not read"
          runbook: ottla docs troubleshoot/problems#{{ $labels.cause }}
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/problems#{{ $labels.cause }}'

  # A node that cannot be scraped cannot report its problems.
  - name: ottla-scrapes
    rules:
      - alert: OttlaClusterDown
        expr: max by (job) (up{job=~".*ottla.*"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus cannot scrape any node of {{ $labels.job }}"
          runbook: ottla docs troubleshoot/alerts#ottlaclusterdown
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottlaclusterdown'
      - alert: OttlaNodeDown
        expr: up{job=~".*ottla.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}"
          runbook: ottla docs troubleshoot/alerts#ottlanodedown
          runbook_url: '{{ or $externalLabels.runbook_console "http://localhost:9080" }}/docs/troubleshoot/alerts#ottlanodedown'
