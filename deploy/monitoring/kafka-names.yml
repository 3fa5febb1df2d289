# Generated from the code by `cargo xtask docs`. Do not edit.
#
# Records Ottla's metrics under the names that the JMX exporter and kafka_exporter use, so that alerts and dashboards
# for Apache Kafka keep working. See `ottla docs reference/monitoring`.
groups:
  - name: ottla-as-jmx-exporter
    rules:
      - record: kafka_controller_controllerstats_uncleanleaderelections_total
        expr: ottla_unclean_leader_elections_total
      - record: kafka_controller_kafkacontroller_activebrokercount
        expr: ottla_brokers_active
      - record: kafka_controller_kafkacontroller_activecontrollercount
        expr: ottla_controller_active
      - record: kafka_controller_kafkacontroller_fencedbrokercount
        expr: ottla_brokers_fenced
      - record: kafka_controller_kafkacontroller_globalpartitioncount
        expr: ottla_cluster_partitions
      - record: kafka_controller_kafkacontroller_globaltopiccount
        expr: ottla_cluster_topics
      - record: kafka_controller_kafkacontroller_offlinepartitionscount
        expr: ottla_partitions_leaderless
      - record: kafka_controller_kafkacontroller_preferredreplicaimbalancecount
        expr: ottla_partitions_leader_not_preferred
      - record: kafka_coordinator_group_groupmetadatamanager_numgroups
        expr: ottla_groups
      - record: kafka_log_log_logendoffset
        expr: ottla_partition_log_end_offset
      - record: kafka_log_log_logstartoffset
        expr: ottla_partition_log_start_offset
      - record: kafka_log_log_size
        expr: ottla_partition_size_bytes
      - record: kafka_log_logmanager_logdirectoryoffline
        expr: 1 - label_replace(ottla_log_dir_online, "logDirectory", "$1", "path", "(.*)")
      - record: kafka_network_requestmetrics_errors_total
        expr: label_replace(ottla_request_errors_total, "request", "$1", "api", "(.*)")
      - record: kafka_network_requestmetrics_requests_total
        expr: label_replace(ottla_request_duration_seconds_count, "request", "$1", "api", "(.*)")
      - record: kafka_network_socketserver_memorypoolused
        expr: ottla_request_memory_bytes
      - record: kafka_server_brokermetadatametrics_last_applied_record_offset
        expr: ottla_metadata_applied_offset
      - record: kafka_server_brokertopicmetrics_bytesin_total
        expr: ottla_client_bytes_in_total or ottla_topic_bytes_in_total
      - record: kafka_server_brokertopicmetrics_bytesout_total
        expr: ottla_bytes_fetched_total or ottla_topic_bytes_out_total
      - record: kafka_server_brokertopicmetrics_failedproducerequests_total
        expr: ottla_batches_failed_total
      - record: kafka_server_brokertopicmetrics_messagesin_total
        expr: ottla_client_records_in_total or ottla_topic_records_in_total
      - record: kafka_server_brokertopicmetrics_remotecopybytes_total
        expr: ottla_remote_uploaded_bytes_total
      - record: kafka_server_brokertopicmetrics_remotefetchbytes_total
        expr: ottla_remote_read_bytes_total
      - record: kafka_server_brokertopicmetrics_replicationbytesin_total
        expr: ottla_replication_bytes_in_total
      - record: kafka_server_brokertopicmetrics_replicationbytesout_total
        expr: ottla_replication_bytes_out_total
      - record: kafka_server_kafkaserver_brokerstate
        expr: 3 * ottla_ready
      - record: kafka_server_raftmetrics_current_epoch
        expr: ottla_quorum_epoch
      - record: kafka_server_raftmetrics_current_leader
        expr: ottla_quorum_leader_id
      - record: kafka_server_raftmetrics_high_watermark
        expr: ottla_quorum_high_watermark
      - record: kafka_server_raftmetrics_log_end_offset
        expr: ottla_quorum_log_end_offset
      - record: kafka_server_replicafetchermanager_maxlag
        expr: label_replace(ottla_follower_lag_max_records, "clientId", "Replica", "", "")
      - record: kafka_server_replicamanager_atminisrpartitioncount
        expr: ottla_partitions_at_min_isr
      - record: kafka_server_replicamanager_isrexpands_total
        expr: ottla_isr_expansions_total
      - record: kafka_server_replicamanager_isrshrinks_total
        expr: ottla_isr_shrinks_total
      - record: kafka_server_replicamanager_leadercount
        expr: ottla_partitions_led
      - record: kafka_server_replicamanager_offlinereplicacount
        expr: ottla_replicas_offline
      - record: kafka_server_replicamanager_partitioncount
        expr: ottla_partitions
      - record: kafka_server_replicamanager_reassigningpartitions
        expr: ottla_partitions_reassigning
      - record: kafka_server_replicamanager_underminisrpartitioncount
        expr: ottla_partitions_under_min_isr
      - record: kafka_server_replicamanager_underreplicatedpartitions
        expr: ottla_partitions_under_replicated
  # Remove this group if kafka_exporter itself keeps running.
  - name: ottla-as-kafka-exporter
    rules:
      - record: kafka_brokers
        expr: max by (job) (ottla_brokers_active)
      - record: kafka_consumergroup_current_offset
        expr: max by (job, consumergroup, topic, partition) (label_replace(ottla_group_committed_offset, "consumergroup", "$1", "group", "(.*)"))
      - record: kafka_consumergroup_lag
        expr: max by (job, consumergroup, topic, partition) (label_replace(ottla_group_lag_records, "consumergroup", "$1", "group", "(.*)"))
      - record: kafka_consumergroup_lag_sum
        expr: sum by (job, consumergroup, topic) (kafka_consumergroup_lag)
      - record: kafka_consumergroup_members
        expr: max by (job, consumergroup) (label_replace(ottla_group_members, "consumergroup", "$1", "group", "(.*)"))
      - record: kafka_topic_partition_current_offset
        expr: max by (job, topic, partition) (ottla_partition_high_watermark)
      - record: kafka_topic_partition_oldest_offset
        expr: max by (job, topic, partition) (ottla_partition_log_start_offset)
      - record: kafka_topic_partitions
        expr: count by (job, topic) (kafka_topic_partition_current_offset)
