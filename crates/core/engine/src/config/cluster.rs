//! Cluster-related settings of a node: the KRaft quorum, the broker lifecycle, leader balancing and replication.

use alloc::borrow::ToOwned as _;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_protocol::ids::NodeId;

use super::broker;
use super::error::ConfigError;
use super::listener::{Listener, host_and_port};
use super::reader::Reader;
use super::value::RACK_AWARE;
use crate::primitives::endpoint::Endpoint;

/// Whether a controller may start as the only voter of its quorum. Such a controller elects itself, so if its cluster
/// runs elsewhere, there would be two clusters with one id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum SoleVoter {
    /// It may, and it creates a quorum if it knows no other controller.
    #[default]
    Allowed,
    /// Only if the voter set in its metadata log says so, because the node has joined an existing cluster.
    IfRecorded,
    /// It may not, because it has to join a cluster that other controllers run.
    Forbidden,
}

/// Settings of the KRaft quorum.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct QuorumConfig {
    /// `controller.quorum.voters`: the voters of a static quorum.
    pub voters: Vec<(NodeId, Endpoint)>,
    /// `controller.quorum.bootstrap.servers`: the endpoints used to discover the leader.
    pub bootstrap: Vec<Endpoint>,
    /// `controller.quorum.auto.join.enable`, if it is set: whether a non-voting controller adds itself as a voter
    /// (KIP-1186).
    pub auto_join: Option<bool>,
    /// Whether this node may start as the only voter. Set by the driver.
    pub sole_voter: SoleVoter,
    /// Whether the voters of a cluster may call this node at its address, although it knows of no other node. It is
    /// then their member that has lost its disk (ADR 0045). Set by the driver.
    pub may_be_called: bool,
    /// `controller.quorum.election.timeout.ms`.
    pub election_timeout_ms: i64,
    /// `controller.quorum.fetch.timeout.ms`.
    pub fetch_timeout_ms: i64,
    /// `controller.quorum.election.backoff.max.ms`.
    pub election_backoff_max_ms: i64,
    /// `controller.quorum.request.timeout.ms`.
    pub request_timeout_ms: i64,
    /// `controller.quorum.retry.backoff.ms`.
    pub retry_backoff_ms: i64,
}

impl QuorumConfig {
    /// Returns all configured controller endpoints.
    pub fn endpoints(&self) -> impl Iterator<Item = &Endpoint> {
        self.voters.iter().map(|(_, endpoint)| endpoint).chain(&self.bootstrap)
    }
}

/// Settings for broker registration, heartbeats and shutdown (KIP-631).
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct LifecycleConfig {
    /// `broker.heartbeat.interval.ms`.
    pub heartbeat_interval_ms: i64,
    /// `broker.session.timeout.ms`. The controller uses it to fence brokers, and a broker uses it to limit its wait for
    /// controlled shutdown.
    pub session_timeout_ms: i64,
    /// `initial.broker.registration.timeout.ms`.
    pub registration_timeout_ms: i64,
    /// `controlled.shutdown.enable`.
    pub has_controlled_shutdown: bool,
}

/// Settings for automatic preferred leader election.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RebalanceConfig {
    /// `auto.leader.rebalance.enable`.
    pub is_enabled: bool,
    /// `leader.imbalance.check.interval.seconds`, in ms.
    pub check_interval_ms: i64,
    /// `ottla.leader.return.delay.ms`, unless it is -1.
    pub return_delay_ms: Option<i64>,
}

