//! Extends a volume's growth until it is full, and lets each topic stop where its retention will level it off.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

use ottla_collections::Order as _;
use ottla_extension::volume::{Cleanup, Forecast, TopicGrowth, TopicSpace};
use ottla_protocol::ids::TopicId;
use ottla_storage_api::log::LogConfig;

use super::growth::{Growth, Sample, TopicTrend, Trend};

/// The number of topics that a report names.
const NAMED_TOPICS: usize = 3;
/// A topic is named only if it has at least one part in this many of the space in question.
const NAMED_SHARE: u64 = 100;

/// What limits the size of a topic.
#[derive(Debug, Clone)]
pub(super) struct TopicLimits {
    pub(super) name: Arc<str>,
    pub(super) log: Arc<LogConfig>,
    pub(super) cleanup: Cleanup,
    /// `log.retention.check.interval.ms`.
    pub(super) check_interval_ms: i64,
}

/// Returns a topic's limits, or `None` if it has been deleted.
pub(super) type FindLimits<'a> = &'a mut dyn FnMut(TopicId) -> Option<TopicLimits>;

/// A topic that grows at a constant rate until it has added `room_bytes`.
struct Projection {
    id: TopicId,
    limits: TopicLimits,
    bytes_per_second: u64,
    room_bytes: u64,
}

/// Returns the earliest time at which one of the volume's trends fills it.
pub(super) fn forecast(growth: &Growth, find_limits: FindLimits<'_>) -> Option<Forecast> {
    let forecasts = growth.trends().filter_map(|trend| extend(&trend, growth.last(), find_limits));
    forecasts.min_by_key(|forecast| forecast.full_in_seconds)
}

/// Returns the largest topics, largest first.
pub(super) fn largest_topics(sample: &Sample, find_limits: FindLimits<'_>) -> Vec<TopicSpace> {
    let mut sizes = HashMap::<TopicId, u64>::new();
    for (id, log) in &sample.logs {
        *sizes.entry(id.topic_id).or_default() += log.size_bytes;
    }

    let mut sizes = Vec::from_iter(sizes);
    sizes.retain(|(_, size_bytes)| *size_bytes > sample.total_bytes / NAMED_SHARE);
    sizes.order_by_key(|(id, size_bytes)| (Reverse(*size_bytes), *id));

    let topics = sizes.into_iter().filter_map(|(id, _)| Some(find_limits(id)?.space(id, sample)));
    topics.take(NAMED_TOPICS).collect()
}

fn extend(trend: &Trend, sample: &Sample, find_limits: FindLimits<'_>) -> Option<Forecast> {
    // Usually the volume would not fill even without retention, so no topic's configs have to be read.
    let rates = trend.topics.values().map(|topic| topic.net_bytes_per_second);
    let total_rate = rates.fold(trend.other_bytes_per_second, u64::saturating_add);
    if total_rate.saturating_mul(trend.horizon_seconds) <= sample.usable_bytes {
        return None;
    }

    let mut topics = Vec::new();
    for (&id, topic) in &trend.topics {
        let Some(limits) = find_limits(id) else { continue };
        let room_bytes = limits.peak_bytes(topic).saturating_sub(topic.size_bytes);
        topics.push(Projection { id, limits, bytes_per_second: topic.net_bytes_per_second, room_bytes });
    }

    let full_in_seconds = first_second(trend.horizon_seconds, |seconds| {
        let other_bytes = trend.other_bytes_per_second.saturating_mul(seconds);
        topics.iter().map(|topic| topic.added_bytes(seconds)).fold(other_bytes, u64::saturating_add)
            > sample.usable_bytes
    })?;

    topics.retain(|topic| topic.added_bytes(full_in_seconds) > sample.usable_bytes / NAMED_SHARE);
    topics.order_by_key(|topic| (Reverse(topic.added_bytes(full_in_seconds)), topic.id));
    let growing = topics.iter().take(NAMED_TOPICS).map(|topic| topic.growth(sample)).collect();
    Some(Forecast { full_in_seconds, growing, other_bytes_per_second: trend.other_bytes_per_second })
}

/// Returns the first second up to `horizon_seconds` from which `is_full` holds.
fn first_second(horizon_seconds: u64, is_full: impl Fn(u64) -> bool) -> Option<u64> {
    if !is_full(horizon_seconds) {
        return None;
    }

    let mut earliest = 0;
    let mut latest = horizon_seconds;
    while earliest < latest {
        let middle = earliest.midpoint(latest);
        if is_full(middle) {
            latest = middle;
        } else {
            earliest = middle + 1;
        }
    }
    Some(latest)
}

impl Projection {
    fn added_bytes(&self, seconds: u64) -> u64 {
        self.bytes_per_second.saturating_mul(seconds).min(self.room_bytes)
    }

    fn growth(&self, sample: &Sample) -> TopicGrowth {
        TopicGrowth { space: self.limits.space(self.id, sample), bytes_per_second: self.bytes_per_second }
    }
}

impl TopicLimits {
    /// Returns the largest size that the replicas that are written to will reach, or `u64::MAX` if there is none.
    fn peak_bytes(&self, trend: &TopicTrend) -> u64 {
        let written_in = |ms: i64| trend.written_bytes_per_second.saturating_mul(ms.unsigned_abs()) / 1000;
        let (retention_bytes, retention_ms) = self.local_retention();

        let mut kept_bytes = u64::MAX;
        if let Some(bytes) = retention_bytes {
            kept_bytes = kept_bytes.min(bytes.saturating_mul(trend.partitions));
        }
        if let Some(ms) = retention_ms {
            kept_bytes = kept_bytes.min(written_in(ms));
        }
        if self.log.cleanup_policy.compact {
            // By default, a log is compacted once half of it is new. If that frees nothing, this limit keeps rising.
            kept_bytes = kept_bytes.min(trend.size_bytes.saturating_mul(2));
        }

        // Records leave the disk in whole segments, and only some time after they are due.
        let segment_bytes = (u64::from(self.log.segment_bytes) * trend.partitions).min(written_in(self.log.segment_ms));
        kept_bytes.saturating_add(segment_bytes).saturating_add(written_in(self.deletion_delay_ms()))
    }

    /// Returns the size of a partition and the age beyond which its records are certain to leave the disk.
    fn local_retention(&self) -> (Option<u64>, Option<i64>) {
        match self.log.tiering {
            _ if self.cleanup == Cleanup::Held || !self.log.cleanup_policy.delete => (None, None),
            Some(tiering) if !tiering.is_copy_disabled => (tiering.local_retention_bytes, tiering.local_retention_ms),
            Some(_) | None => (self.log.retention_bytes, self.log.retention_ms),
        }
    }

    fn deletion_delay_ms(&self) -> i64 {
        self.check_interval_ms.saturating_add(self.log.file_delete_delay_ms)
    }

    fn space(&self, id: TopicId, sample: &Sample) -> TopicSpace {
        let logs = || sample.logs.iter().filter(|(log, _)| log.topic_id == id).map(|(_, log)| log);
        TopicSpace {
            topic: Arc::clone(&self.name),
            partitions: logs().count() as u64,
            size_bytes: logs().map(|log| log.size_bytes).sum(),
            records: logs().map(|log| log.records()).fold(0, u64::saturating_add),
            cleanup: self.cleanup,
            segment_bytes: self.log.segment_bytes.into(),
            deletion_delay_seconds: self.deletion_delay_ms().unsigned_abs().div_ceil(1000),
        }
    }
}
