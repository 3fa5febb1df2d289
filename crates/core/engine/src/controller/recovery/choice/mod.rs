//! Chooses the leader in an unclean recovery, based on the logs that the replicas have reported.
//!
//! The log with the highest leader epoch wins, and the longest log breaks a tie. However, a higher epoch does not prove
//! that a log has every committed record: a later leader can commit records of an old epoch without writing any of its
//! own (figure 8 of the Raft paper). Members of the last known ELR had every committed record when they crashed. So the
//! best log among those members takes precedence. Another replica's log wins only if it contains that whole log and
//! more.
//!
//! One replica's disk may be outdated, and hold records that it had truncated long ago. Such a replica looks like the
//! one in figure 8, so the ranking alone cannot settle a divergence. That takes an *anchor*: a record that the last
//! leader's log is known to contain. A log that ends in an earlier epoch than the anchor never wins. If two logs
//! diverge after the anchor, either may hold the committed records, and the operator must decide.

use alloc::vec::Vec;
use core::fmt;

use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset};

/// The end of a log, or of its prefix up to some leader epoch. Ends are ordered by epoch, and then by offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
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
        /// The end of the records below the replica's high watermark, if their epoch is known.
        committed: Option<LogEnd>,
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
pub(super) struct Candidate<'a> {
    pub(super) node: NodeId,
    pub(super) log: ReplicaLog,
    /// The results of the follow-up queries: earlier leader epochs, and where each of them ends in this log.
    pub(super) prefixes: &'a [(LeaderEpoch, LogEnd)],
    /// Whether the replica had every committed record until its broker shut down.
    pub(super) was_complete: bool,
    pub(super) was_last_leader: bool,
}

impl Candidate<'_> {
    /// Returns the end of the log, unless the log is not online.
    const fn end(&self) -> Option<LogEnd> {
        match self.log {
            ReplicaLog::Online { end, .. } => Some(end),
            ReplicaLog::Lost | ReplicaLog::Unreported => None,
        }
    }

    /// Returns the end of the records up to `epoch`. Fails with the query that must be sent first.
    fn end_up_to(&self, epoch: Option<LeaderEpoch>) -> Result<LogEnd, Choice> {
        let end = self.end().unwrap_or_default();
        let Some(epoch) = epoch.filter(|_| epoch < end.epoch) else { return Ok(end) };
        let found = self.prefixes.iter().find(|(queried, _)| *queried == epoch);
        found.map(|(_, prefix)| *prefix).ok_or(Choice::NeedsPrefix(self.node, epoch))
    }
}

/// The result of a comparison.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Choice {
    /// This replica has the best log.
    Leader(NodeId),
    /// This replica has the best log, unless its disk is outdated. Another log has diverged from it.
    Disputed(NodeId),
    /// Undecided: the controller must first query where the given leader epoch ends in the given replica's log.
    NeedsPrefix(NodeId, LeaderEpoch),
}

