//! Everything that a migration check reads from the cluster.

use std::collections::BTreeMap;

use futures_util::future::join3;
use ottla_client::admin::{ConfigEntry, ConfigResource, ConfigSource, Metadata, Quorum};
use ottla_client::{Admin, ErrorCode, NodeId, Result};
use ottla_collections::OrdMap;
use ottla_health::Problem;

use crate::health;

#[derive(Debug, Default)]
pub(super) struct Snapshot {
    pub(super) features: BTreeMap<String, i16>,
    /// `None` if the cluster has no KRaft quorum, or if it could not be read.
    pub(super) quorum: Option<Quorum>,
    /// The configs of each live broker. They are empty if they could not be read.
    pub(super) brokers: OrdMap<NodeId, Vec<ConfigEntry>>,
    pub(super) topics: Vec<Topic>,
    pub(super) health: Vec<Problem>,
    /// What could not be read, and why.
    pub(super) unread: Vec<String>,
}

#[derive(Debug)]
pub(super) struct Topic {
    pub(super) name: String,
    /// The lowest number of replicas of any partition.
    pub(super) replicas: usize,
    pub(super) configs: Vec<ConfigEntry>,
}

impl Snapshot {
    pub(super) async fn read(admin: &Admin, forwarder: &Admin) -> Result<Self> {
        let Metadata { brokers, topics, .. } = admin.metadata().await?;
        let resources = brokers.iter().map(|it| ConfigResource::Broker(it.id));
        let resources = resources.chain(topics.iter().map(|it| ConfigResource::Topic(it.name.to_string())));
        let (features, mut configs, health) = join3(
            admin.describe_features(),
            admin.describe_configs(Vec::from_iter(resources)),
            health::check(admin, forwarder),
        )
        .await;

        let health = health?;
        let mut snapshot =
            Self { features: features?, health: health.items, unread: health.warnings, ..Self::default() };
        match forwarder.describe_quorum().await {
            Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => {}
            quorum => snapshot.quorum = snapshot.keep("the quorum", quorum.map(Some)),
        }

        let mut take = |resource| configs.remove(&resource).unwrap_or_else(|| Ok(Vec::new()));
        for broker in brokers {
            let configs = snapshot.keep("the configs of a broker", take(ConfigResource::Broker(broker.id)));
            snapshot.brokers.insert(broker.id, configs);
        }

        for topic in topics {
            let name = topic.name.to_string();
            let replicas = topic.partitions.iter().map(|it| it.replicas.len()).min().unwrap_or(0);
            let configs = snapshot.keep("the configs of a topic", take(ConfigResource::Topic(name.clone())));
            snapshot.topics.push(Topic { name, replicas, configs });
        }

        Ok(snapshot)
    }

    /// Returns the value of `result`, or notes that `what` could not be read.
    fn keep<T: Default>(&mut self, what: &str, result: Result<T>) -> T {
        result.map_err(|error| self.unread.push(format!("cannot read {what}: {error}"))).unwrap_or_default()
    }
}

/// Returns the effective value of a config.
pub(super) fn value<'a>(configs: &'a [ConfigEntry], name: &str) -> Option<&'a str> {
    configs.iter().find(|it| it.name == name)?.value.as_deref()
}

/// Returns whether these are the configs of an Ottla broker. Kafka lists an unknown property only if it is set.
pub(super) fn is_ottla(configs: &[ConfigEntry]) -> bool {
    configs.iter().any(|it| it.name.starts_with("ottla.") && it.source == ConfigSource::Default)
}
