//! The memory limit, and the limits that Kafka has no property for.

use super::key;
use crate::Cost::Nothing;
use crate::Owner::ThisCluster;
use crate::Status::Supported;
use crate::UpdateMode::{ClusterWide, ReadOnly};
use crate::Validator::AtLeast;
use crate::typed::keys;

keys! {
    pub(super) const MEMORY;

    OTTLA_MEMORY_MAX_BYTES: Long = "ottla.memory.max.bytes",
        None, AtLeast(67_108_864), ReadOnly, Supported,
        "Memory from which the node derives all limits that are not set. If unset, the limit of the node's cgroup, or \
         the machine's memory. The nodes in one process divide that evenly.";
    OTTLA_REQUEST_MEMORY_MAX_BYTES: Long = "ottla.request.memory.max.bytes",
        Some("268435456"), AtLeast(1_048_576), ReadOnly, Supported,
        "Memory limit for in-flight requests and unsent responses across all connections. At the limit, connections \
         wait for memory before they read more requests. If unset, at most 1/8 of ottla.memory.max.bytes.";
    OTTLA_CLIENT_TRACKING_MAX_BYTES: Long = "ottla.client.tracking.max.bytes",
        Some("16777216"), AtLeast(0), ReadOnly, Supported,
        "Memory for what `ottla client list` shows. At the limit, the broker forgets clients that have left. 0 turns \
         the tracking off. If unset, at most 1/128 of ottla.memory.max.bytes.";
    OTTLA_EVENT_HISTORY_MAX_BYTES: Long = "ottla.event.history.max.bytes",
        Some("8388608"), AtLeast(0), ReadOnly, Supported,
        "Memory for what `ottla cluster events` shows. Its file takes up to twice as much. 0 turns the history off. \
         If unset, at most 1/128 of ottla.memory.max.bytes.";
    OTTLA_STATE_MEMORY_MAX_BYTES: Long = "ottla.state.memory.max.bytes",
        None, AtLeast(1_048_576), ClusterWide(ThisCluster, Nothing), Supported,
        "Size of the memory pool for the state that clients create, such as partitions, producers, groups and \
         transactional ids. If unset, half of ottla.memory.max.bytes.";
    OTTLA_SEGMENT_MEMORY_MAX_BYTES: Long = "ottla.segment.memory.max.bytes",
        None, AtLeast(1_048_576), ReadOnly, Supported,
        "Limits the part of the memory pool that segments may use, at 3 KiB each. Near the limit, the logs with many \
         segments write larger ones. If unset, segments may use the whole pool.";
}
