//! Determines up to which time a backup is complete.

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use ottla_protocol::log::LogId;
use ottla_protocol::remote::BackupMark;

use super::Source;
use crate::metadata::has_backup;

/// What the brokers have confirmed about a backup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Coverage {
    /// The backup has all writes that were committed before this time, except to the `unconfirmed` partitions. `None`
    /// if a broker has not confirmed any.
    pub complete_at: Option<Timestamp>,
    /// The partitions that were created, or have changed their leader, too recently to be confirmed.
    pub unconfirmed: Vec<LogId>,
    /// The logs that must have a backup, each with the last leader epoch that has confirmed it and its end at the time.
    pub expected: OrdMap<LogId, (LeaderEpoch, Offset)>,
}

impl Source {
    /// Combines the brokers' marks. Read them before any other object, so that those are at least as recent.
    /// `snapshot_end` is the end offset of the snapshot from which this source was read.
    #[must_use]
    pub fn coverage(&self, marks: &[BackupMark], snapshot_end: Offset) -> Coverage {
        let (mut latest, mut expected) = (OrdMap::<LogId, (LeaderEpoch, Timestamp)>::new(), OrdMap::new());
        for mark in marks.iter().flat_map(|mark| &mark.logs) {
            if mark.log == LogId::METADATA && mark.end_offset > snapshot_end {
                continue;
            }
            let own = (mark.leader_epoch, mark.at);
            latest.insert(mark.log, latest.get(&mark.log).map_or(own, |other| own.max(*other)));
            if mark.end_offset > Offset::ZERO {
                let own = (mark.leader_epoch, mark.end_offset);
                expected.insert(mark.log, expected.get(&mark.log).map_or(own, |other| own.max(*other)));
            }
        }
        let unfenced = self.image.brokers.iter().filter(|(_, broker)| !broker.is_fenced);
        let brokers = unfenced.map(|(id, _)| marks.iter().find(|mark| mark.broker == *id).map(|mark| mark.at));
        let mut complete_at = brokers.fold(latest.get(&LogId::METADATA).map(|(_, at)| *at), Option::min);
        let mut unconfirmed = Vec::new();
        for topic in self.image.topics.iter().filter(|topic| has_backup(&topic.name)) {
            for (index, partition) in topic.iter() {
                let log = LogId { topic_id: topic.id, partition: index };
                // The previous leader's mark limits the time, but a deposed leader keeps confirming its own records.
                // Its successor may have committed more, and have lost the partition before it has copied them.
                let epoch = partition.leader_epoch.get();
                let mark = latest.get(&log).filter(|(own, _)| own.get() >= epoch - 1);
                complete_at = mark.map_or(complete_at, |(_, at)| complete_at.min(Some(*at)));
                if mark.is_none_or(|(own, _)| own.get() < epoch && partition.leader.is_some()) {
                    unconfirmed.push(log);
                }
            }
        }
        Coverage { complete_at, unconfirmed, expected }
    }
}
