//! Diagnoses why a group is behind on a partition, using only what a broker can observe.
//!
//! The verdict is the first of these that applies:
//!
//! - `unknown`: the coordinator or the partition leader could not report its offsets.
//! - `partition_offline`: the partition has no available leader.
//! - `offset_beyond_end`: the committed offset is beyond the high watermark, for example because the log was truncated
//!   or a client committed too large an offset.
//! - `caught_up`: only transaction markers and aborted records, if anything, follow the committed offset. If the group
//!   has no commit, the log start offset is used instead.
//! - `stuck_at_offset`: the next record has waited for 30 s, in which two consumers in turn have started and ended.
//! - `no_members`: the group is empty, and no consumer that assigns itself the partition is seen to commit.
//! - `rebalancing`: the group is rebalancing.
//! - `no_owner`: the group has members, but the partition is not assigned.
//! - `records_deleted`: the committed offset is below the log start offset, so records were deleted unread.
//! - `open_transaction`: the next record is at or after the start of an open transaction.
//! - `not_fetching`: the committed offset has not changed for 30 s, and the partition's owner (the member that it is
//!   assigned to) has not received records recently.
//! - `stuck_at_offset`: the committed offset has not changed for 30 s, and the group has rebalanced at least twice
//!   since its last progress. This applies only if the coordinator does not report restarts.
//! - `not_committing`: the committed offset has not changed for 30 s, although the owner fetches.
//! - `stalled`: the committed offset has not changed for 30 s, and this node cannot see whether the owner fetches.
//! - `slower_than_producers`: commits have not stalled, but the lag is growing.
//! - `catching_up`: commits have not stalled, and the lag is not growing.
//!
//! For members that commit rarely, the 30 s begin after the longest wait that they have ended with a commit.
//!
//! In a share group, the start offset takes the place of the committed offset. [`diagnose_share`] refines this list.

use ottla_extension::activity::{Fetching, STALL_THRESHOLD_MS};
use ottla_protocol::ids::Offset;

use crate::share::Delivery;

/// The diagnosis of a group's lag on one partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// The lag could not be measured.
    Unknown,
    /// The partition is offline.
    PartitionOffline,
    /// The committed offset is beyond the high watermark.
    OffsetBeyondEnd,
    /// There are no records left to consume.
    CaughtUp,
    /// The group is empty.
    NoMembers,
    /// The group is rebalancing.
    Rebalancing,
    /// The partition is not assigned to any member.
    NoOwner,
    /// Records were deleted before they were consumed.
    RecordsDeleted,
    /// An open transaction blocks the next record.
    OpenTransaction,
    /// The owner is not fetching.
    NotFetching,
    /// The group keeps losing its consumers without committing, so one record may be failing repeatedly.
    StuckAtOffset,
    /// The owner fetches but does not commit.
    NotCommitting,
    /// The owner does not commit, and this node cannot see whether it fetches.
    Stalled,
    /// Commits have not stalled, but the lag is growing.
    SlowerThanProducers,
    /// Commits have not stalled, and the lag is not growing.
    CatchingUp,
    /// A share group has no start offset, so `share.auto.offset.reset` has yet to decide where it starts.
    NoStartOffset,
    /// The leader cannot write a share group's dead letters.
    DeadLettersFailing,
    /// A share group has received a record at least three times, or as often as its limit allows.
    RecordFailing,
    /// One record has held a share group's start offset for 30 s, and no further records can be delivered.
    WindowFull,
    /// One record has held a share group's start offset for 30 s, but further records can be delivered.
    SlowRecord,
}

impl Verdict {
    /// Returns the name used in events, metrics and the HTTP API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::PartitionOffline => "partition_offline",
            Self::OffsetBeyondEnd => "offset_beyond_end",
            Self::CaughtUp => "caught_up",
            Self::NoMembers => "no_members",
            Self::Rebalancing => "rebalancing",
            Self::NoOwner => "no_owner",
            Self::RecordsDeleted => "records_deleted",
            Self::OpenTransaction => "open_transaction",
            Self::NotFetching => "not_fetching",
            Self::StuckAtOffset => "stuck_at_offset",
            Self::NotCommitting => "not_committing",
            Self::Stalled => "stalled",
            Self::SlowerThanProducers => "slower_than_producers",
            Self::CatchingUp => "catching_up",
            Self::NoStartOffset => "no_start_offset",
            Self::DeadLettersFailing => "dead_letters_failing",
            Self::RecordFailing => "record_failing",
            Self::WindowFull => "window_full",
            Self::SlowRecord => "slow_record",
        }
    }
}

/// A group's state, reduced to what the diagnosis needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Membership {
    Empty,
    Rebalancing,
    Stable,
}

/// The inputs to the diagnosis for one group and partition.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Observation {
    pub(crate) membership: Membership,
    pub(crate) has_owner: bool,
    /// The committed offset, if any.
    pub(crate) committed: Option<Offset>,
    /// The first offset in the log, at or after the committed one, that may hold a record to consume.
    pub(crate) next_record: Offset,
    pub(crate) log_start: Offset,
    pub(crate) last_stable: Offset,
    pub(crate) high_watermark: Offset,
    pub(crate) fetching: Fetching,
    /// The time since the group last made progress or tracking began, less its usual wait for a commit, in ms.
    pub(crate) ms_since_progress: i64,
    /// The number of rebalances during that time.
    pub(crate) rebalances_since: u32,
    /// See [`crate::crash_loop`].
    pub(crate) is_crash_loop: bool,
    pub(crate) is_growing: bool,
}

