//! The memory limit, and the budgets that Kafka has no property for.

use super::{Row, key};
use crate::config::ConfigType::Long;
use crate::config::Status::Supported;
use crate::config::UpdateMode::ReadOnly;
use crate::config::Validator::AtLeast;

pub(super) const KEYS: &[Row] = &[
    key(
        "ottla.memory.max.bytes",
        Long,
        None,
        AtLeast(67_108_864),
        ReadOnly,
        Supported,
        "Memory from which the node derives all budgets that are not set. If unset, the limit of the node's cgroup, or \
         the machine's memory. The nodes in one process divide that evenly.",
    ),
    key(
        "ottla.request.memory.max.bytes",
        Long,
        Some("268435456"),
        AtLeast(1_048_576),
        ReadOnly,
        Supported,
        "Memory limit for in-flight requests and unsent responses across all connections. At the limit, connections \
         wait for memory before they read more requests. If unset, at most 1/8 of ottla.memory.max.bytes.",
    ),
];
