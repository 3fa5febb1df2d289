//! Decides the broker's lifecycle: registration, log recovery, unfencing and shutdown.
//!
//! State transitions:
//!
//! - `New` to `Starting`, when the node starts.
//! - `Starting` to `Registering`, when the metadata has caught up. The broker sends BrokerRegistration.
//! - `Registering` to `Recovering`, when the registration appears in the metadata. The broker opens all hosted logs and
//!   marks any other logs on disk as stray.
//! - `Recovering` to `Unfencing`, when every log has opened or failed. The broker requests unfencing with
//!   BrokerHeartbeat and sends AllocateProducerIds.
//! - `Unfencing` to `Serving`, when the metadata shows this broker as unfenced. The broker emits `Ready`.
//! - `Serving` to `ControlledShutdown`, when the node stops and a controlled shutdown is possible. The broker requests
//!   shutdown with BrokerHeartbeat.
//! - `ControlledShutdown` to `Stopping`, when leadership has moved or cannot move, or the wait times out.
//! - `Serving` to `Stopping`, when the broker has been removed from the cluster.
//! - Any state to `Stopping`, when the node stops without a controlled shutdown.

use alloc::format;
use alloc::string::ToString as _;
use alloc::sync::Arc;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{BrokerEpoch, LogId, Uuid};
use ottla_protocol::messages::BrokerRegistrationResponse;
use ottla_protocol::messages::broker_registration_request::{self, BrokerRegistrationRequest};

use super::channel::Purpose;
use super::heartbeats::Heartbeats;
use super::shared::{BrokerState, Shared};
use super::storage::log_dirs::LogDirs;
use crate::config::{BalancerConfig, Listener, NodeConfig};
use crate::context::{Context, Timer};
use crate::interface::effect::Effect;
use crate::interface::event::{Cause, EventKind};
use crate::metadata::{self, FEATURES, Feature, MetadataCause, OTTLA_BROKER};
use crate::primitives::time::Mono;

/// The backoff between registration attempts.
const REGISTRATION_RETRY_MS: i64 = 500;
/// The maximum time to wait for the controller to move leadership off this broker.
const CONTROLLED_SHUTDOWN_TIMEOUT_MS: i64 = 60_000;

#[derive(Debug)]
pub(super) struct Lifecycle {
    /// The static configuration, without dynamic overrides.
    static_config: Arc<NodeConfig>,
    /// Identifies this run of the broker process (KIP-631).
    incarnation_id: Uuid,
    /// The broker epoch of the previous incarnation, if it shut down cleanly (KIP-966).
    previous_broker_epoch: Option<i64>,
    /// Whether the previous incarnation, if there was one, ended without a clean shutdown.
    has_crashed: bool,
    /// Whether the broker is registering a second time, because it lost records despite a clean shutdown.
    is_reregistering: bool,
    /// When the first registration response arrived. The registration timeout starts here.
    registering_since: Option<Mono>,
    controlled_shutdown_since: Mono,
}

impl Lifecycle {
    pub(super) fn new(static_config: Arc<NodeConfig>, incarnation_id: Uuid) -> Self {
        Self {
            static_config,
            incarnation_id,
            previous_broker_epoch: None,
            has_crashed: false,
            is_reregistering: false,
            registering_since: None,
            controlled_shutdown_since: Mono::default(),
        }
    }

    pub(super) fn start(&mut self, previous_broker_epoch: Option<i64>, shared: &mut Shared) {
        // A controller-only node hosts no replicas, so its broker never starts.
        if self.static_config.is_broker {
            shared.state = BrokerState::Starting;
        }
        self.previous_broker_epoch = previous_broker_epoch;
        self.has_crashed = previous_broker_epoch.is_none();
    }

    /// Returns whether the logs that are being opened are those that a crash has left.
    pub(super) fn is_recovering_from_crash(&self, state: BrokerState) -> bool {
        self.has_crashed && state == BrokerState::Recovering
    }

