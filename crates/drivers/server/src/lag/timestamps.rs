//! Computes time lag: the age of the next batch that a group will consume.
//!
//! Timestamps are cached while a group stays at the same offset. If a timestamp cannot be fetched within the byte and
//! time limits of a [`scan`], the time lag is reported as unknown.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use ottla_engine::group::lag::{GroupLag, PartitionLag, Scan};
use ottla_protocol::ids::Timestamp;

use super::READ_UNCOMMITTED;
use super::brokers::Brokers;
use super::metadata::Metadata;
use super::scan::{self, Position};

/// The timestamps of the batches at the groups' positions.
#[derive(Debug, Default)]
pub(super) struct Timestamps {
    /// `None` if the fetch returned no timestamp. Such positions are retried after the next measurement.
    known: BTreeMap<Position, Option<Timestamp>>,
}

impl Timestamps {
    /// Evicts the entries of failed fetches, and the entries for positions that all groups have moved away from.
    pub(super) fn retain_needed(&mut self, groups: &[GroupLag]) {
        let needed: BTreeSet<_> = partitions(groups).filter_map(PartitionLag::next_record).collect();
        self.known.retain(|position, timestamp| timestamp.is_some() && needed.contains(position));
    }

    /// Fetches the timestamps that these groups lack, starting with the largest lags.
    pub(super) async fn fetch_missing(&mut self, groups: &[GroupLag], metadata: &Metadata, brokers: &mut Brokers) {
        let mut missing: Vec<_> =
            partitions(groups).filter_map(|lag| Some((lag.records, lag.next_record()?))).collect();
        missing.retain(|(_, position)| !self.known.contains_key(position));
        missing.sort_unstable_by_key(|entry| Reverse(*entry));
        missing.dedup_by_key(|(_, position)| *position);
        // Fetch with `read_uncommitted`, because the next record may belong to an open transaction.
        let scans = missing.into_iter().map(|(_, position)| Scan::new(position)).collect();
        let scans = scan::run(scans, READ_UNCOMMITTED, metadata, brokers).await;
        self.known.extend(scans.into_iter().map(|scan| (scan.position, scan.timestamp)));
    }

    /// Sets the time lag of each partition whose timestamp is known.
    pub(super) fn fill(&self, groups: &mut [GroupLag], now: Timestamp) {
        for lag in groups.iter_mut().flat_map(|group| &mut group.partitions) {
            if let Some(Some(timestamp)) = lag.next_record().and_then(|position| self.known.get(&position)) {
                // Producers set timestamps and their clocks may be ahead, so the age is clamped to 0.
                lag.age_ms = Some(now.get().saturating_sub(timestamp.get()).max(0));
            }
        }
    }
}

fn partitions(groups: &[GroupLag]) -> impl Iterator<Item = &PartitionLag> {
    groups.iter().flat_map(|group| &group.partitions)
}
