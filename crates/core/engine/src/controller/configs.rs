//! IncrementalAlterConfigs and AlterConfigs (KIP-226, KIP-339).

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_common::balancer::MAINTENANCE_BROKERS;
use ottla_common::extension::access::ACCESS_HOLD;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::RequestBody;
use ottla_protocol::messages::alter_configs_request::AlterConfigsRequest;
use ottla_protocol::messages::alter_configs_response::{self, AlterConfigsResponse};
use ottla_protocol::messages::incremental_alter_configs_request::IncrementalAlterConfigsRequest;
use ottla_protocol::messages::incremental_alter_configs_response::{self, IncrementalAlterConfigsResponse};

use super::{Controller, operation_state};
use crate::api::{ApiError, MAX_RECORDS_PER_OPERATION};
use crate::config::cordoned::CORDONED_LOG_DIRS;
use crate::config::{
    ConfigMap, ConfigType, ConfigValue, ElectionConfig, Layers, MIN_INSYNC_REPLICAS, NodeConfig, REMOTE_STORAGE_URL,
    Scope, Source, Status, UpdateMode, Validate as _, broker, is_reconfigurable, topic, unprefixed,
};
use crate::metadata::{self, ConfigResource, Image, InternalTopic, MetadataCause, ResourceType, names};

/// An operation on one config key.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Change {
    Set(String),
    Delete,
    Append(String),
    Subtract(String),
}

impl Change {
    /// The codes of the operations in IncrementalAlterConfigs.
    const SET: i8 = 0;
    const DELETE: i8 = 1;
    const APPEND: i8 = 2;
    const SUBTRACT: i8 = 3;

    fn read(code: i8, name: &str, value: Option<&String>) -> Result<Self, ApiError> {
        let reject = |message| Err(ApiError::new(ErrorCode::InvalidRequest, message));
        match (code, value.cloned()) {
            (Self::DELETE, _) => Ok(Self::Delete),
            (Self::SET, Some(value)) => Ok(Self::Set(value)),
            (Self::APPEND, Some(value)) => Ok(Self::Append(value)),
            (Self::SUBTRACT, Some(value)) => Ok(Self::Subtract(value)),
            (Self::SET | Self::APPEND | Self::SUBTRACT, None) => {
                reject(format!("Null value not supported for : {name}"))
            }
            (other, _) => reject(format!("Unknown operation {other} on {name}")),
        }
    }
}

/// The requested changes to one resource.
struct ResourceUpdate<'a> {
    resource_type: i8,
    resource_name: &'a str,
    changes: Result<Vec<(String, Change)>, ApiError>,
    /// Whether keys missing from the request are deleted, as in AlterConfigs.
    replaces_all: bool,
}

impl ResourceUpdate<'_> {
    /// Returns whether the update puts a node into maintenance, even if it already is.
    fn requests_maintenance(&self) -> bool {
        let mut changes = self.changes.iter().flatten();
        changes
            .any(|(name, change)| name == MAINTENANCE_BROKERS && matches!(change, Change::Set(_) | Change::Append(_)))
    }
}

type Outcome = Result<(), ApiError>;

/// What a request would do to the configs of one broker, or to the cluster-wide defaults.
pub(crate) struct BrokerUpdate {
    pub(crate) resource: ConfigResource,
    /// All overrides of the resource afterwards.
    pub(crate) overrides: ConfigMap,
    /// The configs that the request names or removes, even if their values stay the same.
    pub(crate) touched: Vec<String>,
}

/// Predicts the effect of a request on broker configs. Leaves out the invalid updates, which the controller rejects.
pub(crate) fn broker_updates(body: &RequestBody, image: &Image, config: &NodeConfig) -> Vec<BrokerUpdate> {
    let updates = if let RequestBody::IncrementalAlterConfigs(request) = body {
        incremental_updates(request)
    } else if let RequestBody::AlterConfigs(request) = body {
        full_updates(request)
    } else {
        Vec::new()
    };

    let predict = |update: ResourceUpdate<'_>| {
        let resource = ConfigResource { kind: ResourceType::Broker, name: update.resource_name.to_string() };
        let mut touched: Vec<_> = update.changes.iter().flatten().map(|(name, _)| name.clone()).collect();
        if update.replaces_all {
            touched.extend(image.configs.get(&resource).keys().cloned());
        }

        let overrides = Editor { image, config }.apply(&resource, update).ok()?;
        Some(BrokerUpdate { resource, overrides, touched })
    };
    updates.into_iter().filter(|it| it.resource_type == ResourceType::Broker.code()).filter_map(predict).collect()
}

