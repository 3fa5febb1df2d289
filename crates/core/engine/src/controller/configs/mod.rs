//! IncrementalAlterConfigs and AlterConfigs (KIP-226, KIP-339).

mod validate;

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_config::balancer::MAINTENANCE_BROKERS;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::RequestBody;
use ottla_protocol::messages::alter_configs_request::AlterConfigsRequest;
use ottla_protocol::messages::alter_configs_response::{self, AlterConfigsResponse};
use ottla_protocol::messages::incremental_alter_configs_request::IncrementalAlterConfigsRequest;
use ottla_protocol::messages::incremental_alter_configs_response::{self, IncrementalAlterConfigsResponse};

use super::{Controller, operation_state};
use crate::api::{ApiError, MAX_RECORDS_PER_OPERATION};
use crate::config::{ConfigMap, ConfigType, ConfigValue, ElectionConfig, NodeConfig, Source};
use crate::metadata::{self, ConfigResource, Image, InternalTopic, MetadataCause, ResourceType};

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
            super::restored_topics::limit_mirror_configs(current, &mut result);
        }

        let records = differences(current, &result);
        self.check_min_insync_replicas(&resource, &records)?;
        validate::check_access_hold(&resource, &records)?;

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
                validate::check_changeable(resource, name)?;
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

        validate::check_new_value(resource, name, &value, self.image, self.config)?;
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
