//! The classic group protocol, in which the group leader assigns the partitions (KIP-62, KIP-345, KIP-394).
//!
//! State transitions:
//!
//! - `Empty` to `PreparingRebalance`: the first member joins. The group stays in `PreparingRebalance` for at least the
//!   initial rebalance delay.
//! - `Stable` or `CompletingRebalance` to `PreparingRebalance`: a member joins, leaves, times out, changes its
//!   protocols or does not send SyncGroup in time. In `Stable`, a rejoin by the leader also starts a rebalance.
//! - `PreparingRebalance` to `CompletingRebalance`: all members have joined, or the rebalance times out. If no members
//!   remain, the group becomes `Empty` instead. If only static members remain and none has rejoined, the group keeps
//!   waiting.
//! - `CompletingRebalance` to `Stable`: the leader's assignment is written.
//! - `CompletingRebalance` to `PreparingRebalance`: writing the assignment fails.
//! - Any state to `Dead`: the group is unloaded.
//!
//! The generation increases by one at the end of each join phase. A JoinGroup or SyncGroup request that has to wait is
//! parked on the member that sent it. It gets exactly one response, unless its client disconnects first.

mod assigned;
mod commit;
mod describe;
mod join;
mod leave;
mod member;
mod member_table;
mod membership;
mod protocols;
mod rebalance;
mod replace;
mod sync;
#[cfg(test)]
mod tests;
mod timers;

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Timestamp;
use ottla_protocol::messages::{GroupMetadataValue, ResponseBody};

use crate::api::{join_error_response, sync_error_response};
pub use crate::config::classic_group::Settings;
pub use crate::interface::event::classic_group::{Change, LeaveReason, Trigger};
use crate::interface::input::RequestId;
use crate::primitives::deadlines::Deadlines;
use crate::primitives::time::Now;

use member::{Member, MemberKey};
use member_table::MemberTable;
use rebalance::InitialDelay;
use replace::Replacement;
use timers::Timer;

/// The state of a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// The group has no members, but may still have committed offsets.
    Empty,
    /// Members are joining.
    PreparingRebalance,
    /// The join phase is complete, and the group is waiting for the leader's assignment.
    CompletingRebalance,
    /// The assignment is written and available to every member.
    Stable,
    /// The group was deleted or moved to another coordinator.
    Dead,
}

impl State {
    /// Returns the state's name in DescribeGroups and ListGroups.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::PreparingRebalance => "PreparingRebalance",
            Self::CompletingRebalance => "CompletingRebalance",
            Self::Stable => "Stable",
            Self::Dead => "Dead",
        }
    }
}

/// The sender of a request.
#[derive(Debug, Clone, Copy)]
pub struct Caller<'a> {
    /// The request id to respond to.
    pub request: RequestId,
    /// The version of the request.
    pub version: i16,
    /// The client id from the request header; empty if absent.
    pub client_id: &'a str,
    /// The client's address and port.
    pub peer: &'a str,
}

impl Caller<'_> {
    /// Returns the client's address without the port, in the Java format (`/10.0.0.7`) that tools expect.
    #[must_use]
    pub fn client_host(&self) -> String {
        let address = self.peer.rsplit_once(':').map_or(self.peer, |(host, _)| host);
        format!("/{}", address.trim_matches(['[', ']']))
    }
}

/// Correlates a [`Write`] with its result. Unique within one [`ClassicGroup`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WriteToken(u64);

/// A request to write the group's record. The caller reports the result with [`ClassicGroup::on_write_complete`].
#[derive(Debug, Clone, PartialEq)]
pub struct Write {
    /// The token to pass back with the result.
    pub token: WriteToken,
    /// The record's value.
    pub record: GroupMetadataValue,
}

/// The ordered outputs of one or more steps of a group.
#[derive(Debug, Default)]
pub struct Outcome {
    /// Responses to send.
    pub replies: Vec<(RequestId, ResponseBody)>,
    /// Records to write, in this order.
    pub writes: Vec<Write>,
    /// Changes to report as events.
    pub changes: Vec<Change>,
}

