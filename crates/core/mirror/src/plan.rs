//! `ottla mirror run --dry-run`: what a mirror would copy, and what would block it.

use std::sync::Arc;

use futures_util::{StreamExt as _, stream};
use ottla_admin::hidden::find_foreign_broker;
use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::records::{BatchError, parse_header};
use ottla_text::{abbreviate, matches_glob};
use serde::Serialize;

use crate::client::{CONCURRENT_REQUESTS, Client, FetchLimits, all};
use crate::configs::{Defaults, keeps_less, new_topic, tombstone_retention_ms};
use crate::environment::Environment;
use crate::error::{Error, Result};
use crate::groups::Snapshot;
use crate::metadata::{Configs, Lookups as _, Metadata, TopicConfigs};
use crate::settings::Settings;
use crate::state::{Failure, State, TopicState};
use crate::state_topic::Reader;
use crate::status::describe_straddling;

pub(crate) const NAME_IS_TAKEN: &str = "the destination has a topic with this name, which another mirror may hide or may have promoted; leave it out \
     with --exclude-topic";

/// A first copy or an outage can easily take longer than this, in ms.
const SHORT_TOMBSTONE_RETENTION_MS: i64 = 3_600_000;

/// What a mirror would do.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Plan {
    /// All topics that the source lists.
    pub topics: Vec<PlannedTopic>,
    /// The groups that have offsets in the copied topics.
    pub groups: Vec<String>,
    /// The number of replicas of new copies.
    pub replication_factor: i16,
    /// What blocks the mirror as a whole.
    pub blockers: Vec<String>,
    /// What the operator should know.
    pub warnings: Vec<String>,
}

/// A topic of the source.
#[derive(Debug, Clone, Serialize)]
pub struct PlannedTopic {
    /// Its name.
    pub name: Arc<str>,
    /// Its number of partitions.
    pub partitions: usize,
    /// The number of offsets between the starts and the ends of its logs. `None` if it is not copied.
    pub offsets: Option<u64>,
    /// What happens to it.
    #[serde(flatten)]
    pub verdict: Verdict,
    /// The configs that its copy gets.
    pub configs: Configs,
    /// Its own configs that the copy does not get.
    pub skipped_configs: Vec<String>,
}

/// What happens to a topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "action", content = "reason", rename_all = "snake_case")]
pub enum Verdict {
    /// It is copied.
    Copy,
    /// It is left out, for this reason.
    Skip(&'static str),
    /// It is selected, but cannot be copied for this reason.
    Blocked(String),
}

impl Plan {
    /// Returns everything that blocks the mirror or one of its topics.
    #[must_use]
    pub fn all_blockers(&self) -> Vec<String> {
        let mut by_reason = OrdMap::<_, Vec<_>>::new();
        for topic in &self.topics {
            if let Verdict::Blocked(reason) = &topic.verdict {
                by_reason.entry(reason).or_default().push(&topic.name);
            }
        }

        let of_topics = by_reason.into_iter().map(|(reason, topics)| format!("{}: {reason}", abbreviate(&topics)));
        self.blockers.iter().cloned().chain(of_topics).collect()
    }

    fn topic_mut(&mut self, name: &str) -> &mut PlannedTopic {
        let index = self.topics.binary_search_by(|topic| (*topic.name).cmp(name)).expect("the plan has all topics");
        &mut self.topics[index]
    }

