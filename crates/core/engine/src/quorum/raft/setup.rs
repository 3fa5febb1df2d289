//! The configuration of a quorum member.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::Order as _;
use ottla_protocol::ids::{NodeId, Uuid};
use ottla_protocol::messages::voters_record;

use super::peers::ReplicaKey;
use super::voters::Voter;
use crate::config::{Listener, MetadataLogConfig, NodeConfig, SoleVoter};
use crate::interface::peer::Endpoint;

/// The configuration of a quorum member.
#[derive(Debug, Clone)]
pub struct RaftSetup {
    /// This node's id.
    pub node: NodeId,
    /// The cluster's id.
    pub cluster_id: String,
    /// The metadata log settings.
    pub log: MetadataLogConfig,
    /// The `directory.id` of the log directory for the metadata log, or `None` to let storage choose.
    pub log_dir: Option<Uuid>,
    /// The path of that log directory, for reports.
    pub log_dir_path: Arc<str>,
    /// Whether this node has the controller role and can therefore be a voter.
    pub is_controller: bool,
    /// When this controller adds itself to the voter set (KIP-1186).
    pub auto_join: AutoJoin,
    /// Whether this node may start as the only voter.
    pub sole_voter: SoleVoter,
    /// See [`QuorumConfig::may_be_called`](crate::config::QuorumConfig::may_be_called).
    pub may_be_called: bool,
    /// The first of `controller.listener.names`, through which this node connects to the voters.
    pub listener: String,
    /// This node's controller endpoints. The endpoint for `listener` comes first.
    pub endpoints: Vec<voters_record::Endpoint>,
    /// `controller.quorum.voters`: the static voters, used while the log has no voter set.
    pub voters: Vec<Voter>,
    /// The endpoints for leader discovery: `controller.quorum.bootstrap.servers`, and on a broker also the voters.
    pub bootstrap: Vec<Endpoint>,
    /// The quorum timeouts.
    pub timeouts: Timeouts,
    /// The random seed. It must differ for every incarnation of a node.
    pub seed: u128,
}

/// When a controller that is not a voter adds itself to the voter set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AutoJoin {
    /// It waits for an operator, or for self-healing.
    Never,
    /// If that leads to three voters. This is for a node that nobody has made a controller.
    WhileNeeded,
    /// At once. This is for `controller.quorum.auto.join.enable`, and for a controller that `controller.quorum.voters`
    /// lists among others.
    Always,
}

/// The quorum timeouts, in ms.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timeouts {
    /// `controller.quorum.election.timeout.ms`. Each election's timeout is randomized to between one and two times this
    /// value.
    pub election_ms: i64,
    /// `controller.quorum.fetch.timeout.ms`: how long a follower waits for a successful fetch before it looks for a new
    /// leader.
    pub fetch_ms: i64,
    /// `controller.quorum.election.backoff.max.ms`: the maximum delay before an election after the leader resigns.
    pub election_backoff_max_ms: i64,
    /// `controller.quorum.request.timeout.ms`.
    pub request_ms: i64,
    /// `controller.quorum.retry.backoff.ms`: the delay before a failed request is retried.
    pub retry_backoff_ms: i64,
}

impl Default for Timeouts {
    fn default() -> Self {
        Self {
            election_ms: 1000,
            fetch_ms: 2000,
            election_backoff_max_ms: 1000,
            request_ms: 2000,
            retry_backoff_ms: 20,
        }
    }
}

impl RaftSetup {
    /// Builds the setup from a node's configuration.
    #[must_use]
    pub fn of(config: &NodeConfig, seed: u128) -> Self {
        let endpoint = |listener: &Listener| {
            let (host, port) = listener.endpoint();
            voters_record::Endpoint { name: listener.name.clone(), host, port, ..Default::default() }
        };

        let quorum = &config.quorum;

        // If a controller has only one voter, validation has ensured that it is the controller itself. It gets no
        // static voters, so that at startup it creates a quorum with the voter set in its log, unless it has bootstrap
        // servers through which to join one.
        let lists_only_itself = config.is_controller && quorum.voters.len() == 1;
        let voters: &[_] = if lists_only_itself { &[] } else { &quorum.voters };

        // A listed voter may be missing from the voter set in the log, for example after its disk was replaced.
        let is_listed = voters.iter().any(|(id, _)| *id == config.node_id);
        let auto_join = match quorum.auto_join {
            _ if !config.is_controller => AutoJoin::Never,
            _ if is_listed => AutoJoin::Always,
            Some(true) => AutoJoin::Always,
            None if config.has_implicit_controller => AutoJoin::WhileNeeded,
            Some(false) | None => AutoJoin::Never,
        };

        let voter = |(id, endpoint): &(NodeId, Endpoint)| Voter {
            key: ReplicaKey { id: *id, directory: Uuid::ZERO },
            endpoint: Some(endpoint.clone()),
        };

        let listener = config.controller_listener_name();
        let mut endpoints: Vec<_> = config.listeners.iter().filter(|it| it.is_controller).map(endpoint).collect();
        // The first controller listener comes first.
        endpoints.order_by_key(|endpoint| endpoint.name != listener);

        Self {
            node: config.node_id,
            cluster_id: config.cluster_id.clone(),
            log: config.metadata_log,
            log_dir: None,
            log_dir_path: config.metadata_log_dir.as_str().into(),
            listener,
            endpoints,
            is_controller: config.is_controller,
            auto_join,
            sole_voter: quorum.sole_voter,
            may_be_called: quorum.may_be_called,
            voters: voters.iter().map(voter).collect(),
            bootstrap: if config.is_controller {
                quorum.bootstrap.clone()
            } else {
                quorum.endpoints().cloned().collect()
            },
            timeouts: Timeouts {
                election_ms: quorum.election_timeout_ms,
                fetch_ms: quorum.fetch_timeout_ms,
                election_backoff_max_ms: quorum.election_backoff_max_ms,
                request_ms: quorum.request_timeout_ms,
                retry_backoff_ms: quorum.retry_backoff_ms,
            },
            seed,
        }
    }

    /// Returns this node's first controller endpoint.
    pub(super) fn endpoint(&self) -> Option<Endpoint> {
        self.endpoints.first().map(|e| Endpoint { host: e.host.clone(), port: e.port })
    }
}
