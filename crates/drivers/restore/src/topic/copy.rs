//! Copies the records and the groups' offsets from the backup into the hidden topic, and publishes it.

use std::cell::Cell;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_admin::hidden::{GroupKind, Writer};
use ottla_admin::{Admin, Commits, only};
use ottla_client_core::TopicPartition;
use ottla_collections::OrdMap;
use ottla_extension::hidden::Chunk;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, TopicId};
use ottla_storage::remote::PartitionPlan;

use super::consumers::Consumers;
use super::notice::Notice;
use super::plan::{Group, TopicRestore};
use super::progress::GroupOffsets;
use super::target::HiddenTopic;
use crate::error::{RestoreError, during, refuse};

/// The number of partitions that are copied at a time. Each holds one downloaded object in memory.
const CONCURRENT_PARTITIONS: usize = 8;
/// The number of groups whose offsets must be set within one timeout.
const GROUPS_PER_STEP: usize = 1_000;
/// The errors after which the topic is published without a group's offsets. Repeating the command would not help.
const GROUP_REJECTIONS: [ErrorCode; 3] =
    [ErrorCode::NonEmptyGroup, ErrorCode::GroupIdNotFound, ErrorCode::OffsetMetadataTooLarge];

/// The rest of a restore whose hidden topic has been [created](super::Definition::create).
pub struct Completion<'a> {
    /// A client that sees the cluster as applications do.
    pub admin: &'a Admin,
    /// A client whose id is the [restore id](TopicRestore::id).
    pub restorer: &'a Admin,
    /// The name of the hidden topic.
    pub name: &'a str,
    /// Its records.
    pub plan: &'a TopicRestore,
    /// The offsets to commit in it.
    pub groups: &'a [(Group, GroupOffsets)],
    /// Tells the user.
    pub notify: &'a dyn Fn(Notice<'_>),
}

struct Copied {
    partition: TopicPartition,
    end: Offset,
    aborted_transactions: usize,
}

