//! BrokerHeartbeat: fencing, unfencing and controlled shutdown (KIP-631, KIP-841, KIP-858, KIP-1066).
//!
//! - A fenced broker is unfenced by a heartbeat without `want_fence`, once it has applied its own registration.
//! - A fenced broker that sends `want_shut_down` may shut down immediately.
//! - An unfenced broker that sends `want_fence` is fenced.
//! - An unfenced broker that sends `want_shut_down` enters controlled shutdown if it leads partitions or runs on the
//!   controller's node. Otherwise it is fenced and may shut down immediately.
//! - A broker in controlled shutdown loses its leaderships, and waits until all other active brokers have applied those
//!   changes. At its next heartbeat it is fenced and may shut down. The broker on the controller's node also waits
//!   until no other broker is in controlled shutdown.
//! - A broker that is unfenced or in controlled shutdown is fenced when its session expires or its listener refuses
//!   connections.
//!
//! A fenced broker leads no partition and is in no ISR, except that the last member of an ISR stays in it if ELR is
//! disabled. A heartbeat can also report failed and cordoned log directories. A broker with no online log directory is
//! fenced, unless it is shutting down.

use alloc::vec::Vec;

use ottla_extension::status::BrokerCondition;
use ottla_extension::tags::{AWAITS_FOLLOWERS_TAG, STATE_BYTES_TAG};
use ottla_protocol::ids::{NodeId, Uuid};
use ottla_protocol::messages::{
    BrokerHeartbeatRequest, BrokerHeartbeatResponse, BrokerRegistrationChangeRecord, RequestBody,
};

use super::leadership::Departure;
use super::{Controller, Operation};
use crate::metadata::Broker;
use crate::primitives::time::Now;

/// The state that a heartbeat moves a broker to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum BrokerControlState {
    Fenced,
    Unfenced,
    ControlledShutdown,
    ShutdownNow,
}

impl Controller {
    /// Records that the connection used for a broker's last heartbeat has closed.
    pub(crate) fn broker_disconnected(&mut self, node: NodeId) {
        self.sessions.mark_disconnected(node);
    }

    /// Expires the session of a broker whose listener refuses connections. The next [`Self::tick`] fences the broker.
    pub(crate) fn end_session(&mut self, node: NodeId, now: Now) {
        self.sessions.mark_dead(node, now.mono);
    }

    /// Renews the sender's session and takes its condition, if `body` is a heartbeat. This happens even while the
    /// controller cannot append records. Returns the broker if it has become a better leader.
    pub(super) fn record_heartbeat(&mut self, body: &RequestBody, operation: Operation) -> Option<NodeId> {
        let RequestBody::BrokerHeartbeat(request) = body else { return None };
        let node = self.check_epoch(request.broker_id, request.broker_epoch).ok()?;
        let previous_rank = self.status(node).leader_rank();

        if !operation.is_local {
            self.sessions.touch(node, operation.now);
            self.sessions.update_metadata_offset(node, request.current_metadata_offset);
            self.record_clock(node, request, Now { mono: operation.now, wall: operation.wall });
        }

        self.set_reported_condition(node, BrokerCondition::of_heartbeat(request));
        if let Some(history) = self.histories.get_mut(&node) {
            history.awaits_followers = AWAITS_FOLLOWERS_TAG.is_in(&request.unknown_tagged_fields);
            history.state_bytes = reported_state_bytes(request);
        }

        (self.status(node).leader_rank() < previous_rank).then_some(node)
    }

    pub(super) fn heartbeat(
        &mut self,
        request: &BrokerHeartbeatRequest,
        operation: Operation,
    ) -> BrokerHeartbeatResponse {
        let node = match self.check_epoch(request.broker_id, request.broker_epoch) {
            Ok(node) => node,
            Err(code) => return BrokerHeartbeatResponse { error_code: code.code(), ..Default::default() },
        };

        let is_caught_up = request.current_metadata_offset >= request.broker_epoch;
        if let Some(history) = self.histories.get_mut(&node) {
            history.has_failed_log_dir = !request.offline_log_dirs.is_empty();
        }

        let has_online_dirs = self.handle_failed_log_dirs(node, &request.offline_log_dirs);
        let can_proceed = has_online_dirs || request.want_shut_down;
        let next = if can_proceed { self.next_state(node, request, is_caught_up) } else { BrokerControlState::Fenced };

        let was_fenced = self.image.brokers[&node].is_fenced;
        let is_first_heartbeat = self.sessions.confirm(node);
        match next {
            BrokerControlState::Unfenced if was_fenced => self.unfence_broker(node),
            // Elections have passed this broker over while it was unconfirmed.
            BrokerControlState::Unfenced if is_first_heartbeat => {
                self.elect_missing_leaders(Some(node));
                self.recoveries.wake();
            }
            BrokerControlState::Fenced | BrokerControlState::ShutdownNow if !was_fenced => self.fence_broker(node),
            BrokerControlState::ControlledShutdown => self.begin_shutdown(node, operation),
            BrokerControlState::Unfenced | BrokerControlState::Fenced | BrokerControlState::ShutdownNow => {}
        }

        if next == BrokerControlState::ShutdownNow {
            // Let the broker re-register without waiting for its session to expire.
            self.sessions.end(node);
        }

        self.update_cordoned_log_dirs(node, request.cordoned_log_dirs.as_ref());
        let mut response = BrokerHeartbeatResponse {
            is_caught_up,
            is_fenced: matches!(next, BrokerControlState::Fenced | BrokerControlState::ShutdownNow),
            should_shut_down: next == BrokerControlState::ShutdownNow,
            ..Default::default()
        };
        self.add_agreed_time(&mut response, Now { mono: operation.now, wall: operation.wall });
        response
    }

