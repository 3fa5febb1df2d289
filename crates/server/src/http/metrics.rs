//! The node's Prometheus metrics.

mod security;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_engine::group::lag::{GroupLag, PartitionLag};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::text::encode;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::{Registry, Unit};

use self::security::SecurityCollector;
use super::exposition::{Format, to_prometheus_text};
use crate::descriptors::Descriptors;
use crate::driver::Driver;
use crate::lag::LagMonitor;
use crate::net::Net;
use crate::observe::{Counters, DROPPED_LOG_LINES};
use crate::registry::Registry as SchemaRegistry;
use crate::security::Security;

/// The registry of all of a node's metrics.
#[derive(Debug)]
pub struct Metrics {
    registry: Registry,
}

impl Metrics {
    /// Registers the metrics of one node.
    #[must_use]
    pub fn new(
        counters: Arc<Counters>,
        net: Arc<Net>,
        driver: Arc<Driver>,
        descriptors: Arc<Descriptors>,
        lag: Arc<LagMonitor>,
        schemas: Arc<SchemaRegistry>,
        security: Arc<Security>,
    ) -> Self {
        let mut registry = Registry::with_prefix("ottla");
        registry.register(
            "log_lines_dropped",
            "Process log lines dropped because standard error was blocked or closed",
            DROPPED_LOG_LINES.clone(),
        );
        registry.register_with_unit(
            "produce_ack",
            "Time from the arrival of a Produce request to its acknowledgement, observed once per batch",
            Unit::Seconds,
            counters.ack_seconds.clone(),
        );
        registry.register_collector(Box::new(NodeCollector { counters, net, driver, descriptors, lag, schemas }));
        registry.register_collector(Box::new(SecurityCollector(security)));
        Self { registry }
    }

    /// Renders all metrics in `format`.
    ///
    /// # Errors
    /// Does not fail in practice, because writing to a string cannot fail.
    pub fn to_text(&self, format: Format) -> Result<String, fmt::Error> {
        let mut text = String::new();
        encode(&mut text, &self.registry)?;
        Ok(match format {
            Format::OpenMetrics => text,
            Format::Prometheus => to_prometheus_text(&text),
        })
    }
}

/// Collects the node's metrics at scrape time.
#[derive(Debug)]
struct NodeCollector {
    counters: Arc<Counters>,
    net: Arc<Net>,
    driver: Arc<Driver>,
    descriptors: Arc<Descriptors>,
    lag: Arc<LagMonitor>,
    schemas: Arc<SchemaRegistry>,
}

impl Collector for NodeCollector {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut out = MetricWriter { encoder };
        self.events(&mut out)?;
        self.network(&mut out)?;
        self.descriptors(&mut out)?;
        self.node(&mut out)?;
        self.replication(&mut out)?;
        self.cluster(&mut out)?;
        self.transactions(&mut out)?;
        self.schema_registry(&mut out)?;
        self.groups(&mut out)
    }
}

impl NodeCollector {
    fn events(&self, out: &mut MetricWriter<'_>) -> fmt::Result {
        let f = &self.counters;
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        out.counter("records_appended", "Records appended to partition logs on this node", read(&f.records_appended))?;
        out.counter(
            "bytes_appended",
            "Bytes of record batches appended to partition logs on this node",
            read(&f.bytes_appended),
        )?;
        out.counter(
            "bytes_fetched",
            "Bytes of record batches returned to consumers in Fetch responses",
            read(&f.bytes_fetched),
        )?;
        out.counter(
            "batches_failed",
            "Produced batches that this node rejected with an error",
            read(&f.batches_failed),
        )?;
        out.counter(
            "batches_duplicate",
            "Batches retried by idempotent producers that were acknowledged without being appended again",
            read(&f.batches_duplicate),
        )?;
        out.counter(
            "segments_rolled",
            "Log segments rolled, not counting the first segment of each log",
            read(&f.segments_rolled),
        )?;
        out.counter("segments_removed", "Log segments deleted by retention", read(&f.segments_removed))?;
        out.counter("compactions", "Log compaction rounds that rewrote segments", read(&f.compactions))?;
        out.counter("bytes_compacted", "Bytes of record batches removed by log compaction", read(&f.bytes_compacted))?;
        out.counter(
            "logs_uncleanable",
            "Logs in which compaction found corrupt data; such a log is not compacted again until the node restarts",
            read(&f.logs_uncleanable),
        )?;
        out.counter("flushes", "Completed log flushes, counted once per log", read(&f.flushes))?;
        out.counter(
            "partitions_online",
            "Times a partition replica on this node came online",
            read(&f.partitions_online),
        )?;
        out.counter(
            "partitions_offline",
            "Times a partition replica on this node went offline",
            read(&f.partitions_offline),
        )?;
        let missing = read(&f.controllers_missing);
        out.gauge(
            "controller_missing",
            "1 if this node has not seen an active controller for some time, otherwise 0",
            missing,
        )?;
        out.gauge(
            "log_dirs_full",
            "Log directories on this node without enough free space to accept writes",
            read(&f.log_dirs_full),
        )?;
        out.counter("events", "Events emitted by this node, at all levels", read(&f.events))?;
        out.counter(
            "alarms",
            "Events that need an operator's attention; each is also logged as a warning",
            read(&f.alarms),
        )
    }

