//! The rates of writes and reads. Ottla's brokers report a [`history`]. The Kafka protocol reports no rates, so on
//! other clusters successive [`Reading`]s measure the writes from the growth of the logs.

use std::sync::Arc;
use std::time::Instant;

use futures_util::future::{join, join_all};
use ottla_client::admin::OffsetSpec;
use ottla_client::{Admin, ErrorCode, IsolationLevel, NodeId, Result, TopicPartition};
use ottla_collections::OrdMap;
use ottla_extension::report::TrafficRequest;
pub use ottla_extension::traffic::ThroughputSample;

use crate::topics::is_reserved;
use crate::{DETAIL_TIMEOUT, Listing, diagnostics, topics};

/// A broker whose history starts this much later than another's has restarted or joined in the meantime.
const LATE_START_MS: i64 = 60_000;

/// Returns up to an hour of the cluster's rates, including those of internal topics, oldest first. Returns `None` if a
/// broker cannot report them, or if the user lacks DESCRIBE on the cluster.
///
/// # Errors
/// Fails if no broker returns the metadata.
pub async fn history(admin: &Admin) -> Result<Option<Listing<ThroughputSample>>> {
    let read = async |id| (id, diagnostics::read(admin, id, &TrafficRequest).await);
    let reports = join_all(admin.describe_cluster().await?.brokers.into_iter().map(|broker| read(broker.id)));
    let (reports, fenced) = join(reports, admin.limited_to(DETAIL_TIMEOUT).list_fenced_brokers()).await;

    let mut histories = OrdMap::new();
    let mut missing = Vec::from_iter(fenced.iter().flatten().map(|it| it.id));
    for (broker, report) in reports {
        match report.map_err(|error| error.code()) {
            Ok(samples) => _ = histories.insert(broker, samples),
            Err(Some(ErrorCode::UnsupportedVersion | ErrorCode::ClusterAuthorizationFailed)) => return Ok(None),
            Err(_) => missing.push(broker),
        }
    }

    let mut history = add_up(&histories);
    history.warnings.extend(missing.iter().map(|id| format!("the rates omit broker {id}, which does not report them")));
    Ok(Some(history))
}

/// Adds the samples of the same time, up to the last time for which every broker has one.
fn add_up(histories: &OrdMap<NodeId, Vec<ThroughputSample>>) -> Listing<ThroughputSample> {
    let end_ms = histories.values().filter_map(|it| Some(it.last()?.time_ms)).min().unwrap_or(0);
    let mut totals = OrdMap::new();
    for sample in histories.values().flatten().filter(|it| it.time_ms <= end_ms) {
        totals.entry(sample.time_ms).and_modify(|total| add_rates(total, sample)).or_insert(*sample);
    }

    let start_ms = totals.keys().next().map_or(end_ms, |first| first.saturating_add(LATE_START_MS));
    let late = histories.iter().filter(|(_, samples)| samples.first().map_or(end_ms, |it| it.time_ms) > start_ms);
    let warnings = late.map(|(id, _)| format!("the rates omit broker {id} before it last started")).collect();
    Listing { items: totals.into_values().collect(), warnings }
}

fn add_rates(total: &mut ThroughputSample, other: &ThroughputSample) {
    let sum = |own: Option<f64>, other: Option<f64>| Some(own? + other?);
    total.records_per_second = sum(total.records_per_second, other.records_per_second);
    total.bytes_per_second = sum(total.bytes_per_second, other.bytes_per_second);
    total.fetched_bytes_per_second = sum(total.fetched_bytes_per_second, other.fetched_bytes_per_second);
}

/// A snapshot of the end offsets and sizes of all logs, excluding internal topics.
#[derive(Debug)]
pub struct Reading {
    offsets: Counters,
    /// `None` if no broker reported sizes.
    sizes: Option<Counters>,
    /// Why partitions are missing.
    pub warnings: Vec<String>,
}

#[derive(Debug)]
struct Counters {
    at: Instant,
    values: OrdMap<TopicPartition, u64>,
}

