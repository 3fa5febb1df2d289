//! Registration of brokers and controllers (KIP-631, KIP-858, KIP-919).
//!
//! A new incarnation's broker epoch is the offset of its registration record. An incarnation that registers again keeps
//! its epoch. A registration affects the broker's partitions as follows:
//!
//! - First registration: no effect.
//! - Same incarnation: no effect, unless the broker is still fenced and sends no previous broker epoch. That means it
//!   has detected lost records, so it leaves every ELR.
//! - New incarnation after a clean shutdown: the broker leaves every ISR, but stays in the ELR.
//! - New incarnation after an unclean shutdown: the broker leaves every ISR and ELR (KIP-966).
//! - New incarnation whose clean shutdown predates its last registration: the disk is outdated, so the broker also
//!   leaves every last known ELR.

use alloc::format;
use alloc::string::{String, ToString as _};

use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Uuid};
use ottla_protocol::messages::broker_registration_request::{self, BrokerRegistrationRequest};
use ottla_protocol::messages::controller_registration_request::{self, ControllerRegistrationRequest};
use ottla_protocol::messages::{
    BrokerRegistrationResponse, ControllerRegistrationResponse, RegisterBrokerRecord, RegisterControllerRecord,
    UnregisterBrokerRecord, UnregisterBrokerRequest, UnregisterBrokerResponse, register_broker_record,
    register_controller_record,
};

use super::leadership::{Departure, RESERVED_DIRECTORY_IDS};
use super::{Controller, Operation};
use crate::config::{Listener, NodeConfig};
use crate::metadata::{Broker, FEATURES, Feature, KRAFT_VERSION};
use crate::quorum::raft::Raft;

/// What a registration says about the broker's past.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Arrival {
    /// The registered process registers again.
    SameIncarnation,
    /// The registered process is still fenced, and has found that it has lost records.
    LostRecords,
    /// A new process, after a clean shutdown of the registered one.
    CleanRestart,
    /// A new process, which knows of no clean shutdown. This includes a broker's first registration.
    UncleanRestart,
    /// A new process, whose disk has seen the clean shutdown of an earlier process than the registered one.
    OutdatedDisk,
}

impl Arrival {
    fn of(request: &BrokerRegistrationRequest, previous: Option<&Broker>) -> Self {
        let names_clean_shutdown = request.previous_broker_epoch >= 0;
        match previous {
            Some(previous) if previous.incarnation_id == request.incarnation_id => {
                if previous.is_fenced && !names_clean_shutdown { Self::LostRecords } else { Self::SameIncarnation }
            }
            Some(previous) if previous.epoch.get() == request.previous_broker_epoch => Self::CleanRestart,
            Some(_) | None if names_clean_shutdown => Self::OutdatedDisk,
            Some(_) | None => Self::UncleanRestart,
        }
    }
}

impl Controller {
    /// Handles BrokerRegistration. A new incarnation is fenced until a heartbeat unfences it.
    pub(super) fn register_broker(
        &mut self,
        request: &BrokerRegistrationRequest,
        operation: Operation,
    ) -> BrokerRegistrationResponse {
        if let Err(code) = self.check_registration(request, operation) {
            return BrokerRegistrationResponse { error_code: code.code(), ..Default::default() };
        }

        let node = NodeId::new(request.broker_id);
        let previous = self.image.brokers.get(&node);
        let arrival = Arrival::of(request, previous);

        // The same incarnation keeps its epoch and its state.
        let same = previous.filter(|previous| previous.incarnation_id == request.incarnation_id);
        let kept_epoch = same.map(|same| same.epoch.get());
        let is_fenced = same.is_none_or(|same| same.is_fenced);
        let is_in_controlled_shutdown = same.is_some_and(|same| same.is_in_controlled_shutdown);

        match arrival {
            Arrival::SameIncarnation => {}
            Arrival::LostRecords => self.remove_from_isrs(node, Departure::Unclean),
            Arrival::CleanRestart => self.end_incarnation(node, Departure::Clean),
            Arrival::UncleanRestart => self.end_incarnation(node, Departure::Unclean),
            Arrival::OutdatedDisk => {
                self.end_incarnation(node, Departure::Unclean);
                self.remove_from_last_known_elrs(node);
            }
        }

        let broker_epoch = kept_epoch.unwrap_or_else(|| self.next_offset(operation).get());
        self.emit(RegisterBrokerRecord {
            broker_id: request.broker_id,
            incarnation_id: request.incarnation_id,
            broker_epoch,
            end_points: request.listeners.iter().map(endpoint).collect(),
            features: request.features.iter().map(feature).collect(),
            rack: request.rack.clone(),
            fenced: is_fenced,
            in_controlled_shutdown: is_in_controlled_shutdown,
            log_dirs: request.log_dirs.clone(),
            ..Default::default()
        });

        if !operation.is_local {
            self.sessions.touch(node, operation.now);
        }

        BrokerRegistrationResponse { broker_epoch, ..Default::default() }
    }

