//! Fills and publishes hidden topics, for the restore of a topic (ADR 0028) and for a mirror (ADR 0042).
//!
//! The client's id decides which hidden topics it sees. Every call here can be repeated.

use std::sync::Arc;

use futures_util::future::{BoxFuture, join_all};
use ottla_client_core::requests::flatten;
use ottla_client_core::{CoordinatorType, TopicPartition};
use ottla_collections::OrdMap;
use ottla_config::topic::restore::RESTORE_ID;
use ottla_extension::hidden::{Chunk, append_request, commit_request};
use ottla_extension::mirror::MirrorReport;
use ottla_extension::report::ProblemsRequest;
use ottla_extension::tags::{DELETED_TOPIC_ID_TAG, FIRST_EPOCH_TAG, MIRROR_REPORT_TAG};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, LogId, NodeId, Offset, TopicId};
use ottla_protocol::messages::{ProduceRequest, ProduceResponse};

use crate::admin::Admin;
use crate::description::Metadata;
use crate::error::{Error, Result};
use crate::group_offsets::Commits;
use crate::operation::{Results, all, concurrently, omitted, single};
use crate::topics::NewTopic;

/// How long a leader waits for its followers, in ms. The append is then repeated.
const APPEND_TIMEOUT_MS: i32 = 5_000;

/// How a group stores its position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GroupKind {
    /// A classic, consumer or streams group commits offsets.
    Committing,
    /// A share group has start offsets (KIP-932).
    Share,
}

/// Writes to the hidden topics in one view of the metadata. It sends each request once, and identifies the topics by
/// their ids, so it never writes to another topic that has taken a name.
#[derive(Debug, Clone)]
pub struct Writer {
    admin: Admin,
    topics: Arc<Metadata>,
}

impl Writer {
    /// Creates a writer for `topics`, as `admin` has listed them.
    #[must_use]
    pub fn new(admin: &Admin, topics: &Arc<Metadata>) -> Self {
        Self { admin: admin.without_retries().knowing(topics), topics: Arc::clone(topics) }
    }