/// Settings for replica fetchers and ISR maintenance.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ReplicationConfig {
    /// The listener used for connections between brokers: `inter.broker.listener.name`, or its default.
    pub listener: String,
    /// `replica.lag.time.max.ms`.
    pub lag_time_max_ms: i64,
    /// `ottla.stall.timeout.ms`.
    pub stall_timeout_ms: i64,
    /// `ottla.stall.failover.enable`.
    pub has_stall_failover: bool,
    /// `replica.fetch.max.bytes`: the limit per partition.
    pub fetch_max_bytes: i32,
    /// `replica.fetch.response.max.bytes`.
    pub fetch_response_max_bytes: i32,
    /// `replica.fetch.min.bytes`.
    pub fetch_min_bytes: i32,
    /// `replica.fetch.wait.max.ms`.
    pub fetch_wait_max_ms: i32,
    /// `replica.fetch.backoff.ms`: the maximum backoff after an error.
    pub fetch_backoff_ms: i64,
    /// `num.replica.fetchers`: the number of connections over which a follower fetches from each leader.
    pub fetchers_per_leader: u32,
    /// `replica.socket.timeout.ms`.
    pub socket_timeout_ms: i64,
    /// Whether `replica.selector.class` is Kafka's `RackAwareReplicaSelector`, which lets a consumer fetch from a
    /// follower in its own rack (KIP-392).
    pub has_rack_aware_selector: bool,
    /// `leader.replication.throttled.rate`, in bytes per second (KIP-73). If it is not set, only the
    /// balancer's moves are throttled, and this is their rate.
    pub leader_throttled_rate: i64,
    /// The same for `follower.replication.throttled.rate`.
    pub follower_throttled_rate: i64,
    /// `replica.alter.log.dirs.io.max.bytes.per.second` (KIP-113).
    pub log_dir_move_rate: u64,
}

