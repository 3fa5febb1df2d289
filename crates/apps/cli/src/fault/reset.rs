//! The part of a reset that removes the records, while the application's clients stay open (ADR 0027).

use std::time::Duration;

use futures_util::future::join_all;
use ottla_client::admin::{ConfigResource, ConfigSource, OffsetSpec, TopicDescription};
use ottla_client::{Admin, ErrorCode, Offset, Timestamp, TopicPartition};
use ottla_collections::OrdMap;
use ottla_config::topic;
use ottla_operations::contents::Contents;
use ottla_operations::topics::is_reserved;
use ottla_protocol::ids::TopicId;
use tokio::time::{Instant, sleep};

use super::action::within_timeout;
use super::partitions::{POLL_INTERVAL, all, list_offsets};
use super::rebalance::TemporaryMembers;
use crate::error::{Error, Exit, Result};
use crate::own_cluster::OwnCluster;

/// How long an open transaction may take to end by itself.
const TRANSACTION_GRACE: Duration = Duration::from_secs(2);
/// How long the deletion of one topic's records may take.
const DELETE_TIMEOUT: Duration = Duration::from_secs(10);
const CLEANUP_POLICY: &str = topic::CLEANUP_POLICY.name;

/// Receives a topic, a partition index and its new log start offset, before the records are deleted.
type SkipTo<'a> = &'a dyn Fn(TopicId, i32, i64);

/// Ends the open transactions, and deletes the records of the application's topics. All nodes must be running.
///
/// `remove_rules` is called between two deletions: the first leaves a held Fetch nothing to read, and the second
/// removes what a held Produce has appended.
///
/// # Errors
/// The cluster rejects a request, or does not respond.
pub async fn remove_records(
    cluster: OwnCluster<'_>,
    members: &TemporaryMembers,
    contents: &Contents,
    skip_to: SkipTo<'_>,
    remove_rules: impl FnOnce(),
) -> Result<(), String> {
    within_timeout(async {
        let admin = &cluster.admin().await?;
        wait_for_replicas(admin).await?;
        members.dismiss().await;

        despite_deletions(|| empty(admin, contents, skip_to)).await?;
        remove_rules();
        despite_deletions(|| end_transactions(admin)).await?;
        despite_deletions(|| empty(admin, contents, skip_to)).await?;
        despite_deletions(|| rewind_groups(admin, contents)).await
    })
    .await
}

/// Repeats a step if something that it has listed no longer exists. Tests often delete their topics and groups without
/// waiting for the result.
async fn despite_deletions<F: Future<Output = Result<()>>>(step: impl Fn() -> F) -> Result<()> {
    loop {
        match step().await {
            Err(error) if error.exit() == Exit::NotFound => sleep(POLL_INTERVAL).await,
            result => return result,
        }
    }
}

/// Returns the topics whose records a reset removes, by name.
async fn application_topics(admin: &Admin, contents: &Contents) -> Result<OrdMap<String, TopicDescription>> {
    let mut topics = OrdMap::new();
    for topic in admin.metadata().await?.topics {
        if contents.declares(&topic.name) || !holds_state(&topic) {
            topics.insert(topic.name.to_string(), topic);
        }
    }
    Ok(topics)
}

/// Returns whether a topic backs state that outlives a reset, such as the schemas or a store of Kafka Streams.
fn holds_state(topic: &TopicDescription) -> bool {
    is_reserved(topic) || topic.name.ends_with("-changelog")
}

