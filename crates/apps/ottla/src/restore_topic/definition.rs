//! The replicas and configs of the restored topic.

use std::collections::BTreeMap;

use anyhow::anyhow;
use ottla_client::admin::{ConfigResource, ConfigSource};
use ottla_client::{Admin, Error, ErrorCode, Result, Target};
use ottla_common::extension::tags::{DELETED_TOPIC_ID_TAG, FIRST_EPOCH_TAG};
use ottla_engine::config::topic::restore::RESTORE_ID;
use ottla_protocol::ids::{LeaderEpoch, TopicId};
use ottla_protocol::messages::CreateTopicsRequest;
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_protocol::messages::create_topics_response::CreatableTopicResult;
use ottla_restore::topic::TopicRestore;
use ottla_restore::{At, RestoreError};

use super::target::{REQUEST_TIMEOUT_MS, describe_if_exists, only, retry};

/// Covers the elections of a replaced topic until its deletion.
const LEADER_EPOCH_MARGIN: i32 = 10;

type Configs = BTreeMap<String, String>;

/// A topic that the controller has accepted.
pub(super) struct Definition<'a> {
    pub(super) name: &'a str,
    partitions: i32,
    first_leader_epoch: i32,
    /// The topic whose deletion this undoes.
    deleted_id: Option<TopicId>,
    pub(super) replication_factor: i16,
    /// Whether the factor is left to the cluster, so that the topic gains replicas as brokers join.
    has_default_factor: bool,
    /// The topic's own configs.
    pub(super) overrides: Configs,
    /// All its configs, including the cluster's defaults.
    pub(super) effective: Configs,
}

impl<'a> Definition<'a> {
    /// Defines the topic as its source, with the operator's `changes`. Creates nothing. The client id of `admin`
    /// becomes its restore id.
    pub(super) async fn new(
        admin: &Admin,
        plan: &TopicRestore,
        name: &'a str,
        changes: &[(String, String)],
        replication_factor: Option<i16>,
        first_leader_epoch: i32,
    ) -> anyhow::Result<Self> {
        let replicas = plan.topic.iter().map(|(_, it)| it.replicas.len().saturating_sub(it.removing.len()));
        let mut topic = Self {
            name,
            partitions: plan.topic.partitions.len().try_into()?,
            first_leader_epoch,
            deleted_id: (plan.deletion.is_some() && *plan.topic.name == *name).then_some(plan.topic.id),
            replication_factor: replication_factor.unwrap_or(replicas.max().unwrap_or(1).try_into()?),
            has_default_factor: false,
            overrides: plan.overrides().into_iter().chain(changes.iter().cloned()).collect(),
            effective: Configs::new(),
        };

        topic.overrides.insert(RESTORE_ID.to_owned(), admin.config().client.client_id.to_string());
        if replication_factor.is_none() && !plan.topic.partitions.iter().any(|partition| partition.has_chosen_factor) {
            topic.adopt_default_factor(admin).await;
        }
        topic.validate(admin).await?;

        // A different default of this cluster must not delete records that the source has kept.
        for (key, value) in plan.cleanup_configs() {
            if topic.effective.get(key) != Some(&value) {
                topic.overrides.entry(key.to_owned()).or_insert(value);
            }
        }

        topic.validate(admin).await?;
        Ok(topic)
    }

    /// Describes the topic of an earlier attempt, as it will be with `changes`.
    pub(super) async fn of_unfinished(
        admin: &Admin,
        name: &'a str,
        changes: &[(String, String)],
    ) -> anyhow::Result<Self> {
        let partitions = retry(admin, async || admin.describe_topic(name).await).await?.partitions;
        let mut overrides = Configs::new();
        let mut effective = Configs::new();
        for entry in only(admin.describe_configs([ConfigResource::Topic(name.into())]).await)? {
            let value = entry.value.unwrap_or_default();
            if entry.source == ConfigSource::Topic {
                overrides.insert(entry.name.clone(), value.clone());
            }
            effective.insert(entry.name, value);
        }

        overrides.extend(changes.iter().cloned());
        effective.extend(changes.iter().cloned());

        let replication_factor = partitions.first().map_or(0, |it| it.replicas.len()).try_into()?;
        Ok(Self {
            name,
            partitions: partitions.len().try_into()?,
            first_leader_epoch: 0,
            deleted_id: None,
            replication_factor,
            has_default_factor: false,
            overrides,
            effective,
        })
    }