    fn network(&self, out: &mut MetricWriter<'_>) -> fmt::Result {
        let net = self.net.stats();
        out.counter("requests", "Kafka protocol requests received on all listeners", net.requests)?;
        out.counter(
            "connections_accepted",
            "Connections accepted on broker and controller listeners",
            net.connections_accepted,
        )?;
        out.counter(
            "connections_rejected",
            "Connections that the node closed because of an invalid request, a client \
             stalling under memory pressure, or max.connections.per.ip",
            net.connections_rejected,
        )?;
        out.counter("requests_throttled", "Requests whose client was delayed by a quota", net.throttled_requests)?;
        out.counter_seconds(
            "throttle_time",
            "Total delay that quotas imposed on clients",
            net.throttle_time_ms as f64 / 1000.0,
        )?;
        out.counter(
            "connections_throttled",
            "Connections that exceeded a connection rate limit",
            net.throttled_connections,
        )?;
        out.gauge("connections", "Open connections on broker and controller listeners", net.connections as u64)?;
        out.gauge(
            "connections_max",
            "Connection count at which broker listeners stop accepting: max.connections, or \
             less if the open file limit requires it",
            net.connections_max.into(),
        )?;
        out.gauge("request_memory_bytes", "Memory used by in-flight requests and unsent responses", net.memory_bytes)?;
        out.gauge(
            "request_memory_max_bytes",
            "Maximum memory for in-flight requests and unsent responses; at this \
             limit the node delays reading further requests",
            net.memory_max_bytes,
        )?;
        out.gauge(
            "connections_waiting_for_memory",
            "Connections that are not being read because the request memory limit is reached",
            net.waiting_for_memory as u64,
        )
    }

    fn schema_registry(&self, out: &mut MetricWriter<'_>) -> fmt::Result {
        let stats = self.schemas.stats();
        out.gauge(
            "registry_subjects",
            "Subjects that this node's schema registry has loaded",
            stats.counts.subjects as u64,
        )?;
        out.gauge(
            "registry_schemas",
            "Schemas that this node's schema registry has loaded",
            stats.counts.schemas as u64,
        )?;
        out.counter("registry_requests", "Requests to the schema registry's REST API", stats.requests)?;
        out.counter(
            "registry_server_errors",
            "Schema registry requests that failed with status 500, usually because its topic is unavailable",
            stats.server_errors,
        )?;
        out.counter(
            "registry_write_conflicts",
            "Schema registry writes that were retried because another node wrote first",
            stats.write_conflicts,
        )?;
        out.counter(
            "schema_validation_failures",
            "Produced batches that broker-side schema validation rejected",
            stats.rejected_batches,
        )
    }

    fn descriptors(&self, out: &mut MetricWriter<'_>) -> fmt::Result {
        let (files, total) = (self.descriptors.file_stats(), self.descriptors.shares.total);
        out.gauge(
            "file_descriptors_max",
            "This node's share of the process's open file limit, as read at startup",
            total as u64,
        )?;
        out.counter(
            "file_descriptor_waits",
            "Disk operations that had to wait for a free file descriptor; raise the open file limit if this increases",
            self.descriptors.waits(),
        )?;
        out.gauge(
            "log_files_cached",
            "Segment and index files currently held open in the file cache",
            files.cached as u64,
        )?;
        out.gauge(
            "log_files_cached_max",
            "Maximum number of segment and index files held open in the file cache",
            files.limits.cached as u64,
        )?;
        out.counter(
            "log_files_evicted",
            "Segment and index files closed to free space in the file cache",
            files.evictions,
        )?;
        out.gauge(
            "log_files_retained",
            "Segment file handles held by unsent responses and journals",
            files.retained as u64,
        )?;
        out.gauge(
            "log_files_retained_max",
            "Maximum number of segment file handles that unsent responses and journals may hold",
            files.limits.retained as u64,
        )
    }

