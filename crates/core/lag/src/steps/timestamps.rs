//! Computes time lag: the age of the next batch that a group will consume.
//!
//! Timestamps are cached while a group stays at the same offset. If a timestamp cannot be fetched within the byte and
//! time limits of a [`scan`], the time lag is reported as unknown.

use alloc::vec::Vec;
use core::cmp::Reverse;

use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_protocol::fetch::IsolationLevel;
use ottla_protocol::ids::Timestamp;

use super::markers::Markers;
use super::scan::{self, Scan, ScanQuery};
use crate::group::{GroupLag, current_partitions};
use crate::partition::Position;
use crate::query::Queries;

/// The timestamps of the batches at the groups' positions.
#[derive(Debug, Default)]
pub(crate) struct Timestamps {
    /// `None` if the fetch returned no timestamp. Such positions are retried after the next measurement.
    known: OrdMap<Position, Option<Timestamp>>,
}

impl Timestamps {
    /// Adds the timestamps that the scans for markers have found, and evicts the entries of failed fetches.
    pub(crate) fn update(&mut self, groups: &mut [GroupLag], markers: &Markers) {
        for lag in current_partitions(groups) {
            if let Some(scan) = markers.scan_of(lag).filter(|scan| scan.has_found_records) {
                self.known.insert(lag.position(scan.offset), scan.timestamp);
            }
        }

        self.known.retain(|_, timestamp| timestamp.is_some());
    }

    /// Evicts the entries that none of these groups needs.
    pub(crate) fn retain(&mut self, groups: &mut [GroupLag]) {
        let needed: OrdSet<_> = current_partitions(groups).filter_map(|lag| lag.next_record()).collect();
        self.known.retain(|position, _| needed.contains(position));
    }

    /// Fetches the timestamps that these groups lack, starting with the largest lags.
    pub(crate) fn queries(&self, groups: &mut [GroupLag]) -> Queries<ScanQuery> {
        let mut missing: Vec<_> = current_partitions(groups)
            .filter_map(|lag| Some((Reverse(lag.records), lag.next_record()?, lag.leader.node?)))
            .filter(|(_, position, _)| !self.known.contains_key(position))
            .collect();
        missing.order();
        missing.dedup_by(|a, b| a.1 == b.1);

        let scans = missing.into_iter().map(|(_, it, leader)| (leader, it.clone(), Scan::new(it.offset)));
        // Fetch with `read_uncommitted`, because the next record may belong to an open transaction.
        scan::queries(scans, IsolationLevel::ReadUncommitted)
    }

    /// Sets the time lag of each partition whose timestamp is known.
    pub(crate) fn apply(&mut self, queries: Queries<ScanQuery>, groups: &mut [GroupLag], now: Timestamp) {
        self.known.extend(scan::results(queries).map(|(position, scan)| (position, scan.timestamp)));
        for lag in current_partitions(groups) {
            if let Some(Some(timestamp)) = lag.next_record().and_then(|position| self.known.get(&position)) {
                // Producers set timestamps and their clocks may be ahead, so the age is clamped to 0.
                lag.age_ms = Some(now.get().saturating_sub(timestamp.get()).try_into().unwrap_or(0));
            }
        }
    }
}
