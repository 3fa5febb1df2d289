//! The memory limit, and the budgets that Kafka has no property for.

use super::{Row, key};
use crate::config::ConfigType::Long;
use crate::config::Cost::Nothing;
use crate::config::Owner::Portable;
use crate::config::Status::Supported;
use crate::config::UpdateMode::{self, ClusterWide, ReadOnly};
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
    key(
        "ottla.client.tracking.max.bytes",
        Long,
        Some("16777216"),
        AtLeast(0),
        ReadOnly,
        Supported,
        "Memory for what `ottla client list` shows. At the limit, the broker forgets clients that have left. 0 turns \
         the tracking off. If unset, at most 1/128 of ottla.memory.max.bytes.",
    ),
    key(
        "ottla.event.history.max.bytes",
        Long,
        Some("8388608"),
        AtLeast(0),
        ReadOnly,
        Supported,
        "Memory for what `ottla cluster events` shows. Its file takes up to twice as much. 0 turns the history off. \
         If unset, at most 1/128 of ottla.memory.max.bytes.",
    ),
    state_budget(
        "ottla.producer.memory.max.bytes",
        ClusterWide(Portable, Nothing),
        "Memory budget for the state of idempotent and transactional producers in all of this broker's replicas. If \
         unset, 1/8 of ottla.memory.max.bytes.",
    ),
    state_budget(
        "ottla.transaction.memory.max.bytes",
        ClusterWide(Portable, Nothing),
        "Memory budget for the transactional ids that this broker coordinates or may take over. If unset, 1/32 of \
         ottla.memory.max.bytes.",
    ),
    state_budget(
        "ottla.group.memory.max.bytes",
        ClusterWide(Portable, Nothing),
        "Memory budget for the members of the groups that this broker coordinates or may take over, and for the \
         delivery state of such share groups. If unset, 1/32 of ottla.memory.max.bytes.",
    ),
    state_budget(
        "ottla.offsets.memory.max.bytes",
        ClusterWide(Portable, Nothing),
        "Memory budget for the committed offsets of the groups that this broker coordinates or may take over. If \
         unset, 1/8 of ottla.memory.max.bytes.",
    ),
    state_budget(
        "ottla.fetch.session.memory.max.bytes",
        ReadOnly,
        "Memory budget for incremental fetch sessions. If unset, 1/32 of ottla.memory.max.bytes.",
    ),
    state_budget(
        "ottla.share.session.memory.max.bytes",
        ReadOnly,
        "Memory budget for share sessions and the share-partitions that they load. If unset, 1/64 of \
         ottla.memory.max.bytes.",
    ),
    state_budget(
        "ottla.partition.memory.max.bytes",
        ReadOnly,
        "Memory budget for the cluster's topics and this node's replicas. The active controller's value decides \
         whether partitions can be created. If unset, 1/8 of ottla.memory.max.bytes.",
    ),
    state_budget(
        "ottla.config.memory.max.bytes",
        ReadOnly,
        "Memory budget for the cluster's dynamic configs, ACLs, SCRAM credentials and quotas. The active controller's \
         value decides whether more can be added. If unset, 1/32 of ottla.memory.max.bytes.",
    ),
    state_budget(
        "ottla.registry.memory.max.bytes",
        ReadOnly,
        "Memory budget for the schema registry's schemas and subjects. If unset, 1/32 of ottla.memory.max.bytes.",
    ),
    state_budget(
        "ottla.segment.memory.max.bytes",
        ReadOnly,
        "Memory budget for the segments of all logs, which count as 3 KiB each. Above it, no segment of less than \
         64 MiB is rolled for its size or its age. If unset, 1/16 of ottla.memory.max.bytes.",
    ),
    state_budget(
        "ottla.connection.memory.max.bytes",
        ReadOnly,
        "Memory budget for client connections, which count as 8 KiB each. If unset, 1/16 of ottla.memory.max.bytes.",
    ),
];

const fn state_budget(name: &'static str, update: UpdateMode, doc: &'static str) -> Row {
    key(name, Long, None, AtLeast(1_048_576), update, Supported, doc)
}
