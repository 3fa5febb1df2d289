//! Topics and their partitions.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::join;
use ottla_access::acl::Operation;
use ottla_client::admin::{NewTopic, TopicDescription};
use ottla_client::{Admin, TopicPartition};
use ottla_collections::OrdMap;
use ottla_health::Problem;
use ottla_operations::Listing;
use ottla_operations::changes::{self, PartitionAddition, TopicCreation};
use ottla_operations::impact::Impact;
use ottla_operations::plan::Approved;
use ottla_operations::retention::{self, Retention};
use ottla_operations::skew::Skew;
use ottla_operations::topic_usage::{self, LastWrites};
use ottla_operations::topics::{self, Conditions, PartitionDetails, PartitionState, TopicDetails, TopicSummary};
use ottla_operations::undo::{Undo, undo_command};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::configs::parse_value;
use super::{
    ApiError, Change, Code, Command, Int64, List, Named, Needs as _, NoQuery, Result, Routes, User, all_succeeded,
};

pub(super) fn routes(routes: &mut Routes) {
    routes.report("topics", "Lists the topics", list);
    routes.report("topics/last-writes", "Lists when each topic was last written", last_writes);
    routes.report("topic", "Describes a topic", describe);
    routes.report("topic/retention", "Explains how long a topic's records stay", explain_retention);
    routes.change::<CreateTopic>("topics/create", "Creates a topic");
    routes.change::<DeleteTopic>("topics/delete", "Deletes a topic and all its records");
    routes.change::<AddPartitions>("topics/add-partitions", "Adds partitions to a topic");
}

#[derive(Serialize, JsonSchema)]
struct TopicRow {
    #[serde(flatten)]
    summary: TopicSummary,
    /// The total of each partition's largest replica.
    size_bytes: Option<u64>,
}

