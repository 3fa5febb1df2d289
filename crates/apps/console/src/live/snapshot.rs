//! Collects a snapshot of the cluster. All brokers are queried concurrently, and those that time out are skipped.

use std::sync::Arc;
use std::time::Duration;

use ottla_collections::OrdSet;
use ottla_engine::peer::Endpoint;
use ottla_extension::clients::CONSOLE_CLIENT_ID;
use ottla_lag::Measurement;
use ottla_protocol::ids::NodeId;
use ottla_server::http::NodeView;
use ottla_server::peers::{Connection, Connector, PeerError};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::metadata::Metadata;
use super::offsets::{self, Offsets, PerPartition};

/// The timeout for all requests to one node combined.
const NODE_TIMEOUT: Duration = Duration::from_secs(1);

/// The observed state of the cluster at one point in time.
#[derive(Debug, Default)]
pub(super) struct ClusterSnapshot {
    pub(super) metadata: Arc<Metadata>,
    pub(super) quorum: Quorum,
    /// The brokers that accepted a connection.
    pub(super) reachable: OrdSet<NodeId>,
    pub(super) offsets: PerPartition<Offsets>,
    /// The lag monitor's measurement. `None` only in the default value, before a snapshot has been collected.
    pub(super) lag: Option<Arc<Measurement>>,
}

#[derive(Debug, Default)]
pub(super) struct Quorum {
    /// `None` if no active controller responded.
    pub(super) leader: Option<i32>,
    pub(super) voters: Vec<i32>,
}

/// The result of querying one broker.
#[derive(Debug, Default)]
struct BrokerStatus {
    is_reachable: bool,
    offsets: PerPartition<Offsets>,
}

impl ClusterSnapshot {
    /// Queries the cluster. If a leader does not respond, its offsets from `previous` are kept and marked as stale.
    pub(super) async fn collect(node: &NodeView, requested: &OrdSet<&str>, previous: Self) -> Self {
        let metadata = Arc::new(Metadata::read(node, requested).await);
        let endpoints =
            metadata.brokers.iter().filter_map(|(&id, broker)| Some((id, node.endpoints.for_broker(id, broker)?)));
        let brokers: JoinSet<_> = endpoints
            .map(|(id, to)| query_broker(id, node.endpoints.connector(&to), to, Arc::clone(&metadata)))
            .collect();

        let (quorum, lag) = tokio::join!(query_quorum(node), node.lag.measure());
        let quorum = quorum.unwrap_or_else(|| {
            let configured = node.config.quorum.voters.iter().map(|(id, _)| id.get());
            let known = previous.quorum.voters;
            Quorum { leader: None, voters: if known.is_empty() { configured.collect() } else { known } }
        });

        let mut snapshot = Self { metadata, quorum, lag: Some(lag), ..Self::default() };
        for (broker, status) in brokers.join_all().await {
            if status.is_reachable {
                snapshot.reachable.insert(broker);
            }
            snapshot.offsets.extend(status.offsets);
        }

        snapshot.merge_offsets(&previous.offsets);
        snapshot
    }

    fn merge_offsets(&mut self, previous: &PerPartition<Offsets>) {
        let topics = self.metadata.topics.iter();
        let partitions = topics.flat_map(|shown| shown.partitions().map(|(id, _)| (shown.topic.id, id.get())));
        let merged = |key| Some((key, Offsets::merge(self.offsets.get(&key).copied(), previous.get(&key).copied())?));
        self.offsets = partitions.filter_map(merged).collect();
    }
}

async fn query_broker(
    broker: NodeId,
    connector: Connector,
    endpoint: Endpoint,
    metadata: Arc<Metadata>,
) -> (NodeId, BrokerStatus) {
    let mut status = BrokerStatus::default();
    let requests = async {
        let mut connection = Connection::open(&connector, &endpoint, CONSOLE_CLIENT_ID.into()).await?;
        status.is_reachable = true;
        status.offsets = offsets::query(&mut connection, broker, &metadata).await?;
        Ok(())
    };
    with_timeout(&endpoint, Box::pin(requests)).await;
    (broker, status)
}

/// Sends DescribeQuorum. A broker forwards the request to the active controller, but a standby controller does not. A
/// controller-only node therefore queries all controllers.
async fn query_quorum(node: &NodeView) -> Option<Quorum> {
    let others = if node.config.is_broker { Vec::new() } else { node.config.quorum.endpoints().cloned().collect() };
    let others = others.into_iter().map(|to| describe_quorum(node.endpoints.controller_connector(), to));

    let own = node.endpoints.own().map(|to| describe_quorum(node.endpoints.connector(&to), to));
    let mut queries: JoinSet<_> = own.into_iter().chain(others).collect();
    loop {
        if let Ok(Some(quorum)) = queries.join_next().await? {
            return Some(quorum);
        }
    }
}

async fn describe_quorum(connector: Connector, endpoint: Endpoint) -> Option<Quorum> {
    let response = with_timeout(&endpoint, async {
        Connection::open(&connector, &endpoint, CONSOLE_CLIENT_ID.into()).await?.describe_quorum().await
    })
    .await?;

    let quorum = response.topics.first()?.partitions.first().filter(|quorum| quorum.error_code == 0)?;
    let voters = quorum.current_voters.iter().map(|voter| voter.replica_id).collect();
    Some(Quorum { leader: Some(quorum.leader_id), voters })
}

async fn with_timeout<T>(node: &Endpoint, requests: impl Future<Output = Result<T, PeerError>>) -> Option<T> {
    let response = timeout(NODE_TIMEOUT, requests).await.unwrap_or(Err(PeerError::TimedOut));
    response.inspect_err(|error| tracing::debug!(%node, %error, "cannot query a node for the live state")).ok()
}