fn incremental_updates(request: &IncrementalAlterConfigsRequest) -> Vec<ResourceUpdate<'_>> {
    let updates = request.resources.iter().map(|resource| ResourceUpdate {
        resource_type: resource.resource_type,
        resource_name: &resource.resource_name,
        changes: resource
            .configs
            .iter()
            .map(|c| Ok((c.name.clone(), Change::read(c.config_operation, &c.name, c.value.as_ref())?)))
            .collect(),
        replaces_all: false,
    });
    updates.collect()
}

fn full_updates(request: &AlterConfigsRequest) -> Vec<ResourceUpdate<'_>> {
    let updates = request.resources.iter().map(|resource| ResourceUpdate {
        resource_type: resource.resource_type,
        resource_name: &resource.resource_name,
        changes: resource
            .configs
            .iter()
            .map(|c| Ok((c.name.clone(), Change::read(Change::SET, &c.name, c.value.as_ref())?)))
            .collect(),
        replaces_all: true,
    });
    updates.collect()
}

impl Controller {
    /// Handles IncrementalAlterConfigs. Resources succeed or fail independently; the changes to one resource are
    /// atomic.
    pub(crate) fn incremental_alter_configs(
        &mut self,
        request: &IncrementalAlterConfigsRequest,
        cause: &MetadataCause,
    ) -> IncrementalAlterConfigsResponse {
        let outcomes = self.alter_all(incremental_updates(request), request.validate_only, cause);
        let responses = request.resources.iter().zip(outcomes).map(|(resource, outcome)| {
            let (error_code, error_message) = outcome_to_wire(outcome);
            incremental_alter_configs_response::AlterConfigsResourceResponse {
                error_code,
                error_message,
                resource_type: resource.resource_type,
                resource_name: resource.resource_name.clone(),
                ..Default::default()
            }
        });
        IncrementalAlterConfigsResponse { responses: responses.collect(), ..Default::default() }
    }

    /// Handles AlterConfigs, which replaces all overrides of each resource. Kafka has deprecated this API, but old
    /// tools still use it.
    pub(crate) fn alter_configs(
        &mut self,
        request: &AlterConfigsRequest,
        cause: &MetadataCause,
    ) -> AlterConfigsResponse {
        let outcomes = self.alter_all(full_updates(request), request.validate_only, cause);
        let responses = request.resources.iter().zip(outcomes).map(|(resource, outcome)| {
            let (error_code, error_message) = outcome_to_wire(outcome);
            alter_configs_response::AlterConfigsResourceResponse {
                error_code,
                error_message,
                resource_type: resource.resource_type,
                resource_name: resource.resource_name.clone(),
                ..Default::default()
            }
        });
        AlterConfigsResponse { responses: responses.collect(), ..Default::default() }
    }

    fn alter_all(
        &mut self,
        updates: Vec<ResourceUpdate<'_>>,
        validate_only: bool,
        cause: &MetadataCause,
    ) -> Vec<Outcome> {
        let mut seen = OrdSet::new();
        let mut duplicates = OrdSet::new();
        for update in &updates {
            let resource = (update.resource_type, update.resource_name);
            if !seen.insert(resource) {
                duplicates.insert(resource);
            }
        }

        let mut budget = MAX_RECORDS_PER_OPERATION;
        let mut outcomes = Vec::with_capacity(updates.len());
        for update in updates {
            let is_duplicate = duplicates.contains(&(update.resource_type, update.resource_name));
            outcomes.push(if is_duplicate {
                Err(ApiError::new(ErrorCode::InvalidRequest, "Each resource must appear at most once."))
            } else {
                self.alter(update, validate_only, &mut budget, cause)
            });
        }

        outcomes
    }