    /// Creates the topic. Returns `false` if a topic has its name. That may be the work of a request whose response was
    /// lost, and otherwise the restore cannot see it.
    pub(super) async fn create(&self, admin: &Admin) -> anyhow::Result<bool> {
        match send(admin, self.request()).await {
            Err(error) if error.code() != Some(ErrorCode::TopicAlreadyExists) => Err(self.explain(&error)),
            result => Ok(result.is_ok()),
        }
    }

    /// Leaves the replication factor to the cluster, unless that would lower it.
    async fn adopt_default_factor(&mut self, admin: &Admin) {
        self.has_default_factor = true;
        match send(admin, CreateTopicsRequest { validate_only: true, ..self.request() }).await {
            Ok(result) if result.replication_factor >= self.replication_factor => {
                self.replication_factor = result.replication_factor;
            }
            // The next validation reports an error that has another cause.
            Ok(_) | Err(_) => self.has_default_factor = false,
        }
    }

    async fn validate(&mut self, admin: &Admin) -> anyhow::Result<()> {
        let request = CreateTopicsRequest { validate_only: true, ..self.request() };
        let result = send(admin, request).await.map_err(|error| self.explain(&error))?;
        self.effective = result.configs.into_iter().flatten().filter_map(|it| Some((it.name, it.value?))).collect();
        Ok(())
    }

    fn request(&self) -> CreateTopicsRequest {
        let config = |(name, value)| CreatableTopicConfig { name, value: Some(value), ..Default::default() };
        let mut topic = CreatableTopic {
            name: self.name.to_owned(),
            num_partitions: self.partitions,
            replication_factor: if self.has_default_factor { -1 } else { self.replication_factor },
            configs: self.overrides.clone().into_iter().map(config).collect(),
            ..Default::default()
        };

        FIRST_EPOCH_TAG.write(&LeaderEpoch::new(self.first_leader_epoch), &mut topic.unknown_tagged_fields);
        if let Some(id) = self.deleted_id {
            DELETED_TOPIC_ID_TAG.write(&id, &mut topic.unknown_tagged_fields);
        }
        CreateTopicsRequest { topics: vec![topic], timeout_ms: REQUEST_TIMEOUT_MS, ..Default::default() }
    }

    fn explain(&self, error: &Error) -> anyhow::Error {
        let next_step = match error.code() {
            Some(ErrorCode::InvalidReplicationFactor) => "\nPass a lower --replication-factor.",
            Some(ErrorCode::InvalidConfig) => "\nOverride that config with -c.",
            Some(ErrorCode::ClusterAuthorizationFailed) => "\nA restore needs ALTER on the cluster.",
            Some(ErrorCode::InvalidTopicException | ErrorCode::TopicAlreadyExists) => {
                "\nChoose another name with --as."
            }
            _ => "",
        };
        anyhow!("cannot create the topic {}: {error}{next_step}", self.name)
    }
}

/// Returns a leader epoch above those of the earlier topics with this name. librdkafka ignores the leader of a lower
/// epoch than it has seen, even if the topic has a new id.
pub(super) async fn unused_leader_epoch(admin: &Admin, plan: &TopicRestore, name: &str) -> anyhow::Result<i32> {
    let latest = plan.restore.backup.load(At::Latest).await.map_err(RestoreError::from)?;
    let mut highest = latest.used_ids().leader_epoch;

    if let Some(replaced) = describe_if_exists(admin, name).await? {
        for epoch in replaced.partitions.iter().filter_map(|partition| partition.leader_epoch) {
            highest = highest.max(epoch.get());
        }
    }
    Ok(highest.saturating_add(LEADER_EPOCH_MARGIN))
}

async fn send(admin: &Admin, request: CreateTopicsRequest) -> Result<CreatableTopicResult> {
    let attempt = async || {
        let result =
            admin.call(Target::Any, request.clone()).await?.topics.pop().ok_or(ErrorCode::UnknownServerError)?;
        Error::check(result.error_code, result.error_message.as_deref())?;
        Ok(result)
    };
    retry(admin, attempt).await
}
