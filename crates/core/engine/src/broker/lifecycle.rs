//! The broker lifecycle: registration, log recovery, unfencing and shutdown.

use alloc::collections::BTreeSet;
use alloc::string::ToString as _;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::BrokerEpoch;
use ottla_protocol::log::{DiskJob, LogId, StartupScan};
use ottla_protocol::messages::BrokerRegistrationResponse;
use ottla_protocol::messages::broker_registration_request::{self, BrokerRegistrationRequest};

use super::Broker;
use super::channel::Purpose;
use crate::config::Listener;
use crate::context::{Context, Timer};
use crate::effect::{Effect, Response};
use crate::event::{Cause, EventKind};
use crate::metadata::{self, FEATURES, Feature, HostedPartition};
use crate::replica::Replica;

/// The delay between startup and the first retention check or scrubber step (Kafka's `log.initial.task.delay.ms`).
const INITIAL_RETENTION_DELAY_MS: i64 = 30_000;

/// The backoff between registration attempts.
const REGISTRATION_RETRY_MS: i64 = 500;
/// The maximum time to wait for the controller to move leadership off this broker.
const CONTROLLED_SHUTDOWN_TIMEOUT_MS: i64 = 60_000;

/// The lifecycle state. The parent module documents the transitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum BrokerState {
    New,
    Starting,
    Registering,
    Recovering,
    Unfencing,
    Serving,
    ControlledShutdown,
    Stopping,
}

impl Broker {
    pub(crate) fn start(&mut self, found: StartupScan) {
        // A controller-only node hosts no replicas, so its broker never starts.
        if self.properties.is_broker {
            self.state = BrokerState::Starting;
        }
        self.online_log_dirs = found.log_dirs.iter().filter(|(_, online)| *online).map(|(id, _)| *id).collect();
        self.previous_broker_epoch = found.clean_broker_epoch;
        self.found_logs = found.logs;
    }

    /// Starts registration once the metadata image has caught up with the quorum.
    pub(crate) fn on_caught_up(&mut self) {
        if self.state != BrokerState::Starting {
            return;
        }
        self.state = BrokerState::Registering;
        self.register();
    }

    pub(super) fn register(&mut self) {
        if self.state != BrokerState::Registering && !self.is_reregistering {
            return;
        }
        let config = &self.properties;
        let listener = |listener: &Listener| {
            let (host, port) = listener.endpoint();
            let (name, security_protocol) = (listener.name.clone(), listener.protocol.code());
            broker_registration_request::Listener { name, host, port, security_protocol, ..Default::default() }
        };
        let feature = |feature: &Feature| broker_registration_request::Feature {
            name: feature.name.to_string(),
            min_supported_version: feature.min,
            max_supported_version: feature.max,
            ..Default::default()
        };
        let request = BrokerRegistrationRequest {
            broker_id: self.node.get(),
            cluster_id: config.cluster_id.clone(),
            incarnation_id: self.incarnation_id,
            listeners: config.listeners.iter().filter(|listener| !listener.is_controller).map(listener).collect(),
            features: FEATURES.iter().map(feature).collect(),
            rack: config.rack.clone(),
            log_dirs: self.online_log_dirs.iter().copied().collect(),
            previous_broker_epoch: self.previous_broker_epoch.unwrap_or(-1),
            ..Default::default()
        };
        self.channel.send(Purpose::Registration, metadata::Cause::Node, request);
    }

    pub(super) fn on_registration_response(&mut self, response: &BrokerRegistrationResponse, cx: &mut Context<'_>) {
        let code = ErrorCode::from_code(response.error_code);
        let is_first = self.registering_since.is_none();
        let since = *self.registering_since.get_or_insert(cx.now.mono);
        let may_retry = cx.now.mono < since.plus_ms(cx.config.lifecycle.registration_timeout_ms);
        match code {
            Some(ErrorCode::None) => {
                self.epoch = Some(BrokerEpoch::new(response.broker_epoch));
                if core::mem::take(&mut self.is_reregistering) {
                    self.unfence_if_recovered(cx);
                }
            }
            // The node id is new and was picked automatically. So the conflict is with another node, not with an
            // earlier incarnation of this node.
            Some(ErrorCode::DuplicateBrokerRegistration) if cx.config.is_id_provisional => {
                cx.effects.push(Effect::IdTaken);
            }
            // Both errors can be transient. After a crash, the registration is a duplicate until the previous
            // incarnation's session expires. A storage error may be due to a full disk, on which space can be freed.
            Some(code @ (ErrorCode::DuplicateBrokerRegistration | ErrorCode::KafkaStorageError)) if may_retry => {
                let node = self.node;
                if is_first {
                    cx.events.report(Cause::Node, || EventKind::BrokerRegistrationPending { node, code });
                }
                cx.timers.set(cx.now.mono.plus_ms(REGISTRATION_RETRY_MS), Timer::Register);
            }
            code => {
                let name = code.map_or_else(|| response.error_code.to_string(), |code| code.to_string());
                let hint = if code == Some(ErrorCode::DuplicateBrokerRegistration) {
                    ". Another node uses this node.id: stop that node, or start this one with a different node.id and \
                     an empty data directory"
                } else {
                    ""
                };
                let reason =
                    alloc::format!("the controller rejected the registration of broker {}: {name}{hint}", self.node);
                cx.effects.push(Effect::Fatal(reason));
            }
        }
        self.check_registration(cx);
    }