    /// Keeps the first reason.
    fn block(&mut self, topic: &str, reason: String) {
        let verdict = &mut self.topic_mut(topic).verdict;
        if *verdict == Verdict::Copy {
            *verdict = Verdict::Blocked(reason);
        }
    }
}

/// Inspects both clusters with the requests that the mirror `name` would send, but changes nothing.
///
/// # Errors
/// A cluster cannot be read, or the destination would not let this user create hidden topics.
pub async fn plan(env: &dyn Environment, name: &str, settings: &Settings) -> Result<Plan> {
    let source = Client::source(env);
    let hidden = Reader::new(env, name).client;
    let mut metadata = source.retry(async || source.metadata().await).await?;
    let own = hidden.retry(async || hidden.metadata().await).await?;

    let mut plan = Plan { blockers: check_clusters(&hidden, &metadata, &own).await, ..Plan::default() };
    if !plan.blockers.is_empty() {
        return Ok(plan);
    }

    let copies = own.topics.iter().map(|copy| (Arc::clone(&copy.name), TopicState::default())).collect();
    let state = State { settings: settings.clone(), topics: copies, ..State::default() };
    list_topics(&mut plan, &metadata, &state);
    Arc::make_mut(&mut metadata).topics.retain(|topic| state.covers(topic));

    let defaults = hidden.retry(async || Defaults::read(&hidden, name, settings).await).await?;
    plan.replication_factor = defaults.replication_factor;
    warn_of_fewer_replicas(&mut plan, &metadata, &own);

    let all_topics = hidden.metadata_with_hidden_topics().await?;
    for name in metadata.topics.iter().map(|topic| &topic.name) {
        if all_topics.topic(name).is_some() && own.topic(name).is_none() {
            plan.block(name, NAME_IS_TAKEN.to_owned());
        }
    }

    check_configs(&mut plan, &hidden, name, settings, &defaults, &metadata).await;
    check_records(&mut plan, &source, &metadata).await;

    match source.retry(async || Snapshot::read(&source, &state, false).await).await {
        Ok(snapshot) => {
            plan.warnings.extend(describe_straddling(&snapshot.straddling));
            plan.groups = snapshot.groups.into_keys().collect();
        }
        Err(error) => plan.blockers.push(format!("cannot read the offsets of groups: {error}")),
    }

    Ok(plan)
}

async fn check_clusters(destination: &Client<'_>, source: &Metadata, own: &Metadata) -> Vec<String> {
    let mut blockers = Vec::new();
    if source.cluster_id.is_some() && source.cluster_id == own.cluster_id {
        blockers.push("the source and the destination are the same cluster".to_owned());
    }

    if let Some(broker) = find_foreign_broker(&destination.admin, own).await {
        blockers.push(format!("broker {broker} of the destination does not run Ottla, so it cannot keep the offsets"));
    }

    blockers
}

fn list_topics(plan: &mut Plan, source: &Metadata, state: &State) {
    let settings = &state.settings;
    let mut deselected = Vec::new();
    for topic in &source.topics {
        let name = &topic.name;
        let verdict = match settings.exclusion(topic) {
            None => Verdict::Copy,
            Some(_) if state.topics.contains_key(name) => {
                deselected.push(name);
                Verdict::Copy
            }
            Some(reason) => Verdict::Skip(reason),
        };

        plan.topics.push(PlannedTopic {
            name: Arc::clone(name),
            partitions: topic.partitions.len(),
            offsets: None,
            verdict,
            configs: Configs::new(),
            skipped_configs: Vec::new(),
        });
    }

    if !deselected.is_empty() {
        plan.warnings.push(format!(
            "the mirror keeps copying {}, whatever the flags select, until you delete those copies with `ottla topic \
             delete`",
            abbreviate(&deselected)
        ));
    }

    // The source does not list what its user may not describe.
    for pattern in &settings.topics {
        if !source.topics.iter().any(|topic| matches_glob(&topic.name, pattern)) {
            plan.blockers.push(format!("the source lists no topic {pattern}; check the name, and the user's ACLs"));
        }
    }
    if plan.blockers.is_empty() && settings.selected_topics(source).next().is_none() {
        plan.blockers.push("the source lists no topic to copy; check the patterns, and the user's ACLs".to_owned());
    }
}

fn warn_of_fewer_replicas(plan: &mut Plan, source: &Metadata, destination: &Metadata) {
    let most = source.partitions().map(|(_, partition)| partition.replicas.len()).max().unwrap_or(0);
    let possible = most.min(destination.brokers.len());
    if usize::try_from(plan.replication_factor).is_ok_and(|planned| planned < possible) {
        plan.warnings.push(format!(
            "the copies get a replication factor of {}, but the source has up to {most}; pass --replication-factor \
             {possible}",
            plan.replication_factor
        ));
    }
}

async fn check_configs(
    plan: &mut Plan,
    destination: &Client<'_>,
    mirror: &str,
    settings: &Settings,
    defaults: &Defaults,
    source: &Metadata,
) {
    let mut topics = Vec::new();
    let mut originals = OrdMap::new();
    let mut short_lived = Vec::new();
    let names = source.topics.iter().map(|topic| Arc::clone(&topic.name)).collect();
    for (name, described) in Client::source(destination.env).describe_configs(names).await {
        let described = match described {
            Ok(described) => described,
            Err(error) => {
                plan.block(&name, explain("cannot read its configs", &error, "DESCRIBE_CONFIGS"));
                continue;
            }
        };

        if tombstone_retention_ms(&described).is_some_and(|ms| ms < SHORT_TOMBSTONE_RETENTION_MS) {
            short_lived.push(Arc::clone(&name));
        }

        let translation = defaults.translate(&described, settings);
        let planned = plan.topic_mut(&name);
        topics.push(new_topic(mirror, settings, &name, planned.partitions, translation.configs.clone()));
        originals.insert(name, described.effective);
        planned.configs = translation.configs;
        planned.skipped_configs = translation.skipped;
    }

    let mut shrinking = Vec::new();
    for (name, result) in destination.side.own_each(destination.admin.validate_topics(topics).await) {
        match result.map(|copy| TopicConfigs::from(copy.configs)) {
            Ok(copy) if keeps_less(&copy.effective, &originals[&name]) => shrinking.push(name),
            Ok(_) => {}
            Err(error) => {
                let is_config = error.code() == Some(ErrorCode::InvalidConfig);
                let next_step = if is_config { "; use --topic-config or --exclude-config" } else { "" };
                plan.block(&name, format!("{error}{next_step}"));
            }
        }
    }

    if !shrinking.is_empty() {
        plan.warnings.push(format!(
            "with these configs, the promotion lets retention or compaction remove records that the source keeps in {}",
            abbreviate(&shrinking)
        ));
    }
    if !short_lived.is_empty() {
        plan.warnings.push(format!(
            "the source keeps tombstones for less than an hour in {}, and a copy that is further behind fails; raise \
             delete.retention.ms there first",
            abbreviate(&short_lived)
        ));
    }
}

/// Fetches the first batch of each partition, which shows a missing permission and an old message format.
async fn check_records(plan: &mut Plan, source: &Client<'_>, metadata: &Metadata) {
    let partitions = metadata.all_partitions();
    let read = async || {
        let current = source.metadata().await?;
        let starts = all(source.log_starts(&current, &partitions).await)?;
        let ends = all(source.high_watermarks(&current, &partitions).await)?;
        Ok((current, starts, ends))
    };
    let (current, starts, ends) = match source.retry(read).await {
        Ok(found) => found,
        Err(error) => return plan.blockers.push(format!("cannot read the offsets of all partitions: {error}")),
    };

    let fetches = stream::iter(&starts).map(async |(partition, start)| {
        let is_empty = *start >= ends[partition];
        let positions = [(partition.clone(), *start)];
        (partition, source.fetch(&current, &positions, FetchLimits::ONE_BATCH, |_| !is_empty).await.remove(partition))
    });

    let mut fetches = fetches.buffered(CONCURRENT_REQUESTS);
    while let Some((partition, fetched)) = fetches.next().await {
        *plan.topic_mut(&partition.topic).offsets.get_or_insert(0) += ends[partition].distance_from(starts[partition]);

        match fetched {
            Some(Ok(fetched)) if matches!(parse_header(&fetched.records), Err(BatchError::Magic(0 | 1))) => {
                let failure =
                    Failure::OldFormat { partition: partition.partition.get(), offset: starts[partition].get() };
                plan.block(&partition.topic, failure.to_string());
            }
            // Retention may just have moved the start, and an election passes.
            Some(Err(error)) if !error.is_retriable() && error.code() != Some(ErrorCode::OffsetOutOfRange) => {
                plan.block(&partition.topic, explain("cannot read its records", &error, "READ"));
            }
            Some(Ok(_) | Err(_)) | None => {}
        }
    }
}

fn explain(problem: &str, error: &Error, operation: &str) -> String {
    if error.code() == Some(ErrorCode::TopicAuthorizationFailed) {
        return format!("the source's user needs {operation} on the topic");
    }
    format!("{problem}: {error}")
}