    fn alter(
        &mut self,
        update: ResourceUpdate<'_>,
        validate_only: bool,
        budget: &mut usize,
        cause: &MetadataCause,
    ) -> Outcome {
        let resource = self.check_resource(update.resource_type, update.resource_name)?;
        let requests_maintenance = update.requests_maintenance();
        let current = self.image.configs.get(&resource);
        let mut result = Editor { image: &self.image, config: &self.config }.apply(&resource, update)?;
        self.check_combination(&resource, &result)?;

        if resource.kind == ResourceType::Topic {
            if let Some(internal) = InternalTopic::by_name(&resource.name, &self.config) {
                internal.check_configs(current, &result, &self.layers())?;
            }
            super::restored_topics::check_generation(current, &result)?;
            self.apply_restore_change(&resource.name, &mut result)?;
        }

        let records = differences(current, &result);
        self.check_min_insync_replicas(&resource, &records)?;
        check_access_hold(&resource, &records)?;

        let Some(remaining) = budget.checked_sub(records.len()) else {
            let message = format!("The request changes more than {MAX_RECORDS_PER_OPERATION} values.");
            return Err(ApiError::new(ErrorCode::PolicyViolation, message));
        };

        let growth_bytes = resource.bytes_with(&result).saturating_sub(resource.bytes_with(current));
        self.admit_config_change(&resource, growth_bytes, cause)?;
        *budget = remaining;

        if !validate_only {
            self.write_configs(&resource, records, requests_maintenance);
        }
        Ok(())
    }

    /// Emits the changed configs of a resource, and the leader changes that they cause.
    fn write_configs(
        &mut self,
        resource: &ConfigResource,
        records: Vec<(String, Option<String>)>,
        requests_maintenance: bool,
    ) {
        let affects_elections = records.iter().any(|(name, _)| ElectionConfig::KEYS.contains(&name.as_str()));
        let maintenance_before = self.settings.maintenance.clone();
        let had_auto_replication = self.layers().has_auto_replication();
        for (name, value) in records {
            self.set_config(resource.clone(), &name, value);
        }

        if self.layers().has_auto_replication() != had_auto_replication {
            self.apply_auto_replication();
        }
        if self.settings.maintenance != maintenance_before {
            self.apply_maintenance(&maintenance_before);
        }
        if requests_maintenance {
            self.request_confirmation();
        }
        if affects_elections {
            self.apply_election_config((resource.kind == ResourceType::Topic).then_some(&*resource.name));
        }
    }

    /// With ELR enabled, `min.insync.replicas` must have a cluster-level value and no broker-level overrides (KIP-966).
    /// With [automatic replication](super::auto_replication), the brokers agree without a cluster-level value too.
    fn check_min_insync_replicas(&self, resource: &ConfigResource, records: &[(String, Option<String>)]) -> Outcome {
        if !self.has_eligible_leader_replicas() {
            return Ok(());
        }
        let Some((_, value)) = records.iter().find(|(name, _)| name == MIN_INSYNC_REPLICAS) else { return Ok(()) };

        let reject = |message| Err(ApiError::new(ErrorCode::InvalidConfig, message));
        if resource.kind != ResourceType::Broker {
            Ok(())
        } else if !resource.name.is_empty() {
            reject(
                "Broker-level min.insync.replicas cannot be altered while ELR is enabled: set it for the whole \
                 cluster.",
            )
        } else if value.is_none() && !self.layers().has_auto_replication() {
            reject("Cluster-level min.insync.replicas cannot be removed while ELR is enabled.")
        } else {
            Ok(())
        }
    }