/// Waits until the nodes that have been started again are in sync, so that the next test can stop another.
async fn wait_for_replicas(admin: &Admin) -> Result<()> {
    loop {
        let metadata = admin.metadata().await?;
        if metadata.partitions().all(|(_, it)| it.leader.is_some() && it.isr.len() == it.replicas.len()) {
            return Ok(());
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// An abandoned transaction would keep `read_committed` consumers from the next test's records. But aborting one
/// fences its producer, so each gets time to end.
async fn end_transactions(admin: &Admin) -> Result<()> {
    let deadline = Instant::now() + TRANSACTION_GRACE;
    let mut open = open_transactions(admin).await?;
    while !open.is_empty() && Instant::now() < deadline {
        sleep(POLL_INTERVAL).await;
        let current = open_transactions(admin).await?;
        open.retain(|transaction| current.contains(transaction));
    }

    for (id, _) in open {
        tracing::warn!("The reset fences the producer of {id}, because its transaction is still open");
        admin.fence_producer(&id).await?;
    }

    Ok(())
}

/// Returns the transactional id and the start time of each transaction whose markers are not written yet.
async fn open_transactions(admin: &Admin) -> Result<Vec<(String, Option<Timestamp>)>> {
    let mut ids = Vec::new();
    for listed in admin.list_transactions().await?.into_values() {
        let unfinished = listed?.into_iter().filter(|it| it.state == "Ongoing" || it.state.starts_with("Prepare"));
        ids.extend(unfinished.map(|it| it.transactional_id));
    }
    admin.describe_transactions(ids).await.into_iter().map(|(id, it)| Ok((id, it?.start_time))).collect()
}

async fn empty(admin: &Admin, contents: &Contents, skip_to: SkipTo<'_>) -> Result<()> {
    let topics = application_topics(admin, contents).await?;
    let partitions = Vec::from_iter(topics.values().flat_map(|it| it.topic_partitions()));
    let starts = list_offsets(admin, &partitions, OffsetSpec::Earliest).await?;
    let mut ends = list_offsets(admin, &partitions, OffsetSpec::Latest).await?;
    for (partition, end) in &ends {
        skip_to(topics[&*partition.topic].id.unwrap_or_default(), partition.partition.get(), end.get());
    }

    ends.retain(|partition, end| starts.get(partition) != Some(end));
    delete(&admin.limited_to(DELETE_TIMEOUT), ends).await
}

/// Moves the offsets that a truncation has left beyond the end of a log back to it, in the groups without members.
/// Their next consumer would otherwise skip the records up to that offset.
async fn rewind_groups(admin: &Admin, contents: &Contents) -> Result<()> {
    let mut ids = Vec::new();
    for listed in admin.list_groups().await?.into_values() {
        for group in listed? {
            if group.state.as_deref() == Some("Empty") && group.group_type != "share" {
                ids.push(group.id);
            }
        }
    }

    // Read the offsets first, so that a commit in between cannot seem to be beyond the end.
    let committed = admin.list_group_offsets(ids).await;
    let topics = application_topics(admin, contents).await?;
    let partitions = Vec::from_iter(topics.values().flat_map(|it| it.topic_partitions()));
    let ends = list_offsets(admin, &partitions, OffsetSpec::Latest).await?;
    for (id, offsets) in committed {
        let mut rewound = Vec::new();
        for (partition, offset) in offsets? {
            if let Some(&end) = ends.get(&partition)
                && offset > end
            {
                rewound.push((partition, end));
            }
        }

        if !rewound.is_empty() {
            all(admin.alter_group_offsets(&id, rewound).await)?;
        }
    }

    Ok(())
}

async fn delete(admin: &Admin, ends: OrdMap<TopicPartition, Offset>) -> Result<()> {
    let mut compacted = OrdMap::<_, Vec<_>>::new();
    for (partition, result) in admin.delete_records(ends.clone()).await {
        match result {
            Ok(_) => {}
            Err(error) if error.code() == Some(ErrorCode::PolicyViolation) => {
                let end = ends[&partition];
                compacted.entry(partition.topic.to_string()).or_default().push((partition, end));
            }
            // An open client can create a deleted topic again at once, with a shorter log.
            Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange) => {
                return Err(Error::from(error).with_exit(Exit::NotFound));
            }
            Err(error) => return Err(Error::from(error).context(format!("cannot delete from {partition}"))),
        }
    }

    join_all(compacted.into_iter().map(|(topic, ends)| delete_compacted(admin, topic, ends)))
        .await
        .into_iter()
        .collect()
}

/// Adds `delete` to the topic's `cleanup.policy` for as long as the deletion takes.
async fn delete_compacted(admin: &Admin, topic: String, ends: Vec<(TopicPartition, Offset)>) -> Result<()> {
    let resource = ConfigResource::Topic(topic);
    let entries = admin.describe_configs([resource.clone()]).await.remove(&resource).transpose()?.unwrap_or_default();
    let own = entries.into_iter().find(|it| it.name == CLEANUP_POLICY && it.source == ConfigSource::Topic);
    admin.alter_configs(&resource, &[(CLEANUP_POLICY.to_owned(), Some("compact,delete".to_owned()))]).await?;

    let deadline = Instant::now() + DELETE_TIMEOUT;
    let deleted = loop {
        match all(admin.delete_records(ends.clone()).await) {
            // The leader has not applied the new policy yet.
            Err(error) if error.code() == Some(ErrorCode::PolicyViolation) && Instant::now() < deadline => {
                sleep(POLL_INTERVAL).await
            }
            result => break result,
        }
    };

    admin.alter_configs(&resource, &[(CLEANUP_POLICY.to_owned(), own.and_then(|it| it.value))]).await?;
    Ok(deleted?)
}