    /// Appends a chunk to each partition, and waits until it is committed. Returns the response's base offset.
    pub fn append<'a>(
        &'a self,
        chunks: &'a OrdMap<TopicPartition, Chunk>,
        report: Option<&'a MirrorReport>,
    ) -> BoxFuture<'a, Results<TopicPartition, Offset>> {
        Box::pin(async move {
            let build = |partitions: &[TopicPartition]| {
                let entries = partitions.iter().map(|partition| (self.log(partition), &chunks[partition]));
                let mut request = append_request(entries, APPEND_TIMEOUT_MS);
                if let Some(report) = report {
                    MIRROR_REPORT_TAG.write(report, &mut request.unknown_tagged_fields);
                }
                request.into()
            };

            let read = |partitions: &[TopicPartition], response: ProduceResponse| {
                let names = self.topics.names_by_id(partitions);
                let topics = response.responses.into_iter();
                let topics =
                    topics.filter_map(|it| Some((names.get(&it.topic_id)?.to_string(), it.partition_responses)));
                Ok(flatten(topics, |partition| {
                    let result = Error::check(partition.error_code, partition.error_message.as_deref());
                    (partition.index, result.map(|()| Offset::new(partition.base_offset)))
                }))
            };
            self.admin.call_leaders::<ProduceRequest, _, _>(chunks.keys().cloned(), |it| it, build, read).await
        })
    }

    /// Waits until all earlier appends to the partitions are committed, and returns their end offsets.
    pub async fn settled_ends(&self, partitions: &[TopicPartition]) -> Results<TopicPartition, Offset> {
        let empty = partitions.iter().map(|partition| (partition.clone(), Chunk::default())).collect();
        self.append(&empty, None).await
    }

    /// Deletes the records before an offset in each partition.
    pub async fn trim(&self, starts: OrdMap<TopicPartition, Offset>) -> Results<TopicPartition, Offset> {
        self.admin.delete_records(starts).await
    }

    /// Sets the positions of groups. A share group must have no members.
    pub fn commit<'a>(
        &'a self,
        groups: &'a OrdMap<&'a str, (GroupKind, &'a Commits)>,
    ) -> BoxFuture<'a, Results<String, ()>> {
        Box::pin(async move {
            let mut committing = Vec::new();
            let mut of_share_groups = Vec::new();
            for (&id, &(kind, commits)) in groups {
                match kind {
                    GroupKind::Committing => committing.push(id.to_owned()),
                    GroupKind::Share => of_share_groups.push(self.set_start_offsets(id, commits)),
                }
            }

            let operation = self.admin.operation("committing offsets");
            let send = |target, mut ids: Vec<String>| async move {
                let id = ids.pop().ok_or_else(omitted)?;
                let offsets = groups[&*id].1.iter().map(|(partition, commit)| {
                    (self.topics.topic_id(&partition.topic), partition.partition, commit.offset, &*commit.metadata)
                });

                let response = operation.call(target, commit_request(&id, offsets)).await?;
                let mut results = response.topics.iter().flat_map(|topic| &topic.partitions);
                Ok(single(id, results.try_for_each(|result| Error::check(result.error_code, None))))
            };

            let mut results = operation.on_coordinators(CoordinatorType::Group, committing, 1, send).await;
            results.extend(concurrently(of_share_groups).await);
            results
        })
    }

    /// Makes each topic visible to clients, with one metadata record.
    ///
    /// # Errors
    /// The first error of a topic.
    pub fn publish(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            // Setting a topic's restore id to its topic id removes it.
            let changes = self.topics.topics.iter().map(|topic| {
                let id = self.topics.topic_id(&topic.name).to_string();
                (Arc::clone(&topic.name), vec![(RESTORE_ID.to_owned(), Some(id))])
            });
            all(self.admin.alter_topic_configs(changes.collect()).await).map(drop)
        })
    }

    /// Waits briefly until no broker hides the published topics. A slow broker is no failure.
    pub fn await_publication(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let names = Vec::from_iter(self.topics.topics.iter().map(|topic| topic.name.to_string()));
            let mut admin = self.admin.clone();
            admin.retries = true;

            // This client sees a topic only while it is hidden.
            admin.operation("publishing").await_propagation(&names, |topic| topic.is_none()).await;
        })
    }

    async fn set_start_offsets(&self, group: &str, commits: &Commits) -> (String, Result<()>) {
        let offsets = commits.iter().map(|(partition, commit)| (partition.clone(), commit.offset));
        (group.to_owned(), all(self.admin.alter_share_group_offsets(group, offsets).await).map(drop))
    }

    fn log(&self, partition: &TopicPartition) -> LogId {
        LogId { topic_id: self.topics.topic_id(&partition.topic), partition: partition.partition }
    }
}

/// Makes a restored topic start at a leader epoch, and marks it as the return of a `deleted` topic.
pub fn continuing(mut topic: NewTopic, first_epoch: LeaderEpoch, deleted: Option<TopicId>) -> NewTopic {
    FIRST_EPOCH_TAG.write(&first_epoch, &mut topic.0.unknown_tagged_fields);
    if let Some(id) = deleted {
        DELETED_TOPIC_ID_TAG.write(&id, &mut topic.0.unknown_tagged_fields);
    }
    topic
}

/// Returns a broker that runs something else than Ottla, as far as the brokers respond. It would ignore the restore id,
/// serve a partial topic, and give the records new offsets.
pub async fn find_foreign_broker(admin: &Admin, cluster: &Metadata) -> Option<NodeId> {
    let reports =
        cluster.brokers.iter().map(async |broker| (broker.id, admin.report(broker.id, &ProblemsRequest).await));
    let is_unsupported = |error: &Error| error.code() == Some(ErrorCode::UnsupportedVersion);

    let mut reports = join_all(reports).await.into_iter();
    reports.find(|(_, report)| report.as_ref().is_err_and(is_unsupported)).map(|(broker, _)| broker)
}