    fn check_resource(&self, code: i8, name: &str) -> Result<ConfigResource, ApiError> {
        let reject = |message| Err(ApiError::new(ErrorCode::InvalidRequest, message));
        let Some(kind) = ResourceType::from_code(code) else {
            return reject(format!("Unexpected resource type {code}."));
        };

        match kind {
            ResourceType::Topic | ResourceType::ClientMetrics | ResourceType::Group if name.is_empty() => {
                return reject(format!("The name of a {} resource must not be empty.", kind.name()));
            }
            ResourceType::Topic if self.image.topics.by_name(name).is_none() => {
                names::check(name)?;
                return Err(ApiError::new(
                    ErrorCode::UnknownTopicOrPartition,
                    format!("The topic '{name}' does not exist."),
                ));
            }
            ResourceType::Broker if !name.is_empty() => {
                let is_known = |id| self.image.brokers.contains_key(&id) || self.image.controllers.contains_key(&id);
                if !name.parse().map(NodeId::new).is_ok_and(is_known) {
                    return reject(format!("No node with the id '{name}' is registered."));
                }
            }
            ResourceType::BrokerLogger => {
                return reject(format!("Unknown resource type {code}: log levels need IncrementalAlterConfigs."));
            }
            ResourceType::Topic | ResourceType::Broker | ResourceType::ClientMetrics | ResourceType::Group => {}
        }

        Ok(ConfigResource { kind, name: name.to_string() })
    }

    /// Validates the combination of all overrides of a resource.
    fn check_combination(&self, resource: &ConfigResource, overrides: &ConfigMap) -> Outcome {
        let layers = self.layers();
        let none = ConfigMap::new();
        let has_store = self.config.remote_storage.is_enabled();

        let wants_backups = overrides.get("ottla.backup.interval.ms").is_some_and(|ms| ms.trim() != "0");
        let checked = match resource.kind {
            ResourceType::Topic => layers.check_topic(overrides, self.image.configs.get(resource), has_store),
            ResourceType::Broker if wants_backups && !has_store => {
                Err(format!("Backups need a store. Set {REMOTE_STORAGE_URL} on all brokers and controllers first."))
            }
            ResourceType::Broker if resource.name.is_empty() => {
                Layers { cluster: overrides, ..layers }.check_topic(&none, &none, has_store)
            }
            ResourceType::Broker => Layers { broker: overrides, ..layers }.check_topic(&none, &none, has_store),
            ResourceType::Group => self.config.groups.check_sessions(overrides),
            ResourceType::BrokerLogger | ResourceType::ClientMetrics => return Ok(()),
        };
        checked.map_err(|message| ApiError::new(ErrorCode::InvalidConfig, message))
    }
}

/// A request may only end the hold. By beginning it, an administrator who is no super user would lock themselves out.
fn check_access_hold(resource: &ConfigResource, records: &[(String, Option<String>)]) -> Outcome {
    let Some((_, Some(value))) = records.iter().find(|(name, _)| name == ACCESS_HOLD) else { return Ok(()) };
    if *resource == ConfigResource::cluster() && value.trim().eq_ignore_ascii_case("false") {
        return Ok(());
    }

    let message =
        format!("Only a recovery or a restore sets {ACCESS_HOLD}. To end the hold, unset it for the cluster.");
    Err(ApiError::new(ErrorCode::InvalidConfig, message))
}

/// Returns the configs that `new` removes (`None`), and then those that it adds or changes.
fn differences(current: &ConfigMap, new: &ConfigMap) -> Vec<(String, Option<String>)> {
    let mut changes = Vec::new();
    for name in current.keys().filter(|name| !new.contains_key(*name)) {
        changes.push((name.clone(), None));
    }

    for (name, value) in new.iter().filter(|(name, value)| current.get(*name) != Some(*value)) {
        changes.push((name.clone(), Some(value.clone())));
    }

    changes
}

/// Checks that the key can be updated dynamically on this resource.
fn check_changeable(resource: &ConfigResource, name: &str) -> Outcome {
    if resource.kind != ResourceType::Broker {
        return Ok(());
    }

    let reject = |message| Err(ApiError::new(ErrorCode::InvalidRequest, message));
    match Scope::Broker.update_mode(name) {
        Some(UpdateMode::ReadOnly) => reject(format!("Cannot update these configs dynamically: [{name}]")),
        Some(UpdateMode::PerBroker(..)) if resource.name.is_empty() => reject(format!(
            "Cannot update these configs at default cluster level, broker id must be specified: [{name}]"
        )),
        Some(_) if !resource.name.is_empty() && has_one_value_per_cluster(name) => {
            reject(format!("{name} applies to the whole cluster, so it cannot be set for one broker."))
        }
        Some(UpdateMode::PerBroker(..) | UpdateMode::ClusterWide(..)) | None => Ok(()),
    }
}