    fn node(&self, out: &mut MetricWriter<'_>) -> fmt::Result {
        let (jobs, flushing) = self.driver.backlog();
        let is_ready = self.driver.is_ready();
        out.gauge(
            "ready",
            "1 if the node has started and is neither fenced nor shutting down, otherwise 0",
            u64::from(is_ready),
        )?;
        out.gauge(
            "requests_in_flight",
            "Requests that the node is processing and has not yet responded to, including long-polling fetches",
            self.driver.in_flight_requests() as u64,
        )?;
        out.gauge("jobs_waiting", "Disk jobs queued behind earlier jobs for the same log", jobs as u64)?;
        out.gauge(
            "logs_flushing",
            "Flushes that are queued or running; all logs that share a log directory's journal count as one",
            flushing as u64,
        )?;
        out.counter(
            "core_steps",
            "Steps of the node's core state machine; each step processes a batch of inputs",
            self.driver.steps(),
        )
    }
}

impl NodeCollector {
    /// Under-replicated and under-min-ISR partitions are counted only by their leader.
    fn replication(&self, out: &mut MetricWriter<'_>) -> fmt::Result {
        let report = self.driver.replication();
        out.gauge("partitions", "Partitions with a replica on this node", report.partitions as u64)?;
        out.gauge("partitions_led", "Partitions for which this node is the leader", report.led as u64)?;
        out.gauge(
            "partitions_under_replicated",
            "Partitions led by this node with at least one replica outside the ISR",
            report.under_replicated as u64,
        )?;
        out.gauge(
            "partitions_under_min_isr",
            "Partitions led by this node whose ISR is smaller than min.insync.replicas, so acks=all writes are \
             rejected",
            report.under_min_isr as u64,
        )?;
        out.gauge(
            "replicas_withdrawn",
            "Replicas on this node withdrawn from their partition because the disk is full or the log is corrupt",
            report.withdrawn as u64,
        )?;
        out.gauge(
            "replicas_offline",
            "Replicas on this node that are offline because their log directory failed",
            report.offline as u64,
        )
    }

    /// As in Kafka, only the active controller counts leaderless partitions and fenced brokers. All other nodes
    /// export 0.
    fn cluster(&self, out: &mut MetricWriter<'_>) -> fmt::Result {
        let health = self.driver.cluster_health();
        out.gauge(
            "controller_active",
            "1 if this node is the active controller, otherwise 0",
            u64::from(health.is_some()),
        )?;
        let health = health.unwrap_or_default();
        let leaderless = health.leaderless_partitions as u64;
        out.gauge(
            "partitions_leaderless",
            "Partitions in the cluster without a leader; reported by the active controller, 0 on other nodes",
            leaderless,
        )?;
        out.gauge(
            "brokers_fenced",
            "Fenced brokers in the cluster; reported by the active controller, 0 on other nodes",
            health.fenced_brokers as u64,
        )
    }

    /// Only the coordinator counts a transaction, so cluster-wide sums count it once.
    fn transactions(&self, out: &mut MetricWriter<'_>) -> fmt::Result {
        let (report, now) = (self.driver.transactions(), self.driver.now().wall);
        out.gauge("transactional_ids", "Transactional ids that this node coordinates", report.ids as u64)?;
        out.gauge(
            "transactions_open",
            "Transactions that this node coordinates and that have begun but are not complete",
            report.open as u64,
        )?;
        // The start time may come from another node's clock and lie in the future, so a negative age is clamped to 0.
        let age_ms = report.oldest_started_at.map_or(0, |at| now.get().saturating_sub(at.get()).max(0));
        out.seconds(
            "transactions_open_max_age",
            "Age of the oldest open transaction that this node coordinates, or 0 if there is none",
            age_ms as f64 / 1000.0,
        )?;
        out.gauge(
            "last_stable_offset_lag_max_records",
            "Largest distance from the last stable offset to the high watermark among the partitions led by this node",
            report.max_last_stable_offset_lag,
        )?;
        let (f, read) = (&self.counters, |counter: &AtomicU64| counter.load(Ordering::Relaxed));
        out.counter(
            "transactions_committed",
            "Transactions that this node committed as their coordinator",
            read(&f.transactions_committed),
        )?;
        out.counter(
            "transactions_aborted",
            "Transactions that this node aborted as their coordinator, including after a timeout or a fencing",
            read(&f.transactions_aborted),
        )?;
        out.counter(
            "transactions_timed_out",
            "Transactions that exceeded their producer's transaction.timeout.ms",
            read(&f.transactions_timed_out),
        )?;
        out.counter(
            "producers_fenced",
            "Times a new producer aborted its predecessor's transaction, or a replaced producer got its first error",
            read(&f.producers_fenced),
        )
    }
}