/// Compares the candidates' logs. `leaderless_epoch` is the partition's current leader epoch. Returns `None` if no
/// candidate has a log to elect.
///
/// Among equal logs, the first candidate with `was_complete` wins, because an out-of-sync replica may have missed a
/// DeleteRecords request.
pub(super) fn choose(candidates: &[Candidate<'_>], leaderless_epoch: LeaderEpoch) -> Option<Choice> {
    let anchor = anchor(candidates, leaderless_epoch);
    let is_outdated = |it: &Candidate<'_>| it.end().is_some_and(|end| end.epoch.is_some() && end.epoch < anchor.epoch);
    let current: Vec<Candidate<'_>> = candidates.iter().copied().filter(|it| !is_outdated(it)).collect();
    let checked = rank(&current).transpose()?.and_then(|winner| {
        let is_disputed = current.iter().try_fold(false, |is, it| Ok(is || disputes(it, &winner, anchor)?))?;
        Ok(if is_disputed { Choice::Disputed(winner.node) } else { Choice::Leader(winner.node) })
    });
    Some(checked.unwrap_or_else(|query| query))
}

/// Returns the end of the last record that the last leader's log is known to contain, even if one disk is outdated.
fn anchor(candidates: &[Candidate<'_>], leaderless_epoch: LeaderEpoch) -> LogEnd {
    let evidence = candidates.iter().flat_map(|it| {
        let ReplicaLog::Online { end, committed } = it.log else { return [None; 3] };
        // A replica truncates only for another leader. So its log is current if none was elected after its last record.
        let later_leaders = end.epoch.map(|epoch| leaderless_epoch.get() - 1 - epoch.get());
        let is_current = later_leaders.is_some_and(|count| count <= i32::from(it.was_last_leader));
        // Of two complete replicas, at least one has a current disk.
        let partners = candidates.iter().filter(|other| it.was_complete && other.was_complete && other.node != it.node);
        let shared = partners.filter_map(Candidate::end).filter(|other| other.epoch == end.epoch).max();
        [committed, is_current.then_some(end), shared.map(|other| other.min(end))]
    });
    evidence.flatten().filter(|end| end.epoch.is_some()).max().unwrap_or_default()
}

/// Returns the candidate with the best log, if any. Fails with the query that must be sent first.
fn rank<'a>(candidates: &[Candidate<'a>]) -> Result<Option<Candidate<'a>>, Choice> {
    let (complete, mut others): (Vec<Candidate<'_>>, Vec<_>) = candidates.iter().partition(|it| it.was_complete);
    let Some((fallback, base)) = best(&complete) else {
        let unreported = complete.iter().find(|it| it.log == ReplicaLog::Unreported).copied();
        return Ok(unreported.or_else(|| Some(best(&others)?.0)));
    };
    while let Some((contender, end)) = best(&others) {
        let is_longer = end.offset > base.offset && end.is_ahead_of(base);
        // An empty log has no epoch that could show a divergence.
        if is_longer && (base.epoch.is_none() || end.epoch.is_none() || contender.end_up_to(base.epoch)? >= base) {
            return Ok(Some(contender));
        }
        others.retain(|other| other.node != contender.node);
    }
    Ok(Some(fallback))
}

/// Returns whether `rival` is evidence that `winner` may not continue the committed records.
fn disputes(rival: &Candidate<'_>, winner: &Candidate<'_>, anchor: LogEnd) -> Result<bool, Choice> {
    let (Some(end), Some(best)) = (rival.end(), winner.end().filter(|best| best.epoch.is_some())) else {
        return Ok(false);
    };
    if end.epoch.is_none() {
        // The rival's records were committed and then deleted, so nothing shows whether the winner had the same ones.
        return Ok(rival.was_complete && !winner.was_complete && anchor.offset < end.offset);
    }
    Ok(rival.end_up_to(best.epoch)? >= anchor && end > winner.end_up_to(end.epoch)?)
}

/// Returns the best log and its end. If that log is empty, the end has the epoch of another log that ends there.
fn best<'a>(candidates: &[Candidate<'a>]) -> Option<(Candidate<'a>, LogEnd)> {
    let online = candidates.iter().filter_map(|candidate| Some((*candidate, candidate.end()?)));
    let better = |best: (Candidate<'a>, LogEnd), next: (Candidate<'a>, LogEnd)| {
        if next.1.is_ahead_of(best.1) { next } else { best }
    };
    // Compare the logs with records first. Any longer log is ahead of an empty one, even if it has diverged.
    let with_records = online.clone().filter(|(_, end)| end.epoch.is_some()).reduce(better);
    let is_finalist = |(it, end): &(Candidate<'_>, LogEnd)| {
        end.epoch.is_none() || with_records.is_some_and(|best| best.0.node == it.node)
    };
    let (winner, end) = online.filter(is_finalist).reduce(better)?;
    Some((winner, with_records.map(|it| it.1).filter(|it| it.offset == end.offset).unwrap_or(end)))
}

#[cfg(test)]
mod tests;
