//! The requests that fill a hidden topic, and publish it. All of them can be repeated.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use ottla_client::admin::{ConfigResource, OffsetSpec, Results, TopicDescription};
use ottla_client::{Admin, Error, ErrorCode, IsolationLevel, Offset, PartitionId, Result, Target, TopicPartition};
use ottla_common::extension::hidden::{Chunk, append_request, commit_request};
use ottla_common::log::LogId;
use ottla_engine::config::topic::restore::RESTORE_ID;
use ottla_protocol::ids::{NodeId, TopicId};
use ottla_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
use ottla_protocol::messages::{DeleteRecordsRequest, MetadataRequest};
use ottla_restore::topic::GroupOffsets;

const PROPAGATION_LIMIT: Duration = Duration::from_secs(2);
pub(super) const RETRY_BACKOFF: Duration = Duration::from_millis(100);
/// How long a broker works on a request before it is repeated.
pub(super) const REQUEST_TIMEOUT_MS: i32 = 10_000;

/// A topic that only this restore can see.
pub(super) struct HiddenTopic<'a> {
    /// A client whose id is the topic's `ottla.restore.id`.
    admin: &'a Admin,
    pub(super) name: &'a str,
    pub(super) id: TopicId,
    /// The leaders as last seen. All partitions share a lookup, because its response lists them all.
    leaders: RefCell<BTreeMap<PartitionId, NodeId>>,
}

impl<'a> HiddenTopic<'a> {
    pub(super) async fn open(admin: &'a Admin, name: &'a str) -> Result<Self> {
        let topic = retry(admin, async || admin.describe_topic(name).await).await?;
        let id = topic.id.ok_or(ErrorCode::UnknownTopicId)?;
        Ok(Self { admin, name, id, leaders: RefCell::new(leaders_of(&topic)) })
    }

    /// Returns the high watermark of each partition.
    pub(super) async fn end_offsets(
        &self,
        partitions: impl IntoIterator<Item = PartitionId>,
    ) -> anyhow::Result<BTreeMap<PartitionId, Offset>> {
        let mut missing = BTreeSet::from_iter(partitions);
        let mut ends = BTreeMap::new();

        // The results are sorted, so an error belongs to the first missing partition.
        let list = async || {
            let latest = Vec::from_iter(missing.iter().map(|it| (self.partition(*it), OffsetSpec::Latest)));
            for (name, offset) in self.admin.list_offsets(latest, IsolationLevel::ReadUncommitted).await {
                ends.insert(name.partition, offset?.ok_or(ErrorCode::OffsetNotAvailable)?);
                missing.remove(&name.partition);
            }
            Ok(())
        };
        let result = retry(self.admin, list).await;

        if let Some(partition) = missing.first() {
            result.with_context(|| format!("cannot restore partition {partition}"))?;
        }
        Ok(ends)
    }

    /// Returns once the batches are committed.
    pub(super) async fn append(&self, partition: PartitionId, chunk: Chunk) -> Result<()> {
        let request = append_request([(LogId { topic_id: self.id, partition }, &chunk)], REQUEST_TIMEOUT_MS);
        let send = async |leader| {
            let response = self.admin.call(leader, request.clone()).await?;
            let result = response.responses.first().and_then(|topic| topic.partition_responses.first());
            let result = result.ok_or(ErrorCode::UnknownServerError)?;
            Error::check(result.error_code, result.error_message.as_deref())
        };
        self.on_leader(partition, send).await
    }

