//! One look at the whole cluster. All brokers are asked at once, and who does not answer in time is left out.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use ottla_engine::peer::Endpoint;
use ottla_protocol::ids::NodeId;
use ottla_server::http::NodeView;
use ottla_server::local_address;
use ottla_server::peers::{Connection, PeerError};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::groups::{self, Groups, MAX_GROUPS};
use super::metadata::Metadata;
use super::offsets::{self, Offsets, PerPartition};

/// A node may take so long for all of its answers.
const ANSWER_LIMIT: Duration = Duration::from_secs(1);
const CLIENT_ID: &str = "ottla-console";

/// What is known of the cluster.
#[derive(Debug, Default)]
pub(super) struct Survey {
    pub(super) metadata: Arc<Metadata>,
    pub(super) quorum: Quorum,
    /// The brokers that have answered.
    pub(super) reachable: BTreeSet<NodeId>,
    pub(super) offsets: PerPartition<Offsets>,
    pub(super) groups: Groups,
}

#[derive(Debug, Default)]
pub(super) struct Quorum {
    /// `None` if no active controller has answered.
    pub(super) leader: Option<i32>,
    pub(super) voters: Vec<i32>,
}

/// What one broker has told.
#[derive(Debug, Default)]
struct Answers {
    is_reachable: bool,
    offsets: PerPartition<Offsets>,
    groups: Option<Groups>,
}

impl Survey {
    /// Asks the cluster. Where a leader or a coordinator is silent, what `earlier` knows stays, and is marked as old.
    pub(super) async fn take(node: &NodeView, earlier: Self) -> Self {
        let metadata = Arc::new(Metadata::read(node).await);
        let endpoints = metadata.brokers.keys().filter_map(|&id| Some((id, endpoint_of(id, node, &metadata)?)));
        let brokers: JoinSet<_> = endpoints.map(|(id, at)| ask_broker(id, at, Arc::clone(&metadata))).collect();
        let quorum = ask_quorum(node).await.unwrap_or_else(|| {
            let configured = node.config.quorum.voters.iter().map(|(id, _)| id.get());
            let known = earlier.quorum.voters;
            Quorum { leader: None, voters: if known.is_empty() { configured.collect() } else { known } }
        });
        let mut survey = Self { metadata, quorum, ..Self::default() };
        let mut coordinators = BTreeSet::new();
        for (broker, answers) in brokers.join_all().await {
            survey.reachable.extend(answers.is_reachable.then_some(broker));
            survey.offsets.extend(answers.offsets);
            if let Some(groups) = answers.groups {
                coordinators.insert(broker);
                survey.groups.by_id.extend(groups.by_id);
                survey.groups.omitted += groups.omitted;
            }
        }
        survey.merge_offsets(&earlier.offsets);
        survey.merge_groups(earlier.groups, &coordinators);
        survey
    }

    fn merge_offsets(&mut self, earlier: &PerPartition<Offsets>) {
        let topics = self.metadata.topics.iter();
        let partitions = topics.flat_map(|shown| shown.partitions().map(|(id, _)| (shown.topic.id, id.get())));
        let merged = |key| Some((key, Offsets::merge(self.offsets.get(&key).copied(), earlier.get(&key).copied())?));
        self.offsets = partitions.filter_map(merged).collect();
    }

    fn merge_groups(&mut self, earlier: Groups, answered: &BTreeSet<NodeId>) {
        for (id, mut group) in earlier.by_id {
            let coordinator = self.metadata.coordinator(&id).and_then(|(_, broker)| broker);
            if coordinator.is_none_or(|broker| !answered.contains(&broker)) {
                "Unknown".clone_into(&mut group.state);
                self.groups.by_id.entry(id).or_insert(group);
            }
        }
        while self.groups.by_id.len() > MAX_GROUPS {
            self.groups.by_id.pop_last();
            self.groups.omitted += 1;
        }
    }
}

/// Other brokers are reached as followers reach them.
fn endpoint_of(broker: NodeId, node: &NodeView, metadata: &Metadata) -> Option<Endpoint> {
    if broker == node.config.node_id {
        return own_endpoint(node);
    }
    let endpoints = &metadata.brokers.get(&broker)?.endpoints;
    // A node that is only a controller need not know the name of the listener between brokers.
    let endpoint = endpoints.get(&node.config.replication.listener).or_else(|| endpoints.values().next())?;
    Some(Endpoint { host: endpoint.host.clone(), port: endpoint.port })
}

/// Not the advertised address: in a container, that often works only from outside.
fn own_endpoint(node: &NodeView) -> Option<Endpoint> {
    let listener = node.addresses.for_clients().chain(node.addresses.for_controllers()).next()?;
    let address = local_address(*listener.addresses.first()?);
    Some(Endpoint { host: address.ip().to_string(), port: address.port() })
}

async fn ask_broker(broker: NodeId, at: Endpoint, metadata: Arc<Metadata>) -> (NodeId, Answers) {
    let mut answers = Answers::default();
    let questions = async {
        let mut connection = Connection::open(&at, CLIENT_ID.into()).await?;
        answers.is_reachable = true;
        answers.offsets = offsets::ask(&mut connection, broker, &metadata).await?;
        answers.groups = groups::ask(&mut connection, &metadata).await?;
        Ok(())
    };
    in_time(&at, Box::pin(questions)).await;
    (broker, answers)
}

/// A broker forwards the question to the active controller. A controller that is not active does not, so then all of them are asked.
async fn ask_quorum(node: &NodeView) -> Option<Quorum> {
    let others = node.config.quorum.endpoints().filter(|_| !node.config.is_broker).cloned();
    let mut asked: JoinSet<_> = own_endpoint(node).into_iter().chain(others).map(describe_quorum).collect();
    loop {
        if let Ok(Some(quorum)) = asked.join_next().await? {
            return Some(quorum);
        }
    }
}

async fn describe_quorum(at: Endpoint) -> Option<Quorum> {
    let answer = in_time(&at, async { Connection::open(&at, CLIENT_ID.into()).await?.describe_quorum().await }).await?;
    let quorum = answer.topics.first()?.partitions.first().filter(|quorum| quorum.error_code == 0)?;
    let voters = quorum.current_voters.iter().map(|voter| voter.replica_id).collect();
    Some(Quorum { leader: Some(quorum.leader_id), voters })
}

async fn in_time<T>(node: &Endpoint, questions: impl Future<Output = Result<T, PeerError>>) -> Option<T> {
    let answer = timeout(ANSWER_LIMIT, questions).await.unwrap_or(Err(PeerError::TimedOut));
    answer.inspect_err(|error| tracing::debug!(%node, %error, "the live state lacks a node's answers")).ok()
}
