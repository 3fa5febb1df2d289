//! The metrics of individual topics and partitions.

use ottla_engine::node::ReplicaReport;

use super::definition::{Metric, counter, gauge};
use super::page::{Page, Sample};
use super::scrape::{Scrape, TopicUsage};

pub(super) const METRICS: &[Metric] = &[
    counter("ottla_topic_records_in_total", "Records of a topic that this node appended as a leader", |s, out| {
        by_topic(s, out, |topic| topic.traffic.records_in)
    })
    .labels(&["topic"])
    .jmx("kafka.server:type=BrokerTopicMetrics,name=MessagesInPerSec,topic=*"),
    counter("ottla_topic_bytes_in_total", "Bytes of a topic that this node appended as a leader", |s, out| {
        by_topic(s, out, |topic| topic.traffic.bytes_in)
    })
    .labels(&["topic"])
    .jmx("kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec,topic=*"),
    counter("ottla_topic_bytes_out_total", "Bytes of a topic that this node returned to consumers", |s, out| {
        by_topic(s, out, |topic| topic.traffic.bytes_out)
    })
    .labels(&["topic"])
    .jmx("kafka.server:type=BrokerTopicMetrics,name=BytesOutPerSec,topic=*"),
    counter(
        "ottla_topic_replication_bytes_in_total",
        "Bytes of a topic that this node appended as a follower",
        |s, out| by_topic(s, out, |topic| topic.traffic.replication_bytes_in),
    )
    .labels(&["topic"]),
    gauge("ottla_topic_size_bytes", "Size of a topic's replicas on this node", |s, out| {
        by_topic(s, out, |topic| topic.size_bytes)
    })
    .labels(&["topic"]),
    gauge("ottla_partition_size_bytes", "Size of a replica's segments", |s, out| {
        by_partition(s, out, |replica| s.log_sizes.get(&replica.log).copied())
    })
    .labels(&["topic", "partition"])
    .jmx("kafka.log:type=Log,name=Size,topic=*,partition=*"),
    gauge("ottla_partition_log_start_offset", "First offset of a replica", |s, out| {
        by_partition(s, out, |replica| Some(replica.log_start_offset))
    })
    .labels(&["topic", "partition"])
    .jmx("kafka.log:type=Log,name=LogStartOffset,topic=*,partition=*"),
    gauge("ottla_partition_high_watermark", "Offset after a replica's last committed record", |s, out| {
        by_partition(s, out, |replica| Some(replica.high_watermark))
    })
    .labels(&["topic", "partition"]),
    gauge("ottla_partition_log_end_offset", "Offset after a replica's last record", |s, out| {
        by_partition(s, out, |replica| Some(replica.log_end_offset))
    })
    .labels(&["topic", "partition"])
    .jmx("kafka.log:type=Log,name=LogEndOffset,topic=*,partition=*"),
    gauge(
        "ottla_partition_follower_lag_records",
        "Committed records that a follower lacks, according to its leader's last response",
        |s, out| by_partition(s, out, |replica| replica.follower_lag),
    )
    .labels(&["topic", "partition"])
    .jmx("kafka.server:type=FetcherLagMetrics,name=ConsumerLag,clientId=*,topic=*,partition=*"),
];

fn by_topic(scrape: &Scrape, out: &mut Page, value: fn(&TopicUsage) -> u64) {
    for (topic, usage) in &scrape.topics {
        out.labeled(&[topic], value(usage));
    }
}

fn by_partition<V: Into<Sample>>(scrape: &Scrape, out: &mut Page, value: impl Fn(&ReplicaReport) -> Option<V>) {
    for replica in &scrape.replicas {
        if let Some(value) = value(replica) {
            out.labeled(&[&replica.name.topic, &replica.name.partition.get()], value);
        }
    }
}
