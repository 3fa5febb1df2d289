//! Describes the contents of a cluster as a file.

use ottla_client::access::quota::EntityName;
use ottla_client::admin::{ConfigEntry, ConfigResource, TopicDescription};
use ottla_client::{Admin, ErrorCode, Target};
use ottla_collections::Order as _;
use ottla_config::balancer::AUTO_REPLICATION;
use ottla_config::replication::SAFE_REPLICAS;
use ottla_config::{Owner, broker};
use ottla_protocol::messages::ListConfigResourcesRequest;
use ottla_text::escape::printable_json;

use super::error::{Error, Result};
use super::export_schemas::export_schemas;
use super::file::{ClusterFile, Configs, DEFAULT_ENTITY, Grant, Group, Quota, Section, Topic, User};
use super::located::Located;
use super::node_properties::NodeProperties;
use super::topics::replication_factor;
use super::typed::ConfigValue;
use crate::acls::{self, spelling};
use crate::configs::overrides;
use crate::failure::Failure;
use crate::reassign::Assignments;
use crate::registry::Registry;
use crate::responsive::REGISTRY_TOPIC;
use crate::text::abbreviate;

/// The starts of the topic names that brokers and platforms use for their own state.
const PLATFORM_PREFIXES: [&str; 3] = ["__", "_confluent", "_redpanda"];
/// The resource type of a group in ListConfigResources (KIP-1142).
const GROUP_RESOURCE: i8 = 32;

/// A file that is read from a cluster, one section at a time. Each `add_` method fails if the cluster or the registry
/// rejects a request, or does not respond.
#[derive(Debug, Default)]
pub struct Export {
    file: ClusterFile,
    /// What the file leaves out, and why.
    pub warnings: Vec<String>,
}

impl Export {
    /// Adds the cluster-wide settings, and the brokers' defaults that can cost records.
    pub async fn add_cluster_configs(&mut self, admin: &Admin) -> Result<()> {
        self.file.cluster_configs = Some(cluster_configs(admin, &mut self.warnings).await?);
        Ok(())
    }

    /// Adds the schemas, their compatibility levels and their modes.
    pub async fn add_schemas(&mut self, registry: &mut Registry) -> Result<()> {
        export_schemas(&mut self.file, registry, &mut self.warnings).await
    }

    /// Adds the topics of applications, without their records.
    pub async fn add_topics(&mut self, admin: &Admin) -> Result<()> {
        self.file.topics = topics(admin, &mut self.warnings).await?;
        Ok(())
    }

    /// Adds the groups that have configs, without their offsets.
    pub async fn add_groups(&mut self, admin: &Admin) -> Result<()> {
        self.file.groups = groups(admin, &mut self.warnings).await?;
        Ok(())
    }

    /// Adds the SCRAM users, without their passwords.
    pub async fn add_users(&mut self, admin: &Admin) -> Result<()> {
        self.file.users = users(admin).await?;
        Ok(())
    }

    /// Adds the ACLs, unless the cluster has no authorizer.
    pub async fn add_acls(&mut self, admin: &Admin) -> Result<()> {
        self.file.acls = grants(admin).await?;
        Ok(())
    }

    /// Adds the quotas.
    pub async fn add_quotas(&mut self, admin: &Admin) -> Result<()> {
        self.file.quotas = quotas(admin, &mut self.warnings).await?;
        Ok(())
    }

    /// Returns whether the file has a section from which the cluster silently omits what the user may not describe.
    #[must_use]
    pub const fn depends_on_topic_acls(&self) -> bool {
        self.file.topics.is_some() || self.file.schemas.is_some()
    }

    /// Returns the file as JSON.
    #[must_use]
    pub fn to_json(&self) -> String {
        let json = serde_json::to_string_pretty(&self.file).expect("all keys are strings");
        format!("{}\n", printable_json(&json))
    }

