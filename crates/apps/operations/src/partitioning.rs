//! The partition that the default partitioner of each client library chooses for a key.

use std::num::NonZeroU32;

use ottla_client_core::{crc32, murmur2};
use serde::Serialize;

/// Where one family of clients sends a key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct KeyPartition {
    /// The hash function.
    pub algorithm: &'static str,
    /// The clients that use it by default.
    pub clients: &'static str,
    /// The non-negative hash that is divided by the number of partitions.
    pub hash: u32,
    /// The partition; `None` if these clients treat the key as absent.
    pub partition: Option<u32>,
}

/// Returns the partition of `key` for each family of clients, starting with Ottla's own.
#[must_use]
pub fn partitions_of(key: &[u8], partitions: NonZeroU32) -> [KeyPartition; 3] {
    let choice =
        |algorithm, clients, hash: u32| KeyPartition { algorithm, clients, hash, partition: Some(hash % partitions) };
    let mut librdkafka = choice("crc32", "librdkafka (kcat, confluent-kafka)", crc32(key));
    if key.is_empty() {
        librdkafka.partition = None;
    }

    [
        choice("murmur2", "Ottla, Java, franz-go, KafkaJS, kafka-python", (murmur2(key) & i32::MAX).cast_unsigned()),
        librdkafka,
        choice("fnv1a", "Sarama", fnv1a(key).cast_signed().unsigned_abs()),
    ]
}

fn fnv1a(key: &[u8]) -> u32 {
    key.iter().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn client_partitioners_can_map_one_key_to_different_partitions() {
        let three = NonZeroU32::new(3).unwrap();
        let choices = partitions_of(b"user-42", three).map(|it| (it.hash, it.partition));
        assert_eq!(choices, [(1_459_644_460, Some(1)), (2_097_592_435, Some(1)), (39_875_499, Some(0))]);
        assert_eq!(partitions_of(b"", three)[1].partition, None);
    }
}
