//! The metrics of the records that this node writes and serves.

use super::definition::{Metric, counter, histogram};

pub(super) const METRICS: &[Metric] = &[
    counter(
        "ottla_client_records_in_total",
        "Records that this node appended as a leader, including those of internal topics",
        |s, out| out.value(s.node.counters.traffic.total().records_in),
    )
    .jmx("kafka.server:type=BrokerTopicMetrics,name=MessagesInPerSec"),
    counter(
        "ottla_client_bytes_in_total",
        "Bytes of record batches that this node appended as a leader, including those of internal topics",
        |s, out| out.value(s.node.counters.traffic.total().bytes_in),
    )
    .jmx("kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec"),
    counter(
        "ottla_bytes_fetched_total",
        "Bytes of record batches returned to consumers in Fetch responses",
        |s, out| out.value(s.node.counters.traffic.total().bytes_out),
    )
    .jmx("kafka.server:type=BrokerTopicMetrics,name=BytesOutPerSec"),
    counter(
        "ottla_replication_bytes_in_total",
        "Bytes of record batches that this node appended as a follower",
        |s, out| out.value(s.node.counters.traffic.total().replication_bytes_in),
    )
    .jmx("kafka.server:type=BrokerTopicMetrics,name=ReplicationBytesInPerSec"),
    counter("ottla_replication_bytes_out_total", "Bytes of record batches returned to followers", |s, out| {
        out.value(s.node.net.request_stats().replication_bytes_out())
    })
    .jmx("kafka.server:type=BrokerTopicMetrics,name=ReplicationBytesOutPerSec"),
    counter(
        "ottla_records_appended_total",
        "Records appended to partition logs on this node, as a leader or a follower",
        |s, out| {
            let total = s.node.counters.traffic.total();
            out.value(total.records_in + total.replication_records_in);
        },
    ),
    counter(
        "ottla_bytes_appended_total",
        "Bytes of record batches appended to partition logs on this node, as a leader or a follower",
        |s, out| {
            let total = s.node.counters.traffic.total();
            out.value(total.bytes_in + total.replication_bytes_in);
        },
    ),
    histogram(
        "ottla_produce_ack_seconds",
        "Time from the arrival of a Produce request to its acknowledgement, observed once per batch",
        |s, out| out.value(&s.node.counters.ack_time),
    ),
    counter("ottla_batches_failed_total", "Produced batches that this node rejected with an error", |s, out| {
        out.value(&s.node.counters.batches_failed)
    })
    .jmx("kafka.server:type=BrokerTopicMetrics,name=FailedProduceRequestsPerSec"),
    counter(
        "ottla_batches_duplicate_total",
        "Batches retried by idempotent producers that were acknowledged without being appended again",
        |s, out| out.value(&s.node.counters.batches_duplicate),
    ),
];
