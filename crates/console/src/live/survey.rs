//! One look at the whole cluster. All brokers are asked at once, and who does not answer in time is left out.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use ottla_engine::peer::Endpoint;
use ottla_protocol::ids::NodeId;
use ottla_server::http::NodeView;
use ottla_server::lag::Measurement;
use ottla_server::peers::{Connection, PeerError};
use tokio::task::JoinSet;
use tokio::time::timeout;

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
    /// `None` before the first survey.
    pub(super) lag: Option<Arc<Measurement>>,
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
}

impl Survey {
    /// Asks the cluster. Where a leader is silent, what `earlier` knows stays, and is marked as old.
    pub(super) async fn take(node: &NodeView, earlier: Self) -> Self {
        let metadata = Arc::new(Metadata::read(node).await);
        let endpoints = metadata.brokers.iter().filter_map(|(&id, broker)| Some((id, node.endpoints.of(id, broker)?)));
        let brokers: JoinSet<_> = endpoints.map(|(id, at)| ask_broker(id, at, Arc::clone(&metadata))).collect();
        let (quorum, lag) = tokio::join!(ask_quorum(node), node.lag.measure());
        let quorum = quorum.unwrap_or_else(|| {
            let configured = node.config.quorum.voters.iter().map(|(id, _)| id.get());
            let known = earlier.quorum.voters;
            Quorum { leader: None, voters: if known.is_empty() { configured.collect() } else { known } }
        });
        let mut survey = Self { metadata, quorum, lag: Some(lag), ..Self::default() };
        for (broker, answers) in brokers.join_all().await {
            survey.reachable.extend(answers.is_reachable.then_some(broker));
            survey.offsets.extend(answers.offsets);
        }
        survey.merge_offsets(&earlier.offsets);
        survey
    }

    fn merge_offsets(&mut self, earlier: &PerPartition<Offsets>) {
        let topics = self.metadata.topics.iter();
        let partitions = topics.flat_map(|shown| shown.partitions().map(|(id, _)| (shown.topic.id, id.get())));
        let merged = |key| Some((key, Offsets::merge(self.offsets.get(&key).copied(), earlier.get(&key).copied())?));
        self.offsets = partitions.filter_map(merged).collect();
    }
}

async fn ask_broker(broker: NodeId, at: Endpoint, metadata: Arc<Metadata>) -> (NodeId, Answers) {
    let mut answers = Answers::default();
    let questions = async {
        let mut connection = Connection::open(&at, CLIENT_ID.into()).await?;
        answers.is_reachable = true;
        answers.offsets = offsets::ask(&mut connection, broker, &metadata).await?;
        Ok(())
    };
    in_time(&at, Box::pin(questions)).await;
    (broker, answers)
}

/// A broker forwards the question to the active controller. A controller that is not active does not, so then all of them are asked.
async fn ask_quorum(node: &NodeView) -> Option<Quorum> {
    let others = node.config.quorum.endpoints().filter(|_| !node.config.is_broker).cloned();
    let mut asked: JoinSet<_> = node.endpoints.own().into_iter().chain(others).map(describe_quorum).collect();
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
