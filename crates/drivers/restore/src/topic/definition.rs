//! The replicas and configs of the restored topic.

use std::collections::BTreeMap;

use ottla_admin::hidden::continuing;
use ottla_admin::{Admin, Error, NewTopic, TopicConfigs, TopicDescription, only};
use ottla_engine::config::topic::restore::RESTORE_ID;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, TopicId};
use ottla_storage::remote::At;

use super::plan::TopicRestore;
use crate::error::{RestoreError, during};

/// Covers the elections of a replaced topic until its deletion.
const LEADER_EPOCH_MARGIN: i32 = 10;

type Configs = BTreeMap<String, String>;

/// A topic that the controller has accepted.
#[derive(Debug)]
pub struct Definition<'a> {
    /// Its name.
    pub name: &'a str,
    partitions: i32,
    first_leader_epoch: i32,
    /// The topic whose deletion this undoes.
    deleted_id: Option<TopicId>,
    /// The number of replicas per partition.
    pub replication_factor: i16,
    /// Whether the factor is left to the cluster, so that the topic gains replicas as brokers join.
    has_default_factor: bool,
    /// The topic's own configs.
    pub overrides: Configs,
    /// All its configs, including the cluster's defaults.
    pub effective: Configs,
}

impl<'a> Definition<'a> {
    /// Defines the topic as its source, with the operator's `changes`. Creates nothing. The client id of `admin`
    /// becomes its restore id.
    ///
    /// # Errors
    /// The controller would not create the topic.
    pub async fn new(
        admin: &Admin,
        plan: &TopicRestore,
        name: &'a str,
        changes: &[(String, String)],
        replication_factor: Option<i16>,
        first_leader_epoch: i32,
    ) -> Result<Self, RestoreError> {
        let replicas = plan.topic.iter().map(|(_, it)| it.replicas.len().saturating_sub(it.removing.len()));
        let mut topic = Self {
            name,
            partitions: plan.topic.partitions.len().try_into().unwrap_or(i32::MAX),
            first_leader_epoch,
            deleted_id: (plan.deletion.is_some() && *plan.topic.name == *name).then_some(plan.topic.id),
            replication_factor: replication_factor
                .unwrap_or(replicas.max().unwrap_or(1).try_into().unwrap_or(i16::MAX)),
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
    ///
    /// # Errors
    /// The client does not see the topic.
    pub async fn of_unfinished(
        admin: &Admin,
        name: &'a str,
        changes: &[(String, String)],
    ) -> Result<Self, RestoreError> {
        let describe = async || {
            let topic = admin.describe_topic(name).await?;
            Ok((topic.partitions, only(admin.describe_topic_configs(vec![topic.name]).await)?))
        };
        let described = admin.repeat(admin.api_timeout(), Error::is_retriable, describe).await;
        let (partitions, configs) = described.map_err(during("describe the unfinished topic"))?;

        let TopicConfigs { mut overrides, mut effective, .. } = configs;
        overrides.extend(changes.iter().cloned());
        effective.extend(changes.iter().cloned());

        let replication_factor = partitions.first().map_or(0, |it| it.replicas.len()).try_into().unwrap_or(i16::MAX);
        Ok(Self {
            name,
            partitions: partitions.len().try_into().unwrap_or(i32::MAX),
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
    ///
    /// # Errors
    /// The controller rejects the topic for another reason.
    pub async fn create(&self, admin: &Admin) -> Result<bool, RestoreError> {
        match admin.create_topic(self.to_new_topic()).await {
            Err(error) if error.code() != Some(ErrorCode::TopicAlreadyExists) => Err(self.explain(&error)),
            result => Ok(result.is_ok()),
        }
    }

    /// Leaves the replication factor to the cluster, unless that would lower it.
    async fn adopt_default_factor(&mut self, admin: &Admin) {
        self.has_default_factor = true;
        match admin.validate_topic(self.to_new_topic()).await.map(|topic| topic.replication_factor) {
            Ok(Some(factor)) if factor >= self.replication_factor => self.replication_factor = factor,
            // The next validation reports an error that has another cause.
            Ok(_) | Err(_) => self.has_default_factor = false,
        }
    }

    async fn validate(&mut self, admin: &Admin) -> Result<(), RestoreError> {
        let validated = admin.validate_topic(self.to_new_topic()).await.map_err(|error| self.explain(&error))?;
        self.effective = TopicConfigs::from(validated.configs).effective;
        Ok(())
    }

    fn to_new_topic(&self) -> NewTopic {
        let mut topic = NewTopic::new(self.name).partitions(self.partitions);
        if !self.has_default_factor {
            topic = topic.replication_factor(self.replication_factor);
        }
        for (name, value) in &self.overrides {
            topic = topic.config(name, value);
        }
        continuing(topic, LeaderEpoch::new(self.first_leader_epoch), self.deleted_id)
    }

    fn explain(&self, error: &Error) -> RestoreError {
        let next_step = match error.code() {
            Some(ErrorCode::InvalidReplicationFactor) => "\nPass a lower --replication-factor.",
            Some(ErrorCode::InvalidConfig) => "\nOverride that config with -c.",
            Some(ErrorCode::ClusterAuthorizationFailed) => "\nA restore needs ALTER on the cluster.",
            Some(ErrorCode::InvalidTopicException | ErrorCode::TopicAlreadyExists) => {
                "\nChoose another name with --as."
            }
            _ => "",
        };
        RestoreError::Refused(format!("cannot create the topic {}: {error}{next_step}", self.name))
    }
}

/// Returns a leader epoch above those of the earlier topics with this name. librdkafka ignores the leader of a lower
/// epoch than it has seen, even if the topic has a new id.
///
/// # Errors
/// The backup or the cluster cannot be read.
pub async fn unused_leader_epoch(admin: &Admin, plan: &TopicRestore, name: &str) -> Result<i32, RestoreError> {
    let latest = plan.restore.backup.load(At::Latest).await?;
    let mut highest = latest.used_ids().leader_epoch;

    if let Some(replaced) = describe_if_exists(admin, name).await.map_err(during("describe the topic"))? {
        for epoch in replaced.partitions.iter().filter_map(|partition| partition.leader_epoch) {
            highest = highest.max(epoch.get());
        }
    }
    Ok(highest.saturating_add(LEADER_EPOCH_MARGIN))
}

/// Describes the topic that a client sees under a name.
///
/// # Errors
/// No broker responds.
pub async fn describe_if_exists(admin: &Admin, name: &str) -> ottla_admin::Result<Option<TopicDescription>> {
    match admin.describe_topic(name).await {
        Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => Ok(None),
        result => result.map(Some),
    }
}
