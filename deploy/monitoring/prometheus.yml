# An example Prometheus configuration. `ottla docs operate/monitoring` also shows how to scrape secured nodes.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
  external_labels:
    # The alerts link to their runbooks in this web console. With TLS, its address starts with https.
    runbook_console: http://node-1:9080

rule_files:
  - alerts.yml
  - trends.yml
  # Only for alerts and dashboards that were written for Apache Kafka.
  - kafka-names.yml

alerting:
  alertmanagers:
    - static_configs:
        - targets: []  # for example, [alertmanager:9093]

scrape_configs:
  # Use one job per cluster, with "ottla" in its name. List every node, including dedicated controllers.
  - job_name: ottla
    static_configs:
      - targets: [node-1:9080, node-2:9080, node-3:9080]
