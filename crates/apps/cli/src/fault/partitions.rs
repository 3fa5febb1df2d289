//! The actions on partitions.

use std::time::Duration;

use ottla_client::admin::{Election, OffsetSpec, Results};
use ottla_client::{Admin, ErrorCode, IsolationLevel, NodeId, Offset, Target, TopicPartition};
use ottla_collections::OrdMap;
use ottla_protocol::group::coordinator_partition;
use ottla_protocol::messages::DescribeClusterRequest;

use crate::error::{Error, Result};

const OFFSETS_TOPIC: &str = "__consumer_offsets";
const TRANSACTIONS_TOPIC: &str = "__transaction_state";
/// How often an action checks whether it has taken effect. The caller limits the total time.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Makes DeleteRecords delete up to the high watermark.
const HIGH_WATERMARK: i64 = -1;

/// Makes `node`, or any other broker, the preferred replica and then the leader. Returns that broker.
pub(super) async fn move_leader(admin: &Admin, partition: &TopicPartition, node: Option<i32>) -> Result<NodeId> {
    let metadata = admin.metadata().await?;
    let state = metadata.partition(partition).ok_or_else(|| Error::usage(format!("{partition} does not exist")))?;

    // The metadata lists a killed broker until its session expires.
    let mut running = Vec::new();
    for broker in &metadata.brokers {
        if admin.call(Target::Broker(broker.id), DescribeClusterRequest::default()).await.is_ok() {
            running.push(broker.id);
        }
    }

    let mut candidates = Vec::from_iter(state.isr.iter().copied().filter(|it| running.contains(it)));
    // A broker that is not in sync has to copy the records from the leader.
    if state.leader.is_some_and(|it| running.contains(&it)) {
        candidates.extend(running);
    }

    let leader = candidates
        .into_iter()
        .find(|candidate| node.map_or(Some(*candidate) != state.leader, |id| id == candidate.get()))
        .ok_or_else(|| {
            let broker = node.map_or("another node".to_owned(), |id| format!("node {id}"));
            Error::usage(format!("this needs {broker} to be running, and to have or get the records of {partition}"))
        })?;

    // A broker without a replica replaces the last one, so that the replication factor stays.
    let others = state.replicas.iter().copied().filter(|it| *it != leader);
    let replicas = [leader].into_iter().chain(others).take(state.replicas.len()).collect();
    all(admin.alter_partition_reassignments([(partition.clone(), Some(replicas))]).await)?;

    while admin.metadata().await?.partition(partition).is_none_or(|it| it.leader != Some(leader)) {
        let is_pending = |code| matches!(code, ErrorCode::PreferredLeaderNotAvailable | ErrorCode::ElectionNotNeeded);
        match all(admin.elect_leaders(Election::Preferred, [partition.clone()]).await) {
            Err(error) if !error.code().is_some_and(is_pending) => return Err(error.into()),
            _ => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }

    Ok(leader)
}

/// Moves the leader of the partition that stores a group or a transactional id, which need not exist.
pub(super) async fn move_coordinator(admin: &Admin, is_group: bool, id: &str, node: Option<i32>) -> Result<NodeId> {
    // The first request creates the internal topic. Each one is retried until the coordinator has loaded.
    let wait_for_coordinator = async || {
        if is_group {
            drop(admin.list_group_offsets([id.to_owned()]).await);
        } else {
            drop(admin.describe_transactions([id.to_owned()]).await);
        }
    };
    wait_for_coordinator().await;

    let topic = if is_group { OFFSETS_TOPIC } else { TRANSACTIONS_TOPIC };
    let count = admin.describe_topic(topic).await?.partitions.len().try_into().unwrap_or(i32::MAX);
    let leader = move_leader(admin, &TopicPartition::new(topic, coordinator_partition(id, count).get()), node).await?;
    wait_for_coordinator().await;
    Ok(leader)
}

pub(super) async fn delete_records(
    admin: &Admin,
    topic: &str,
    partition: Option<i32>,
    offset: Option<u64>,
) -> Result<String> {
    let described = admin.describe_topic(topic).await?;
    let selected =
        described.topic_partitions().filter(|name| partition.is_none_or(|index| index == name.partition.get()));
    let offset = Offset::new(offset.map_or(HIGH_WATERMARK, |it| it.try_into().unwrap_or(i64::MAX)));
    let mut starts = Vec::new();

    let mut results = admin.delete_records(Vec::from_iter(selected.map(|it| (it, offset)))).await;
    let shorter = results
        .iter()
        .filter(|(_, result)| result.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::OffsetOutOfRange)));
    let shorter = Vec::from_iter(shorter.map(|(partition, _)| (partition.clone(), Offset::new(HIGH_WATERMARK))));
    results.extend(admin.delete_records(shorter).await);

    for (partition, start) in results {
        let start = start.map_err(|error| Error::from(error).context(format!("cannot delete from {partition}")))?;
        starts.push(format!("{partition} starts at offset {start}."));
    }

    if starts.is_empty() {
        return Err(Error::usage(format!("the topic {topic} has no such partition")));
    }

    Ok(starts.join(" "))
}

pub(super) async fn list_offsets(
    admin: &Admin,
    partitions: &[TopicPartition],
    spec: OffsetSpec,
) -> Result<OrdMap<TopicPartition, Offset>> {
    let listed = admin.list_offsets(partitions.iter().map(|it| (it.clone(), spec)), IsolationLevel::ReadUncommitted);
    listed.await.into_iter().map(|(partition, offset)| Ok((partition, offset?.unwrap_or(Offset::ZERO)))).collect()
}

/// Fails with the first error.
pub(super) fn all<K, V>(results: Results<K, V>) -> ottla_client::Result<()> {
    results.into_values().try_for_each(|result| result.map(drop))
}