/// Returns the verdict according to the list in the module documentation.
pub(crate) fn diagnose(observation: &Observation) -> Verdict {
    // Without a commit, the position depends on `auto.offset.reset`, so assume that the whole log is unread.
    let committed = observation.committed.unwrap_or(observation.log_start);
    if committed > observation.high_watermark {
        return Verdict::OffsetBeyondEnd;
    }
    if committed >= observation.log_start && observation.next_record >= observation.high_watermark {
        return Verdict::CaughtUp;
    }
    if observation.is_crash_loop {
        return Verdict::StuckAtOffset;
    }

    match observation.membership {
        Membership::Empty => return Verdict::NoMembers,
        Membership::Rebalancing => return Verdict::Rebalancing,
        Membership::Stable if !observation.has_owner => return Verdict::NoOwner,
        Membership::Stable => {}
    }

    let is_stalled = observation.ms_since_progress >= STALL_THRESHOLD_MS;
    if committed < observation.log_start {
        Verdict::RecordsDeleted
    } else if observation.next_record >= observation.last_stable {
        Verdict::OpenTransaction
    } else if is_stalled && observation.fetching == Fetching::No {
        Verdict::NotFetching
    } else if is_stalled && observation.rebalances_since >= 2 {
        Verdict::StuckAtOffset
    } else if is_stalled && observation.fetching == Fetching::Yes {
        Verdict::NotCommitting
    } else if is_stalled {
        Verdict::Stalled
    } else if observation.is_growing {
        Verdict::SlowerThanProducers
    } else {
        Verdict::CatchingUp
    }
}

/// Returns the verdict for a share group. `lag` comes from its coordinator, and `delivery` from the partition's leader.
pub(crate) fn diagnose_share(observation: &Observation, lag: Option<u64>, delivery: Option<&Delivery>) -> Verdict {
    let Observation { committed, log_start, high_watermark, .. } = *observation;
    if delivery.is_some_and(|it| it.dead_letter_error.is_some()) {
        return Verdict::DeadLettersFailing;
    } else if committed.is_none() && log_start < high_watermark {
        return Verdict::NoStartOffset;
    } else if lag == Some(0) && committed <= Some(high_watermark) {
        return Verdict::CaughtUp;
    }

    // The stored start offset may trail the finished records, and deleting those loses nothing.
    let has_lost_records = lag.is_none_or(|lag| lag > high_watermark.distance_from(log_start));
    let committed = if has_lost_records { committed } else { committed.max(Some(log_start)) };

    // Members join and leave without interrupting the others.
    let verdict = diagnose(&Observation { committed, rebalances_since: 0, is_crash_loop: false, ..*observation });
    let is_consuming = matches!(
        verdict,
        Verdict::OpenTransaction | Verdict::Stalled | Verdict::SlowerThanProducers | Verdict::CatchingUp
    );
    if !is_consuming {
        return verdict;
    }
    let Some(delivery) = delivery else { return verdict };

    // The window of a busy group is often full for a moment.
    let is_stalled = observation.ms_since_progress >= STALL_THRESHOLD_MS;
    if delivery.failing_record().is_some() {
        Verdict::RecordFailing
    } else if is_stalled && delivery.is_window_full && !delivery.is_idle() {
        Verdict::WindowFull
    } else if is_stalled && !delivery.is_idle() {
        Verdict::SlowRecord
    } else if verdict == Verdict::Stalled {
        Verdict::NotFetching
    } else {
        verdict
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const READING: Observation = Observation {
        membership: Membership::Stable,
        has_owner: true,
        committed: Some(Offset::new(5)),
        next_record: Offset::new(5),
        log_start: Offset::ZERO,
        last_stable: Offset::new(9),
        high_watermark: Offset::new(9),
        fetching: Fetching::Yes,
        ms_since_progress: 100,
        rebalances_since: 0,
        is_crash_loop: false,
        is_growing: false,
    };

    #[test]
    fn each_cause_has_its_verdict() {
        let long = STALL_THRESHOLD_MS;
        let cases = [
            (READING, Verdict::CatchingUp),
            (Observation { is_growing: true, ..READING }, Verdict::SlowerThanProducers),
            (Observation { ms_since_progress: long, ..READING }, Verdict::NotCommitting),
            (Observation { ms_since_progress: long, rebalances_since: 2, ..READING }, Verdict::StuckAtOffset),
            (Observation { ms_since_progress: long, fetching: Fetching::No, ..READING }, Verdict::NotFetching),
            (Observation { ms_since_progress: long, fetching: Fetching::Unknown, ..READING }, Verdict::Stalled),
            (Observation { last_stable: Offset::new(5), ..READING }, Verdict::OpenTransaction),
            (Observation { log_start: Offset::new(6), ..READING }, Verdict::RecordsDeleted),
            (Observation { has_owner: false, ..READING }, Verdict::NoOwner),
            (Observation { membership: Membership::Rebalancing, has_owner: false, ..READING }, Verdict::Rebalancing),
            (Observation { membership: Membership::Empty, has_owner: false, ..READING }, Verdict::NoMembers),
            (Observation { next_record: Offset::new(9), has_owner: false, ..READING }, Verdict::CaughtUp),
            (
                Observation { next_record: Offset::new(9), log_start: Offset::new(9), ..READING },
                Verdict::RecordsDeleted,
            ),
            (Observation { committed: Some(Offset::new(10)), ..READING }, Verdict::OffsetBeyondEnd),
            (Observation { committed: None, ..READING }, Verdict::CatchingUp),
        ];
        for (observation, verdict) in cases {
            assert_eq!(diagnose(&observation), verdict, "{observation:?}");
        }
    }
}
