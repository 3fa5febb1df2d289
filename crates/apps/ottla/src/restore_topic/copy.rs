//! Copies the records and the groups' offsets from the backup into the hidden topic.

use std::cell::Cell;
use std::io::{Write as _, stdout};

use anyhow::{Context as _, ensure};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_cli::Progress;
use ottla_client::{ErrorCode, Offset, PartitionId};
use ottla_common::extension::hidden::Chunk;
use ottla_operations::text::plural;
use ottla_restore::PartitionPlan;
use ottla_restore::topic::{Group, GroupOffsets, TopicRestore};

use super::report::print_skipped;
use super::target::HiddenTopic;

/// The number of partitions that are copied at a time. Each holds one downloaded object in memory.
const CONCURRENT_PARTITIONS: usize = 8;
/// The number of groups whose offsets are set at a time, so that they share a flush.
const CONCURRENT_GROUPS: usize = 32;
/// The errors after which the topic is published without a group's offsets. Repeating the command would not help.
const GROUP_REJECTIONS: [ErrorCode; 3] =
    [ErrorCode::NonEmptyGroup, ErrorCode::GroupIdNotFound, ErrorCode::OffsetMetadataTooLarge];

struct Copied {
    partition: PartitionId,
    end: Offset,
    aborted_transactions: usize,
}

/// Writes whatever the topic lacks, and publishes it if it is then complete. The groups get their offsets only after
/// `release`.
pub(super) async fn fill_and_publish(
    plan: &TopicRestore,
    groups: &[(Group, GroupOffsets)],
    topic: &HiddenTopic<'_>,
    release: impl Future<Output = anyhow::Result<()>>,
) -> anyhow::Result<()> {
    let copied = copy_records(plan, topic).await?;
    release.await?;
    set_group_offsets(groups, topic).await?;

    // An unclean election may have truncated a partition since it was copied.
    let ends = topic.end_offsets(copied.iter().map(|it| it.partition)).await?;
    for Copied { partition, end, .. } in &copied {
        let actual = ends[partition];
        ensure!(actual == *end, "partition {partition} ends at offset {actual} instead of {end}");
    }

    let aborted: usize = copied.iter().map(|it| it.aborted_transactions).sum();
    if aborted > 0 {
        writeln!(stdout(), "Aborted {} at the ends of partitions.", plural(aborted, "open transaction"))?;
    }
    topic.publish().await.context("cannot publish the topic")
}

async fn set_group_offsets(groups: &[(Group, GroupOffsets)], topic: &HiddenTopic<'_>) -> anyhow::Result<()> {
    let coordinators = topic.find_coordinators(groups.iter().map(|(group, _)| group.id.clone())).await;
    let commits = stream::iter(groups).map(async |(group, offsets)| {
        let result = if group.is_share {
            topic.set_share_offsets(&group.id, offsets).await
        } else {
            topic.commit(&group.id, offsets, coordinators.get(&group.id).copied()).await
        };
        (group, offsets, result)
    });

    let mut commits = commits.buffered(CONCURRENT_GROUPS);
    while let Some((group, offsets, result)) = commits.next().await {
        match result {
            Err(error) if error.code().is_some_and(|code| GROUP_REJECTIONS.contains(&code)) => {
                print_skipped(topic.name, group, offsets, &error)?;
            }
            result => result.with_context(|| format!("cannot set the offsets of the group {}", group.id))?,
        }
    }
    Ok(())
}

async fn copy_records(plan: &TopicRestore, topic: &HiddenTopic<'_>) -> anyhow::Result<Vec<Copied>> {
    let total_bytes = plan.partitions().map(PartitionPlan::total_bytes).sum();
    let progress = Progress::on_stderr("Restoring");
    let done_bytes = Cell::new(0);
    let on_progress = |bytes| {
        done_bytes.set(done_bytes.get() + bytes);
        progress.set_bytes(done_bytes.get(), total_bytes);
    };

    let ends = topic.end_offsets(plan.partitions().map(|partition| partition.log.partition)).await?;
    let copies = stream::iter(plan.partitions()).map(async |partition| {
        let copied = copy_partition(plan, partition, ends[&partition.log.partition], topic, &on_progress).await;
        copied.with_context(|| format!("cannot restore partition {}", partition.log.partition))
    });
    copies.buffer_unordered(CONCURRENT_PARTITIONS).try_collect().await
}

/// Writes the batches after `committed`, where an earlier attempt has ended.
async fn copy_partition(
    source: &TopicRestore,
    plan: &PartitionPlan,
    committed: Offset,
    topic: &HiddenTopic<'_>,
    on_progress: &dyn Fn(u64),
) -> anyhow::Result<Copied> {
    let partition = plan.log.partition;
    let mut end = Offset::ZERO;
    let mut send = async |chunks: Vec<Chunk>| {
        for chunk in chunks {
            let reaches_log_start = chunk.offsets.start < plan.offsets.start && plan.offsets.start <= chunk.offsets.end;
            end = chunk.offsets.end;

            if end > committed {
                topic.append(partition, chunk).await?;
            }
            if reaches_log_start {
                topic.set_log_start(partition, plan.offsets.start).await?;
            }
        }

        anyhow::Ok(())
    };

    let mut chunker = source.chunker(plan);
    let mut batches = source.restore.backup.batches(plan);
    while let Some(bytes) = batches.try_next().await? {
        send(chunker.push(&bytes)?).await?;
        on_progress(bytes.len() as u64);
    }

    let aborted_transactions = chunker.open_transactions();
    send(chunker.finish(plan.offsets.end)).await?;
    Ok(Copied { partition, end, aborted_transactions })
}