impl Completion<'_> {
    /// Writes whatever the topic lacks, and publishes it. Returns its id.
    ///
    /// # Errors
    /// The backup cannot be read, a request keeps failing, or a group keeps its old positions. The topic then stays
    /// hidden, and another run continues.
    pub async fn run(&self) -> Result<TopicId, RestoreError> {
        let Self { admin, name, notify, .. } = *self;
        let task = format!("open the new topic {name}, which another client may have created");
        let topic = HiddenTopic::open(self.restorer, name).await.map_err(during(task))?;

        let readers = self.groups.iter().map(|(group, _)| group.id.as_str()).collect();
        let consumers = Consumers { admin, topic: name, readers, absent_since: admin.environment().uptime(), notify };
        if let Err(error) = self.fill_and_publish(&topic, &consumers).await {
            // A concurrent command may have finished the same topic.
            if !admin.describe_topic(name).await.is_ok_and(|visible| visible.id == Some(topic.id)) {
                return Err(error);
            }
        }

        topic.writer().await_publication().await;
        if let Err(error) = consumers.await_assignment().await {
            notify(Notice::Unassigned(&error));
        }
        Ok(topic.id)
    }

    async fn fill_and_publish(&self, topic: &HiddenTopic<'_>, consumers: &Consumers<'_>) -> Result<(), RestoreError> {
        let copied = self.copy_records(topic).await?;
        consumers.await_release().await?;
        for groups in self.groups.chunks(GROUPS_PER_STEP) {
            self.set_offsets(topic, groups).await?;
        }

        // An unclean election may have truncated a partition since it was copied.
        let ends = self.end_offsets(topic).await?;
        for Copied { partition, end, .. } in &copied {
            let actual = ends[partition];
            if actual != *end {
                return refuse(format!("partition {} ends at offset {actual} instead of {end}", partition.partition));
            }
        }

        let aborted = copied.iter().map(|copied| copied.aborted_transactions).sum();
        if aborted > 0 {
            (self.notify)(Notice::AbortedTransactions(aborted));
        }
        topic.retry(async |writer: Writer| writer.publish().await).await.map_err(during("publish the topic"))
    }

    async fn end_offsets(&self, topic: &HiddenTopic<'_>) -> Result<OrdMap<TopicPartition, Offset>, RestoreError> {
        let mut missing = Vec::from_iter(self.plan.partitions().map(|plan| topic.partition(plan.log.partition)));
        let mut ends = OrdMap::new();

        // The results are sorted, so an error belongs to the first missing partition.
        let list = async |writer: Writer| {
            let results = writer.settled_ends(&missing).await;
            let first_error = results.values().find_map(|end| end.clone().err());
            ends.extend(results.into_iter().filter_map(|(partition, end)| Some((partition, end.ok()?))));
            missing.retain(|partition| !ends.contains_key(partition));
            first_error.map_or(Ok(()), Err)
        };
        let result = topic.retry(list).await;

        if let Some(first) = missing.first() {
            result.map_err(during(format_args!("restore partition {}", first.partition)))?;
        }
        Ok(ends)
    }

    async fn set_offsets(&self, topic: &HiddenTopic<'_>, groups: &[(Group, GroupOffsets)]) -> Result<(), RestoreError> {
        let to_commits = |offsets: &GroupOffsets| -> Commits {
            offsets.iter().map(|(partition, commit)| (topic.partition(*partition), commit.clone())).collect()
        };
        let mut pending = Vec::from_iter(groups.iter().map(|(group, offsets)| (group, offsets, to_commits(offsets))));

        let mut failed_group = String::new();
        let commit = async |writer: Writer| {
            let requests = pending.iter().map(|(group, _, commits)| {
                let kind = if group.is_share { GroupKind::Share } else { GroupKind::Committing };
                (group.id.as_str(), (kind, commits))
            });
            let results = writer.commit(&requests.collect()).await;

            pending.retain(|(group, offsets, _)| match &results[&group.id] {
                Err(error) if error.code().is_some_and(|code| GROUP_REJECTIONS.contains(&code)) => {
                    (self.notify)(Notice::SkippedGroup { group, offsets, error });
                    false
                }
                result => result.is_err(),
            });

            let Some((group, ..)) = pending.first() else { return Ok(()) };
            failed_group.clone_from(&group.id);
            results[&group.id].clone()
        };

        let result = topic.retry(commit).await;
        result.map_err(during(format_args!("set the offsets of the group {failed_group}")))
    }

    async fn copy_records(&self, topic: &HiddenTopic<'_>) -> Result<Vec<Copied>, RestoreError> {
        let total_bytes = self.plan.partitions().map(PartitionPlan::total_bytes).sum();
        let done_bytes = Cell::new(0);
        let on_progress = |bytes| {
            done_bytes.set(done_bytes.get() + bytes);
            (self.notify)(Notice::Copied { done_bytes: done_bytes.get(), total_bytes });
        };

        let ends = self.end_offsets(topic).await?;
        let copies = stream::iter(self.plan.partitions()).map(async |plan| {
            let committed = ends[&topic.partition(plan.log.partition)];
            let copied = self.copy_partition(plan, committed, topic, &on_progress).await;
            copied.or_else(|error| refuse(format!("cannot restore partition {}: {error}", plan.log.partition)))
        });
        copies.buffer_unordered(CONCURRENT_PARTITIONS).try_collect().await
    }

    /// Writes the batches after `committed`, where an earlier attempt has ended.
    async fn copy_partition(
        &self,
        plan: &PartitionPlan,
        committed: Offset,
        topic: &HiddenTopic<'_>,
        on_progress: &dyn Fn(u64),
    ) -> Result<Copied, RestoreError> {
        let partition = topic.partition(plan.log.partition);
        let start = plan.offsets.start;
        let mut end = Offset::ZERO;
        let mut send = async |chunks: Vec<Chunk>| {
            for chunk in chunks {
                let reaches_log_start = chunk.offsets.start < start && start <= chunk.offsets.end;
                end = chunk.offsets.end;

                if end > committed {
                    let chunks = OrdMap::from([(partition.clone(), chunk)]);
                    let append = async |writer: Writer| only(writer.append(&chunks, None).await);
                    topic.retry(append).await.map_err(during("append records"))?;
                }
                if reaches_log_start {
                    let trim = async |writer: Writer| set_log_start(&writer, &partition, start).await;
                    topic.retry(trim).await.map_err(during("set the log start offset"))?;
                }
            }

            Ok::<(), RestoreError>(())
        };

        let mut chunker = self.plan.chunker(plan);
        let mut batches = self.plan.restore.backup.batches(plan);
        while let Some(bytes) = batches.try_next().await? {
            let chunks = chunker.push(&bytes).or_else(|error| refuse(error.to_string()))?;
            send(chunks).await?;
            on_progress(bytes.len() as u64);
        }

        let aborted_transactions = chunker.open_transactions();
        send(chunker.finish(plan.offsets.end)).await?;
        Ok(Copied { partition, end, aborted_transactions })
    }
}

async fn set_log_start(writer: &Writer, partition: &TopicPartition, start: Offset) -> ottla_admin::Result<Offset> {
    match only(writer.trim(OrdMap::from([(partition.clone(), start)])).await) {
        // A new leader's high watermark may not have reached the committed records yet.
        Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange) => Err(ErrorCode::OffsetNotAvailable.into()),
        result => result,
    }
}
