//! Chooses the leader in an unclean recovery, based on the logs that the replicas have reported.
//!
//! The log with the highest leader epoch wins, and the longest log breaks a tie. However, a higher epoch does not prove
//! that a log has every committed record: a later leader can commit records of an old epoch without writing any of its
//! own (figure 8 of the Raft paper). Members of the last known ELR had every committed record when they crashed. So the
//! best log among those members takes precedence. Another replica's log wins only if it contains that whole log and
//! more.
//!
//! A log never wins if it ends in an earlier epoch than a record that another replica knows to be committed. Its disk
//! may be outdated, and hold records that it had truncated long ago.

use alloc::vec::Vec;
use core::fmt;

use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset};

/// The end of a log, or of its prefix up to some leader epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct LogEnd {
    /// The leader epoch of the last record; `None` if there are no records.
    pub(super) epoch: Option<LeaderEpoch>,
    /// The offset after the last record.
    pub(super) offset: Offset,
}

impl LogEnd {
    fn is_ahead_of(self, other: Self) -> bool {
        match (self.epoch, other.epoch) {
            (Some(own), Some(others)) => (own, self.offset) > (others, other.offset),
            // Compare only the offsets. A log without records may still be up to date, because retention may have
            // emptied it.
            (None, _) | (_, None) => self.offset > other.offset,
        }
    }
}

/// What a broker has reported about its replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ReplicaLog {
    /// The log is online.
    Online {
        end: LogEnd,
        /// The result of a follow-up query, if any: an earlier leader epoch, and where that epoch ends in this log.
        prefix: Option<(LeaderEpoch, LogEnd)>,
        /// The leader epoch of the last record below the replica's high watermark.
        committed_epoch: Option<LeaderEpoch>,
    },
    /// The broker has restarted without the log directory.
    Lost,
    /// The broker did not describe the log. An Apache Kafka broker responds only for partitions that it leads.
    Unreported,
}

impl fmt::Display for ReplicaLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Online { end: LogEnd { epoch: Some(epoch), offset }, .. } => {
                write!(f, "epoch {epoch}, end offset {offset}")
            }
            Self::Online { end, .. } => write!(f, "empty, end offset {}", end.offset),
            Self::Lost => f.write_str("log lost"),
            Self::Unreported => f.write_str("log not reported"),
        }
    }
}

/// A replica whose broker has responded.
#[derive(Debug, Clone, Copy)]
pub(super) struct Candidate {
    pub(super) node: NodeId,
    pub(super) log: ReplicaLog,
    /// Whether the replica had every committed record until its broker shut down.
    pub(super) was_complete: bool,
}

/// The result of a comparison.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Choice {
    /// This replica has the best log.
    Leader(NodeId),
    /// Undecided: the controller must first query where the given leader epoch ends in the given replica's log.
    NeedsPrefix(NodeId, LeaderEpoch),
}

/// Compares the candidates' logs. Returns `None` if no candidate has a log to elect.
///
/// Among equal logs, the first candidate with `was_complete` wins, because an out-of-sync replica may have missed a
/// DeleteRecords request.
pub(super) fn choose(candidates: &[Candidate]) -> Option<Choice> {
    let committed_epoch = |it: &Candidate| match it.log {
        ReplicaLog::Online { committed_epoch, .. } => committed_epoch,
        ReplicaLog::Lost | ReplicaLog::Unreported => None,
    };
    let committed = candidates.iter().filter_map(committed_epoch).max();
    let is_outdated = |it: &Candidate| matches!(it.log, ReplicaLog::Online { end, .. } if end.epoch.is_some() && end.epoch < committed);
    let (complete, mut others): (Vec<Candidate>, Vec<Candidate>) =
        candidates.iter().filter(|it| !is_outdated(it)).partition(|it| it.was_complete);
    let Some((fallback, base)) = best(&complete) else {
        let unreported = complete.iter().find(|it| it.log == ReplicaLog::Unreported).copied();
        return unreported.or_else(|| Some(best(&others)?.0)).map(|it| Choice::Leader(it.node));
    };
    while let Some((contender, _)) = best(&others) {
        match extends(contender.log, base) {
            Ok(true) => return Some(Choice::Leader(contender.node)),
            Ok(false) => others.retain(|other| other.node != contender.node),
            Err(epoch) => return Some(Choice::NeedsPrefix(contender.node, epoch)),
        }
    }
    Some(Choice::Leader(fallback.node))
}

