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
//!
//! A log whose records are all deleted has no last epoch, but its end offset shows how far the partition had committed.
//! Another log wins against it only if its own records below that offset are known to be the committed ones.

use alloc::vec::Vec;
use core::fmt;

use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset};

use crate::primitives::coverage;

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
        /// The replica's high watermark, if it has reported one. It has no epoch if the record below it is deleted.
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

    const fn committed(&self) -> Option<LogEnd> {
        match self.log {
            ReplicaLog::Online { committed, .. } => committed,
            ReplicaLog::Lost | ReplicaLog::Unreported => None,
        }
    }

    /// Returns the epoch of the last record, if it is known. The record may be deleted.
    fn last_epoch(&self) -> Option<LeaderEpoch> {
        self.end()?.epoch.or_else(|| self.committed()?.epoch)
    }

    /// Returns the end of the records up to `epoch`. Fails with the query that must be sent first.
    fn end_up_to(&self, epoch: Option<LeaderEpoch>) -> Result<LogEnd, Choice> {
        let end = self.end().unwrap_or_default();
        let Some(epoch) = epoch else { return Ok(end) };
        if end.epoch.is_none_or(|last_epoch| last_epoch <= epoch) {
            return Ok(end);
        }

        let found = self.prefixes.iter().find(|(queried, _)| *queried == epoch);
        found.map(|(_, prefix)| *prefix).ok_or(Choice::NeedsPrefix(self.node, epoch))
    }

    /// Returns whether the log has the record before `end`, or has deleted the record at that offset.
    fn contains(&self, end: LogEnd) -> Result<bool, Choice> {
        let prefix = self.end_up_to(end.epoch)?;
        if prefix.epoch.is_none() || end.epoch.is_none() {
            return Ok(prefix.offset >= end.offset);
        }
        Ok(prefix >= end)
    }

    /// Returns whether the log has a later epoch at the anchor's offset, which proves that it has diverged. The lack
    /// of the anchor's epoch does not, because compaction can remove a whole epoch before a replica copies the log.
    fn contradicts(&self, anchor: LogEnd) -> Result<bool, Choice> {
        let has_later_epoch = self.end().is_some_and(|end| end.epoch > anchor.epoch);
        Ok(has_later_epoch && self.end_up_to(anchor.epoch)?.offset < anchor.offset)
    }

    /// Returns whether the records below `offset` are known to be those of the last leader.
    fn is_verified_up_to(&self, offset: Offset, anchor: LogEnd) -> Result<bool, Choice> {
        let has_committed = self.committed().map_or(self.was_complete, |committed| committed.offset >= offset);
        Ok(has_committed || (anchor.offset >= offset && self.contains(anchor)?))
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
    let mut current = candidates.to_vec();
    current.retain(|candidate| candidate.last_epoch().is_none() || candidate.last_epoch() >= anchor.epoch);

    let winner = match rank(&current, anchor) {
        Ok(Some(winner)) => winner,
        Ok(None) => return None,
        Err(query) => return Some(query),
    };

    for rival in &current {
        match disputes(rival, &winner, anchor) {
            Ok(false) => {}
            Ok(true) => return Some(Choice::Disputed(winner.node)),
            Err(query) => return Some(query),
        }
    }

    Some(Choice::Leader(winner.node))
}

