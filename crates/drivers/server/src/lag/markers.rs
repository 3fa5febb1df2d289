//! Finds the transaction markers and aborted records that follow the groups' committed offsets.
//!
//! Markers and aborted records occupy offsets, but no application receives them. A group that has consumed every record
//! can therefore stay below the high watermark indefinitely.

use std::collections::BTreeMap;

use ottla_engine::group::lag::{GroupDescription, PartitionStatus, Scan};
use ottla_protocol::ids::Offset;
use ottla_protocol::log::LogId;

use super::READ_COMMITTED;
use super::brokers::Brokers;
use super::metadata::Metadata;
use super::scan::{self, Position};

/// A position that is at most this many offsets below the last stable offset is scanned at once. A position further
/// behind is scanned only if a group still has that position at the next measurement, so that busy groups cause few
/// fetches.
const MAX_IMMEDIATE_DISTANCE: u64 = 16;

/// One scan for each group position that was below the last stable offset in the last measurement.
#[derive(Debug, Default)]
pub(super) struct Markers {
    scans: BTreeMap<Position, Scan>,
}

impl Markers {
    /// Continues the scans that have found no records yet, and evicts those that no group needs.
    pub(super) async fn update(
        &mut self,
        groups: &[GroupDescription],
        statuses: &BTreeMap<LogId, PartitionStatus>,
        metadata: &Metadata,
        brokers: &mut Brokers,
    ) {
        let due = self.select(groups, statuses);
        let scans = scan::run(due, READ_COMMITTED, metadata, brokers).await;
        self.scans.extend(scans.into_iter().map(|scan| (scan.position, scan)));
    }

    /// Returns the position's offset, advanced past the markers and aborted records that are known to follow it.
    pub(super) fn skip(&self, position: Position) -> Offset {
        self.scans.get(&position).map_or(position.1, |scan| scan.offset)
    }

    /// Returns the scans to continue, starting with those closest to the end of their log.
    fn select(&mut self, groups: &[GroupDescription], statuses: &BTreeMap<LogId, PartitionStatus>) -> Vec<Scan> {
        let (earlier, mut due) = (std::mem::take(&mut self.scans), BTreeMap::new());
        for (partition, committed) in groups.iter().flat_map(|group| &group.committed) {
            let Some(PartitionStatus::Online(bounds)) = statuses.get(&partition.log) else { continue };
            let position = (partition.log, bounds.log_start_offset.max(*committed));
            if position.1 >= bounds.last_stable_offset {
                continue;
            }
            // If an earlier scan got past the current last stable offset, the log was truncated since. Start again.
            let known = earlier.get(&position).filter(|scan| scan.offset <= bounds.last_stable_offset);
            let scan = known.copied().unwrap_or_else(|| Scan::new(position));
            let distance = bounds.last_stable_offset.distance_from(scan.offset);
            if !scan.has_found_records && distance > 0 && (known.is_some() || distance <= MAX_IMMEDIATE_DISTANCE) {
                due.insert((distance, position), scan);
            }
            self.scans.insert(position, scan);
        }
        due.into_values().collect()
    }
}

#[cfg(test)]
mod tests {
    use ottla_engine::group::lag::{LogBounds, TopicPartition};
    use ottla_protocol::ids::{PartitionId, TopicId};

    use super::*;

    #[test]
    fn an_offset_far_from_the_log_end_is_scanned_only_if_the_group_stays_at_that_offset() {
        let log = LogId { topic_id: TopicId::from_u128(7), partition: PartitionId::new(0) };
        let [log_start_offset, last_stable_offset, high_watermark] = [0, 100, 200].map(Offset::new);
        let bounds = LogBounds { log_start_offset, last_stable_offset, high_watermark };
        let (statuses, mut markers) = ([(log, PartitionStatus::Online(bounds))].into(), Markers::default());
        for (offset, is_due) in [(10, false), (20, false), (20, true), (99, true), (100, false), (100, false)] {
            let committed = [(TopicPartition { topic: "orders".into(), log }, Offset::new(offset))].into();
            let due = markers.select(&[GroupDescription { committed, ..Default::default() }], &statuses);
            assert_eq!(due, Vec::from_iter(is_due.then(|| Scan::new((log, Offset::new(offset))))), "{offset}");
        }
        assert!(markers.scans.is_empty());
    }
}
