//! Starts and stops the components as the broker moves through its [`lifecycle`].

use ottla_extension::status::BrokerCondition;
use ottla_protocol::ids::LogId;
use ottla_storage_api::log::StartupScan;

use super::Broker;
use crate::broker::lifecycle;
use crate::broker::requests::coordinators::request_producer_ids;
use crate::broker::shared::BrokerState;
use crate::context::{Context, Timer};
use crate::interface::effect::{Effect, Response};
use crate::interface::event::{Cause, EventKind};
use crate::metadata::HostedPartition;
use crate::replica::Replica;

/// The delay between startup and the first retention check or scrubber step (Kafka's `log.initial.task.delay.ms`).
const INITIAL_TASK_DELAY_MS: i64 = 30_000;

impl Broker {
    pub(crate) fn start(&mut self, found: StartupScan) {
        self.lifecycle.start(found.clean_broker_epoch, &mut self.shared);
        self.log_dirs.start(&found.log_dirs);
        self.logs.start(found.logs);
        self.remote.deleted().start(found.kept);
        self.moves.start(found.futures);
        self.strays.start(found.has_strays);
    }

    /// Starts registration once the metadata image has caught up with the quorum.
    pub(crate) fn on_caught_up(&mut self) {
        if self.shared.state == BrokerState::Starting {
            self.shared.state = BrokerState::Registering;
            self.lifecycle.register(&self.log_dirs, &mut self.shared);
        }
    }

    /// Advances the lifecycle based on this broker's registration in the committed metadata.
    pub(crate) fn check_registration(&mut self, cx: &mut Context<'_>) {
        if let Some(state) = lifecycle::check_registration(&self.shared, &self.log_dirs, &self.heartbeats, cx) {
            self.enter(state, cx);
        }
        self.maybe_send_heartbeat(cx);
    }

    /// Handles the active controller moving to or away from this node.
    pub(crate) fn on_controller_moved(&mut self, is_here: bool, cx: &mut Context<'_>) {
        self.heartbeats.on_controller_moved(is_here);
        self.maybe_send_heartbeat(cx);
    }

    /// Begins a graceful shutdown.
    pub(crate) fn stop(&mut self, cx: &mut Context<'_>) {
        if self.is_stop_deferred || matches!(self.shared.state, BrokerState::ControlledShutdown | BrokerState::Stopping)
        {
            return;
        }

        cx.events.report(Cause::Node, || EventKind::BrokerStopping { node: cx.config.node_id });
        let state = self.lifecycle.stop(self.shared.state, &self.heartbeats, cx);
        // Only a leader backs a partition up, and some partitions may get no other one.
        if state == BrokerState::ControlledShutdown {
            self.remote.begin_last_backup(cx);
            self.is_stop_deferred = self.remote.awaits_last_backup();
        }

        if !self.is_stop_deferred {
            self.enter(state, cx);
        }
    }

    pub(super) fn resume_stop(&mut self, cx: &mut Context<'_>) {
        self.is_stop_deferred = false;
        if !self.is_stopping() {
            let state = self.lifecycle.stop(self.shared.state, &self.heartbeats, cx);
            self.enter(state, cx);
        }
    }

    /// Shuts down without moving leadership, because the whole cluster is stopping.
    pub(crate) fn stop_with_cluster(&mut self, cx: &mut Context<'_>) {
        cx.events.report(Cause::Node, || EventKind::BrokerStopping { node: cx.config.node_id });
        if !self.is_stopping() {
            self.enter(BrokerState::Stopping, cx);
        }
    }

    /// Returns whether startup is complete and no shutdown has begun.
    pub(crate) fn is_serving(&self) -> bool {
        self.shared.state == BrokerState::Serving
    }

    /// Returns whether the broker has stopped accepting requests.
    pub(crate) fn is_stopping(&self) -> bool {
        self.shared.is_stopping()
    }

    /// Returns whether no log is being opened, and no produce request, replica disk job or last backup is in flight.
    pub(crate) fn is_idle(&self) -> bool {
        !self.logs.is_opening_any()
            && !self.remote.awaits_last_backup()
            && self.moves.is_idle()
            && self.produces.is_idle()
            && self.shared.replicas.iter().all(Replica::is_idle)
    }

