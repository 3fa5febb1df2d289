# Alerts as a team that runs Apache Kafka has them. They know only the names of the JMX exporter and kafka_exporter.
groups:
  - name: kafka
    rules:
      - alert: KafkaOfflinePartitions
        expr: sum(kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $value }} partitions have no leader"}
      - alert: KafkaUnderReplicated
        expr: kafka_server_replicamanager_underreplicatedpartitions > 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} partitions of {{ $labels.instance }} are under-replicated"}
      - alert: KafkaUnderMinIsr
        expr: kafka_server_replicamanager_underminisrpartitioncount > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $value }} partitions of {{ $labels.instance }} are below their minimum ISR"}
      - alert: KafkaNoController
        expr: sum by (job) (kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.job }} has {{ $value }} active controllers"}
      - alert: KafkaConsumerLag
        expr: sum by (consumergroup, topic) (kafka_consumergroup_lag{consumergroup="billing"}) > 300
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.consumergroup }} is {{ $value }} records behind on {{ $labels.topic }}"}