fn has_one_value_per_cluster(name: &str) -> bool {
    broker::is_balancer_property(name) || Scope::Broker.owner(name).is_operation()
}

/// Computes the overrides that result from an update.
struct Editor<'a> {
    image: &'a Image,
    config: &'a NodeConfig,
}

impl Editor<'_> {
    fn apply(&self, resource: &ConfigResource, update: ResourceUpdate<'_>) -> Result<ConfigMap, ApiError> {
        let changes = update.changes?;
        let mut seen = OrdSet::new();
        if !changes.iter().all(|(name, _)| seen.insert(name.as_str())) {
            return Err(ApiError::new(ErrorCode::InvalidRequest, "Error due to duplicate config keys"));
        }

        let scope = resource.kind.scope();
        let current = self.image.configs.get(resource);
        let mut result =
            if update.replaces_all { operation_state::kept_by_replacement(scope, current) } else { current.clone() };
        for (name, change) in changes {
            match self.new_value(resource, &name, change)? {
                // Empty state is removed, so that Apache Kafka never inherits it.
                Some(value) if value.is_empty() && operation_state::is_own_state(scope, &name) => result.remove(&name),
                Some(value) => result.insert(name, value),
                None => result.remove(&name),
            };
        }

        if update.replaces_all {
            operation_state::check_replacement(scope, current, &result)?;
        }
        Ok(result)
    }

    /// Returns the override after applying `change`, or `None` if the change deletes it.
    fn new_value(&self, resource: &ConfigResource, name: &str, change: Change) -> Result<Option<String>, ApiError> {
        let value = match change {
            Change::Delete => {
                check_changeable(resource, name)?;
                return Ok(None);
            }
            Change::Set(value) => value,
            Change::Append(value) => self.edit_list(resource, name, "APPEND", |items| {
                for item in split(&value) {
                    if !items.contains(&item) {
                        items.push(item);
                    }
                }
            })?,
            Change::Subtract(value) => self.edit_list(resource, name, "SUBTRACT", |items| {
                let removed = split(&value);
                items.retain(|item| !removed.contains(item));
            })?,
        };

        check_changeable(resource, name)?;
        check_value(resource, name, &value)?;

        if name == CORDONED_LOG_DIRS && !self.image.has_cordoning() {
            let message =
                format!("{name} requires metadata.version 4.3 or later; upgrade it with `ottla cluster features`.");
            return Err(ApiError::new(ErrorCode::InvalidConfig, message));
        }

        if resource.kind == ResourceType::Group {
            self.check_group_bounds(name, &value)?;
        }

        if resource.kind == ResourceType::Broker {
            let checked = self.config.check_runtime_bounds(name, &value);
            checked.map_err(|message| ApiError::new(ErrorCode::InvalidRequest, message))?;
        }

        Ok(Some(value))
    }

    fn edit_list(
        &self,
        resource: &ConfigResource,
        name: &str,
        operation: &str,
        edit: impl FnOnce(&mut Vec<String>),
    ) -> Result<String, ApiError> {
        let key = resource.kind.scope().find(name).filter(|key| key.kind == ConfigType::List).ok_or_else(|| {
            let message = format!("Can't {operation} to key {name} because its type is not LIST.");
            ApiError::new(ErrorCode::InvalidConfig, message)
        })?;

        let current = self.image.configs.get(resource).get(name);
        let mut items = match current {
            Some(text) => split(text),
            None => match metadata::layers(self.image, self.config)
                .effective(key, Some((&ConfigMap::new(), Source::DynamicTopic)))
            {
                Some((ConfigValue::List(items), _)) => items,
                _ => Vec::new(),
            },
        };

        edit(&mut items);
        Ok(items.join(","))
    }

    /// Checks that a group override is within this node's configured minimum and maximum (KIP-848).
    fn check_group_bounds(&self, name: &str, value: &str) -> Outcome {
        let bounds = self.config.groups.bounds(name).or_else(|| self.config.share_partitions.bounds(name));
        let (relation, limit) = match bounds.zip(value.trim().parse::<i32>().ok()) {
            Some((bounds, requested)) if requested < *bounds.start() => ("greater", "min"),
            Some((bounds, requested)) if requested > *bounds.end() => ("less", "max"),
            Some(_) | None => return Ok(()),
        };

        let property = format!(
            "group.{}",
            name.replace(".max.ms", ".ms").replacen('.', &format!(".{limit}."), 1).replace(".num.", ".")
        );
        Err(ApiError::new(ErrorCode::InvalidConfig, format!("{name} must be {relation} than or equal to {property}")))
    }
}