    pub(super) fn register(&self, log_dirs: &LogDirs, shared: &mut Shared) {
        if shared.state != BrokerState::Registering && !self.is_reregistering {
            return;
        }

        let config = &self.static_config;
        let listener = |listener: &Listener| {
            let (host, port) = listener.endpoint();
            let name = listener.name.clone();
            let security_protocol = listener.protocol.code();
            broker_registration_request::Listener { name, host, port, security_protocol, ..Default::default() }
        };

        let feature = |feature: &Feature| broker_registration_request::Feature {
            name: feature.name.to_string(),
            min_supported_version: feature.min,
            max_supported_version: feature.max,
            ..Default::default()
        };

        let ottla = Feature { name: OTTLA_BROKER, min: 0, max: metadata::memory_level(config.memory.max_bytes) };
        let request = BrokerRegistrationRequest {
            broker_id: config.node_id.get(),
            cluster_id: config.cluster_id.clone(),
            incarnation_id: self.incarnation_id,
            listeners: config.listeners.iter().filter(|listener| !listener.is_controller).map(listener).collect(),
            features: FEATURES.iter().chain([&ottla]).map(feature).collect(),
            rack: config.rack.clone(),
            log_dirs: log_dirs.online().iter().copied().collect(),
            previous_broker_epoch: self.previous_broker_epoch.unwrap_or(-1),
            ..Default::default()
        };
        shared.channel.send(Purpose::Registration, MetadataCause::Node, request);
    }

    pub(super) fn on_registration_response(
        &mut self,
        response: &BrokerRegistrationResponse,
        log_dirs: &LogDirs,
        shared: &mut Shared,
        cx: &mut Context<'_>,
    ) {
        let node = cx.config.node_id;
        let code = ErrorCode::from_code(response.error_code);
        let is_first = self.registering_since.is_none();

        let since = *self.registering_since.get_or_insert(cx.now.mono);
        let may_retry = cx.now.mono < since.plus_ms(cx.config.lifecycle.registration_timeout_ms);
        match code {
            Some(ErrorCode::None) => {
                shared.epoch = Some(BrokerEpoch::new(response.broker_epoch));
                self.is_reregistering = false;
            }
            // The node id is new and was picked automatically. So the conflict is with another node, not with an
            // earlier incarnation of this node.
            Some(ErrorCode::DuplicateBrokerRegistration) if cx.config.is_id_provisional => {
                cx.effects.push(Effect::IdTaken);
            }
            // Both errors can be transient. After a crash, the registration is a duplicate until the previous
            // incarnation's session expires. A storage error may be due to a full disk, on which space can be freed.
            Some(code @ (ErrorCode::DuplicateBrokerRegistration | ErrorCode::KafkaStorageError)) if may_retry => {
                if is_first {
                    cx.events.report(Cause::Node, || EventKind::BrokerRegistrationPending { node, code });
                }
                cx.timers.set(cx.now.mono.plus_ms(REGISTRATION_RETRY_MS), Timer::Register);
            }
            Some(ErrorCode::InvalidRegistration) if is_removed(log_dirs, cx) => {
                let reason = format!(
                    "broker {node} has been removed from the cluster; to add this machine again, start it with --join \
                     and an empty data directory"
                );
                cx.effects.push(Effect::Fatal(reason));
            }
            code => {
                let name = code.map_or_else(|| response.error_code.to_string(), |code| code.to_string());
                let hint = if code == Some(ErrorCode::DuplicateBrokerRegistration) {
                    ". Another node uses this node.id: stop that node, or start this one with a different node.id and \
                     an empty data directory"
                } else {
                    ""
                };

                let reason = format!("the controller rejected the registration of broker {}: {name}{hint}", node);
                cx.effects.push(Effect::Fatal(reason));
            }
        }
    }

    /// Handles a missing, short or corrupt log. After a clean shutdown the replica may still be in the ELR. If it
    /// were elected, the intact replicas would truncate their logs. So if the replica is in the ELR, the recovering
    /// broker registers a second time. The second registration reports an unclean shutdown, so the controller removes
    /// the replica from the ELR before it unfences the broker.
    pub(super) fn retract_clean_shutdown(
        &mut self,
        log: LogId,
        log_dirs: &LogDirs,
        shared: &mut Shared,
        cx: &Context<'_>,
    ) {
        let node = cx.config.node_id;
        // Without ELR, the last member of an ISR stays in it instead.
        let is_eligible = cx.image.partition(log).is_some_and(|partition| {
            partition.replicas.len() > 1
                && (partition.eligible_leader_replicas.contains(&node) || partition.isr.contains(&node))
        });
        if shared.state == BrokerState::Recovering && is_eligible && self.previous_broker_epoch.take().is_some() {
            self.is_reregistering = true;
            self.register(log_dirs, shared);
        }
    }

