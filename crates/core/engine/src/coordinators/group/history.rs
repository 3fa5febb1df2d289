//! A group's recent rebalances, each with its trigger, duration and number of moved partitions.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_extension::rebalance::Restarts;
use ottla_protocol::ids::{PartitionId, Timestamp};

use super::offsets::TopicNames;
use super::restarts::{LastRuns, Run};
use crate::interface::event::classic_group::Trigger;
use crate::interface::event::{PollTimeout, trigger_name};
use crate::primitives::time::{Mono, Now};

/// The number of rebalances retained per group.
const MAX_REBALANCES: usize = 20;

/// The owner of each partition, by topic name.
pub(crate) type Owners = OrdMap<Arc<str>, OrdMap<PartitionId, Arc<str>>>;

/// One rebalance.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rebalance {
    /// When the rebalance started.
    pub began_at: Timestamp,
    /// The trigger's name as used in events, such as `member_joined`.
    pub trigger: &'static str,
    /// The member that joined, left or changed, if known.
    pub member_id: Option<String>,
    /// The duration in ms; `None` while the rebalance is in progress.
    pub duration_ms: Option<i64>,
    /// The resulting generation id or group epoch; 0 while the rebalance is in progress.
    pub generation: i32,
    /// The number of partitions that changed owner.
    pub moved: usize,
    /// The number of members after the rebalance; 0 while it is in progress.
    pub members: usize,
    /// The reason that the member gave for leaving (KIP-800), truncated if it is long.
    pub leave_reason: Option<String>,
    /// A member that exceeded `max.poll.interval.ms`, and so caused this rebalance or left during it.
    pub poll_timeout: Option<Box<PollTimeout>>,
}

impl Rebalance {
    fn held_bytes(&self) -> usize {
        let mut bytes = size_of::<Self>();
        bytes += self.member_id.as_ref().map_or(0, String::len);
        bytes += self.leave_reason.as_ref().map_or(0, String::len);

        if let Some(timeout) = &self.poll_timeout {
            bytes += size_of::<PollTimeout>() + timeout.member_id.len() + timeout.client_id.len();
        }
        bytes
    }
}

/// The rebalances of one group.
#[derive(Debug, Default)]
pub(crate) struct History {
    rebalances: VecDeque<Rebalance>,
    runs: Option<Box<LastRuns>>,
    /// The memory use of `rebalances` and `runs`. It is cached, because every request for the group reads it.
    held_bytes: usize,
    began: Option<Now>,
    /// The total number of rebalances since the group was created or loaded.
    pub(crate) count: u64,
}

impl History {
    /// Records the start of a rebalance. Does nothing if a rebalance is already in progress.
    pub(crate) fn begin(&mut self, trigger: &'static str, member_id: Option<String>, now: Now) {
        if self.began.is_some() {
            return;
        }

        self.began = Some(now);
        self.count += 1;

        if self.rebalances.len() == MAX_REBALANCES {
            self.rebalances.pop_front();
        }

        self.rebalances.push_back(Rebalance {
            began_at: now.wall,
            trigger,
            member_id,
            duration_ms: None,
            generation: 0,
            moved: 0,
            members: 0,
            leave_reason: None,
            poll_timeout: None,
        });
        self.update_held_bytes();
    }

    /// Records why a member left, if its departure caused the last rebalance.
    pub(crate) fn set_leave_reason(&mut self, member_id: &str, reason: String) {
        if let Some(last) = self.rebalances.back_mut()
            && last.trigger == trigger_name(Trigger::MemberLeft)
            && last.member_id.as_deref() == Some(member_id)
        {
            last.leave_reason = Some(reason);
            self.update_held_bytes();
        }
    }

    /// Returns the start of the rebalance that the removal of a member caused, or else of the last rebalance.
    pub(crate) fn removal_of(&self, member_id: &str) -> Option<Timestamp> {
        match self.rebalances.iter().rfind(|it| it.member_id.as_deref() == Some(member_id)) {
            Some(it) if it.trigger != trigger_name(Trigger::MemberJoined) => Some(it.began_at),
            Some(_) | None => self.last_began_at(),
        }
    }

    /// Adds a poll timeout to the rebalance that started at `began_at`, if that is still retained. Of several timeouts,
    /// the one that caused the rebalance is kept, or else the first.
    pub(crate) fn set_poll_timeout(&mut self, began_at: Timestamp, timeout: &PollTimeout) {
        let Some(rebalance) = self.rebalances.iter_mut().rfind(|it| it.began_at == began_at) else { return };
        if rebalance.poll_timeout.is_none() || rebalance.member_id.as_ref() == Some(&timeout.member_id) {
            rebalance.poll_timeout = Some(Box::new(timeout.clone()));
            self.update_held_bytes();
        }
    }

    /// Records that a member has stopped consuming.
    pub(crate) fn add_run(&mut self, run: Run) {
        match &mut self.runs {
            Some(runs) => runs.push(run),
            None => self.runs = Some(Box::new(LastRuns::new(run))),
        }
        self.update_held_bytes();
    }

    /// Returns the restarts and their topics, if the consumers keep restarting.
    pub(crate) fn restarts(&self, now: Mono) -> Option<(Restarts, &TopicNames)> {
        self.runs.as_ref()?.restarts(now)
    }

    fn update_held_bytes(&mut self) {
        self.held_bytes = self.rebalances.iter().map(Rebalance::held_bytes).sum();
        self.held_bytes += self.runs.as_ref().map_or(0, |runs| runs.held_bytes());
    }

    /// Adds to the number of partitions moved by the current rebalance.
    pub(crate) fn moved(&mut self, partitions: usize) {
        if self.began.is_some()
            && let Some(last) = self.rebalances.back_mut()
        {
            last.moved += partitions;
        }
    }

    /// Records the end of the current rebalance, when the group has become stable or empty.
    pub(crate) fn end(&mut self, generation: i32, members: usize, now: Now) {
        let (Some(began), Some(last)) = (self.began.take(), self.rebalances.back_mut()) else { return };
        last.duration_ms = Some(i64::try_from(now.mono.since_us(began.mono) / 1000).unwrap_or(i64::MAX));
        last.generation = generation;
        last.members = members;
    }

    /// Returns when the last rebalance started.
    pub(crate) fn last_began_at(&self) -> Option<Timestamp> {
        self.rebalances.back().map(|rebalance| rebalance.began_at)
    }

    /// Returns the history's memory use in bytes.
    pub(crate) fn held_bytes(&self) -> usize {
        self.held_bytes
    }

    pub(crate) fn to_vec(&self) -> Vec<Rebalance> {
        self.rebalances.iter().cloned().collect()
    }
}