impl Outcome {
    fn reply(&mut self, request: RequestId, body: impl Into<ResponseBody>) {
        self.replies.push((request, body.into()));
    }
}

/// Why a record is being written.
#[derive(Debug)]
enum Purpose {
    /// The leader's assignment.
    Assignment { generation: i32 },
    /// The last member left. No request waits for this write.
    Empty,
    /// A static member has a new member id. Boxed, because it is large and rare.
    Replacement(Box<Replacement>),
}

/// A group that uses the classic protocol.
///
/// The caller checks authorization and that this node is the group's coordinator. The caller must also call
/// [`tick`](Self::tick) at [`next_deadline`](Self::next_deadline), and report the result of each [`Write`] in order.
#[derive(Debug)]
pub struct ClassicGroup {
    id: String,
    state: State,
    /// When the group last changed state, not counting changes to `PreparingRebalance` or `Dead`. Offset retention for
    /// an empty group starts at this time.
    state_since: Timestamp,
    generation: i32,
    protocol_type: Option<String>,
    protocol: Option<String>,
    leader: Option<String>,
    members: MemberTable,
    /// The number of members that support each protocol.
    supported_protocols: OrdMap<String, usize>,
    next_key: MemberKey,
    /// Maps each group instance id to its member id.
    static_members: OrdMap<String, String>,
    /// Member ids that were issued but have not been used to join yet (KIP-394).
    pending: OrdSet<String>,
    /// The approximate memory used by members and pending ids, in bytes.
    held_bytes: usize,
    /// Where `have_all_joined` starts its next search: the member that had not yet rejoined at the previous call.
    last_missing: MemberKey,
    /// Set during the initial rebalance.
    initial: Option<InitialDelay>,
    timers: Deadlines<Timer>,
    writes: OrdMap<WriteToken, Purpose>,
    next_token: u64,
}

impl ClassicGroup {
    /// Creates an empty group at generation 0.
    #[must_use]
    pub fn new(id: String, now: Now) -> Self {
        Self {
            id,
            state: State::Empty,
            state_since: now.wall,
            generation: 0,
            protocol_type: None,
            protocol: None,
            leader: None,
            members: MemberTable::default(),
            supported_protocols: OrdMap::new(),
            next_key: 0,
            static_members: OrdMap::new(),
            pending: OrdSet::new(),
            held_bytes: 0,
            last_missing: 0,
            initial: None,
            timers: Deadlines::default(),
            writes: OrdMap::new(),
            next_token: 0,
        }
    }

    /// Loads a group from its record. All session timers restart, because the members had no coordinator to send
    /// heartbeats to.
    #[must_use]
    pub fn load(id: String, record: GroupMetadataValue, now: Now) -> Self {
        let mut group = Self::new(id, now);
        group.state = if record.members.is_empty() { State::Empty } else { State::Stable };

        // Older record versions have no timestamp.
        group.state_since = Timestamp::from_wire(record.current_state_timestamp).unwrap_or(now.wall);
        group.generation = record.generation;
        group.protocol_type = if record.protocol_type.is_empty() { None } else { Some(record.protocol_type) };
        group.leader = record.leader.filter(|id| !id.is_empty());

        for member in record.members {
            if let Some(instance_id) = &member.group_instance_id {
                group.static_members.insert(instance_id.clone(), member.member_id.clone());
            }

            let protocol = record.protocol.as_deref().unwrap_or_default();
            let key = group.next_key();
            group.insert_member(Member::load(key, protocol, member));
            group.restart_session_timer(key, now);
        }

        group.protocol = if group.state == State::Stable { record.protocol } else { None };
        group
    }

