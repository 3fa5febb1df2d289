//! The consumer group protocol, in which the coordinator assigns the partitions and each member reconciles
//! independently (KIP-848).
//!
//! Once the coordinator has computed a target assignment for the group epoch, each member reconciles over its next
//! heartbeats: it revokes partitions, advances its epoch, and receives new partitions as other members release them.
//!
//! A member moves between states as follows:
//!
//! - If the member still owns partitions that are not in its target, it enters `UnrevokedPartitions` and keeps its old
//!   epoch until it confirms the revocation.
//! - If it has nothing to revoke but other members own part of its target, it enters `UnreleasedPartitions` at the
//!   assignment epoch, and receives the partitions that are free.
//! - If it has nothing to revoke and its whole target is free, it becomes `Stable` at the assignment epoch, and
//!   receives the whole target.
//! - It is removed if it leaves, if its session times out, or if the rebalance timeout expires while it is in
//!   `UnrevokedPartitions`.
//!
//! Durable state changes only through records. Handlers apply each record with [`ConsumerGroup::replay`], the same
//! method that rebuilds the group from the log. The records are written afterwards, so the group must be reloaded if a
//! write fails.

mod admit;
mod classic;
mod commit;
mod describe;
mod durable;
mod heartbeat;
mod leave;
mod member;
mod patterns;
mod racks;
mod reconcile;
mod records;
mod target;
#[cfg(test)]
mod tests;
mod timers;
mod validate;

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{ConsumerGroupHeartbeatRequest, ResponseBody};

pub use crate::config::consumer_group::{Assignor, Migration, Settings};
use crate::deadlines::Deadlines;
pub use crate::event::consumer_group::{Change, LeaveReason, Trigger};
use crate::input::RequestId;
use crate::metadata::image::{Broker, Topics};
use crate::time::Now;

pub use super::classic::Caller;
use super::epochs::AssignmentSchedule;
pub use super::epochs::State;
use durable::DurableState;
use member::Member;
use patterns::Resolution;
pub(crate) use records::is_consumer_record;
use timers::Timer;

/// The topics that a regular expression subscription may match.
#[derive(Debug, Clone, Copy)]
pub enum VisibleTopics<'a> {
    /// All topics.
    All,
    /// The topics that the sender of the current heartbeat may describe.
    Describable(crate::authorization::Access<'a>),
    /// ACLs apply, but this step has no sender whose permissions could be checked. Matching waits for the next
    /// heartbeat.
    Unknown,
}

/// The inputs to a group's step, other than the request.
#[derive(Debug, Clone, Copy)]
pub struct Context<'a> {
    /// The cluster's topics.
    pub topics: &'a Topics,
    /// The topics that regular expressions may match in this step.
    pub visible_topics: VisibleTopics<'a>,
    /// The cluster's brokers, for their racks.
    pub brokers: &'a BTreeMap<NodeId, Broker>,
    /// The version of the metadata image (not Kafka's `metadata.version`). It changes whenever a topic or broker may
    /// have changed. While the version stays the same, heartbeats skip checking the subscribed topics.
    pub version: u64,
    /// The group's effective settings.
    pub settings: &'a Settings,
    /// The current time.
    pub now: Now,
}

/// The ordered outputs of one or more steps of a group.
#[derive(Debug, Default)]
pub struct Outcome {
    /// Responses to send once the records are committed.
    pub replies: Vec<(RequestId, ResponseBody)>,
    /// Records to append, in this order, and in one batch if they fit. The group has already applied them.
    pub records: Vec<GroupRecord>,
    /// Changes to report as events.
    pub changes: Vec<Change>,
}

impl Outcome {
    fn reply(&mut self, request: RequestId, body: impl Into<ResponseBody>) {
        self.replies.push((request, body.into()));
    }
}

/// A group that uses the consumer protocol.
///
/// The caller checks authorization and that this node is the group's coordinator. The caller must also call
/// [`tick`](Self::tick) at [`next_deadline`](Self::next_deadline). It may drop the group if [`is_dead`](Self::is_dead)
/// returns `true` after a step.
#[derive(Debug)]
pub struct ConsumerGroup {
    id: String,
    durable: DurableState,
    timers: Deadlines<Timer>,
    /// The [`Context::version`] at which the subscribed topics were last checked for changes.
    seen_version: Option<u64>,
    patterns: Resolution,
    schedule: AssignmentSchedule,
}