/// Returns the end of the last record that the last leader's log is known to contain, even if one disk is outdated.
fn anchor(candidates: &[Candidate<'_>], leaderless_epoch: LeaderEpoch) -> LogEnd {
    let mut anchor = LogEnd::default();
    for candidate in candidates {
        let ReplicaLog::Online { end, committed } = candidate.log else { continue };
        if let Some(committed) = committed
            && committed.epoch.is_some()
        {
            anchor = anchor.max(committed);
        }

        let Some(last_epoch) = end.epoch else { continue };
        // A replica truncates only for another leader. So its log is current if none was elected after its last record.
        let later_elections = leaderless_epoch.get() - 1 - last_epoch.get();
        let own_elections = i32::from(candidate.was_last_leader);
        if later_elections <= own_elections {
            anchor = anchor.max(end);
        }

        for other in candidates.iter().filter(|other| other.node != candidate.node) {
            if let Some(shared_end) = shared_complete_end(candidate, other) {
                anchor = anchor.max(shared_end);
            }
        }
    }

    anchor
}

/// Returns the end of the records that two complete replicas share, if their logs end in the same epoch. At least one
/// of them has a current disk.
fn shared_complete_end(first: &Candidate<'_>, second: &Candidate<'_>) -> Option<LogEnd> {
    if !first.was_complete || !second.was_complete {
        return None;
    }

    let first_end = first.end()?;
    let second_end = second.end()?;
    (first_end.epoch == second_end.epoch).then(|| first_end.min(second_end))
}

/// Returns the candidate with the best log, if any. Fails with the query that must be sent first.
fn rank<'a>(candidates: &[Candidate<'a>], anchor: LogEnd) -> Result<Option<Candidate<'a>>, Choice> {
    let (complete, mut others): (Vec<Candidate<'_>>, Vec<_>) = candidates.iter().partition(|it| it.was_complete);
    let Some((best_complete, base)) = best(&complete) else {
        // A complete replica that does not report its log is still better than an incomplete one.
        if let Some(unreported) = complete.iter().find(|candidate| candidate.log == ReplicaLog::Unreported) {
            return Ok(Some(*unreported));
        }
        return Ok(best(&others).map(|(winner, _)| winner));
    };

    // Try the other logs, best first. One wins if it contains the best complete log, and more.
    while let Some((contender, end)) = best(&others) {
        let is_longer = end.offset > base.offset && end.is_ahead_of(base);
        if is_longer && contender.contains(base)? {
            // A base that is empty or has lost its tail does not show every divergence.
            let has_diverged = anchor > base && contender.contradicts(anchor)?;
            if !has_diverged {
                coverage::UNCLEAN_RECOVERY_PREFERS_LONGER_LOG.hit();
                return Ok(Some(contender));
            }
        }

        others.retain(|other| other.node != contender.node);
    }

    Ok(Some(best_complete))
}

/// Returns whether `rival` is evidence that `winner` may not continue the committed records.
fn disputes(rival: &Candidate<'_>, winner: &Candidate<'_>, anchor: LogEnd) -> Result<bool, Choice> {
    let (Some(rival_end), Some(winner_end)) = (rival.end(), winner.end()) else { return Ok(false) };
    if winner_end.epoch.is_none() {
        // An unclean election may have abandoned the winner's deleted records, and the rival's may be newer.
        return Ok(rival.was_complete && !winner.was_complete && rival_end.epoch > winner.last_epoch());
    }

    if rival_end.epoch.is_none() {
        coverage::UNCLEAN_RECOVERY_COMPARES_EMPTY_LOG.hit();
        // The rival's records were committed and then deleted, so they cannot be compared with the winner's.
        return Ok(!winner.is_verified_up_to(rival_end.offset, anchor)?);
    }

    let reaches_anchor = rival.end_up_to(winner_end.epoch)? >= anchor;
    if !reaches_anchor {
        return Ok(false);
    }

    // The logs have diverged if the winner lacks the rival's last record.
    Ok(rival_end > winner.end_up_to(rival_end.epoch)?)
}

/// Returns the best log and its end. If that log is empty, the end has the epoch of another log that ends there.
fn best<'a>(candidates: &[Candidate<'a>]) -> Option<(Candidate<'a>, LogEnd)> {
    // Compare the logs with records first. Any longer log is ahead of an empty one, even if it has diverged.
    let Some((finalist, finalist_end)) = furthest(candidates, |_, end| end.epoch.is_some()) else {
        return furthest(candidates, |_, end| end.epoch.is_none());
    };

    let (winner, winner_end) = furthest(candidates, |node, end| end.epoch.is_none() || node == finalist.node)?;
    let end = if winner_end.offset == finalist_end.offset { finalist_end } else { winner_end };
    Some((winner, end))
}

/// Returns the log that is ahead of the others, among the online logs that take part. The first one wins a tie.
fn furthest<'a>(
    candidates: &[Candidate<'a>],
    takes_part: impl Fn(NodeId, LogEnd) -> bool,
) -> Option<(Candidate<'a>, LogEnd)> {
    let mut best = None;
    for candidate in candidates {
        let Some(end) = candidate.end() else { continue };
        if takes_part(candidate.node, end) && best.is_none_or(|(_, best_end)| end.is_ahead_of(best_end)) {
            best = Some((*candidate, end));
        }
    }
    best
}

#[cfg(test)]
mod tests;
