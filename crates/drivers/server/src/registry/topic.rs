//! Locates, checks and creates the registry's topic.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use ottla_engine::config::{NodeConfig, RegistryConfig, TopicConfig};
use ottla_engine::metadata::{OFFSETS_TOPIC, topic_config};
use ottla_engine::peer::Endpoint;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, TopicId};
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::{CreateTopicsRequest, ListOffsetsRequest, RequestBody, ResponseBody};

use crate::driver::Driver;
use crate::peers::{Endpoints, Reconnecting};

/// The header that marks a record as written by Ottla. Its value is the [`WriteId`] of the record's batch.
pub(super) const WRITE_HEADER: &[u8] = b"ottla.write.id";

/// The random identity of one batch.
pub(super) type WriteId = [u8; 16];

/// How long a broker may take to process a request. A request that takes longer is retried, possibly with a new leader.
pub(super) const BROKER_TIMEOUT_MS: i32 = 2_000;
/// The client's timeout, which leaves time for the broker's response.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(5);

/// The `replica_id` of a consumer.
const CONSUMER: i32 = -1;

/// Losing an acknowledged record would let an id be issued twice, so every write is flushed and replicated.
const CONFIGS: [(&str, &str); 4] = [
    ("cleanup.policy", "compact"),
    ("flush.messages", "1"),
    ("min.insync.replicas", "2"),
    ("unclean.leader.election.enable", "false"),
];

/// The registry's view of its topic, through this node's metadata image.
#[derive(Debug)]
pub(super) struct Topic {
    driver: Arc<Driver>,
    config: NodeConfig,
    pub(super) endpoints: Endpoints,
}

/// The leader of the topic's only partition.
#[derive(Debug)]
pub(super) struct Leader {
    pub(super) topic_id: TopicId,
    pub(super) epoch: LeaderEpoch,
    pub(super) endpoint: Endpoint,
}

/// The start or the end of the committed log, represented by its special ListOffsets timestamp.
#[derive(Debug, Clone, Copy)]
pub(super) enum Bound {
    LogStart = -2,
    HighWatermark = -1,
}

impl Topic {
    pub(super) const fn new(driver: Arc<Driver>, config: NodeConfig, endpoints: Endpoints) -> Self {
        Self { driver, config, endpoints }
    }

    pub(super) fn name(&self) -> &str {
        &self.config.registry.topic
    }

    /// Returns the leader, or `None` if this node knows no such topic.
    ///
    /// # Errors
    /// The partition has no leader.
    pub(super) fn leader(&self) -> Result<Option<Leader>, String> {
        self.driver.with_image(|image| {
            let Some(topic) = image.topics.by_name(self.name()) else { return Ok(None) };
            let leader = topic.partitions.first().and_then(|partition| {
                let endpoint = self.endpoints.for_broker(partition.leader?, image.brokers.get(&partition.leader?)?)?;
                Some(Leader { topic_id: topic.id, epoch: partition.leader_epoch, endpoint })
            });
            leader.map(Some).ok_or_else(|| "the partition has no leader".to_owned())
        })
    }

    /// Returns the topic's partition count and configuration, or `None` if this node knows no such topic.
    pub(super) fn describe(&self) -> Option<(usize, TopicConfig)> {
        self.driver.with_image(|image| {
            let topic = image.topics.by_name(self.name())?;
            Some((topic.partitions.len(), topic_config(image, &self.config, topic)))
        })
    }

    /// Checks that the topic, which another program may have created, would not lose schemas.
    ///
    /// # Errors
    /// Fails if the topic is misconfigured. The message explains how to fix it.
    pub(super) fn check(&self) -> Result<(), String> {
        let (name, Some((partitions, config))) = (self.name(), self.describe()) else { return Ok(()) };
        let policy = config.log.cleanup_policy;
        let problem = if partitions != 1 {
            format!("has {partitions} partitions instead of one. Set ottla.registry.topic to another topic")
        } else if policy.delete || !policy.compact {
            "could lose schemas to retention. Set cleanup.policy=compact on it".to_owned()
        } else if config.unclean_leader_election_enable {
            "could lose schemas in a failover. Set unclean.leader.election.enable=false on it".to_owned()
        } else {
            return Ok(());
        };
        Err(format!("The registry does not write to topic {name}, because it {problem}"))
    }