#[derive(Serialize, JsonSchema)]
struct Topic {
    #[serde(flatten)]
    row: TopicRow,
    /// The total of the partitions' `offsets`.
    offsets: Option<u64>,
    /// The offsets of the largest partition, divided by the mean. Null for an empty topic.
    skew: Option<f64>,
    /// The largest partition, if the skew is large enough to report.
    hot_partition: Option<i32>,
    partitions: Vec<Partition>,
    /// The problems that brokers report about their replicas, each with its next step.
    problems: Vec<Problem>,
    warnings: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
struct Partition {
    partition: i32,
    state: PartitionState,
    /// Null if the metadata has none.
    leader: Option<i32>,
    leader_epoch: Option<i32>,
    /// The preferred leader comes first.
    replicas: Vec<i32>,
    isr: Vec<i32>,
    /// The replicas that a reassignment is adding. They are expected to be out of sync.
    adding_replicas: Vec<i32>,
    log_start_offset: Option<Int64>,
    /// The first offset on the leader's disk. Null unless the topic is tiered.
    local_log_start_offset: Option<Int64>,
    /// The exclusive end of the records in remote storage. Null if there are none.
    uploaded_end_offset: Option<Int64>,
    last_stable_offset: Option<Int64>,
    high_watermark: Option<Int64>,
    /// The number of offsets in the log. Compaction and transaction markers make the number of records smaller.
    offsets: Option<u64>,
    /// The size of the largest replica.
    size_bytes: Option<u64>,
    /// The size of the remote segments. Null unless the topic is tiered.
    remote_size_bytes: Option<u64>,
}

async fn list(user: User, _: NoQuery) -> Result<List<TopicRow>> {
    let (metadata, sizes) = join(user.admin().metadata(), sizes(&user)).await;
    let metadata = metadata?;
    let conditions = Conditions::read(user.admin(), forwarder(&user), &metadata).await;

    let by_partition = OrdMap::from_iter(sizes.items);
    let row = |topic: &TopicDescription| TopicRow {
        summary: conditions.summarize(topic),
        size_bytes: topics::total_size(topic, &by_partition),
    };

    let items = metadata.topics.iter().map(row).collect();
    Ok(List { items, warnings: [conditions.warnings, sizes.warnings].concat() })
}

#[derive(Serialize, JsonSchema)]
struct LastWrite {
    name: Arc<str>,
    /// A Unix time. Null if the topic has no records, and no broker has seen a write.
    last_write_ms: Option<i64>,
}

/// This reads from every partition, so it is separate from the list, which is polled more often. It leaves out the
/// topics whose last write is unknown.
async fn last_writes(user: User, _: NoQuery) -> Result<List<LastWrite>> {
    let metadata = user.admin().metadata().await?;
    let writes = LastWrites::read(user.admin(), &metadata.topics).await;

    let mut items = Vec::new();
    for topic in &metadata.topics {
        let last_write = writes.of(topic);
        if last_write != topic_usage::LastWrite::Unknown {
            items.push(LastWrite { name: Arc::clone(&topic.name), last_write_ms: last_write.time_ms() });
        }
    }

    Ok(List { items, warnings: Vec::from_iter(writes.warning()) })
}

async fn explain_retention(user: User, Named { name }: Named) -> Result<Retention> {
    let topic = find(&user, &name).await.needs(&format!("DESCRIBE on topic {name}"))?;
    Ok(retention::read(user.admin(), &topic).await)
}

/// Returns the partition sizes. Skips the request if it would be denied, because polling would fill the audit log.
async fn sizes(user: &User) -> Listing<(TopicPartition, u64)> {
    if user.may_on_cluster(Operation::Describe) {
        return topics::sizes(user.admin()).await;
    }
    Listing { items: Vec::new(), warnings: vec!["sizes need DESCRIBE on the cluster".to_owned()] }
}

async fn describe(user: User, Named { name }: Named) -> Result<Topic> {
    let topic = find(&user, &name).await.needs(&format!("DESCRIBE on topic {name}"))?;
    let TopicDetails { summary, offsets, size_bytes, partitions, mut warnings, .. } =
        topics::describe(user.admin(), forwarder(&user), topic).await;
    if summary.offline_partitions > 0 && !summary.is_stale {
        warnings.insert(0, "the offsets of offline partitions are unknown".to_owned());
    }

    let largest = Skew::of(partitions.iter().map(|it| (it.partition, it.offsets)));
    let skew = largest.map(|it| it.ratio);
    let hot_partition = largest.filter(|it| it.is_hot).map(|it| it.partition);
    let mut problems = Vec::from_iter(partitions.iter().flat_map(|it| &it.problems).cloned());
    problems.iter_mut().for_each(|problem| problem.select_cluster(&user.session.clients.flags));

    let partitions = partitions.into_iter().map(Partition::from).collect();
    Ok(Topic { row: TopicRow { summary, size_bytes }, offsets, skew, hot_partition, partitions, problems, warnings })
}

/// Returns the client for requests to the controller, unless they would be denied.
fn forwarder(user: &User) -> Option<&Admin> {
    user.may_on_cluster(Operation::Describe).then_some(user.forwarder())
}

pub(super) async fn find(user: &User, name: &str) -> Result<TopicDescription> {
    match user.admin().describe_topic(name).await.map_err(ApiError::from) {
        Err(error) if error.code == Code::NotFound => {
            Err(ApiError::new(Code::NotFound, format!("topic \"{name}\" does not exist")))
        }
        result => result,
    }
}

pub(super) async fn find_external(user: &User, name: &str) -> Result<TopicDescription> {
    let topic = find(user, name).await?;
    if topic.is_internal {
        let message = format!("topic \"{name}\" is internal: it holds the state of groups or transactions");
        return Err(ApiError::invalid(message));
    }
    Ok(topic)
}

impl From<PartitionDetails> for Partition {
    fn from(details: PartitionDetails) -> Self {
        Self {
            partition: details.partition,
            leader: details.leader,
            leader_epoch: details.leader_epoch,
            replicas: details.replicas,
            isr: details.isr,
            adding_replicas: details.adding_replicas,
            state: details.state,
            log_start_offset: details.log_start_offset.map(Int64),
            local_log_start_offset: details.local_log_start_offset.map(Int64),
            uploaded_end_offset: details.uploaded_end_offset.map(Int64),
            last_stable_offset: details.last_stable_offset.map(Int64),
            high_watermark: details.high_watermark.map(Int64),
            offsets: details.offsets,
            size_bytes: details.size_bytes,
            remote_size_bytes: details.remote_size_bytes,
        }
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct CreateTopic {
    name: String,
    /// The default is the cluster's `num.partitions`.
    partitions: Option<i32>,
    /// The default is the cluster's `default.replication.factor`.
    replication_factor: Option<i16>,
    /// Times and sizes accept units, such as `7d` and `1GiB`.
    #[serde(default)]
    configs: BTreeMap<String, String>,
}

#[derive(Clone, Serialize, JsonSchema)]
struct CreatedTopic {
    partitions: Option<i32>,
    replication_factor: Option<i16>,
    /// The configs of the request, in milliseconds and bytes.
    configs: BTreeMap<String, String>,
}

impl Change for CreateTopic {
    type Plan = TopicCreation;
    type Output = CreatedTopic;

    fn examples() -> Vec<Value> {
        vec![json!({ "name": "orders", "partitions": 6, "replication_factor": 3, "configs": { "retention.ms": "7d" } })]
    }

    fn command(&self) -> Command {
        Command::new("topic create")
            .arg(&self.name)
            .options("--partitions", self.partitions)
            .options("--replication-factor", self.replication_factor)
            .options("--set", self.configs.iter().map(|(key, value)| format!("{key}={value}")))
    }

    fn permission(&self) -> String {
        format!("CREATE on topic {}", self.name)
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        if self.partitions.is_some_and(|it| it < 1) || self.replication_factor.is_some_and(|it| it < 1) {
            return Err(ApiError::invalid("a topic needs at least one partition and one replica"));
        }

        let mut topic = NewTopic::new(&self.name);
        if let Some(partitions) = self.partitions {
            topic = topic.partitions(partitions);
        }
        if let Some(replication_factor) = self.replication_factor {
            topic = topic.replication_factor(replication_factor);
        }

        let mut configs = BTreeMap::new();
        for (key, value) in &self.configs {
            let value = parse_value(key, value)?;
            topic = topic.config(key, &value);
            configs.insert(key.clone(), value);
        }

        let mut plan = TopicCreation::new(topic);
        let created = plan.preview(user.admin()).await?;
        let partitions = created.partitions.or(self.partitions);
        let replication_factor = created.replication_factor.or(self.replication_factor);
        Ok((plan, CreatedTopic { partitions, replication_factor, configs }))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        plan.apply(user.admin()).await?;
        Ok(preview)
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DeleteTopic {
    name: String,
}

#[derive(Clone, Serialize, JsonSchema)]
struct TopicDeletion {
    #[serde(flatten)]
    impact: Impact,
    /// The command that brings the topic back. Null if the cluster has no backup.
    undo_command: Option<String>,
}

impl Change for DeleteTopic {
    type Plan = changes::TopicDeletion;
    type Output = TopicDeletion;

    fn examples() -> Vec<Value> {
        vec![json!({ "name": "orders" }), json!({ "name": "-old" })]
    }

    fn command(&self) -> Command {
        Command::new("topic delete").arg(&self.name)
    }

    fn confirmation(&self) -> Option<&str> {
        Some(&self.name)
    }

    fn permission(&self) -> String {
        format!("DELETE on topic {}", self.name)
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let topic = find_external(user, &self.name).await?;
        let (impact, undo) = join(Impact::of_deletion(user.admin(), &[&self.name]), Undo::read(user.admin())).await;

        let id = if undo == Undo::Impossible { None } else { topic.id };
        let flags = &user.session.clients.restore_flags;
        let undo_command = id.map(|id| undo_command(&self.name, &id.to_string()).render(flags));
        Ok((changes::TopicDeletion { topics: vec![topic], undo }, TopicDeletion { impact: impact?, undo_command }))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        all_succeeded(plan.apply(user.admin(), |_| {}).await)?;
        Ok(preview)
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct AddPartitions {
    name: String,
    /// The number of partitions afterwards.
    total: i32,
}

#[derive(Clone, Serialize, JsonSchema)]
struct PartitionCounts {
    before: i32,
    after: i32,
}

impl Change for AddPartitions {
    type Plan = PartitionAddition;
    type Output = PartitionCounts;

    fn examples() -> Vec<Value> {
        vec![json!({ "name": "orders", "total": 12 })]
    }

    fn command(&self) -> Command {
        Command::new("topic add-partitions").arg(&self.name).option("--total", self.total)
    }

    /// Requires confirmation, because adding partitions cannot be undone and changes which partition a key maps to.
    fn confirmation(&self) -> Option<&str> {
        Some(&self.name)
    }

    fn permission(&self) -> String {
        format!("ALTER on topic {}", self.name)
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let topic = find_external(user, &self.name).await?;
        let before = topic.partitions.len().try_into().unwrap_or(i32::MAX);
        if self.total <= before {
            return Err(ApiError::invalid(format!("the total must exceed {before}; partitions cannot be removed")));
        }
        Ok((PartitionAddition { topic, total: self.total }, PartitionCounts { before, after: self.total }))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        plan.apply(user.admin()).await?;
        Ok(preview)
    }
}