impl ConsumerGroup {
    /// Creates a group without records. The first join writes them.
    #[must_use]
    pub fn new(id: String) -> Self {
        Self {
            id,
            durable: DurableState::default(),
            timers: Deadlines::default(),
            seen_version: None,
            patterns: Resolution::default(),
            schedule: AssignmentSchedule::default(),
        }
    }

    /// Applies one of the group's records. Records of other groups and unrelated record types are ignored.
    pub fn replay(&mut self, record: &GroupRecord) {
        self.durable.replay(&self.id, record);
    }

    /// Must be called after the last record is replayed. Restarts the members' session and revocation timers, because
    /// the members had no coordinator to send heartbeats to.
    pub fn on_loaded(&mut self, cx: &Context<'_>) {
        let members: Vec<_> = self.durable.members.keys().cloned().collect();
        for member_id in members {
            self.restart_session_timer(&member_id, cx);
            self.update_revocation_timer(&member_id, cx);
        }
    }

    /// Returns the group's state.
    #[must_use]
    pub fn state(&self) -> State {
        self.durable.state()
    }

    /// Returns the group epoch, which is 0 before the group is created.
    #[must_use]
    pub const fn epoch(&self) -> i32 {
        self.durable.epochs.group
    }

    /// Returns the number of members.
    #[must_use]
    pub fn len(&self) -> usize {
        self.durable.members.len()
    }

    /// Returns whether the group has no members.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.durable.members.is_empty()
    }

    /// Returns the approximate memory used by member metadata and by the topic names that patterns match, in bytes.
    #[must_use]
    pub const fn held_bytes(&self) -> usize {
        self.durable.held_bytes
    }

    /// Returns the approximate memory used by one member in bytes, or `None` if the member does not exist. A static
    /// member is looked up by instance id, regardless of `member_id`.
    #[must_use]
    pub fn held_bytes_of(&self, member_id: &str, instance_id: Option<&str>) -> Option<usize> {
        self.find_member(member_id, instance_id).map(Member::held_bytes)
    }

    /// Returns how many bytes of the member's memory this heartbeat replaces, or `None` if the member does not exist.
    #[must_use]
    pub fn bytes_replaced_by(&self, request: &ConsumerGroupHeartbeatRequest) -> Option<usize> {
        let member = self.find_member(&request.member_id, request.instance_id.as_deref());
        member.map(|member| member.replaced_bytes(request))
    }

    fn find_member(&self, member_id: &str, instance_id: Option<&str>) -> Option<&Member> {
        let holder = instance_id.and_then(|instance_id| self.durable.static_members.get(instance_id));
        self.durable.members.get(holder.map_or(member_id, |holder| holder))
    }

    /// Returns whether the group has no records, because it was deleted or no member has joined yet.
    #[must_use]
    pub const fn is_dead(&self) -> bool {
        !self.durable.epochs.exists
    }

    /// Returns whether any replayed record is still in effect. During replay this can be true for a dead group, because
    /// in a compacted log the members' records may precede the group's metadata record.
    pub(crate) fn has_durable_state(&self) -> bool {
        self.durable != DurableState::default()
    }

    /// Returns whether any member subscribes to `topic`, by name or by pattern. Offsets of subscribed topics do not
    /// expire.
    #[must_use]
    pub fn is_subscribed(&self, topic: &str) -> bool {
        self.durable.is_subscribed(topic)
    }

    /// Applies a record immediately and adds it to the outcome.
    fn write(&mut self, record: GroupRecord, out: &mut Outcome) {
        self.replay(&record);
        out.records.push(record);
    }

    /// Returns the epoch of the assignment if the group is stable.
    fn stable_epoch(&self) -> Option<i32> {
        (self.state() == State::Stable).then_some(self.durable.epochs.assignment)
    }

    /// Reports `Change::Stable` if this step completed a rebalance, even if the rebalance began in the same step.
    /// `before` is the stable epoch before the step.
    fn report_if_stable(&self, before: Option<i32>, out: &mut Outcome) {
        if let Some(epoch) = self.stable_epoch().filter(|epoch| before != Some(*epoch)) {
            out.changes.push(Change::Stable { epoch });
        }
    }
}