impl Reading {
    /// Reads the high watermarks, and also the log sizes if `with_sizes` is set. Sizes require DESCRIBE on the cluster.
    ///
    /// # Errors
    /// Fails if no broker returns the metadata.
    pub async fn take(admin: &Admin, with_sizes: bool) -> Result<Self> {
        let mut metadata = admin.metadata().await?;
        metadata.topics.retain(|topic| !is_reserved(topic));

        let online = metadata.partitions().filter(|(_, it)| it.leader.is_some());
        let specs = Vec::from_iter(online.map(|(name, _)| (name, OffsetSpec::Latest)));
        let at = Instant::now();
        let ends = admin.limited_to(DETAIL_TIMEOUT).list_offsets(specs, IsolationLevel::ReadUncommitted).await;
        let error = ends.values().find_map(|end| end.as_ref().err());
        let warnings = Vec::from_iter(error.map(|error| format!("the rates omit some partitions: {error}")));

        let values = ends.into_iter().filter_map(|(name, end)| Some((name, end.ok()??.get().try_into().ok()?)));
        let mut reading = Self { offsets: Counters { at, values: values.collect() }, sizes: None, warnings };
        if with_sizes {
            let at = Instant::now();
            let Listing { mut items, warnings } = topics::sizes(admin).await;
            let is_known = !items.is_empty() || warnings.is_empty();
            items.retain(|(name, _)| reading.offsets.values.contains_key(name));
            reading.sizes = is_known.then(|| Counters { at, values: items.into_iter().collect() });
            reading.warnings.extend(warnings);
        }

        Ok(reading)
    }

    /// Returns the records per second of each topic that has grown. Transaction markers count as records.
    #[must_use]
    pub fn record_rates(&self, earlier: &Self) -> OrdMap<Arc<str>, f64> {
        self.offsets.rates(&earlier.offsets)
    }

    /// Returns the growth of the logs in bytes per second, counting one replica per partition. The rate is too low if
    /// retention or compaction has shrunk a log between the readings.
    #[must_use]
    pub fn byte_rate(&self, earlier: &Self) -> Option<f64> {
        Some(self.sizes.as_ref()?.rates(earlier.sizes.as_ref()?).values().fold(0.0, |total, rate| total + rate))
    }
}

impl Counters {
    /// Returns each topic's growth per second, counting only partitions that appear in both readings. Otherwise, the
    /// whole log of a partition that comes back online would count as growth.
    fn rates(&self, earlier: &Self) -> OrdMap<Arc<str>, f64> {
        let mut rates = OrdMap::new();
        let seconds = (self.at - earlier.at).as_secs_f64();
        for (partition, value) in &self.values {
            if let Some(growth @ 1..) = earlier.values.get(partition).and_then(|before| value.checked_sub(*before)) {
                *rates.entry(Arc::clone(&partition.topic)).or_default() += growth as f64 / seconds;
            }
        }
        rates
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn histories_are_added_up_to_their_common_end_and_a_restart_is_named() {
        let history = |minutes: std::ops::Range<i64>| {
            let sample = ThroughputSample { records_per_second: Some(1.0), ..Default::default() };
            Vec::from_iter(minutes.map(|minute| ThroughputSample { time_ms: minute * 60_000, ..sample }))
        };
        let total = add_up(&[(NodeId::new(1), history(0..5)), (NodeId::new(2), history(2..4))].into());
        assert_eq!(Vec::from_iter(total.items.iter().filter_map(|it| it.records_per_second)), [1.0, 1.0, 2.0, 2.0]);
        assert_eq!(total.warnings, ["the rates omit broker 2 before it last started"]);
    }

    #[test]
    fn partitions_that_appear_or_shrink_do_not_distort_the_rate() {
        let start = Instant::now();
        let counters = |seconds, values: &[u64]| Counters {
            at: start + Duration::from_secs(seconds),
            values: (0..).zip(values).map(|(index, value)| (TopicPartition::new("t", index), *value)).collect(),
        };
        assert_eq!(counters(2, &[30, 4, 0, 9000]).rates(&counters(0, &[10, 0, 500])), [("t".into(), 12.0)].into());
    }
}