    pub(super) async fn set_log_start(&self, partition: PartitionId, offset: Offset) -> Result<()> {
        let start =
            DeleteRecordsPartition { partition_index: partition.get(), offset: offset.get(), ..Default::default() };
        let topic = DeleteRecordsTopic { name: self.name.into(), partitions: vec![start], ..Default::default() };
        let request =
            DeleteRecordsRequest { topics: vec![topic], timeout_ms: REQUEST_TIMEOUT_MS, ..Default::default() };

        let delete = async |leader| match self.admin.call_checked(leader, request.clone().into()).await {
            // A new leader's high watermark may not have reached the committed records yet.
            Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange) => {
                Err(ErrorCode::OffsetNotAvailable.into())
            }
            result => result,
        };
        self.on_leader(partition, delete).await
    }

    /// Returns the coordinators of those groups that have one at the moment.
    pub(super) async fn find_coordinators(&self, groups: impl Iterator<Item = String>) -> BTreeMap<String, NodeId> {
        let found = self.admin.find_group_coordinators(groups).await;
        found.into_iter().filter_map(|(group, coordinator)| Some((group, coordinator.ok()?))).collect()
    }

    /// Commits a group's offsets. Only the first attempt uses the `known` coordinator.
    pub(super) async fn commit(&self, group: &str, offsets: &GroupOffsets, mut known: Option<NodeId>) -> Result<()> {
        let commits = offsets.iter().map(|(partition, commit)| (self.id, *partition, commit.offset, &*commit.metadata));
        let request = commit_request(group, commits);
        let send = async || {
            let coordinator = match known.take() {
                Some(coordinator) => coordinator,
                None => only(self.admin.find_group_coordinators([group.to_owned()]).await)?,
            };
            self.admin.call_checked(Target::Broker(coordinator), request.clone().into()).await
        };
        retry(self.admin, send).await
    }

    /// Sets the start offsets of a share group, which must have no members.
    pub(super) async fn set_share_offsets(&self, group: &str, offsets: &GroupOffsets) -> Result<()> {
        let send = async || {
            let offsets = offsets.iter().map(|(partition, commit)| (self.partition(*partition), commit.offset));
            self.admin.alter_share_group_offsets(group, offsets).await.into_values().collect()
        };
        retry(self.admin, send).await
    }

    /// Makes the topic visible to clients, with one metadata record.
    pub(super) async fn publish(&self) -> Result<()> {
        let change = [(RESTORE_ID.to_owned(), Some(self.id.to_string()))];
        self.admin.alter_configs(&ConfigResource::Topic(self.name.into()), &change).await
    }

    /// Waits briefly until each broker shows the topic to the ordinary client `admin`.
    pub(super) async fn await_publication(&self, admin: &Admin) {
        let topics = Some(vec![MetadataRequestTopic { topic_id: self.id, name: None, ..Default::default() }]);
        let request = MetadataRequest { topics, allow_auto_topic_creation: false, ..Default::default() };
        let poll = async {
            for broker in admin.brokers().await.unwrap_or_default() {
                while let Ok(response) = admin.call(Target::Broker(broker.id), request.clone()).await
                    && response.topics.iter().any(|topic| topic.error_code != 0)
                {
                    tokio::time::sleep(RETRY_BACKOFF).await;
                }
            }
        };

        // The publication is committed, so a slow broker is no failure.
        let _ = tokio::time::timeout(PROPAGATION_LIMIT, poll).await;
    }

    /// Sends a request to a partition's leader, which is looked up again after an error.
    async fn on_leader(&self, partition: PartitionId, send: impl AsyncFn(Target) -> Result<()>) -> Result<()> {
        let attempt = async || {
            let result = send(Target::Broker(self.leader(partition).await?)).await;
            if result.is_err() {
                self.leaders.borrow_mut().remove(&partition);
            }
            result
        };
        retry(self.admin, attempt).await
    }

    async fn leader(&self, partition: PartitionId) -> Result<NodeId> {
        if !self.leaders.borrow().contains_key(&partition) {
            let topic = self.admin.describe_topic(self.name).await?;
            self.leaders.replace(leaders_of(&topic));
        }
        self.leaders.borrow().get(&partition).copied().ok_or(ErrorCode::LeaderNotAvailable.into())
    }

    fn partition(&self, partition: PartitionId) -> TopicPartition {
        TopicPartition::new(self.name, partition.get())
    }
}

fn leaders_of(topic: &TopicDescription) -> BTreeMap<PartitionId, NodeId> {
    topic.partitions.iter().filter_map(|partition| Some((partition.id, partition.leader?))).collect()
}

/// Retries until `--timeout`. Unlike an admin call, it also waits for a broker that does not know the topic yet.
pub(super) async fn retry<T>(admin: &Admin, mut attempt: impl AsyncFnMut() -> Result<T>) -> Result<T> {
    let deadline = Instant::now() + Duration::from_millis(admin.config().default_api_timeout_ms.into());
    loop {
        match attempt().await {
            Err(error) if error.is_retriable() && Instant::now() < deadline => tokio::time::sleep(RETRY_BACKOFF).await,
            result => return result,
        }
    }
}

/// Returns the result of a call with one item.
pub(super) fn only<K, V>(results: Results<K, V>) -> Result<V> {
    results.into_values().next().expect("an admin call has a result for each item")
}

pub(super) async fn describe_if_exists(admin: &Admin, name: &str) -> Result<Option<TopicDescription>> {
    match admin.describe_topic(name).await {
        Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => Ok(None),
        result => result.map(Some),
    }
}
