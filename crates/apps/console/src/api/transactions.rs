//! Transactions, as their coordinators and as partition leaders see them.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::try_join;
use ottla_operations::transactions;
use schemars::JsonSchema;
use serde::Serialize;

use super::{Int64, NoQuery, Result, Routes, User};

#[derive(Serialize, JsonSchema)]
struct Transactions {
    items: Vec<Transaction>,
    open: Vec<OpenTransaction>,
    warnings: Vec<String>,
}

/// The current or last transaction of a transactional id.
#[derive(Serialize, JsonSchema)]
struct Transaction {
    transactional_id: String,
    /// Such as `Ongoing` or `CompleteCommit`.
    state: String,
    producer_id: Int64,
    producer_epoch: i16,
    timeout_ms: i32,
    /// Null if it is not open.
    open_ms: Option<u64>,
    /// The partitions that still need a marker, by topic.
    partitions: BTreeMap<Arc<str>, Vec<i32>>,
}

/// A transaction that holds back the last stable offset of a partition.
#[derive(Serialize, JsonSchema)]
struct OpenTransaction {
    topic: Arc<str>,
    partition: i32,
    producer_id: Int64,
    first_offset: Int64,
    /// The time since the producer last wrote to the partition.
    idle_ms: Option<u64>,
    /// `open`, `unknown`, or `hanging` if no coordinator lists it to this user.
    status: &'static str,
    transactional_id: Option<String>,
}

pub(super) fn routes(routes: &mut Routes) {
    routes.report("transactions", "Lists the transactional ids and the open transactions", list);
}

async fn list(user: User, _: NoQuery) -> Result<Transactions> {
    let (admin, metadata) =
        (&user.admin().limited_to(ottla_operations::DETAIL_TIMEOUT), user.admin().metadata().await?);
    let online = Vec::from_iter(metadata.partitions().filter(|(_, it)| it.leader.is_some()).map(|(name, _)| name));
    let offline = metadata.partitions().count() - online.len();
    let (listed, open) = try_join(transactions::list(admin), transactions::find_open(admin, online)).await?;
    let mut warnings = [listed.warnings, open.warnings].concat();
    warnings.extend((offline > 0).then(|| format!("offline partitions that could not be checked: {offline}")));
    let items = listed.items.into_iter().map(|it| Transaction {
        transactional_id: it.transactional_id,
        state: it.state,
        producer_id: Int64(it.producer_id),
        producer_epoch: it.producer_epoch,
        timeout_ms: it.timeout_ms,
        open_ms: it.open_ms,
        partitions: it.partitions,
    });
    let open = open.items.into_iter().map(|it| OpenTransaction {
        topic: it.topic,
        partition: it.partition,
        producer_id: Int64(it.producer_id),
        first_offset: Int64(it.first_offset),
        idle_ms: it.idle_ms,
        status: it.status.name(),
        transactional_id: it.status.transactional_id().map(ToString::to_string),
    });
    Ok(Transactions { items: items.collect(), open: open.collect(), warnings })
}