    /// Advances the lifecycle based on this broker's registration in the committed metadata.
    pub(crate) fn check_registration(&mut self, cx: &mut Context<'_>) {
        let found = cx.image.brokers.get(&self.node);
        let Some(registered) = found.filter(|broker| Some(broker.epoch) == self.epoch) else {
            let has_other_incarnation = found.is_some();
            return self.on_unregistered(has_other_incarnation, cx);
        };
        match self.state {
            BrokerState::Registering => self.recover(cx),
            BrokerState::ControlledShutdown if !self.needs_controlled_shutdown(cx) => return self.shut_down(cx),
            BrokerState::Unfencing if !registered.is_fenced => {
                self.state = BrokerState::Serving;
                let interval_ms = cx.config.log_retention_check_interval_ms;
                cx.timers.set(cx.now.mono.plus_ms(interval_ms.min(INITIAL_RETENTION_DELAY_MS)), Timer::Retention);
                let delay_ms = cx.config.log_scrub_interval_ms.min(INITIAL_RETENTION_DELAY_MS);
                self.start_scrubbing(cx.now.mono.plus_ms(delay_ms), cx);
                cx.effects.push(Effect::Ready);
            }
            BrokerState::New
            | BrokerState::Starting
            | BrokerState::Recovering
            | BrokerState::Unfencing
            | BrokerState::Serving
            | BrokerState::ControlledShutdown
            | BrokerState::Stopping => {}
        }
        self.maybe_send_heartbeat(cx);
    }

    /// Handles a metadata image that has no registration with this broker's epoch. A broker that has lost its
    /// registration exits, because its partitions have new leaders and the controller would reject its requests.
    fn on_unregistered(&mut self, has_other_incarnation: bool, cx: &mut Context<'_>) {
        match self.state {
            // The broker is not registered yet, or is already stopping.
            BrokerState::New | BrokerState::Starting | BrokerState::Registering | BrokerState::Stopping => {}
            BrokerState::ControlledShutdown => self.shut_down(cx),
            BrokerState::Recovering | BrokerState::Unfencing | BrokerState::Serving => {
                let reason = if has_other_incarnation {
                    "another node uses this node.id: stop that node, or start this one with a different node.id and \
                     an empty data directory"
                } else {
                    "an administrator unregistered it: restart the broker to rejoin the cluster"
                };
                cx.effects
                    .push(Effect::Fatal(alloc::format!("broker {} is no longer registered; {reason}", self.node)));
            }
        }
    }

    /// Opens the logs assigned to this broker, and marks all other logs on disk as stray.
    fn recover(&mut self, cx: &mut Context<'_>) {
        self.state = BrokerState::Recovering;
        let hosted = HostedPartition::all(cx.image, self.node);
        let hosted_logs: BTreeSet<LogId> = hosted.iter().map(|hosted| hosted.log).collect();
        // The storage decides about a directory that a hosted log needs, because its topic id may just be damaged.
        let needed: BTreeSet<_> = hosted.iter().map(|it| (it.log_dir, &*it.topic, it.log.partition)).collect();
        for found in core::mem::take(&mut self.found_logs) {
            let is_needed = needed.contains(&(Some(found.log_dir), &*found.topic, found.log.partition));
            if found.log != LogId::METADATA && !hosted_logs.contains(&found.log) && !is_needed {
                cx.effects.push(Effect::Disk(DiskJob::MarkStray(found.log)));
            }
        }
        self.open(&hosted, cx);
        self.unfence_if_recovered(cx);
    }

    /// Handles a missing, short or corrupt log. After a clean shutdown the replica may still be in the ELR. If it
    /// were elected, the intact replicas would truncate their logs. So if the replica is in the ELR, the recovering
    /// broker registers a second time. The second registration reports an unclean shutdown, so the controller removes
    /// the replica from the ELR before it unfences the broker.
    pub(super) fn retract_clean_shutdown(&mut self, log: LogId, cx: &Context<'_>) {
        let partition = cx.image.topics.by_id(log.topic_id).and_then(|topic| topic.partition(log.partition));
        // Without ELR, the last member of an ISR stays in it instead.
        let is_eligible = partition.is_some_and(|it| {
            it.replicas.len() > 1 && (it.eligible_leader_replicas.contains(&self.node) || it.isr.contains(&self.node))
        });
        if self.state == BrokerState::Recovering && is_eligible && self.previous_broker_epoch.take().is_some() {
            self.is_reregistering = true;
            self.register();
        }
    }

