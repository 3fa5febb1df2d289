//! Estimates the memory that topics take on a node.

use ottla_protocol::ids::NodeId;
use ottla_storage_api::memory::SEGMENT_BYTES;

use crate::metadata::Image;

/// A topic in the metadata images and their indexes.
const TOPIC_BYTES: u64 = 2048;
/// A partition in the metadata images.
const PARTITION_BYTES: u64 = 1024;
/// A replica with its open log, but without its segments. It is largest just after a restart.
const REPLICA_BYTES: u64 = 8192;

/// What a node holds of some topics: the metadata of all their partitions, and its own replicas.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PartitionFootprint {
    pub(crate) topics: usize,
    pub(crate) partitions: usize,
    pub(crate) replicas: usize,
}

impl PartitionFootprint {
    /// Returns what `node` holds of all topics.
    pub(crate) fn of(node: NodeId, image: &Image) -> Self {
        let topics = &image.topics;
        Self { topics: topics.len(), partitions: topics.partition_count(), replicas: topics.replica_count_on(node) }
    }

    pub(crate) const fn bytes(self) -> u64 {
        self.topics as u64 * TOPIC_BYTES
            + self.partitions as u64 * PARTITION_BYTES
            + self.replicas as u64 * REPLICA_BYTES
    }

    /// Returns the memory that these partitions add when they are created, which includes their first segments.
    pub(crate) const fn initial_bytes(self) -> u64 {
        self.bytes() + self.replicas as u64 * SEGMENT_BYTES
    }
}