/// The `group`, `topic` and `partition` labels.
type Labels = [(&'static str, String); 3];

impl NodeCollector {
    /// Only the coordinator exports a group, so cluster-wide sums count it once. Partitions with unknown lag have no
    /// sample.
    fn groups(&self, out: &mut MetricWriter<'_>) -> fmt::Result {
        let groups = self.driver.groups();
        out.gauge("groups", "Consumer groups that this node coordinates", groups.len() as u64)?;
        let members = groups.iter().map(|group| ([("group", group.id.to_string())], group.members as f64));
        out.family("group_members", "Members of a consumer group; reported by the group's coordinator", None, members)?;
        let memory = groups.iter().map(|group| ([("group", group.id.to_string())], group.held_bytes as f64));
        out.family("group_memory_bytes", "Coordinator memory used by the members of a consumer group", None, memory)?;
        // Skip the groups that have moved to another coordinator since they were measured.
        let measured = self.lag.coordinated();
        let measured = || measured.iter().filter(|lag| groups.binary_search_by(|it| it.id.cmp(&lag.group.id)).is_ok());
        let unknown = measured().map(|group| {
            let count = group.partitions.iter().filter(|lag| lag.records.is_none()).count();
            ([("group", group.group.id.to_string())], count as f64)
        });
        out.family(
            "group_lag_unknown_partitions",
            "Partitions of a consumer group whose lag is unknown; these have no ottla_group_lag_records sample",
            None,
            unknown,
        )?;
        let labels = |group: &GroupLag, lag: &PartitionLag| -> Labels {
            let (topic, partition) = (lag.partition.topic.to_string(), lag.partition.log.partition.get().to_string());
            [("group", group.group.id.to_string()), ("topic", topic), ("partition", partition)]
        };
        let lags = || measured().flat_map(|group| group.partitions.iter().map(move |lag| (group, lag)));
        let records = lags().filter_map(|(group, lag)| Some((labels(group, lag), lag.records? as f64)));
        out.family(
            "group_lag_records",
            "Consumer group lag on a partition, in records; reported by the group's coordinator",
            None,
            records,
        )?;
        let ages = lags().filter_map(|(group, lag)| Some((labels(group, lag), lag.age_ms? as f64 / 1000.0)));
        out.family(
            "group_lag",
            "Age of the next record that a consumer group will consume from a partition; reported \
             by the group's coordinator",
            Some(&Unit::Seconds),
            ages,
        )
    }
}

/// Escapes a label value for the text format. Clients choose group ids, and one malformed line would fail the whole
/// scrape.
fn escaped(value: &str) -> String {
    value.replace('\\', r"\\").replace('"', r#"\""#).replace('\n', r"\n")
}

struct MetricWriter<'a> {
    encoder: DescriptorEncoder<'a>,
}

impl MetricWriter<'_> {
    fn counter(&mut self, name: &str, help: &str, value: u64) -> fmt::Result {
        let metric = ConstCounter::new(value);
        let encoder = self.encoder.encode_descriptor(name, help, None, metric.metric_type())?;
        metric.encode(encoder)
    }

    /// Encodes a counter of a duration.
    fn counter_seconds(&mut self, name: &str, help: &str, value: f64) -> fmt::Result {
        let encoder = self.encoder.encode_descriptor(name, help, Some(&Unit::Seconds), MetricType::Counter)?;
        ConstCounter::new(value).encode(encoder)
    }

    /// Encodes a gauge with one sample per label set.
    fn family<const N: usize>(
        &mut self,
        name: &str,
        help: &str,
        unit: Option<&Unit>,
        values: impl Iterator<Item = ([(&'static str, String); N], f64)>,
    ) -> fmt::Result {
        let mut encoder = self.encoder.encode_descriptor(name, help, unit, MetricType::Gauge)?;
        for (labels, value) in values {
            let labels = labels.map(|(name, value)| (name, escaped(&value)));
            ConstGauge::new(value).encode(encoder.encode_family(&labels)?)?;
        }
        Ok(())
    }

    /// Encodes a gauge of a duration.
    fn seconds(&mut self, name: &str, help: &str, value: f64) -> fmt::Result {
        let encoder = self.encoder.encode_descriptor(name, help, Some(&Unit::Seconds), MetricType::Gauge)?;
        ConstGauge::new(value).encode(encoder)
    }

    fn gauge(&mut self, name: &str, help: &str, value: u64) -> fmt::Result {
        let metric = ConstGauge::new(i64::try_from(value).unwrap_or(i64::MAX));
        let encoder = self.encoder.encode_descriptor(name, help, None, metric.metric_type())?;
        metric.encode(encoder)
    }
}
