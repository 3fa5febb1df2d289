//! Finds the transaction markers and aborted records that follow the groups' committed offsets.
//!
//! Markers and aborted records occupy offsets, but no application receives them. A group that has consumed every record
//! can therefore stay below the high watermark indefinitely.

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::fetch::IsolationLevel;

use super::scan::{self, Scan, ScanQuery};
use crate::group::{GroupLag, current_partitions};
use crate::partition::{PartitionLag, Position};
use crate::query::Queries;

/// With [`ScanPolicy::Lazy`], a position that is at most this many offsets below the last stable offset is scanned at
/// once.
const MAX_IMMEDIATE_DISTANCE: u64 = 16;

/// When to look for markers and aborted records at a group's position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ScanPolicy {
    /// At once. For a caller that may measure only once.
    Eager,
    /// Far from the end of the log, only if a group still has that position at the next measurement, so that busy
    /// groups cause few fetches.
    Lazy,
}

/// One scan for each group position that was below the high watermark when it was last measured.
#[derive(Debug)]
pub(crate) struct Markers {
    policy: ScanPolicy,
    scans: OrdMap<Position, Scan>,
}

impl Markers {
    pub(crate) const fn new(policy: ScanPolicy) -> Self {
        Self { policy, scans: OrdMap::new() }
    }

    /// Evicts the scans that none of these groups needs.
    pub(crate) fn retain(&mut self, groups: &mut [GroupLag]) {
        let needed: OrdSet<_> = current_partitions(groups).filter_map(|lag| position(lag)).collect();
        self.scans.retain(|position, _| needed.contains(position));
    }

    /// Returns the scan from a group's position.
    pub(super) fn scan_of(&self, lag: &PartitionLag) -> Option<&Scan> {
        self.scans.get(&position(lag)?)
    }

    /// Continues the groups' scans that have found no records yet, starting with those closest to the end of their log.
    pub(crate) fn queries(&mut self, groups: &mut [GroupLag]) -> Queries<ScanQuery> {
        let earlier: OrdMap<_, _> =
            current_partitions(groups).filter_map(|lag| self.scans.remove_entry(&position(lag)?)).collect();
        let mut due = OrdMap::new();
        for lag in current_partitions(groups) {
            let (Some(position), Some(bounds), Some(leader)) = (position(lag), lag.bounds, lag.leader.node) else {
                continue;
            };
            if position.offset >= bounds.last_stable_offset {
                continue;
            }

            // If an earlier scan got past the current last stable offset, the log was truncated since. Start again.
            let known = earlier.get(&position).filter(|scan| scan.offset <= bounds.last_stable_offset);
            let scan = known.copied().unwrap_or(Scan::new(position.offset));
            let distance = bounds.last_stable_offset.distance_from(scan.offset);
            let is_due = self.policy == ScanPolicy::Eager || known.is_some() || distance <= MAX_IMMEDIATE_DISTANCE;
            if is_due && !scan.has_found_records && distance > 0 {
                due.insert((distance, position.clone()), (leader, position.clone(), scan));
            }

            self.scans.insert(position, scan);
        }

        scan::queries(due.into_values(), IsolationLevel::ReadCommitted)
    }

    /// Keeps the results of [`Self::queries`], and scans the positions inside an open transaction's range. Only
    /// `read_uncommitted` groups get there.
    pub(crate) fn unstable_queries(
        &mut self,
        stable: Queries<ScanQuery>,
        groups: &mut [GroupLag],
    ) -> Queries<ScanQuery> {
        self.scans.extend(scan::results(stable));

        let due = current_partitions(groups).filter_map(|lag| {
            let position = position(lag)?;
            let bounds = lag.bounds?;
            let leader = lag.leader.node?;
            let is_unstable = bounds.last_stable_offset < position.offset && position.offset < bounds.high_watermark;
            let is_near = || bounds.high_watermark.distance_from(position.offset) <= MAX_IMMEDIATE_DISTANCE;
            (is_unstable && (self.policy == ScanPolicy::Eager || is_near())).then_some((position, leader))
        });

        let scans = OrdMap::from_iter(due).into_iter().map(|(it, leader)| (leader, it.clone(), Scan::new(it.offset)));
        scan::queries(scans, IsolationLevel::ReadUncommitted)
    }

    /// Sets the next offset of each partition.
    pub(crate) fn apply(&mut self, unstable: Queries<ScanQuery>, groups: &mut [GroupLag]) {
        // Keep only the offsets, because the records that these scans have found may still be aborted.
        self.scans.extend(scan::results(unstable).map(|(position, scan)| (position, Scan::new(scan.offset))));
        for lag in current_partitions(groups) {
            lag.next_offset = position(lag).map(|it| self.scans.get(&it).map_or(it.offset, |scan| scan.offset));
        }
    }
}

/// Returns where the group resumes, if that is known.
fn position(lag: &PartitionLag) -> Option<Position> {
    Some(lag.position(lag.committed?.max(lag.bounds?.log_start_offset)))
}
