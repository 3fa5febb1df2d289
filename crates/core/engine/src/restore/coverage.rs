//! Determines up to which time a backup is complete.

use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{LeaderEpoch, Timestamp};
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
    /// The logs that must have a backup.
    pub expected: OrdSet<LogId>,
}

impl Source {
    /// Combines the brokers' marks. Read them before any other object, so that those are at least as recent.
    #[must_use]
    pub fn coverage(&self, marks: &[BackupMark]) -> Coverage {
        let (mut latest, mut expected) = (OrdMap::<LogId, (LeaderEpoch, Timestamp)>::new(), OrdSet::new());
        for mark in marks.iter().flat_map(|mark| &mark.logs) {
            let own = (mark.leader_epoch, mark.at);
            latest.insert(mark.log, latest.get(&mark.log).map_or(own, |other| own.max(*other)));
            expected.extend(mark.has_records.then_some(mark.log));
        }
        let unfenced = self.image.brokers.iter().filter(|(_, broker)| !broker.is_fenced);
        let brokers = unfenced.map(|(id, _)| marks.iter().find(|mark| mark.broker == *id).map(|mark| mark.at));
        let mut complete_at = brokers.fold(latest.get(&LogId::METADATA).map(|(_, at)| *at), Option::min);
        let mut unconfirmed = Vec::new();
        for topic in self.image.topics.iter().filter(|topic| has_backup(&topic.name)) {
            for (index, partition) in topic.iter() {
                let log = LogId { topic_id: topic.id, partition: index };
                // A deposed leader keeps confirming its own records. The current leader's mark covers those that came
                // after them, but nothing covers the records of a leader in between.
                match latest.get(&log).filter(|(epoch, _)| epoch.get() >= partition.leader_epoch.get() - 1) {
                    Some((_, at)) => complete_at = complete_at.min(Some(*at)),
                    None => unconfirmed.push(log),
                }
            }
        }
        Coverage { complete_at, unconfirmed, expected }
    }
}
