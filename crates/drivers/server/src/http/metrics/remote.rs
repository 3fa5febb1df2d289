//! The metrics of tiered storage and backups.

use std::time::Duration;

use ottla_engine::node::{RemoteCounters, RemoteStatus, TieredPartition};
use ottla_extension::problem::NodeProblem;

use super::definition::{Metric, counter, gauge};
use super::page::{Page, Sample};
use super::scrape::Scrape;

const PARTITION: &[&str] = &["topic", "partition"];

pub(super) const METRICS: &[Metric] = &[
    gauge("ottla_remote_storage_failing", "1 if the node's check of the object store fails, otherwise 0", |s, out| {
        out.value(s.count(|it| matches!(it, NodeProblem::RemoteStorageFailing(_))))
    }),
    gauge(
        "ottla_remote_partitions_failing",
        "Uploads, reads and deletions of remote segments that keep failing, at most one of each per partition",
        |s, out| out.value(s.count(|it| matches!(it, NodeProblem::Tiering(_)))),
    ),
    counter("ottla_remote_jobs_total", "Jobs on remote storage that have ended", |s, out| {
        each_operation(s, out, |it| it.jobs)
    })
    .labels(&["operation"])
    .jmx("kafka.server:type=BrokerTopicMetrics,name=RemoteCopyRequestsPerSec"),
    counter("ottla_remote_errors_total", "Jobs on remote storage that have failed", |s, out| {
        each_operation(s, out, |it| it.errors)
    })
    .labels(&["operation"])
    .jmx("kafka.server:type=BrokerTopicMetrics,name=RemoteCopyErrorsPerSec"),
    counter("ottla_remote_uploaded_bytes_total", "Size of the segments that this node has uploaded", |s, out| {
        out.value(s.remote.uploads.bytes)
    })
    .jmx("kafka.server:type=BrokerTopicMetrics,name=RemoteCopyBytesPerSec"),
    counter("ottla_remote_read_bytes_total", "Size of the batches that were read from remote segments", |s, out| {
        out.value(s.remote.reads.bytes)
    })
    .jmx("kafka.server:type=BrokerTopicMetrics,name=RemoteFetchBytesPerSec"),
    gauge("ottla_remote_cache_bytes", "Size of the downloads that are cached or in flight", |s, out| {
        out.value(s.node.driver.remote_cache_bytes())
    }),
    gauge("ottla_remote_size_bytes", "Size of the remote segments of a partition that this node leads", |s, out| {
        each_partition(s, out, |it| it.size_bytes)
    })
    .labels(PARTITION)
    .jmx("kafka.server:type=BrokerTopicMetrics,name=RemoteLogSizeBytes"),
    gauge("ottla_remote_segments", "Number of those segments", |s, out| each_partition(s, out, |it| it.segments))
        .labels(PARTITION)
        .jmx("kafka.server:type=BrokerTopicMetrics,name=RemoteLogMetadataCount"),
    gauge("ottla_remote_upload_lag_bytes", "Size of the closed segments that are due to be uploaded", |s, out| {
        each_partition(s, out, |it| it.lag_bytes)
    })
    .labels(PARTITION)
    .jmx("kafka.server:type=BrokerTopicMetrics,name=RemoteCopyLagBytes"),
    gauge("ottla_remote_upload_lag_segments", "Number of those segments", |s, out| {
        each_partition(s, out, |it| it.lag_segments)
    })
    .labels(PARTITION)
    .jmx("kafka.server:type=BrokerTopicMetrics,name=RemoteCopyLagSegments"),
    gauge("ottla_remote_delete_lag_segments", "Remote segments that are due to be deleted", |s, out| {
        each_partition(s, out, |it| it.expired_segments)
    })
    .labels(PARTITION)
    .jmx("kafka.server:type=BrokerTopicMetrics,name=RemoteDeleteLagSegments"),
    gauge(
        "ottla_backup_lag_seconds",
        "How many seconds of the cluster's writes a restore may lose; absent if there are no backups",
        |s, out| {
            if let Some(backup) = &s.remote.backup {
                let age = Duration::from_micros(s.node.driver.now().mono.since_us(backup.measured_at));
                out.value(Duration::from_millis(backup.lag_ms.try_into().unwrap_or(0)) + age);
            }
        },
    ),
    gauge(
        "ottla_backup_overdue",
        "1 if that exceeds ottla.backup.interval.ms or the backup fails, otherwise 0",
        |s, out| out.value(s.count(|it| matches!(it, NodeProblem::BackupOverdue(_)))),
    ),
    gauge(
        "ottla_backup_deleted_topic_incomplete",
        "1 if the last records of a deleted topic cannot be uploaded, otherwise 0",
        |s, out| out.value(s.count(|it| matches!(it, NodeProblem::DeletedTopicIncomplete(_)))),
    ),
];

fn each_operation(scrape: &Scrape, out: &mut Page, value: fn(RemoteCounters) -> u64) {
    let RemoteStatus { uploads, reads, deletions, restarts, backups, .. } = scrape.remote;
    let all = [("upload", uploads), ("read", reads), ("delete", deletions), ("restart", restarts), ("backup", backups)];
    all.into_iter().for_each(|(operation, counters)| out.labeled(&[&operation], value(counters)));
}

fn each_partition<V: Into<Sample>>(scrape: &Scrape, out: &mut Page, value: fn(&TieredPartition) -> V) {
    for partition in &scrape.remote.partitions {
        out.labeled(&[&partition.name.topic, &partition.name.partition.get()], value(partition));
    }
}