    /// Returns the endpoints of the group coordinators.
    ///
    /// # Errors
    /// Some groups have no coordinator.
    pub(super) fn group_coordinators(&self) -> Result<Vec<Endpoint>, String> {
        let endpoints: Option<_> = self.driver.with_image(|image| {
            let partitions = image.topics.by_name(OFFSETS_TOPIC).into_iter().flat_map(|topic| &topic.partitions);
            let leaders: BTreeSet<Option<NodeId>> = partitions.map(|it| it.leader).collect();
            leaders.into_iter().map(|leader| self.endpoints.for_broker(leader?, image.brokers.get(&leader?)?)).collect()
        });
        endpoints.ok_or_else(|| format!("a partition of {OFFSETS_TOPIC} has no leader"))
    }

    /// Queries the leader for an offset.
    pub(super) async fn list_offset(
        &self,
        client: &mut Reconnecting,
        leader: &Leader,
        bound: Bound,
    ) -> Result<Offset, String> {
        let partition = ListOffsetsPartition {
            current_leader_epoch: leader.epoch.get(),
            timestamp: bound as i64,
            ..Default::default()
        };
        let topic =
            ListOffsetsTopic { name: self.name().to_owned(), partitions: vec![partition], ..Default::default() };
        let request = ListOffsetsRequest { replica_id: CONSUMER, topics: vec![topic], ..Default::default() };
        let ResponseBody::ListOffsets(response) = send(client, &leader.endpoint, &request.into()).await? else {
            return Err(unexpected_response());
        };
        let listed =
            response.topics.iter().flat_map(|topic| &topic.partitions).next().ok_or_else(unexpected_response)?;
        let code = error_code(listed.error_code);
        if code == ErrorCode::None {
            Ok(Offset::new(listed.offset))
        } else {
            Err(format!("ListOffsets failed with {code}"))
        }
    }

    /// Returns whether the topic exists. Queries the controller, because this node's image may be slightly behind.
    pub(super) async fn exists(&self, client: &mut Reconnecting) -> Result<bool, String> {
        match self.send_create(client, true).await? {
            (ErrorCode::TopicAlreadyExists, _) => Ok(true),
            (code, message) if code.is_retriable() => Err(message),
            // Any other CreateTopics error means that the topic does not exist.
            _ => Ok(false),
        }
    }

    /// Creates the topic, unless it exists.
    pub(super) async fn create(&self, client: &mut Reconnecting) -> Result<(), String> {
        match self.send_create(client, false).await? {
            (ErrorCode::None | ErrorCode::TopicAlreadyExists, _) => Ok(()),
            (_, message) => Err(message),
        }
    }

    async fn send_create(&self, client: &mut Reconnecting, validate_only: bool) -> Result<(ErrorCode, String), String> {
        let brokers = self.driver.with_image(|image| image.brokers.values().filter(|it| it.is_active()).count());
        let configs = CONFIGS.map(|(name, value)| CreatableTopicConfig {
            name: name.to_owned(),
            value: Some(value.to_owned()),
            ..Default::default()
        });
        let topic = CreatableTopic {
            name: self.name().to_owned(),
            num_partitions: 1,
            // Use no more replicas than there are brokers. The controller adds the missing replicas as brokers join.
            replication_factor: i16::try_from(brokers).unwrap_or(i16::MAX).clamp(1, RegistryConfig::REPLICATION_FACTOR),
            configs: configs.into(),
            ..Default::default()
        };
        let request = CreateTopicsRequest {
            topics: vec![topic],
            timeout_ms: BROKER_TIMEOUT_MS,
            validate_only,
            ..Default::default()
        };
        let own = self.endpoints.own().ok_or("this node has no listener")?;
        let ResponseBody::CreateTopics(response) = send(client, &own, &request.into()).await? else {
            return Err(unexpected_response());
        };
        let result = response.topics.into_iter().next().ok_or_else(unexpected_response)?;
        let code = error_code(result.error_code);
        Ok((code, format!("the controller responded with {code}: {}", result.error_message.unwrap_or_default())))
    }
}

/// Sends a request to a broker.
///
/// # Errors
/// There was no response.
pub(super) async fn send(
    client: &mut Reconnecting,
    to: &Endpoint,
    request: &RequestBody,
) -> Result<ResponseBody, String> {
    let response = client.send(to, request, CLIENT_TIMEOUT).await;
    response.map_err(|error| format!("{} to {to} failed: {error}", request.api_key().name()))
}

pub(super) fn error_code(code: i16) -> ErrorCode {
    ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError)
}

pub(super) fn unexpected_response() -> String {
    "a broker's response does not match the request".to_owned()
}
