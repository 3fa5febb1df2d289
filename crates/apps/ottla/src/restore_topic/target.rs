//! The requests that fill a hidden topic, and publish it. All of them can be repeated.

use std::time::{Duration, Instant};

use ottla_client::admin::{ConfigResource, OffsetSpec, Results, TopicDescription};
use ottla_client::{Admin, Error, ErrorCode, IsolationLevel, Offset, PartitionId, Result, Target, TopicPartition};
use ottla_engine::config::topic::restore::RESTORE_ID;
use ottla_protocol::extension::hidden::{Chunk, append_request, commit_request};
use ottla_protocol::ids::TopicId;
use ottla_protocol::log::LogId;
use ottla_protocol::messages::MetadataRequest;
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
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
}

impl<'a> HiddenTopic<'a> {
    pub(super) async fn open(admin: &'a Admin, name: &'a str) -> Result<Self> {
        let topic = retry(admin, async || admin.describe_topic(name).await).await?;
        Ok(Self { admin, name, id: topic.id.ok_or(ErrorCode::UnknownTopicId)? })
    }

    /// Returns a partition's high watermark.
    pub(super) async fn end_offset(&self, partition: PartitionId) -> Result<Offset> {
        let list = async || {
            let latest = [(self.partition(partition), OffsetSpec::Latest)];
            let offset = only(self.admin.list_offsets(latest, IsolationLevel::ReadUncommitted).await)?;
            offset.ok_or(ErrorCode::OffsetNotAvailable.into())
        };
        retry(self.admin, list).await
    }

    /// Returns once the batches are committed. `leader` caches the partition's leader between calls.
    pub(super) async fn append(&self, partition: PartitionId, chunk: Chunk, leader: &mut Option<Target>) -> Result<()> {
        let request = append_request([(LogId { topic_id: self.id, partition }, &chunk)], REQUEST_TIMEOUT_MS);
        let send = async || {
            let target = match leader.take() {
                Some(target) => target,
                None => self.find_leader(partition).await?,
            };

            let response = self.admin.call(target, request.clone()).await?;
            let result = response.responses.first().and_then(|topic| topic.partition_responses.first());
            let result = result.ok_or(ErrorCode::UnknownServerError)?;
            Error::check(result.error_code, result.error_message.as_deref())?;
            *leader = Some(target);
            Ok(())
        };
        retry(self.admin, send).await
    }

    pub(super) async fn set_log_start(&self, partition: PartitionId, offset: Offset) -> Result<()> {
        let delete = async || match only(self.admin.delete_records([(self.partition(partition), offset)]).await) {
            // A new leader's high watermark may not have reached the committed records yet.
            Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange) => {
                Err(ErrorCode::OffsetNotAvailable.into())
            }
            result => result,
        };
        retry(self.admin, delete).await.map(drop)
    }

    /// Commits a group's offsets.
    pub(super) async fn commit(&self, group: &str, offsets: &GroupOffsets) -> Result<()> {
        let commits = offsets.iter().map(|(partition, commit)| (self.id, *partition, commit.offset, &*commit.metadata));
        let request = commit_request(group, commits);
        let send = async || {
            let coordinator = only(self.admin.find_group_coordinators([group.to_owned()]).await)?;
            let response = self.admin.call(Target::Broker(coordinator), request.clone()).await?;
            let mut results = response.topics.iter().flat_map(|topic| &topic.partitions);
            results.try_for_each(|it| Error::check(it.error_code, None))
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

    async fn find_leader(&self, partition: PartitionId) -> Result<Target> {
        let topic = self.admin.describe_topic(self.name).await?;
        let leader = topic.partition(partition).and_then(|it| it.leader);
        leader.map(Target::Broker).ok_or(ErrorCode::LeaderNotAvailable.into())
    }

    fn partition(&self, partition: PartitionId) -> TopicPartition {
        TopicPartition::new(self.name, partition.get())
    }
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