    /// Unblocks whatever was waiting for `log` to open. Called when the log has opened, has failed to open, or was
    /// deleted.
    pub(super) fn finish_opening(&mut self, log: LogId, cx: &mut Context<'_>) {
        if self.opening.remove(&log) {
            self.complete_delayed_responses(cx);
            self.unfence_if_recovered(cx);
        }
    }

    fn unfence_if_recovered(&mut self, cx: &mut Context<'_>) {
        if self.state == BrokerState::Recovering && self.opening.is_empty() && !self.is_reregistering {
            self.state = BrokerState::Unfencing;
            self.maybe_send_heartbeat(cx);
            // Request a block of producer ids now, so that the first idempotent producer does not have to wait for one.
            // The allocation can then share a metadata log flush with the unfencing.
            self.request_producer_ids();
        }
    }

    /// Begins a graceful shutdown. If possible, the controller first moves leadership to other brokers (controlled
    /// shutdown).
    pub(crate) fn stop(&mut self, cx: &mut Context<'_>) {
        if matches!(self.state, BrokerState::ControlledShutdown | BrokerState::Stopping) {
            return;
        }
        let node = self.node;
        cx.events.report(Cause::Node, || EventKind::BrokerStopping { node });
        if !self.needs_controlled_shutdown(cx)
            || !self.properties.lifecycle.has_controlled_shutdown
            || self.state != BrokerState::Serving
        {
            return self.shut_down(cx);
        }
        self.state = BrokerState::ControlledShutdown;
        self.heartbeats.last_contact = cx.now.mono;
        self.controlled_shutdown_deadline = cx.now.mono.plus_ms(CONTROLLED_SHUTDOWN_TIMEOUT_MS);
        self.check_controlled_shutdown_timeout(cx);
        self.maybe_send_heartbeat(cx);
    }

    /// Returns whether the controller should be notified of the shutdown. A remote controller is always notified, so
    /// that it fences this broker even if no other broker can take over. A local controller is notified only if another
    /// broker is unfenced.
    fn needs_controlled_shutdown(&self, cx: &Context<'_>) -> bool {
        let mut others = cx.image.brokers.iter().filter(|(other, _)| **other != self.node);
        !self.has_local_controller() || others.any(|(_, broker)| !broker.is_fenced)
    }

    /// Shuts down without moving leadership, because the whole cluster is stopping.
    pub(crate) fn stop_with_cluster(&mut self, cx: &mut Context<'_>) {
        let node = self.node;
        cx.events.report(Cause::Node, || EventKind::BrokerStopping { node });
        self.shut_down(cx);
    }

    /// Abandons the controlled shutdown at its deadline, or after a whole session timeout without an accepted
    /// heartbeat. After such a timeout, the controller either has fenced this broker or is down itself.
    pub(super) fn check_controlled_shutdown_timeout(&mut self, cx: &mut Context<'_>) {
        if self.state != BrokerState::ControlledShutdown {
            return;
        }
        let session_deadline = self.heartbeats.last_contact.plus_ms(cx.config.lifecycle.session_timeout_ms);
        let due = session_deadline.min(self.controlled_shutdown_deadline);
        if cx.now.mono < due {
            return cx.timers.set(due, Timer::ControlledShutdown);
        }
        let node = self.node;
        cx.events.report(Cause::Timer, || EventKind::ControlledShutdownFailed { node });
        self.shut_down(cx);
    }

    /// Stops accepting work and completes the parked requests. Produce requests that are in flight continue.
    pub(super) fn shut_down(&mut self, cx: &mut Context<'_>) {
        if self.state == BrokerState::Stopping {
            return;
        }
        self.state = BrokerState::Stopping;
        self.fetchers.stop();
        self.stop_coordinators(cx);
        self.fetches.wake_all(&self.replicas, cx);
        // Close the connections instead of waiting: these requests need a controller, which may be unavailable.
        for waiting in self.auto_create.take_waiting().chain(self.awaiting_producer_id.drain(..)) {
            cx.complete(waiting, Response::Close("the node is stopping".into()));
        }
    }

    /// Returns whether startup is complete and no shutdown has begun.
    pub(crate) fn is_serving(&self) -> bool {
        self.state == BrokerState::Serving
    }

    /// Returns whether the broker has stopped accepting requests.
    pub(crate) fn is_stopping(&self) -> bool {
        self.state == BrokerState::Stopping
    }

    /// Returns whether no log is being opened, and no produce request or replica disk job is in flight.
    pub(crate) fn is_idle(&self) -> bool {
        self.opening.is_empty() && self.produces.is_idle() && self.replicas.iter().all(Replica::is_idle)
    }
}
