//! Broker heartbeats: liveness, unfencing, controlled shutdown and offline log directories (KIP-631, KIP-858).
//!
//! A remote controller gets periodic heartbeats, because it fences a broker that stays silent. A controller on the same
//! node gets a heartbeat only when there is a change to report, so that an idle node does no work.

use alloc::vec::Vec;

use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};

use super::Broker;
use super::channel::Purpose;
use super::lifecycle::BrokerState;
use crate::context::{Context, Timer};
use crate::metadata::Cause;
use crate::time::Mono;

/// The delay before the next heartbeat while the broker is not caught up, or waits for permission to shut down.
const FAST_HEARTBEAT_INTERVAL_MS: i64 = 20;

/// The heartbeat schedule: when the next periodic heartbeat is due, and any backoff.
#[derive(Debug, Default)]
pub(super) struct Heartbeats {
    due: Option<Mono>,
    backoff_until: Option<Mono>,
    /// Whether the active controller is on this node.
    has_local_controller: bool,
    /// When the controller last accepted a heartbeat, or when the controlled shutdown began, whichever is later.
    pub(super) last_contact: Mono,
}

impl Broker {
    /// Handles the active controller moving to or away from this node. A remote controller needs a heartbeat promptly.
    pub(crate) fn on_controller_moved(&mut self, is_here: bool, cx: &mut Context<'_>) {
        self.heartbeats.has_local_controller = is_here;
        self.heartbeats.due = None;
        self.maybe_send_heartbeat(cx);
    }

    /// Returns whether the active controller is on this node.
    pub(super) const fn has_local_controller(&self) -> bool {
        self.heartbeats.has_local_controller
    }

    /// Sends a heartbeat if it is due or if there is a change to report. Does nothing during a backoff or while another
    /// heartbeat is in flight.
    pub(super) fn maybe_send_heartbeat(&mut self, cx: &mut Context<'_>) {
        let Some(registered) = cx.image.brokers.get(&self.node).filter(|b| Some(b.epoch) == self.epoch) else { return };
        let is_ready =
            matches!(self.state, BrokerState::Unfencing | BrokerState::Serving | BrokerState::ControlledShutdown);
        let want_shut_down = self.state == BrokerState::ControlledShutdown;
        let offline_log_dirs: Vec<Uuid> =
            registered.log_dirs.iter().filter(|log_dir| !self.online_log_dirs.contains(log_dir)).copied().collect();
        let is_due = !self.has_local_controller() && self.heartbeats.due.is_none_or(|due| due <= cx.now.mono);
        let has_update = (is_ready && registered.is_fenced) || !offline_log_dirs.is_empty() || want_shut_down;
        let is_backing_off = self.heartbeats.backoff_until.is_some_and(|until| cx.now.mono < until);
        // A node without any online log directory sends no heartbeat, because it is about to exit.
        if !(has_update || is_due)
            || is_backing_off
            || self.online_log_dirs.is_empty()
            || self.state == BrokerState::Stopping
            || self.channel.is_in_flight(&Purpose::Heartbeat)
        {
            return;
        }
        let request = BrokerHeartbeatRequest {
            broker_id: self.node.get(),
            broker_epoch: registered.epoch.get(),
            current_metadata_offset: cx.image.end_offset.get() - 1,
            want_fence: !is_ready && registered.is_fenced,
            want_shut_down,
            offline_log_dirs,
            // Like Apache Kafka's brokers, send the list of cordoned directories once the logs are open. Ottla's list
            // is always empty.
            cordoned_log_dirs: (!self.has_local_controller() && is_ready).then(Vec::new),
            ..Default::default()
        };
        self.channel.send(Purpose::Heartbeat, Cause::Node, request);
    }

    pub(super) fn on_heartbeat_response(&mut self, response: &BrokerHeartbeatResponse, cx: &mut Context<'_>) {
        let interval_ms = cx.config.lifecycle.heartbeat_interval_ms.max(1);
        if response.error_code != 0 {
            self.delay_heartbeat(interval_ms, cx);
            return;
        }
        self.heartbeats.backoff_until = None;
        self.heartbeats.last_contact = cx.now.mono;
        if response.should_shut_down && self.state == BrokerState::ControlledShutdown {
            return self.shut_down(cx);
        }
        if !self.has_local_controller() {
            let due = cx.now.mono.plus_ms(interval_ms);
            self.heartbeats.due = Some(due);
            cx.timers.set(due, Timer::Heartbeat);
        }
        if !response.is_caught_up || self.state == BrokerState::ControlledShutdown {
            self.delay_heartbeat(FAST_HEARTBEAT_INTERVAL_MS, cx);
        } else {
            self.maybe_send_heartbeat(cx);
        }
    }

    fn delay_heartbeat(&mut self, ms: i64, cx: &mut Context<'_>) {
        let again = cx.now.mono.plus_ms(ms);
        self.heartbeats.backoff_until = Some(again);
        self.heartbeats.due = Some(again);
        cx.timers.set(again, Timer::Heartbeat);
    }
}