    /// Returns the file as YAML.
    ///
    /// # Errors
    /// A value has no form in YAML.
    pub fn to_yaml(&self) -> Result<String> {
        let yaml = serde_saphyr::to_string(&self.file);
        let yaml = yaml.map_err(|error| Error::new(Failure::Other, "cannot write YAML").why(error))?;

        // The library leaves bidirectional controls as they are. JSON is YAML too, and can escape them.
        Ok(if printable_json(&yaml) == yaml { yaml } else { self.to_json() })
    }
}

fn section<T>(entries: impl IntoIterator<Item = T>) -> Section<T> {
    Some(entries.into_iter().map(Located::from).collect())
}

fn configs(resource: &ConfigResource, entries: &[ConfigEntry], warnings: &mut Vec<String>) -> Configs {
    // Every new cluster sets this by itself.
    for entry in overrides(resource, entries, Owner::ThisCluster).filter(|entry| entry.name != AUTO_REPLICATION) {
        warnings.push(format!("{} is a property of this cluster only, so it is left out", entry.name));
    }

    let mut configs = Configs::new();
    for entry in overrides(resource, entries, Owner::Portable) {
        match &entry.value {
            Some(value) => _ = configs.insert(entry.name.clone(), ConfigValue(value.clone()).into()),
            None => warnings.push(format!("{} of {resource} is hidden, so it is left out", entry.name)),
        }
    }
    configs
}

async fn cluster_configs(admin: &Admin, warnings: &mut Vec<String>) -> Result<Configs> {
    let resource = ConfigResource::Cluster;
    let entries = admin.describe_configs([resource.clone()]).await.remove(&resource).transpose()?;
    let mut configs = configs(&resource, &entries.unwrap_or_default(), warnings);

    let properties = NodeProperties::read(admin).await?;
    for (name, value) in properties.shared_defaults() {
        configs.entry(name.to_owned()).or_insert_with(|| ConfigValue(value).into());
    }

    for (broker, error) in &properties.unknown {
        warnings.push(format!("the properties of broker {broker} are left out: {error}"));
    }
    let others = Vec::from_iter(properties.others());
    if !others.is_empty() {
        warnings.push(format!("these properties of the brokers are left out: {}", others.join(", ")));
    }
    Ok(configs)
}

async fn topics(admin: &Admin, warnings: &mut Vec<String>) -> Result<Section<Topic>> {
    let assignments = Assignments::read(admin, admin.metadata()).await?;
    let moves = assignments.moves();
    let brokers = assignments.metadata.brokers.len();
    let mut existing = assignments.metadata.topics;
    existing.retain(|topic| !topic.is_internal && &*topic.name != REGISTRY_TOPIC);
    existing.order_by(|a, b| a.name.cmp(&b.name));

    let skipped = Vec::from_iter(existing.extract_if(.., |topic| belongs_to_platform(topic)).map(|topic| topic.name));
    if !skipped.is_empty() {
        warnings.push(format!("these topics are left out, because their names are reserved: {}", skipped.join(", ")));
    }

    let grows_topics = grows_topics(&NodeProperties::read(admin).await?);

    let mut described =
        admin.describe_configs(existing.iter().map(|it| ConfigResource::Topic(it.name.to_string()))).await;

    let mut topics = Vec::new();
    let mut grown = Vec::new();
    for topic in &existing {
        let resource = ConfigResource::Topic(topic.name.to_string());
        let entries = described.remove(&resource).transpose()?.unwrap_or_default();

        // A factor that only reflects a small cluster would keep the topic from growing, here and where it is applied.
        let factor = replication_factor(topic, &moves);
        let is_limited_by_cluster = factor == brokers && factor < SAFE_REPLICAS;

        // The brokers do not reveal whether someone has chosen the factor that they would give a topic anyway.
        let is_grown = grows_topics && factor == SAFE_REPLICAS;
        if is_grown {
            grown.push(&topic.name);
        }

        topics.push(Topic {
            name: topic.name.to_string(),
            partitions: topic.partitions.len().try_into().ok(),
            replication_factor: if is_limited_by_cluster || is_grown { None } else { factor.try_into().ok() },
            configs: configs(&resource, &entries, warnings),
            records: Vec::new(),
        });
    }

    if !grown.is_empty() {
        warnings.push(format!(
            "the replication factor of {} is left out: {SAFE_REPLICAS} is the default here, but not in Apache Kafka",
            abbreviate(&grown)
        ));
    }
    Ok(section(topics))
}

