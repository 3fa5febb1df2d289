//! Finds the next record that a group will consume in each partition. That record's timestamp gives the time lag. If
//! only transaction markers and aborted records are left, the lag is 0.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use ottla_client::{Admin, IsolationLevel, Offset, TopicPartition};
use ottla_lag::{LogBounds, Scan};
use ottla_protocol::log::LogId;

/// The time limit for starting fetches in one measurement. Unfinished scans continue in the next measurement.
const BUDGET: Duration = Duration::from_secs(2);
/// The maximum number of fetches per round. It bounds the memory for fetched batches, each of which can be as large as
/// `max.message.bytes`.
const FETCHES_PER_ROUND: usize = 64;

/// Where a group resumes in a partition.
pub(super) type Position = (LogId, Offset);

/// The scans from the groups' current positions. A result is kept while a group stays at its position.
#[derive(Debug, Default)]
pub(super) struct Scans {
    scans: BTreeMap<Position, Scan>,
    /// The scans that have read beyond the last stable offset. The record that they found may still be aborted.
    unstable: BTreeSet<Position>,
}

impl Scans {
    pub(super) fn get(&self, position: Position) -> Option<&Scan> {
        self.scans.get(&position)
    }

    /// Scans from each position until it finds a record or the end of the log, and forgets all other positions.
    pub(super) async fn update(&mut self, admin: &Admin, positions: &BTreeMap<Position, (TopicPartition, LogBounds)>) {
        let (admin, started) = (admin.limited_to(BUDGET), Instant::now());
        self.forget_outdated(positions);
        let mut pending = Vec::new();
        for (position, (partition, bounds)) in positions {
            pending.push((*self.scans.entry(*position).or_insert_with(|| Scan::new(*position)), partition, bounds));
        }
        loop {
            pending.retain(|(scan, _, bounds)| !scan.has_found_records && scan.offset < bounds.high_watermark);
            // Fetch with `read_committed` below the last stable offset, to learn which records were aborted. From that
            // offset on, use `read_uncommitted`, the only isolation level that can read an open transaction.
            let is_stable = |(scan, _, bounds): &(Scan, _, &LogBounds)| scan.offset < bounds.last_stable_offset;
            let Some(is_first_stable) = pending.first().map(is_stable).filter(|_| started.elapsed() < BUDGET) else {
                return;
            };
            let round: Vec<_> =
                pending.extract_if(.., |it| is_stable(it) == is_first_stable).take(FETCHES_PER_ROUND).collect();
            let fetches: Vec<_> =
                round.iter().map(|(scan, partition, _)| ((*partition).clone(), scan.offset)).collect();
            let isolation =
                if is_first_stable { IsolationLevel::ReadCommitted } else { IsolationLevel::ReadUncommitted };
            let fetched = admin.peek(fetches, isolation).await;
            for (before, partition, bounds) in round {
                let Some(Ok(data)) = fetched.get(&(partition.clone(), before.offset)) else { continue };
                let scan = before.advance(data);
                self.scans.insert(scan.position, scan);
                self.unstable.extend((!is_first_stable).then_some(scan.position));
                if scan != before {
                    pending.push((scan, partition, bounds));
                }
            }
        }
    }

    /// Drops a scan if its position is no longer requested, if its log has been truncated, or if it stopped inside a
    /// transaction that has since ended.
    fn forget_outdated(&mut self, positions: &BTreeMap<Position, (TopicPartition, LogBounds)>) {
        self.scans.retain(|position, scan| {
            let Some((_, bounds)) = positions.get(position) else { return false };
            let is_decided = self.unstable.contains(position) && scan.offset < bounds.last_stable_offset;
            scan.offset <= bounds.high_watermark && !is_decided
        });
        self.unstable.retain(|position| self.scans.contains_key(position));
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::{PartitionId, TopicId};

    use super::*;

    #[test]
    fn scan_is_repeated_once_its_transaction_has_ended() {
        let position = (LogId { topic_id: TopicId::from_u128(7), partition: PartitionId::new(0) }, Offset::new(5));
        let found = Scan { has_found_records: true, ..Scan::new(position) };
        let mut scans = Scans { scans: [(position, found)].into(), unstable: [position].into() };
        for (last_stable_offset, is_kept) in [(5, true), (7, false)] {
            let bounds = LogBounds {
                log_start_offset: Offset::ZERO,
                last_stable_offset: Offset::new(last_stable_offset),
                high_watermark: Offset::new(7),
            };
            scans.forget_outdated(&[(position, (TopicPartition::new("orders", 0), bounds))].into());
            assert_eq!(scans.get(position).is_some(), is_kept);
        }
    }
}
