//! Keeps the requests that copy or replace all configs of a resource from changing the state of an operation.
//!
//! Kafka's own tools set the throttled replicas through any config API, so a request that names those is applied.
//! Ottla's state changes only through IncrementalAlterConfigs.

use alloc::format;

use ottla_protocol::ErrorCode;

use crate::api::ApiError;
use crate::config::topic::hold::{HOLD_ACTIVE_MS, HOLD_GROUPS};
use crate::config::topic::restore::RESTORE_ID;
use crate::config::{ConfigMap, Owner, Scope};

/// Returns the overrides that AlterConfigs keeps, although the request does not name them.
pub(super) fn kept_by_replacement(scope: Scope, current: &ConfigMap) -> ConfigMap {
    let mut kept = current.clone();
    kept.retain(|name, _| match scope.owner(name) {
        // A tool that knows only Kafka's configs must not release the records that groups have yet to read.
        Owner::Portable => [HOLD_GROUPS, HOLD_ACTIVE_MS].contains(&name.as_str()),
        // Ottla sets these itself, as when it marks a drill.
        Owner::ThisCluster => is_extension(name),
        Owner::Operation(_) => true,
    });

    kept
}

/// Rejects an AlterConfigs request that changes Ottla's state. The value is stale, or comes from another resource.
pub(super) fn check_replacement(scope: Scope, current: &ConfigMap, new: &ConfigMap) -> Result<(), ApiError> {
    for name in current.keys().chain(new.keys()) {
        if is_own_state(scope, name) && current.get(name) != new.get(name) {
            let message =
                format!("{name} is the state of an operation, which AlterConfigs cannot change. Leave it out.");
            return Err(ApiError::new(ErrorCode::InvalidConfig, message));
        }
    }
    Ok(())
}

/// Removes from a new topic's overrides the state that was copied from another topic. A rejection would stop tools such
/// as MirrorMaker while the source is being healed. The restore id has its own check, because it is set at creation.
pub(super) fn remove_copied(overrides: &mut ConfigMap) {
    overrides.retain(|name, _| name == RESTORE_ID || !is_own_state(Scope::Topic, name));
}

/// Returns whether a config is the state of an operation that Apache Kafka does not have.
pub(super) fn is_own_state(scope: Scope, name: &str) -> bool {
    is_extension(name) && scope.owner(name).is_operation()
}

fn is_extension(name: &str) -> bool {
    name.starts_with("ottla.")
}
