//! Limits the rate at which moves copy data (KIP-73).
//!
//! A throttle consists of the same configs that `kafka-reassign-partitions.sh --throttle` sets: each topic lists its
//! throttled replicas, and each broker has one rate for sending and one for fetching. All throttled moves on a broker
//! share its rates. The cluster never removes these configs by itself.
//!
//! The lists are written first and removed last, so that `remove_all` finds whatever an interrupted call left behind.
//! Brokers that are down are skipped, because a broker's configs are changed through that broker.

mod lists;

use futures_util::future::join_all;
use ottla_client::admin::ConfigResource;
use ottla_client::{Admin, Error, ErrorCode, NodeId, Result};
use ottla_collections::{OrdMap, OrdSet};
use ottla_config::balancer::MOVING_PARTITIONS;

use self::lists::{Changes, Lists, Side, rate_changes};
use super::Move;

/// How many resources are changed at a time.
const CONCURRENT_CHANGES: usize = 32;

/// Throttles each move in `moves` that copies data, whether or not it has started. Other moves stay throttled, but the
/// new rate applies to them too on the brokers that they share with `moves`.
///
/// # Errors
/// Fails if a config cannot be read or changed. Some changes may have been made.
pub(crate) async fn set(admin: &Admin, moves: &[Move], bytes_per_second: u64) -> Result<()> {
    let copying = Vec::from_iter(moves.iter().filter(|it| it.copies_data()));
    let mut lists = read_lists(admin, copying.iter().map(|it| &*it.topic)).await?;
    apply(admin, lists.replace(&copying, Side::brokers)).await?;
    apply(admin, rate_changes(live_brokers(admin, &copying).await?, Some(bytes_per_second))).await
}

/// Hands moves that have started over to a controller that runs Ottla. It throttles them like those of self-healing,
/// and removes the throttle when they end, even if no command is still running.
///
/// # Errors
/// Fails if a config cannot be changed. Some changes may have been made.
pub(crate) async fn delegate(admin: &Admin, moves: &[Move]) -> Result<()> {
    let mut by_topic = OrdMap::<&str, Vec<String>>::new();
    for planned in moves.iter().filter(|it| it.copies_data()) {
        by_topic.entry(&planned.topic).or_default().push(planned.partition.to_string());
    }

    let lists =
        Vec::from_iter(by_topic.into_iter().map(|(topic, it)| (ConfigResource::Topic(topic.into()), it.join(","))));
    for chunk in lists.chunks(CONCURRENT_CHANGES) {
        let edits = chunk.iter().map(|(topic, items)| admin.edit_config_list(topic, MOVING_PARTITIONS, items, true));
        join_all(edits).await.into_iter().collect::<Result<()>>()?;
    }

    Ok(())
}

/// Removes the throttles of the given moves, except for moves that are running. Returns how many moves had a throttle.
///
/// # Errors
/// Fails if a config cannot be read or changed. Some changes may have been made.
pub async fn remove_ended(admin: &Admin, moves: &[Move]) -> Result<usize> {
    let running = Move::list(admin).await?;
    let mut lists = read_lists(admin, moves.iter().map(|it| &*it.topic)).await?;
    let partitions = OrdSet::from_iter(running.iter().map(Move::topic_partition));
    let ended = moves.iter().filter(|it| !partitions.contains(&it.topic_partition()));
    let ended = Vec::from_iter(ended.filter(|it| lists.has_temporary_throttle(it)));
    remove(admin, &mut lists, &ended, &running).await
}

/// Removes the throttles of all moves of `topics`, running or ended. Returns how many partitions had one.
///
/// # Errors
/// Fails if a config cannot be read or changed. Some changes may have been made.
pub(crate) async fn remove_all(admin: &Admin, topics: &[String]) -> Result<usize> {
    let mut others = Move::list(admin).await?;
    others.retain(|other| !topics.iter().any(|topic| **topic == *other.topic));
    let mut lists = read_lists(admin, topics.iter().map(String::as_str)).await?;
    let listed = lists.listed_moves();
    remove(admin, &mut lists, &Vec::from_iter(&listed), &others).await
}

