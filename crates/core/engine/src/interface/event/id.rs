//! The ids of the entities that events are about.

use alloc::format;
use alloc::string::String;

use ottla_protocol::ids::{NodeId, PartitionId, PartitionName, Uuid};

pub(super) fn cluster() -> String {
    "cluster".into()
}

pub(super) fn controller(node: &NodeId) -> String {
    format!("ctrl:{node}")
}

pub(super) fn broker(node: &NodeId) -> String {
    format!("broker:{node}")
}

pub(super) fn log_dir(directory_id: &Uuid) -> String {
    format!("logdir:{directory_id}")
}

pub(super) fn topic(topic: &str) -> String {
    format!("topic:{topic}")
}

pub(super) fn partition(topic: &str, partition: &PartitionId) -> String {
    format!("part:{topic}/{partition}")
}

pub(super) fn part(part: &PartitionName) -> String {
    format!("part:{part}")
}

pub(super) fn replica(part: &PartitionName, node: &NodeId) -> String {
    format!("rep:{part}@{node}")
}

pub(super) fn group(group: &str) -> String {
    format!("group:{group}")
}