    /// Returns whether the broker may request unfencing once its logs are open.
    pub(super) fn may_unfence(&self, shared: &Shared) -> bool {
        shared.state == BrokerState::Recovering && !self.is_reregistering
    }

    /// Begins a graceful shutdown, and returns the state to enter. If possible, the controller first moves leadership
    /// to other brokers (controlled shutdown).
    pub(super) fn stop(&mut self, state: BrokerState, heartbeats: &Heartbeats, cx: &Context<'_>) -> BrokerState {
        self.controlled_shutdown_since = cx.now.mono;
        let is_possible = self.static_config.lifecycle.has_controlled_shutdown && state == BrokerState::Serving;
        if is_possible && needs_controlled_shutdown(heartbeats, cx) {
            BrokerState::ControlledShutdown
        } else {
            BrokerState::Stopping
        }
    }

    /// Returns when to abandon the controlled shutdown: at its timeout, or after a whole session timeout without an
    /// accepted heartbeat. After the latter, the controller either has fenced this broker or is down itself.
    pub(super) fn controlled_shutdown_deadline(&self, heartbeats: &Heartbeats, cx: &Context<'_>) -> Mono {
        let since = self.controlled_shutdown_since;
        let session_deadline = since.max(heartbeats.last_contact()).plus_ms(cx.config.lifecycle.session_timeout_ms);
        session_deadline.min(since.plus_ms(CONTROLLED_SHUTDOWN_TIMEOUT_MS))
    }
}

/// Returns the state to enter because of this broker's registration in the committed metadata, if any.
///
/// A broker that has lost its registration exits, because its partitions have new leaders and the controller would
/// reject its requests. That is an error, unless `ottla broker remove` has removed it.
pub(super) fn check_registration(
    shared: &Shared,
    log_dirs: &LogDirs,
    heartbeats: &Heartbeats,
    cx: &mut Context<'_>,
) -> Option<BrokerState> {
    let node = cx.config.node_id;
    let found = cx.image.brokers.get(&node);
    match (shared.state, found.filter(|broker| Some(broker.epoch) == shared.epoch)) {
        (BrokerState::Registering, Some(_)) => Some(BrokerState::Recovering),
        (BrokerState::Unfencing, Some(registered)) if !registered.is_fenced => Some(BrokerState::Serving),
        (BrokerState::ControlledShutdown, Some(_)) if needs_controlled_shutdown(heartbeats, cx) => None,
        (BrokerState::ControlledShutdown, _) => Some(BrokerState::Stopping),
        (BrokerState::Serving, None) if is_removed(log_dirs, cx) => {
            cx.events.report(Cause::Node, || EventKind::BrokerRemoved { node });
            Some(BrokerState::Stopping)
        }
        (BrokerState::Recovering | BrokerState::Unfencing | BrokerState::Serving, None) => {
            let reason = if found.is_some() {
                "another node uses this node.id: stop that node, or start this one with a different node.id and an \
                 empty data directory"
            } else {
                "an administrator unregistered it: restart the broker to rejoin the cluster"
            };
            cx.effects.push(Effect::Fatal(format!("broker {node} is no longer registered; {reason}")));
            None
        }
        _ => None,
    }
}

fn is_removed(log_dirs: &LogDirs, cx: &Context<'_>) -> bool {
    BalancerConfig::read(metadata::layers(cx.image, cx.config)).has_removed(log_dirs.online().iter())
}

/// Returns whether the controller should be notified of the shutdown. A remote controller is always notified, so that
/// it fences this broker even if no other broker can take over. A local controller is notified only if another broker
/// is unfenced.
fn needs_controlled_shutdown(heartbeats: &Heartbeats, cx: &Context<'_>) -> bool {
    let mut others = cx.image.brokers.iter().filter(|(other, _)| **other != cx.config.node_id);
    !heartbeats.has_local_controller() || others.any(|(_, broker)| !broker.is_fenced)
}