    fn next_state(&self, node: NodeId, request: &BrokerHeartbeatRequest, is_caught_up: bool) -> BrokerControlState {
        let broker = &self.image.brokers[&node];
        if broker.is_fenced {
            return if request.want_shut_down {
                BrokerControlState::ShutdownNow
            } else if request.want_fence || !is_caught_up {
                BrokerControlState::Fenced
            } else {
                BrokerControlState::Unfenced
            };
        }

        let is_leader = self.image.topics.has_leader_on(node);
        if broker.is_in_controlled_shutdown {
            let is_active = |other| other != node && self.image.is_active(other);
            let must_wait = is_leader
                || self.sessions.is_shutdown_propagating(node, is_active)
                || self.must_wait_for_other_shutdowns(node);
            return if must_wait { BrokerControlState::ControlledShutdown } else { BrokerControlState::ShutdownNow };
        }

        match (request.want_fence, request.want_shut_down) {
            (false, false) => BrokerControlState::Unfenced,
            (true, false) => BrokerControlState::Fenced,
            // The broker on the controller's node uses a controlled shutdown even if it leads nothing. The active
            // controller stops with this node, so the ISR changes must reach the other brokers first.
            (false, true) if is_leader || node == self.node() => BrokerControlState::ControlledShutdown,
            (_, true) => BrokerControlState::ShutdownNow,
        }
    }

    /// Returns whether `node` runs this controller and another broker is in controlled shutdown. If so, `node` must
    /// keep running, because the other broker needs the controller to complete its shutdown.
    fn must_wait_for_other_shutdowns(&self, node: NodeId) -> bool {
        let is_shutting_down = |broker: &Broker| !broker.is_fenced && broker.is_in_controlled_shutdown;
        node == self.node()
            && self.image.brokers.iter().any(|(other, broker)| *other != node && is_shutting_down(broker))
    }

    /// Unfences a broker and elects leaders for its leaderless partitions.
    fn unfence_broker(&mut self, node: NodeId) {
        let was_shutting_down = self.image.brokers[&node].is_in_controlled_shutdown;
        self.change_registration(node, |change| {
            change.fenced = -1;
            change.in_controlled_shutdown = -i8::from(was_shutting_down);
        });

        self.elect_missing_leaders(Some(node));
        self.balancer.check_growth();
    }

    /// Fences a broker, removing it from its leaderships and ISRs. Without ELR, the last member of an ISR stays in it.
    pub(super) fn fence_broker(&mut self, node: NodeId) {
        self.remove_from_isrs(node, Departure::Clean);
        self.change_registration(node, |change| change.fenced = 1);
    }

    /// Starts a controlled shutdown. Leadership moves away, but the broker stays unfenced until the other brokers have
    /// applied the change.
    fn begin_shutdown(&mut self, node: NodeId, operation: Operation) {
        if self.image.brokers[&node].is_in_controlled_shutdown {
            return;
        }

        self.change_registration(node, |change| change.in_controlled_shutdown = 1);
        self.remove_from_isrs(node, Departure::Clean);

        let end_offset = self.next_offset(operation);
        self.sessions.begin_shutdown(node, end_offset);
    }

    /// Removes the broker's replicas in failed log directories from their ISRs, and moves their leaderships. Returns
    /// whether any directory is still online. If none is, this method changes nothing, and the caller fences the broker
    /// or lets it shut down.
    fn handle_failed_log_dirs(&mut self, node: NodeId, offline: &[Uuid]) -> bool {
        let known = &self.image.brokers[&node].log_dirs;
        let (failed, online): (Vec<Uuid>, Vec<Uuid>) = known.iter().partition(|log_dir| offline.contains(log_dir));
        if !failed.is_empty() && !online.is_empty() {
            self.remove_from_isrs_in_log_dirs(node, |log_dir| failed.contains(&log_dir));
            self.change_registration(node, |change| change.log_dirs = online.clone());
        }
        !online.is_empty()
    }

    fn update_cordoned_log_dirs(&mut self, node: NodeId, cordoned: Option<&Vec<Uuid>>) {
        let known = self.image.brokers[&node].cordoned_log_dirs.as_ref();
        if self.image.has_cordoning() && cordoned.is_some() && cordoned != known {
            self.change_registration(node, |change| change.cordoned_log_dirs = cordoned.cloned());
        }
    }

    fn change_registration(&mut self, node: NodeId, edit: impl FnOnce(&mut BrokerRegistrationChangeRecord)) {
        let broker_epoch = self.image.brokers[&node].epoch.get();
        let mut change = BrokerRegistrationChangeRecord { broker_id: node.get(), broker_epoch, ..Default::default() };
        edit(&mut change);
        self.emit(change);
    }
}

/// Returns the value of [`STATE_BYTES_TAG`], or 0 for a broker of Apache Kafka. The limit keeps sums from overflowing.
fn reported_state_bytes(request: &BrokerHeartbeatRequest) -> u64 {
    STATE_BYTES_TAG.read(&request.unknown_tagged_fields).unwrap_or(0).min(u64::MAX / 4)
}
