//! Chooses a record's partition.

pub use ottla_protocol::hash::murmur2;
use ottla_protocol::ids::PartitionId;

use crate::metadata::Topic;
use crate::random::Random;

/// The partitioning strategy for records without an explicit partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Partitioner {
    /// Hashes the key with [`murmur2`], like the Java client. Records without a key use sticky partitioning.
    Murmur2,
    /// Hashes the key with [`crc32`], like librdkafka. Records with a null or empty key use sticky partitioning.
    Crc32,
    /// Cycles through the partitions, ignoring the key.
    RoundRobin,
}

/// How a record's partition was chosen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PartitionedBy {
    /// The partition is `masked` modulo the partition count.
    Murmur2 {
        /// The key's hash.
        hash: i32,
        /// The hash without its sign bit.
        masked: u32,
    },
    /// The partition is `hash` modulo the partition count.
    Crc32 {
        /// The key's hash.
        hash: u32,
    },
    /// Records without a key go to one partition until its batch is full or sent (KIP-480).
    Sticky,
    /// The partition was next in round-robin order.
    RoundRobin,
    /// The record specified the partition.
    Explicit,
}

impl Partitioner {
    /// Chooses a partition of `topic`, which must have at least one. `last` holds the previous sticky or round-robin
    /// choice, and `has_room` is whether the record fits into that partition's open batch.
    pub(super) fn choose(
        self,
        key: Option<&[u8]>,
        topic: &Topic,
        last: &mut Option<PartitionId>,
        has_room: bool,
        random: &mut Random,
    ) -> (PartitionId, PartitionedBy) {
        let modulo = |hash: u32| PartitionId::new((hash % topic.partition_count()).cast_signed());
        match (self, key) {
            (Self::Murmur2, Some(key)) => {
                let hash = murmur2(key);
                let masked = (hash & i32::MAX).cast_unsigned();
                (modulo(masked), PartitionedBy::Murmur2 { hash, masked })
            }
            (Self::Crc32, Some(key)) if !key.is_empty() => {
                let hash = crc32(key);
                (modulo(hash), PartitionedBy::Crc32 { hash })
            }
            (Self::RoundRobin, _) => {
                let available = topic.available_partitions();
                let next = available.get(available.partition_point(|it| Some(*it) <= *last)).or(available.first());
                (*last.insert(next.copied().unwrap_or_default()), PartitionedBy::RoundRobin)
            }
            (Self::Murmur2 | Self::Crc32, _) => {
                if !has_room {
                    *last = pick_other(topic.available_partitions(), *last, random).or(*last);
                }
                (last.unwrap_or_default(), PartitionedBy::Sticky)
            }
        }
    }
}

/// Picks one of the sorted `partitions` other than `last`.
fn pick_other(partitions: &[PartitionId], last: Option<PartitionId>, random: &mut Random) -> Option<PartitionId> {
    let skipped = last.and_then(|last| partitions.binary_search(&last).ok());
    let index = random.index(partitions.len() - usize::from(skipped.is_some()))?;
    partitions.get(index + usize::from(skipped.is_some_and(|skipped| index >= skipped))).copied()
}

/// Computes the IEEE 802.3 CRC-32. This differs from the CRC-32C used in record batches.
#[must_use]
pub fn crc32(key: &[u8]) -> u32 {
    crc32fast::hash(key)
}