fn belongs_to_platform(topic: &TopicDescription) -> bool {
    PLATFORM_PREFIXES.iter().any(|prefix| topic.name.starts_with(prefix))
}

/// Returns whether the topics without a chosen replication factor grow to [`SAFE_REPLICAS`] (ADR 0045).
fn grows_topics(properties: &NodeProperties) -> bool {
    properties.is_enabled(AUTO_REPLICATION) && properties.is_unset(broker::DEFAULT_REPLICATION_FACTOR.name)
}

async fn groups(admin: &Admin, warnings: &mut Vec<String>) -> Result<Section<Group>> {
    let resources = match groups_with_configs(admin).await {
        Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => {
            warnings.push("any configs of groups are left out, because only Kafka 4.1 and later list them".to_owned());
            return Ok(None);
        }
        resources => resources?,
    };

    let mut groups = Vec::new();
    for (resource, described) in admin.describe_configs(resources).await {
        let ConfigResource::Group(name) = &resource else { continue };
        let configs = match described {
            Err(error) if error.code() == Some(ErrorCode::GroupAuthorizationFailed) => {
                warnings.push(format!("the configs of {resource} are left out: {error}"));
                continue;
            }
            entries => configs(&resource, &entries?, warnings),
        };

        if !configs.is_empty() {
            groups.push(Group { name: name.clone(), configs });
        }
    }

    Ok(section(groups))
}

async fn groups_with_configs(admin: &Admin) -> ottla_client::Result<Vec<ConfigResource>> {
    let request = ListConfigResourcesRequest { resource_types: vec![GROUP_RESOURCE], ..Default::default() };
    let response = admin.call(Target::Any, request).await?;
    ottla_client::Error::check(response.error_code, None)?;

    Ok(response.config_resources.into_iter().map(|group| ConfigResource::Group(group.resource_name)).collect())
}

async fn users(admin: &Admin) -> Result<Section<User>> {
    Ok(section(admin.describe_users(&[]).await?.into_iter().map(|it| User { name: it.name, ..User::default() })))
}

async fn grants(admin: &Admin) -> Result<Section<Grant>> {
    let mut acls = match acls::list(admin, None).await {
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => return Ok(None),
        acls => acls?,
    };
    acls.sort_by_cached_key(|it| (it.principal.clone(), it.permission));

    let same_grant = acls.chunk_by(|one, other| Grant::of(one) == Grant::of(other));
    Ok(section(same_grant.map(|acls| Grant {
        operations: acls.iter().map(|it| spelling(it.operation.name())).collect(),
        ..Grant::of(&acls[0])
    })))
}

async fn quotas(admin: &Admin, warnings: &mut Vec<String>) -> Result<Section<Quota>> {
    let name = |part: &Option<EntityName>| Some(part.as_ref()?.to_wire().unwrap_or_else(|| DEFAULT_ENTITY.to_owned()));
    let mut quotas = Vec::new();
    for (entity, limits) in admin.describe_quotas().await?.iter() {
        if entity.parts().any(|(_, name)| name.to_wire().as_deref() == Some(DEFAULT_ENTITY)) {
            warnings.push(format!(
                "the quota of {entity} is left out, because the file would read its name as the default"
            ));
            continue;
        }

        quotas.push(Quota {
            user: name(&entity.user),
            client_id: name(&entity.client_id),
            ip: name(&entity.ip),
            limits: limits.iter().map(|(key, value)| (key.clone(), ConfigValue(value.to_string()).into())).collect(),
        });
    }

    Ok(section(quotas))
}