impl Reader<'_> {
    /// Returns whether `process.roles` contains `role`.
    pub(super) fn has_role(&self, role: &str) -> bool {
        self.get(broker::PROCESS_ROLES).iter().any(|configured| configured == role)
    }

    pub(super) fn quorum(
        &self,
        node_id: NodeId,
        is_controller: bool,
        listeners: &[Listener],
    ) -> Result<QuorumConfig, ConfigError> {
        const VOTERS: &str = broker::CONTROLLER_QUORUM_VOTERS.name;
        const BOOTSTRAP: &str = broker::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS.name;

        let voters = self.get(broker::CONTROLLER_QUORUM_VOTERS);
        let voters: Vec<_> = voters.iter().map(|text| voter(text)).collect::<Result<_, _>>()?;
        let bootstrap = self.get(broker::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS);

        let server = |text: &String| {
            let (host, port) = host_and_port(text).ok_or_else(|| {
                ConfigError::new(
                    BOOTSTRAP,
                    format!("'{text}' is invalid; expected host:port, for example controller-1:9093"),
                )
            })?;
            Ok(Endpoint { host, port })
        };

        let bootstrap: Vec<Endpoint> = bootstrap.iter().map(server).collect::<Result<_, _>>()?;
        let is_voter = voters.iter().any(|(id, _)| *id == node_id);
        if is_controller && !voters.is_empty() && !is_voter {
            let message = format!(
                "node {node_id} has the controller role but is not a voter; add {node_id}@host:port, or use \
                 controller.quorum.bootstrap.servers"
            );
            return Err(ConfigError::new(VOTERS, message));
        }

        let has_others = voters.len() > 1 || bootstrap.len() > 1;
        if is_controller && has_others && !listeners.iter().any(|listener| listener.is_controller) {
            let message = "a quorum of several controllers requires a controller listener; add CONTROLLER://:9093";
            return Err(ConfigError::new(broker::LISTENERS.name, message.to_owned()));
        }

        if !is_controller && is_voter {
            let message = format!("node {node_id} is listed as a voter, but process.roles does not include controller");
            return Err(ConfigError::new(VOTERS, message));
        }

        if !is_controller && voters.is_empty() && bootstrap.is_empty() {
            let message = "required on a broker-only node; list the controllers as host:port, separated by commas";
            return Err(ConfigError::new(BOOTSTRAP, message.to_owned()));
        }

        Ok(QuorumConfig {
            voters,
            bootstrap,
            auto_join: self
                .is_set(broker::CONTROLLER_QUORUM_AUTO_JOIN_ENABLE)
                .then(|| self.get(broker::CONTROLLER_QUORUM_AUTO_JOIN_ENABLE)),
            sole_voter: SoleVoter::Allowed,
            may_be_called: false,
            election_timeout_ms: self.integer(broker::CONTROLLER_QUORUM_ELECTION_TIMEOUT_MS),
            fetch_timeout_ms: self.integer(broker::CONTROLLER_QUORUM_FETCH_TIMEOUT_MS),
            election_backoff_max_ms: self.integer(broker::CONTROLLER_QUORUM_ELECTION_BACKOFF_MAX_MS),
            request_timeout_ms: self.integer(broker::CONTROLLER_QUORUM_REQUEST_TIMEOUT_MS),
            retry_backoff_ms: self.integer(broker::CONTROLLER_QUORUM_RETRY_BACKOFF_MS),
        })
    }

    pub(super) fn lifecycle(&self) -> LifecycleConfig {
        LifecycleConfig {
            heartbeat_interval_ms: self.integer(broker::BROKER_HEARTBEAT_INTERVAL_MS),
            session_timeout_ms: self.integer(broker::BROKER_SESSION_TIMEOUT_MS),
            registration_timeout_ms: self.integer(broker::INITIAL_BROKER_REGISTRATION_TIMEOUT_MS),
            has_controlled_shutdown: self.get(broker::CONTROLLED_SHUTDOWN_ENABLE),
        }
    }

    pub(super) fn leader_rebalance(&self) -> RebalanceConfig {
        let return_delay_ms = self.integer(broker::OTTLA_LEADER_RETURN_DELAY_MS);
        RebalanceConfig {
            is_enabled: self.get(broker::AUTO_LEADER_REBALANCE_ENABLE),
            check_interval_ms: self.integer(broker::LEADER_IMBALANCE_CHECK_INTERVAL_SECONDS).saturating_mul(1000),
            return_delay_ms: (return_delay_ms >= 0).then_some(return_delay_ms),
        }
    }

    pub(super) fn replication(&self, listener: String) -> ReplicationConfig {
        ReplicationConfig {
            listener,
            lag_time_max_ms: self.integer(broker::REPLICA_LAG_TIME_MAX_MS),
            stall_timeout_ms: self.integer(broker::OTTLA_STALL_TIMEOUT_MS),
            has_stall_failover: self.get(broker::OTTLA_STALL_FAILOVER_ENABLE),
            fetch_max_bytes: self.get(broker::REPLICA_FETCH_MAX_BYTES),
            fetch_response_max_bytes: self.get(broker::REPLICA_FETCH_RESPONSE_MAX_BYTES),
            fetch_min_bytes: self.get(broker::REPLICA_FETCH_MIN_BYTES),
            fetch_wait_max_ms: self.get(broker::REPLICA_FETCH_WAIT_MAX_MS),
            fetch_backoff_ms: self.integer(broker::REPLICA_FETCH_BACKOFF_MS),
            fetchers_per_leader: self.unsigned(broker::NUM_REPLICA_FETCHERS),
            socket_timeout_ms: self.integer(broker::REPLICA_SOCKET_TIMEOUT_MS),
            has_rack_aware_selector: self.get(broker::REPLICA_SELECTOR_CLASS).as_deref() == Some(RACK_AWARE),
            leader_throttled_rate: self.throttled_rate(broker::LEADER_REPLICATION_THROTTLED_RATE),
            follower_throttled_rate: self.throttled_rate(broker::FOLLOWER_REPLICATION_THROTTLED_RATE),
            log_dir_move_rate: self.integer(broker::REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND).unsigned_abs(),
        }
    }
}

/// Parses `id@host:port`.
fn voter(text: &str) -> Result<(NodeId, Endpoint), ConfigError> {
    let parsed = text.split_once('@').and_then(|(id, address)| {
        let (host, port) = host_and_port(address)?;
        Some((NodeId::new(id.trim().parse().ok().filter(|id| *id >= 0)?), Endpoint { host, port }))
    });
    parsed.ok_or_else(|| {
        ConfigError::new(
            broker::CONTROLLER_QUORUM_VOTERS.name,
            format!("'{text}' is invalid; expected id@host:port, for example 1@controller-1:9093"),
        )
    })
}