fn check_value(resource: &ConfigResource, name: &str, value: &str) -> Outcome {
    let reject = |message| ApiError::new(ErrorCode::InvalidConfig, message);
    match resource.kind {
        ResourceType::Topic => topic::check(name, value).map_err(reject),
        ResourceType::Broker => check_broker_value(name, value),
        ResourceType::ClientMetrics => check_client_metrics(name, value),
        ResourceType::Group | ResourceType::BrokerLogger => {
            let unknown = || reject(format!("Unknown {} config name: {name}", resource.kind.name()));
            let key = resource.kind.scope().find(name).ok_or_else(unknown)?;
            key.check_supported(value).map(drop).map_err(reject)
        }
    }
}

/// Validates a client metrics config. As in Apache Kafka, an unknown name or an out-of-range number fails with
/// `INVALID_REQUEST`.
fn check_client_metrics(name: &str, value: &str) -> Outcome {
    let invalid = |message| ApiError::new(ErrorCode::InvalidRequest, message);
    let unknown = || invalid(format!("Unknown client metrics configuration: {name}"));
    let key = Scope::ClientMetrics.find(name).ok_or_else(unknown)?;
    let is_number = value.trim().parse::<i32>().is_ok();
    let reject = |message| if is_number { invalid(message) } else { ApiError::new(ErrorCode::InvalidConfig, message) };
    key.check(value).map(drop).map_err(reject)
}

/// Validates a dynamic broker config. Only topic defaults and a few other keys can change at runtime.
///
/// A value of the wrong type fails with `INVALID_REQUEST`, as in Kafka, and so does an out-of-range value. Topic and
/// group configs use `INVALID_CONFIG` for both.
fn check_broker_value(name: &str, value: &str) -> Outcome {
    let reject = |message| ApiError::new(ErrorCode::InvalidConfig, message);

    // Apache Kafka would ignore such a value if it took over.
    if ["ssl.key", "ssl.truststore."].iter().any(|prefix| name.starts_with(prefix)) {
        let message = format!(
            "These security configs can be dynamically updated only per-listener using the listener prefix: [{name}]"
        );
        return Err(ApiError::new(ErrorCode::InvalidRequest, message));
    }

    // Kafka stores unknown names for plugins to read. Ottla has no plugins, so it rejects them to catch typos.
    let unknown = || {
        let is_kafka_only = broker::is_not_applicable(unprefixed(name));
        reject(if is_kafka_only {
            format!("{name} is not supported by Ottla.")
        } else {
            format!("Unknown broker config name: {name}")
        })
    };

    let key = broker::find(unprefixed(name)).ok_or_else(unknown)?;
    key.check(value).map_err(|message| ApiError::new(ErrorCode::InvalidRequest, message))?;
    key.check_supported(value).map_err(reject)?;

    let is_topic_default = topic::all().any(|topic| topic.synonyms.iter().any(|synonym| synonym.name == name));
    if is_topic_default || is_reconfigurable(name) || key.status == Status::NoEffect {
        Ok(())
    } else {
        Err(reject(format!(
            "{name} cannot be updated dynamically yet: set it in server.properties and restart the node"
        )))
    }
}

fn split(text: &str) -> Vec<String> {
    text.split(',').map(str::trim).filter(|item| !item.is_empty()).map(ToString::to_string).collect()
}

pub(super) fn outcome_to_wire(outcome: Outcome) -> (i16, Option<String>) {
    match outcome {
        Ok(()) => (ErrorCode::None as i16, None),
        Err(error) => (error.code as i16, Some(error.message)),
    }
}