/// Returns the best log and its end. If that log is empty, the end has the epoch of another log that ends there.
fn best(candidates: &[Candidate]) -> Option<(Candidate, LogEnd)> {
    let online = candidates.iter().filter_map(|candidate| match candidate.log {
        ReplicaLog::Online { end, .. } => Some((*candidate, end)),
        ReplicaLog::Lost | ReplicaLog::Unreported => None,
    });
    let better =
        |best: (Candidate, LogEnd), next: (Candidate, LogEnd)| if next.1.is_ahead_of(best.1) { next } else { best };
    // Compare the logs with records first. Any longer log is ahead of an empty one, even if it has diverged.
    let with_records = online.clone().filter(|(_, end)| end.epoch.is_some()).reduce(better);
    let is_finalist = |(it, end): &(Candidate, LogEnd)| {
        end.epoch.is_none() || with_records.is_some_and(|best| best.0.node == it.node)
    };
    let (winner, end) = online.filter(is_finalist).reduce(better)?;
    Some((winner, with_records.map(|it| it.1).filter(|it| it.offset == end.offset).unwrap_or(end)))
}

/// Returns whether `log` extends the log that ends at `base`. Returns `Err(epoch)` if the caller must first query where
/// `epoch` ends in `log`.
fn extends(log: ReplicaLog, base: LogEnd) -> Result<bool, LeaderEpoch> {
    let ReplicaLog::Online { end, prefix, .. } = log else { return Ok(false) };
    if end.offset <= base.offset || !end.is_ahead_of(base) {
        return Ok(false);
    }
    match (base.epoch, end.epoch) {
        (Some(earlier), Some(later)) if earlier < later => {
            let (_, prefix) = prefix.filter(|(queried, _)| *queried == earlier).ok_or(earlier)?;
            Ok(prefix.epoch == base.epoch && prefix.offset >= base.offset)
        }
        _ => Ok(true),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Returns the end of `log` up to `epoch`. A test log lists the leader epoch of each record.
    fn end_up_to(log: &[i32], epoch: i32) -> LogEnd {
        let prefix = &log[..log.partition_point(|own| *own <= epoch)];
        let offset = Offset::new(i64::try_from(prefix.len()).unwrap());
        LogEnd { epoch: prefix.last().copied().map(LeaderEpoch::new), offset }
    }

    /// Runs the comparison to completion and returns the index of the elected log.
    fn elect(logs: &[(&[i32], bool)]) -> usize {
        elect_with(logs, |_| None)
    }

    fn elect_with(logs: &[(&[i32], bool)], committed_epoch: impl Fn(&[i32]) -> Option<i32>) -> usize {
        let candidate = |(id, (log, was_complete)): (i32, &(&[i32], bool))| Candidate {
            node: NodeId::new(id),
            log: ReplicaLog::Online {
                end: end_up_to(log, i32::MAX),
                prefix: None,
                committed_epoch: committed_epoch(log).map(LeaderEpoch::new),
            },
            was_complete: *was_complete,
        };
        let mut candidates: Vec<Candidate> = (0..).zip(logs).map(candidate).collect();
        let index = |node: NodeId| usize::try_from(node.get()).unwrap();
        loop {
            match choose(&candidates).unwrap() {
                Choice::Leader(node) => return index(node),
                Choice::NeedsPrefix(node, epoch) => {
                    let ReplicaLog::Online { prefix, .. } = &mut candidates[index(node)].log else { unreachable!() };
                    *prefix = Some((epoch, end_up_to(logs[index(node)].0, epoch.get())));
                }
            }
        }
    }

    #[test]
    fn the_highest_epoch_wins_then_the_longest_log_then_the_first_replica() {
        for was_complete in [true, false] {
            let elect = |logs: [&[i32]; 3]| elect(&logs.map(|log| (log, was_complete)));
            assert_eq!(elect([&[1, 1, 1, 1], &[1, 2], &[]]), 1);
            assert_eq!(elect([&[1, 2], &[1], &[1, 2, 2]]), 2);
            assert_eq!(elect([&[], &[1], &[1]]), 1);
        }
    }

    #[test]
    fn a_higher_epoch_beats_the_last_known_elr_only_by_extending_its_log() {
        assert_eq!(elect(&[(&[1, 1], false), (&[1, 1], true)]), 1);
        assert_eq!(elect(&[(&[1, 1], true), (&[1, 1, 1, 2], false)]), 1);
        assert_eq!(elect(&[(&[1, 1], true), (&[1, 2, 2, 2], false)]), 0);
        assert_eq!(elect(&[(&[1, 1], true), (&[1, 2, 2, 2], false), (&[1, 1, 1], false)]), 2);
    }

    #[test]
    fn an_outdated_member_of_the_last_known_elr_loses_to_committed_records_of_a_later_epoch() {
        let logs = [(&[1, 1][..], true), (&[1, 2, 2, 2], false)];
        assert_eq!(elect_with(&logs, |log| log.get(2).copied()), 1);
        assert_eq!(elect_with(&logs, |log| log.first().copied()), 0);
    }

    fn log(epoch: Option<i32>, offset: i64, committed_epoch: Option<i32>) -> ReplicaLog {
        let end = LogEnd { epoch: epoch.map(LeaderEpoch::new), offset: Offset::new(offset) };
        ReplicaLog::Online { end, prefix: None, committed_epoch: committed_epoch.map(LeaderEpoch::new) }
    }

    /// Compares logs, each with its `was_complete`. The node ids are the indexes.
    fn choose_among(logs: impl IntoIterator<Item = (ReplicaLog, bool)>) -> Option<Choice> {
        let candidate = |(id, (log, was_complete))| Candidate { node: NodeId::new(id), log, was_complete };
        choose(&Vec::from_iter((0..).zip(logs).map(candidate)))
    }

    #[test]
    fn a_log_that_retention_has_emptied_does_not_let_a_diverged_log_win() {
        // The evidence is a committed record of a later epoch, or a complete log that has one.
        for (committed_epoch, is_witness_complete) in [(Some(6), false), (Some(6), true), (None, true)] {
            for is_diverged_complete in [false, true] {
                let logs = [
                    (log(None, 101, None), true),
                    (log(Some(5), 148, None), is_diverged_complete),
                    (log(Some(6), 101, committed_epoch), is_witness_complete),
                ];
                assert_eq!(choose_among(logs), Some(Choice::Leader(NodeId::new(0))), "{logs:?}");
            }
        }
    }

    #[test]
    fn an_emptied_log_beats_a_longer_log_only_if_that_ends_in_an_earlier_epoch() {
        for (epoch, leader) in [(5, 0), (6, 1)] {
            let logs = [(log(None, 101, Some(6)), true), (log(Some(epoch), 148, None), false)];
            assert_eq!(choose_among(logs), Some(Choice::Leader(NodeId::new(leader))));
        }
    }

    #[test]
    fn a_lost_log_is_never_elected() {
        let candidate = |id, log, was_complete| Candidate { node: NodeId::new(id), log, was_complete };
        let lost = candidate(1, ReplicaLog::Lost, true);
        assert_eq!(choose(&[lost, candidate(2, ReplicaLog::Unreported, false)]), None);
        let elected = Some(Choice::Leader(NodeId::new(2)));
        assert_eq!(choose(&[lost, candidate(2, ReplicaLog::Unreported, true)]), elected);
    }

    proptest! {
        /// Each log shares a prefix with the committed records, and may continue with records of an epoch that no other
        /// log has.
        #[test]
        fn one_intact_member_of_the_last_known_elr_preserves_every_committed_record(
            mut committed in prop::collection::vec((0..4).prop_map(|epoch| epoch * 10), 0..8),
            shapes in prop::collection::vec((0..10usize, 0..4usize, 0..4i32, any::<bool>()), 1..5),
            intact in any::<prop::sample::Index>(),
            known in 0..8usize,
        ) {
            committed.sort_unstable();
            let intact = intact.index(shapes.len());
            let logs: Vec<(Vec<i32>, bool)> = (0..).zip(shapes).map(|(at, (shared, tail, later, was_complete))| {
                let is_intact = usize::try_from(at) == Ok(intact);
                let mut log = committed.clone();
                log.truncate(if is_intact { usize::MAX } else { shared });
                // A complete replica can lose its tail in a crash, but cannot diverge from the committed records.
                if log.len() == committed.len() || !was_complete {
                    let epoch = log.last().unwrap_or(&0) + later * 10 + at + 1;
                    log.extend(core::iter::repeat_n(epoch, tail));
                }
                (log, was_complete || is_intact)
            }).collect();
            let borrowed: Vec<(&[i32], bool)> = logs.iter().map(|(log, was)| (&log[..], *was)).collect();
            let known = |log: &[i32]| log.iter().zip(&committed).take(known).take_while(|(a, b)| a == b).last().map(|it| *it.0);
            prop_assert!(logs[elect_with(&borrowed, known)].0.starts_with(&committed), "{logs:?}");
        }
    }
}
