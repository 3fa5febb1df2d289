//! Transactions, as their coordinators and as partition leaders see them.

use std::sync::Arc;

use futures_util::future::try_join;
use ottla_client::TopicPartition;
use ottla_collections::OrdMap;
use ottla_operations::changes::{HangingAbort, TransactionAbort};
use ottla_operations::plan::Approved;
use ottla_operations::{abort, transactions};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Change, Command, Int64, NoQuery, Result, Routes, User};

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
    partitions: OrdMap<Arc<str>, Vec<i32>>,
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
    routes.change::<Abort>("transactions/abort", "Aborts an ongoing transaction, and fences its producer");
    routes.change::<AbortHanging>("transactions/abort-hanging", "Aborts a hanging transaction in one partition");
}

async fn list(user: User, _: NoQuery) -> Result<Transactions> {
    let admin = &user.admin().limited_to(ottla_operations::DETAIL_TIMEOUT);
    let metadata = user.admin().metadata().await?;
    let online = Vec::from_iter(metadata.partitions().filter(|(_, it)| it.leader.is_some()).map(|(name, _)| name));
    let offline = metadata.partitions().count() - online.len();
    let (listed, open) = try_join(transactions::list(admin), transactions::find_open(admin, online)).await?;
    let mut warnings = listed.warnings;

    // Both have listed the transactional ids, so both may name the same missing broker.
    warnings.extend(Vec::from_iter(open.warnings.into_iter().filter(|it| !warnings.contains(it))));
    warnings.extend((offline > 0).then(|| format!("offline partitions that could not be checked: {offline}")));

    let items = listed.items.into_iter().map(|transaction| Transaction {
        transactional_id: transaction.transactional_id,
        state: transaction.state,
        producer_id: Int64(transaction.producer_id),
        producer_epoch: transaction.producer_epoch,
        timeout_ms: transaction.timeout_ms,
        open_ms: transaction.open_ms,
        partitions: transaction.partitions,
    });

    let open = open.items.into_iter().map(|transaction| OpenTransaction {
        topic: transaction.topic,
        partition: transaction.partition,
        producer_id: Int64(transaction.producer_id),
        first_offset: Int64(transaction.first_offset),
        idle_ms: transaction.idle_ms,
        status: transaction.status.name(),
        transactional_id: transaction.status.transactional_id().map(ToString::to_string),
    });
    Ok(Transactions { items: items.collect(), open: open.collect(), warnings })
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Abort {
    transactional_id: String,
}

impl Change for Abort {
    type Plan = TransactionAbort;
    /// The partitions of the transaction, by topic.
    type Output = OrdMap<Arc<str>, Vec<i32>>;

    fn examples() -> Vec<Value> {
        vec![json!({ "transactional_id": "checkout-1" })]
    }

    fn command(&self) -> Command {
        Command::new("txn abort").arg(&self.transactional_id)
    }

    fn confirmation(&self) -> Option<&str> {
        Some(&self.transactional_id)
    }

    fn permission(&self) -> String {
        format!("WRITE on transactional id {}", self.transactional_id)
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let transaction = transactions::describe(user.admin(), self.transactional_id.clone()).await?;
        abort::require_ongoing(&transaction)?;

        let partitions = transaction.partitions.clone();
        Ok((TransactionAbort(transaction), partitions))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        plan.apply(user.admin()).await?;
        Ok(preview)
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct AbortHanging {
    topic: String,
    partition: i32,
    first_offset: Int64,
    /// Aborts the transaction even if its producer has written in the last 15 minutes.
    #[serde(default)]
    force: bool,
}

impl Change for AbortHanging {
    type Plan = HangingAbort;
    type Output = ();

    fn examples() -> Vec<Value> {
        vec![json!({ "topic": "orders", "partition": 0, "first_offset": "42", "force": true })]
    }

    fn command(&self) -> Command {
        let command = Command::new("txn abort")
            .option("--topic", &self.topic)
            .option("--partition", self.partition)
            .option("--start-offset", self.first_offset.0);
        if self.force { command.flag("--force") } else { command }
    }

    fn confirmation(&self) -> Option<&str> {
        Some(&self.topic)
    }

    fn permission(&self) -> String {
        format!("READ on topic {} and ALTER on the cluster", self.topic)
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let partition = TopicPartition::new(&*self.topic, self.partition);
        let transaction = abort::find_hanging(user.admin(), &partition, self.first_offset.0).await?;
        if !self.force {
            abort::require_idle(&transaction)?;
        }
        Ok((HangingAbort(transaction), ()))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, (): Self::Output) -> Result<Self::Output> {
        Ok(plan.apply(user.admin()).await?)
    }
}