    pub(super) fn enter(&mut self, state: BrokerState, cx: &mut Context<'_>) {
        self.shared.state = state;
        match state {
            BrokerState::New | BrokerState::Starting | BrokerState::Registering => {}
            BrokerState::Recovering => {
                let hosted = HostedPartition::all(cx.image, cx.config.node_id);
                self.remove_found_logs(&hosted, cx);
                self.open(&hosted, cx);
                self.moves.resume(&self.shared.replicas, cx);
                self.continue_moves(cx);
                self.unfence_if_recovered(cx);
            }
            BrokerState::Unfencing => {
                self.maybe_send_heartbeat(cx);
                // Request a block of producer ids now, so that the first idempotent producer does not have to wait for
                // one. The allocation can then share a metadata log flush with the unfencing.
                request_producer_ids(&mut self.shared, cx);
            }
            BrokerState::Serving => {
                let now = cx.now.mono;
                let first_at = |interval_ms: i64| now.plus_ms(interval_ms.min(INITIAL_TASK_DELAY_MS));
                self.retention.schedule(first_at(cx.config.log_retention_check_interval_ms), cx);
                self.scrubber.start(first_at(cx.config.log_scrub_interval_ms), &self.shared, cx);
                self.strays.advance(&self.shared, cx);
                cx.effects.push(Effect::Ready);
            }
            BrokerState::ControlledShutdown => {
                self.check_controlled_shutdown_timeout(cx);
                self.maybe_send_heartbeat(cx);
            }
            // Complete the parked requests. Produce requests that are in flight continue.
            BrokerState::Stopping => {
                self.remote.begin_last_backup(cx);
                self.fetchers.stop();
                self.queries.stop(cx);

                // Requests that have arrived in the same step as the shutdown would otherwise fail.
                self.coordinators.flush(&mut self.shared.replicas, cx);
                self.verifier.stop();
                self.retention.holds.stop();
                self.persister.stop();
                self.coordinators.stop(cx);
                self.shares.stop();
                self.fetches.wake_all(&self.shared.replicas, cx);

                // Close the connections instead of waiting: these requests need a controller, which may be unavailable.
                for waiting in self.auto_create.take_waiting().chain(self.coordinators.take_awaiting_producer_id()) {
                    cx.complete(waiting, Response::node_stopping());
                }
            }
        }
    }

    /// Tells the controller at once if a stall or a full disk has begun or ended.
    pub(crate) fn report_condition(&mut self, cx: &Context<'_>) {
        let of_disks = if self.log_dirs.has_full() { BrokerCondition::Full } else { BrokerCondition::Up };
        if self.heartbeats.set_condition(self.stalls.condition().max(of_disks)) {
            self.maybe_send_heartbeat(cx);
        }
    }

    pub(super) fn maybe_send_heartbeat(&mut self, cx: &Context<'_>) {
        self.heartbeats.maybe_send(&self.log_dirs, &mut self.shared, cx);
    }

    /// Unblocks whatever was waiting for `log`, which has opened, has failed to open, or was deleted.
    pub(super) fn finish_opening(&mut self, log: LogId, cx: &mut Context<'_>) {
        if self.logs.finish_opening(log, cx) {
            self.unfence_if_recovered(cx);
        }
    }

    pub(super) fn unfence_if_recovered(&mut self, cx: &mut Context<'_>) {
        if self.lifecycle.may_unfence(&self.shared) && !self.logs.is_opening_any() {
            self.enter(BrokerState::Unfencing, cx);
        }
    }

    pub(super) fn check_controlled_shutdown_timeout(&mut self, cx: &mut Context<'_>) {
        if self.shared.state != BrokerState::ControlledShutdown {
            return;
        }

        let deadline = self.lifecycle.controlled_shutdown_deadline(&self.heartbeats, cx);
        if cx.now.mono < deadline {
            return cx.timers.set(deadline, Timer::ControlledShutdown);
        }

        cx.events.report(Cause::Timer, || EventKind::ControlledShutdownFailed { node: cx.config.node_id });
        self.enter(BrokerState::Stopping, cx);
    }
}
