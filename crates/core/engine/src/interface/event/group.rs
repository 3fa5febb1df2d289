//! The events of groups.

use alloc::boxed::Box;

use ottla_extension::event::names::*;

use super::level::Level::{Alarm, Info, Notice};
use super::offset_expiry::UnreadExpiry;
use super::poll_timeout::PollTimeout;
use super::table::events;
use super::{classic_group, modern_group};

events! {
    /// A change in a group.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum GroupChange;

    /// A classic group, in which the group leader computes the assignment.
    Classic(change: classic_group::Change) => change.level(), change.name(), {} + change;

    /// A consumer, share or streams group, in which the coordinator computes the assignment.
    Modern(change: modern_group::Change) => change.level(), change.name(), {} + change;

    /// A member of either kind of group exceeded `max.poll.interval.ms`. The event follows the member's `member.left`
    /// or `member.expired`; a guess is reported only when the client returns. `is_alarm` means that it is within the
    /// rate limit for alarms.
    Stalled { timeout: Box<PollTimeout>, is_alarm: bool } => if *is_alarm { Alarm } else { Info }, CONSUMER_STALLED, {
        member: timeout.member_id,
        client_id: timeout.client_id,
        host: timeout.host,
        max_poll_interval_ms: timeout.max_poll_interval_ms,
        guess: timeout.is_guess,
    };

    /// The offsets of a group with unread records have expired.
    OffsetsExpired(unread: Box<UnreadExpiry>) => Notice, OFFSETS_EXPIRED,
        { topics: unread.topics.join(","), records: unread.records, reason: unread.reason.describe() };
}

impl GroupChange {
    /// Returns whether the group has become stable.
    #[must_use]
    pub const fn completes_rebalance(&self) -> bool {
        matches!(
            self,
            Self::Classic(classic_group::Change::Stable { .. }) | Self::Modern(modern_group::Change::Stable { .. })
        )
    }
}