    /// Takes the broker's previous incarnation, if it had one, out of its partitions.
    fn end_incarnation(&mut self, node: NodeId, departure: Departure) {
        if self.image.brokers.contains_key(&node) {
            self.returning.insert(node);
        }
        self.set_crashed(node, departure == Departure::Unclean);
        self.sessions.end(node);

        self.remove_from_isrs_with_unconfirmed(node, departure);
        self.remove_from_isrs(node, departure);
    }

    fn check_registration(&self, request: &BrokerRegistrationRequest, operation: Operation) -> Result<(), ErrorCode> {
        let node = NodeId::new(request.broker_id);
        if request.cluster_id != self.config.cluster_id {
            return Err(ErrorCode::InconsistentClusterId);
        }

        if self.is_id_in_use(node, request, operation) {
            return Err(ErrorCode::DuplicateBrokerRegistration);
        }
        if request.is_migrating_zk_broker {
            return Err(ErrorCode::BrokerIdNotRegistered);
        }

        if !self.are_valid_log_dirs(node, &request.log_dirs) {
            return Err(ErrorCode::InvalidRegistration);
        }

        if self.supports_features(&request.features, operation) { Ok(()) } else { Err(ErrorCode::UnsupportedVersion) }
    }

    /// Returns whether the broker has log directories, and each has a real id that is its own and has not been removed.
    fn are_valid_log_dirs(&self, node: NodeId, log_dirs: &[Uuid]) -> bool {
        let mut seen = OrdSet::new();
        for log_dir in log_dirs {
            let is_reserved = log_dir.as_u128() < RESERVED_DIRECTORY_IDS;
            let is_taken =
                self.image.brokers.iter().any(|(other, broker)| *other != node && broker.log_dirs.contains(log_dir));
            if is_reserved || is_taken || !seen.insert(*log_dir) {
                return false;
            }
        }

        !log_dirs.is_empty() && !self.settings.has_removed(log_dirs.iter())
    }

    /// Returns whether another live process is registered with this broker id.
    fn is_id_in_use(&self, node: NodeId, request: &BrokerRegistrationRequest, operation: Operation) -> bool {
        if operation.is_local {
            return false;
        }

        // This node's own broker runs in the controller's process, so it is alive.
        if node == self.node() {
            return true;
        }

        let previous =
            self.image.brokers.get(&node).filter(|previous| previous.incarnation_id != request.incarnation_id);
        previous.is_some_and(|previous| {
            !previous.is_in_controlled_shutdown
                && self.sessions.is_alive(node, operation.now)
                && !self.has_previous_incarnation_ended(node, previous, request, operation)
        })
    }

    /// Returns whether the broker's previous incarnation is known to have ended, even though its session has not
    /// expired. Either of the following counts as proof:
    ///
    /// - The request carries the previous broker epoch, which a clean shutdown stores in the log directories.
    /// - The new incarnation has the same endpoints, and the previous one has disconnected or missed a heartbeat.
    fn has_previous_incarnation_ended(
        &self,
        node: NodeId,
        previous: &Broker,
        request: &BrokerRegistrationRequest,
        operation: Operation,
    ) -> bool {
        let is_same_endpoint = |listener: &broker_registration_request::Listener| {
            let known = previous.endpoints.get(&listener.name);
            known.is_some_and(|known| (&*known.host, known.port) == (&*listener.host, listener.port))
        };

        let missed_ms = self.config.lifecycle.heartbeat_interval_ms * 5 / 4;
        let seems_gone = self.sessions.is_disconnected(node) || self.sessions.is_silent(node, operation.now, missed_ms);

        let has_stopped_cleanly = request.previous_broker_epoch == previous.epoch.get();
        has_stopped_cleanly || (seems_gone && request.listeners.iter().all(is_same_endpoint))
    }

    /// Returns whether a broker supports every finalized feature level. A broker that does not list a feature supports
    /// only level 0.
    fn supports_features(&self, supported: &[broker_registration_request::Feature], operation: Operation) -> bool {
        let level = |name: &str| {
            if name == KRAFT_VERSION { operation.kraft_version } else { self.image.feature_level(name) }
        };
        let is_supported = |feature: &broker_registration_request::Feature| {
            (feature.min_supported_version..=feature.max_supported_version).contains(&level(&feature.name))
        };

        let is_named = |name: &str| supported.iter().any(|feature| feature.name == name);
        supported.iter().all(is_supported) && self.image.features.keys().all(|name| is_named(name))
    }