    /// Must be called after [`load`](Self::load). Starts a rebalance in two cases:
    ///
    /// - The group has more members than `group.max.size`.
    /// - The group has no leader. This means that it was downgraded from a consumer group, and the departed members'
    ///   partitions need new owners.
    pub fn on_loaded(&mut self, settings: &Settings, now: Now, out: &mut Outcome) {
        if self.members.len() > settings.max_size {
            self.on_membership_changed(Trigger::GroupTooLarge, now, out);
        } else if !self.members.is_empty() && self.leader.is_none() {
            self.on_membership_changed(Trigger::MemberLeft, now, out);
        }
    }

    /// Returns whether a [`Write`] is in flight.
    #[must_use]
    pub fn is_writing(&self) -> bool {
        !self.writes.is_empty()
    }

    /// Returns the group's state.
    #[must_use]
    pub const fn state(&self) -> State {
        self.state
    }

    /// Returns the generation id, which is 0 before the first rebalance.
    #[must_use]
    pub const fn generation(&self) -> i32 {
        self.generation
    }

    /// Returns when the group last changed state, not counting changes to `PreparingRebalance` or `Dead`. Offset
    /// retention for an empty group starts at this time.
    #[must_use]
    pub const fn state_since(&self) -> Timestamp {
        self.state_since
    }

    /// Returns the protocol type, such as `consumer` or `connect`, or `None` if no member has joined since the group
    /// was created or last deleted.
    #[must_use]
    pub fn protocol_type(&self) -> Option<&str> {
        self.protocol_type.as_deref()
    }

    /// Handles the result of a [`Write`]. An error code is forwarded to clients, so it must be valid for the group
    /// APIs.
    pub fn on_write_complete(&mut self, token: WriteToken, result: Result<(), ErrorCode>, now: Now, out: &mut Outcome) {
        match self.writes.remove(&token) {
            Some(Purpose::Assignment { generation }) => self.on_assignment_written(generation, result, now, out),
            Some(Purpose::Replacement(replacement)) => self.on_replacement_written(*replacement, result, now, out),
            Some(Purpose::Empty) | None => {}
        }
    }

    /// Drops a parked request whose client has disconnected, and restarts the member's session timer.
    pub fn cancel_request(&mut self, request: RequestId, now: Now) {
        let is_cancelled = |parked: &member::Parked| parked.request == request;
        let found = self.members.iter_mut().find(|m| m.join.iter().chain(&m.sync).any(is_cancelled));
        let Some(member) = found else { return };
        member.join = member.join.filter(|parked| !is_cancelled(parked));
        member.sync = member.sync.filter(|parked| !is_cancelled(parked));
        member.restart_session_timer(&mut self.timers, now);
    }

    /// Must be called after the group's tombstone is written. Resets the group if it is still empty. If members joined
    /// during the write, the group keeps its state and will write a new record.
    pub fn record_deleted(&mut self) {
        if self.state == State::Empty && self.members.is_empty() && self.writes.is_empty() {
            self.generation = 0;
            self.protocol_type = None;
        }
    }

    /// Marks the group as dead, because it was deleted or moved to another coordinator. Fails all parked requests with
    /// `code`.
    pub fn unload(&mut self, code: ErrorCode, out: &mut Outcome) {
        for member in core::mem::take(&mut self.members).iter() {
            if let Some(parked) = member.join {
                out.reply(parked.request, join_error_response(parked.version, &member.id, code));
            }
            if let Some(parked) = member.sync {
                out.reply(parked.request, sync_error_response(code));
            }
        }

        self.state = State::Dead;
        self.supported_protocols.clear();
        self.static_members.clear();
        self.pending.clear();
        self.held_bytes = 0;
        self.writes.clear();
        self.timers = Deadlines::default();
    }

    fn write(&mut self, purpose: Purpose, out: &mut Outcome) {
        let token = WriteToken(self.next_token);
        self.next_token += 1;
        self.writes.insert(token, purpose);
        out.writes.push(Write { token, record: self.to_record() });
    }
}
