//! Broker heartbeats: liveness, unfencing, controlled shutdown, and offline and cordoned log directories
//! (KIP-631, KIP-858, KIP-1066). They also carry the broker's own condition (ADR 0040), and its clock (ADR 0053).
//!
//! A remote controller gets periodic heartbeats, because it fences a broker that stays silent. A controller on the same
//! node gets a heartbeat only when there is a change to report, so that an idle node does no work.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_config::balancer::MAINTENANCE_BROKERS;
use ottla_extension::status::BrokerCondition;
use ottla_extension::tags::{AWAITS_FOLLOWERS_TAG, CLOCK_TAG, STATE_BYTES_TAG};
use ottla_protocol::ids::{NodeId, Uuid};
use ottla_protocol::messages::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};

use super::channel::Purpose;
use super::shared::{BrokerState, Shared};
use super::storage::log_dirs::LogDirs;
use crate::config::BalancerConfig;
use crate::context::{Context, Timer};
use crate::metadata::{ConfigResource, MetadataCause, layers};
use crate::primitives::cluster_clock::{ClusterClock, Origin};
use crate::primitives::time::Mono;
use crate::replica::Replica;

/// The delay before the next heartbeat while the broker is not caught up, or waits for permission to shut down.
const FAST_HEARTBEAT_INTERVAL_MS: i64 = 20;
/// The longest delay before the next heartbeat while a maintenance waits for this broker's followers.
const FOLLOWER_CHECK_INTERVAL_MS: i64 = 100;

/// The heartbeat schedule: when the next periodic heartbeat is due, and any backoff.
#[derive(Debug)]
pub(super) struct Heartbeats {
    due: Option<Mono>,
    backoff_until: Option<Mono>,
    /// Whether the active controller is on this node.
    has_local_controller: bool,
    last_contact: Mono,
    /// The quorum epoch of the metadata image when the last heartbeat was sent.
    quorum_epoch: i32,
    /// How well the broker works, as far as it can tell.
    condition: BrokerCondition,
    /// The condition in the last heartbeat. `None` if that has failed.
    reported_condition: Option<BrokerCondition>,
    /// [`MAINTENANCE_BROKERS`] when the last heartbeat was sent.
    maintenance: Option<String>,
    /// The followers that have sent a Fetch request since `maintenance` last changed.
    followers_seen: OrdSet<NodeId>,
    /// Whether the last heartbeat had the [`AWAITS_FOLLOWERS_TAG`].
    awaits_followers: bool,
    /// The time according to the last controller.
    cluster_clock: ClusterClock,
    /// How far the wall clock was ahead of it then, if it was wrong.
    clock_error_ms: Option<i64>,
}

impl Default for Heartbeats {
    fn default() -> Self {
        Self {
            due: None,
            backoff_until: None,
            has_local_controller: false,
            last_contact: Mono::default(),
            quorum_epoch: 0,
            condition: BrokerCondition::Up,
            reported_condition: Some(BrokerCondition::Up),
            maintenance: None,
            followers_seen: OrdSet::new(),
            awaits_followers: false,
            cluster_clock: ClusterClock::Unknown,
            clock_error_ms: None,
        }
    }
}

impl Heartbeats {
    /// Handles the active controller moving to or away from this node. A remote controller needs a heartbeat promptly.
    pub(super) const fn on_controller_moved(&mut self, is_here: bool) {
        self.has_local_controller = is_here;
        self.due = None;
    }

    /// Returns when the controller last accepted a heartbeat.
    pub(super) const fn last_contact(&self) -> Mono {
        self.last_contact
    }

    /// Returns whether the active controller is on this node.
    pub(super) const fn has_local_controller(&self) -> bool {
        self.has_local_controller
    }

    pub(super) const fn cluster_clock(&self) -> ClusterClock {
        self.cluster_clock
    }

    pub(super) const fn clock_error_ms(&self) -> Option<i64> {
        self.clock_error_ms
    }

    pub(super) const fn set_cluster_clock(&mut self, clock: ClusterClock, error_ms: Option<i64>) {
        self.cluster_clock = clock;
        self.clock_error_ms = error_ms;
    }

    pub(super) fn on_follower_fetch(&mut self, from: NodeId) {
        self.followers_seen.insert(from);
    }

    /// Sets the condition that heartbeats report. Returns whether it has changed.
    pub(super) fn set_condition(&mut self, condition: BrokerCondition) -> bool {
        core::mem::replace(&mut self.condition, condition) != condition
    }