/// Removes the throttles of `moves`. A broker keeps its rate configs if it still throttles a move in `others`.
async fn remove(admin: &Admin, lists: &mut Lists, moves: &[&Move], others: &[Move]) -> Result<usize> {
    if moves.is_empty() {
        return Ok(0);
    }

    let mut brokers = live_brokers(admin, moves).await?;
    let other_lists = read_lists(admin, others.iter().map(|it| &*it.topic)).await?;
    for (_, broker) in others.iter().flat_map(|it| other_lists.throttled_brokers(it)) {
        brokers.remove(&broker);
    }

    apply(admin, rate_changes(brokers, None)).await?;
    apply(admin, lists.replace(moves, |_, _| Vec::new())).await?;
    Ok(moves.len())
}

/// Returns the lowest rate that applies to each move. Brokers that do not respond are left out.
pub(super) async fn read_rates(admin: &Admin, moves: &[Move]) -> Result<Vec<Option<u64>>> {
    let lists = read_lists(admin, moves.iter().map(|it| &*it.topic)).await?;
    let throttled = Vec::from_iter(moves.iter().map(|it| lists.throttled_brokers(it)));
    let live = OrdSet::from_iter(admin.brokers().await?.into_iter().map(|it| it.id));
    let brokers = OrdSet::from_iter(throttled.iter().flatten().map(|(_, id)| NodeId::new(*id)));
    let brokers = Vec::from_iter(brokers.intersection(&live).copied().map(ConfigResource::Broker));

    let names = Side::BOTH.map(|side| side.rate_config().to_owned());
    let described = admin.describe_named_configs(brokers, &names).await;
    let rate = |(side, id): &(Side, i32)| {
        let entries = described.get(&ConfigResource::Broker(NodeId::new(*id)))?.as_ref().ok()?;
        let value = entries.iter().find(|it| it.name == side.rate_config())?.value.as_deref()?;
        // The default, `i64::MAX`, means no limit.
        value.parse::<u64>().ok().filter(|rate| *rate < i64::MAX.unsigned_abs())
    };
    Ok(throttled.iter().map(|brokers| brokers.iter().filter_map(rate).min()).collect())
}

async fn read_lists(admin: &Admin, topics: impl Iterator<Item = &str>) -> Result<Lists> {
    let topics = OrdMap::from_iter(topics.map(|topic| (ConfigResource::Topic(topic.to_owned()), topic)));
    let names = Side::BOTH.map(|side| side.list_config().to_owned());
    let mut lists = Lists::default();
    for (resource, entries) in admin.describe_named_configs(Vec::from_iter(topics.keys().cloned()), &names).await {
        let Some(topic) = topics.get(&resource) else { continue };
        for entry in entries.or_else(ignore_deleted_topic)? {
            let side = Side::BOTH.into_iter().find(|side| side.list_config() == entry.name);
            if let Some((side, value)) = side.zip(entry.value) {
                lists.insert(topic, side, &value);
            }
        }
    }

    Ok(lists)
}

/// Returns the live brokers that take part in `moves`.
async fn live_brokers(admin: &Admin, moves: &[&Move]) -> Result<OrdSet<i32>> {
    let involved = OrdSet::from_iter(moves.iter().flat_map(|it| it.from.iter().chain(&it.to)).copied());
    Ok(admin.brokers().await?.into_iter().map(|it| it.id.get()).filter(|id| involved.contains(id)).collect())
}

async fn apply(admin: &Admin, changes: Changes) -> Result<()> {
    for chunk in Vec::from_iter(changes).chunks(CONCURRENT_CHANGES) {
        let requests = Vec::from_iter(chunk.iter().map(|(resource, configs)| admin.alter_configs(resource, configs)));
        join_all(requests).await.into_iter().try_for_each(|result| result.or_else(ignore_deleted_topic))?;
    }
    Ok(())
}

/// Treats a deleted topic as a success, because it has no throttles to read or change.
fn ignore_deleted_topic<T: Default>(error: Error) -> Result<T> {
    if error.code() == Some(ErrorCode::UnknownTopicOrPartition) { Ok(T::default()) } else { Err(error) }
}
