//! The rules for a change of configs: for its resource, for each value, and for their combination.

use alloc::format;
use alloc::string::{String, ToString as _};

use ottla_extension::access::ACCESS_HOLD;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;

use super::Outcome;
use crate::api::ApiError;
use crate::config::cordoned::CORDONED_LOG_DIRS;
use crate::config::{
    ConfigMap, Layers, MIN_INSYNC_REPLICAS, NodeConfig, REMOTE_STORAGE_URL, Scope, Status, UpdateMode, Validate as _,
    broker, is_reconfigurable, topic, unprefixed,
};
use crate::controller::Controller;
use crate::metadata::{ConfigResource, Image, ResourceType, names};

impl Controller {
    /// With ELR enabled, `min.insync.replicas` must have a cluster-level value and no broker-level overrides (KIP-966).
    /// With [automatic replication](crate::controller::auto_replication), the brokers also agree without one.
    pub(super) fn check_min_insync_replicas(
        &self,
        resource: &ConfigResource,
        records: &[(String, Option<String>)],
    ) -> Outcome {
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

    pub(super) fn check_resource(&self, code: i8, name: &str) -> Result<ConfigResource, ApiError> {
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
    pub(super) fn check_combination(&self, resource: &ConfigResource, overrides: &ConfigMap) -> Outcome {
        let layers = self.layers();
        let none = ConfigMap::new();
        let has_store = self.config.remote_storage.is_enabled();

        let wants_backups = overrides.get(broker::OTTLA_BACKUP_INTERVAL_MS.name).is_some_and(|ms| ms.trim() != "0");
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
pub(super) fn check_access_hold(resource: &ConfigResource, records: &[(String, Option<String>)]) -> Outcome {
    let Some((_, Some(value))) = records.iter().find(|(name, _)| name == ACCESS_HOLD) else { return Ok(()) };
    if *resource == ConfigResource::cluster() && value.trim().eq_ignore_ascii_case("false") {
        return Ok(());
    }

    let message =
        format!("Only a recovery or a restore sets {ACCESS_HOLD}. To end the hold, unset it for the cluster.");
    Err(ApiError::new(ErrorCode::InvalidConfig, message))
}

/// Checks that the resource may have this override.
pub(super) fn check_new_value(
    resource: &ConfigResource,
    name: &str,
    value: &str,
    image: &Image,
    config: &NodeConfig,
) -> Outcome {
    check_changeable(resource, name)?;
    check_value(resource, name, value)?;

    if name == CORDONED_LOG_DIRS && !image.has_cordoning() {
        let message =
            format!("{name} requires metadata.version 4.3 or later; upgrade it with `ottla cluster features`.");
        return Err(ApiError::new(ErrorCode::InvalidConfig, message));
    }

    if resource.kind == ResourceType::Group {
        check_group_bounds(name, value, config)?;
    }

    if resource.kind == ResourceType::Broker {
        let checked = config.check_runtime_bounds(name, value);
        checked.map_err(|message| ApiError::new(ErrorCode::InvalidRequest, message))?;
    }

    Ok(())
}

/// Checks that the key can be updated dynamically on this resource.
pub(super) fn check_changeable(resource: &ConfigResource, name: &str) -> Outcome {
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

/// Checks that a group override is within this node's configured minimum and maximum (KIP-848).
fn check_group_bounds(name: &str, value: &str, config: &NodeConfig) -> Outcome {
    let bounds = config.groups.bounds(name).or_else(|| config.share_partitions.bounds(name));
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