    /// Sends a heartbeat if it is due or if there is a change to report. Does nothing during a backoff or while another
    /// heartbeat is in flight.
    pub(super) fn maybe_send(&mut self, log_dirs: &LogDirs, shared: &mut Shared, cx: &Context<'_>) {
        let node = cx.config.node_id;
        let Some(registered) = cx.image.brokers.get(&node).filter(|b| Some(b.epoch) == shared.epoch) else { return };
        let is_ready =
            matches!(shared.state, BrokerState::Unfencing | BrokerState::Serving | BrokerState::ControlledShutdown);
        let want_shut_down = shared.state == BrokerState::ControlledShutdown;
        let offline_log_dirs: Vec<Uuid> =
            registered.log_dirs.iter().filter(|log_dir| !log_dirs.online().contains(log_dir)).copied().collect();
        // A new controller does not leave a partition to this broker alone until it has had a heartbeat.
        let is_controller_new = self.quorum_epoch < cx.image.epoch;
        let is_due = !self.has_local_controller && (is_controller_new || self.due.is_none_or(|due| due <= cx.now.mono));
        // Nor does the maintenance of another broker count on this one.
        let maintenance = cx.image.configs.get(&ConfigResource::cluster()).get(MAINTENANCE_BROKERS);
        let is_maintenance_new = maintenance != self.maintenance.as_ref();
        // Like Apache Kafka's brokers, report the cordoned directories once the logs are open.
        let cordoned = if is_ready { log_dirs.cordoned(cx) } else { None };
        let known = registered.cordoned_log_dirs.as_deref().unwrap_or_default();
        let is_cordoning_new =
            cordoned.as_ref().is_some_and(|ids| ids.len() != known.len() || !ids.iter().all(|id| known.contains(id)));
        // A new controller assumes that the broker is up.
        let is_condition_new = self.reported_condition != Some(self.condition)
            || (is_controller_new && self.condition != BrokerCondition::Up);
        let has_update = (is_ready && registered.is_fenced)
            || !offline_log_dirs.is_empty()
            || want_shut_down
            || is_cordoning_new
            || is_condition_new
            || is_maintenance_new
            || self.awaits_followers;
        let is_backing_off = self.backoff_until.is_some_and(|until| cx.now.mono < until);
        // A node without any online log directory sends no heartbeat, because it is about to exit.
        if !(has_update || is_due)
            || is_backing_off
            || log_dirs.online().is_empty()
            || shared.is_stopping()
            || shared.channel.is_in_flight(&Purpose::Heartbeat)
        {
            return;
        }
        let mut request = BrokerHeartbeatRequest {
            broker_id: node.get(),
            broker_epoch: registered.epoch.get(),
            current_metadata_offset: cx.image.end_offset.get() - 1,
            want_fence: !is_ready && registered.is_fenced,
            want_shut_down,
            offline_log_dirs,
            cordoned_log_dirs: if is_cordoning_new || !self.has_local_controller { cordoned } else { None },
            ..Default::default()
        };
        self.condition.add_to_heartbeat(&mut request);
        self.reported_condition = Some(self.condition);
        self.quorum_epoch = cx.image.epoch;

        if is_maintenance_new {
            self.maintenance = maintenance.cloned();
            self.followers_seen.clear();
        }
        self.awaits_followers = maintenance.is_some() && self.has_unseen_follower(shared, cx);
        if self.awaits_followers {
            AWAITS_FOLLOWERS_TAG.mark(&mut request.unknown_tagged_fields);
        }

        STATE_BYTES_TAG.write(&cx.budgets.bytes_besides_metadata(), &mut request.unknown_tagged_fields);
        CLOCK_TAG.write(&cx.own_now.wall, &mut request.unknown_tagged_fields);

        shared.channel.send(Purpose::Heartbeat, MetadataCause::Node, request);
    }

    /// Returns whether an in-sync follower has yet to show that it can reach this broker. Without a write that waits
    /// for it, nothing else would reveal a broken link before the broker in maintenance has stopped.
    fn has_unseen_follower(&self, shared: &Shared, cx: &Context<'_>) -> bool {
        let maintenance = BalancerConfig::read(layers(cx.image, cx.config)).maintenance;
        if maintenance.is_empty() {
            return false;
        }

        // A fault of a broker in maintenance must not keep it from stopping.
        let is_needed = |node: &NodeId| !maintenance.contains(node);
        let mut leaders = shared.replicas.iter().filter_map(Replica::replication_progress);
        leaders.any(|progress| progress.in_sync().filter(is_needed).any(|node| !self.followers_seen.contains(&node)))
    }

    /// Schedules the next heartbeat. Returns `true` instead if the controller allows a controlled shutdown to finish.
    pub(super) fn on_response(
        &mut self,
        response: &BrokerHeartbeatResponse,
        shared: &Shared,
        cx: &mut Context<'_>,
    ) -> bool {
        let interval_ms = cx.config.lifecycle.heartbeat_interval_ms.max(1);
        if response.error_code != 0 {
            self.reported_condition = None;
            self.delay(interval_ms, cx);
            return false;
        }

        self.backoff_until = None;
        self.last_contact = cx.now.mono;

        if !self.has_local_controller {
            // A controller that runs Apache Kafka compares no clocks.
            let agreed = CLOCK_TAG.read(&response.unknown_tagged_fields).map(|time| Origin::of(time, cx.now.mono));
            let clock = agreed.map_or(ClusterClock::Own, ClusterClock::agreed);
            self.set_cluster_clock(clock, clock.error_ms(cx.own_now));
        }

        if response.should_shut_down && shared.state == BrokerState::ControlledShutdown {
            return true;
        }

        if !self.has_local_controller {
            let due = cx.now.mono.plus_ms(interval_ms);
            self.due = Some(due);
            cx.timers.set(due, Timer::Heartbeat);
        }

        if !response.is_caught_up || shared.state == BrokerState::ControlledShutdown {
            self.delay(FAST_HEARTBEAT_INTERVAL_MS, cx);
        } else if self.awaits_followers {
            self.delay(FOLLOWER_CHECK_INTERVAL_MS.min(interval_ms), cx);
        }

        false
    }

    fn delay(&mut self, ms: i64, cx: &mut Context<'_>) {
        let again = cx.now.mono.plus_ms(ms);
        self.backoff_until = Some(again);
        self.due = Some(again);
        cx.timers.set(again, Timer::Heartbeat);
    }
}