    /// Builds the request that registers this node as a controller.
    pub(crate) fn registration_request(config: &NodeConfig, incarnation_id: Uuid) -> ControllerRegistrationRequest {
        let listener = |listener: &Listener| {
            let (host, port) = listener.endpoint();
            let name = listener.name.clone();
            let security_protocol = listener.protocol.code();
            controller_registration_request::Listener { name, host, port, security_protocol, ..Default::default() }
        };

        let feature = |feature: &Feature| controller_registration_request::Feature {
            name: feature.name.to_string(),
            min_supported_version: feature.min,
            max_supported_version: feature.max,
            ..Default::default()
        };
        ControllerRegistrationRequest {
            controller_id: config.node_id.get(),
            incarnation_id,
            listeners: config.listeners.iter().filter(|l| l.is_controller).map(listener).collect(),
            features: FEATURES.iter().map(feature).collect(),
            ..Default::default()
        }
    }

    /// Registers a controller (KIP-919).
    pub(super) fn register_controller(
        &mut self,
        request: &ControllerRegistrationRequest,
    ) -> ControllerRegistrationResponse {
        let endpoint =
            |listener: &controller_registration_request::Listener| register_controller_record::ControllerEndpoint {
                name: listener.name.clone(),
                host: listener.host.clone(),
                port: listener.port,
                security_protocol: listener.security_protocol,
                ..Default::default()
            };

        let feature =
            |feature: &controller_registration_request::Feature| register_controller_record::ControllerFeature {
                name: feature.name.clone(),
                min_supported_version: feature.min_supported_version,
                max_supported_version: feature.max_supported_version,
                ..Default::default()
            };

        self.emit(RegisterControllerRecord {
            controller_id: request.controller_id,
            incarnation_id: request.incarnation_id,
            end_points: request.listeners.iter().map(endpoint).collect(),
            features: request.features.iter().map(feature).collect(),
            ..Default::default()
        });

        ControllerRegistrationResponse { error_message: None, ..Default::default() }
    }

    /// Handles UnregisterBroker. The broker's replicas stay assigned to it until an operator reassigns them.
    ///
    /// Rejects a stopped broker that is also a static voter. Unregistering does not remove it from the quorum, so
    /// retiring such nodes one by one would leave the quorum without a majority.
    pub(super) fn unregister_broker(
        &mut self,
        request: &UnregisterBrokerRequest,
        raft: &Raft,
        operation: Operation,
    ) -> UnregisterBrokerResponse {
        let node = NodeId::new(request.broker_id);
        let reject = |code: ErrorCode, message: String| UnregisterBrokerResponse {
            error_code: code.code(),
            error_message: Some(message),
            ..Default::default()
        };

        let Some(broker) = self.image.brokers.get(&node) else {
            return reject(ErrorCode::BrokerIdNotRegistered, format!("Broker ID {node} is not currently registered"));
        };

        if node == self.node() {
            return reject(
                ErrorCode::InvalidRequest,
                format!(
                    "Broker {node} cannot be unregistered: it is running in the same process as the active controller."
                ),
            );
        }

        if operation.kraft_version == 0 && raft.is_absent_voter(node, operation.now) {
            return reject(
                ErrorCode::InvalidRequest,
                format!(
                    "Broker {node} cannot be unregistered: it is also a voter of the static metadata quorum, and is \
                     not running. Start it with process.roles=controller, or remove it from controller.quorum.voters \
                     on all nodes, and try again."
                ),
            );
        }

        let broker_epoch = broker.epoch.get();
        if self.settings.decommissioning.contains(&node) {
            // A topic can be assigned to the broker by hand after the command's last check.
            if self.image.topics.replica_count_on(node) > 0 {
                return reject(
                    ErrorCode::InvalidRequest,
                    format!("Broker {node} is being removed, but still has replicas."),
                );
            }

            self.bar_log_dirs(node);
        }

        self.remove_from_isrs(node, Departure::Unclean);
        self.emit(UnregisterBrokerRecord { broker_id: request.broker_id, broker_epoch, ..Default::default() });
        self.forget_broker(node);
        self.sessions.end(node);
        UnregisterBrokerResponse { error_message: None, ..Default::default() }
    }

    /// Checks that `broker_epoch` matches the broker's current registration.
    pub(super) fn check_epoch(&self, broker_id: i32, broker_epoch: i64) -> Result<NodeId, ErrorCode> {
        let node = NodeId::new(broker_id);
        let registered = self.image.brokers.get(&node).is_some_and(|broker| broker.epoch.get() == broker_epoch);
        if registered { Ok(node) } else { Err(ErrorCode::StaleBrokerEpoch) }
    }
}

fn endpoint(listener: &broker_registration_request::Listener) -> register_broker_record::BrokerEndpoint {
    register_broker_record::BrokerEndpoint {
        name: listener.name.clone(),
        host: listener.host.clone(),
        port: listener.port,
        security_protocol: listener.security_protocol,
        ..Default::default()
    }
}

fn feature(feature: &broker_registration_request::Feature) -> register_broker_record::BrokerFeature {
    register_broker_record::BrokerFeature {
        name: feature.name.clone(),
        min_supported_version: feature.min_supported_version,
        max_supported_version: feature.max_supported_version,
        ..Default::default()
    }
}
