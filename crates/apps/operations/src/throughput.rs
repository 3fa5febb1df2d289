//! Measures the rate of writes from the growth of the logs, because the Kafka protocol reports no rates.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use ottla_client::admin::OffsetSpec;
use ottla_client::{Admin, IsolationLevel, Result, TopicPartition};

use crate::{DETAIL_TIMEOUT, Listing, topics};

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
    values: BTreeMap<TopicPartition, u64>,
}

impl Reading {
    /// Reads the high watermarks, and also the log sizes if `with_sizes` is set. Sizes require DESCRIBE on the cluster.
    ///
    /// # Errors
    /// Fails if no broker returns the metadata.
    pub async fn take(admin: &Admin, with_sizes: bool) -> Result<Self> {
        let mut metadata = admin.metadata().await?;
        metadata.topics.retain(|topic| !topic.is_internal);
        let online = metadata.partitions().filter(|(_, it)| it.leader.is_some());
        let (specs, at) = (Vec::from_iter(online.map(|(name, _)| (name, OffsetSpec::Latest))), Instant::now());
        let ends = admin.limited_to(DETAIL_TIMEOUT).list_offsets(specs, IsolationLevel::ReadUncommitted).await;
        let error = ends.values().find_map(|end| end.as_ref().err());
        let warnings = Vec::from_iter(error.map(|error| format!("the rates omit some partitions: {error}")));
        let values = ends.into_iter().filter_map(|(name, end)| Some((name, end.ok()??.get().try_into().ok()?)));
        let mut reading = Self { offsets: Counters { at, values: values.collect() }, sizes: None, warnings };
        if with_sizes {
            let (at, Listing { mut items, warnings }) = (Instant::now(), topics::sizes(admin).await);
            let is_known = !items.is_empty() || warnings.is_empty();
            items.retain(|(name, _)| reading.offsets.values.contains_key(name));
            reading.sizes = is_known.then(|| Counters { at, values: items.into_iter().collect() });
            reading.warnings.extend(warnings);
        }
        Ok(reading)
    }

    /// Returns the records per second of each topic that has grown. Transaction markers count as records.
    #[must_use]
    pub fn record_rates(&self, earlier: &Self) -> BTreeMap<Arc<str>, f64> {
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
    fn rates(&self, earlier: &Self) -> BTreeMap<Arc<str>, f64> {
        let (mut rates, seconds) = (BTreeMap::new(), (self.at - earlier.at).as_secs_f64());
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
    fn partitions_that_appear_or_shrink_do_not_distort_the_rate() {
        let start = Instant::now();
        let counters = |seconds, values: &[u64]| Counters {
            at: start + Duration::from_secs(seconds),
            values: (0..).zip(values).map(|(index, value)| (TopicPartition::new("t", index), *value)).collect(),
        };
        assert_eq!(counters(2, &[30, 4, 0, 9000]).rates(&counters(0, &[10, 0, 500])), [("t".into(), 12.0)].into());
    }
}
