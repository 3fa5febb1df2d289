//! Tells each member which instance holds which partitions, so that it can route interactive queries.

use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::messages::streams_group_heartbeat_response::{Endpoint, EndpointToPartitions, TopicPartition};

use super::configure::partition_count;
use super::tasks::Role;
use super::topology::inputs;
use super::{Context, Member, StreamsGroup};
use crate::coordinators::group::modern::hash_bytes;

/// Partitions by topic name.
type Partitions<'a> = OrdMap<&'a str, OrdSet<i32>>;

/// Hashes a member's endpoint and tasks. Returns 0 for a member without an endpoint.
pub(super) fn fingerprint(member: &Member) -> u64 {
    let Some(endpoint) = &member.metadata.user_endpoint else { return 0 };

    let tasks = member.current.assigned.iter().flat_map(|(key, partitions)| {
        let partitions = partitions.keys().flat_map(|partition| partition.get().to_le_bytes());
        // The byte 255 serves as a separator, since it does not occur in UTF-8.
        [u8::MAX, key.role as u8].into_iter().chain(key.subtopology.bytes()).chain([u8::MAX]).chain(partitions)
    });
    let hash = hash_bytes(endpoint.host.bytes().chain(endpoint.port.to_le_bytes()).chain(tasks));

    // Mix the bits, because the sum of plain FNV hashes often stays the same when two members swap a task.
    (hash ^ (hash >> 32)).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29)
}

impl StreamsGroup {
    /// Returns a number that changes whenever [`partitions_by_endpoint`](Self::partitions_by_endpoint) does, or 0 if
    /// no member has an endpoint.
    ///
    /// Members only compare it for equality, so it is a hash of the durable state. A counter would restart on another
    /// coordinator, which could then mistake a member's outdated information for current.
    pub(super) fn endpoint_information_epoch(&self) -> i32 {
        let sum = self.durable.protocol.endpoints;
        let hash = hash_bytes(sum.to_le_bytes().into_iter().chain(self.durable.epochs.metadata_hash.to_le_bytes()));
        if sum == 0 { 0 } else { i32::try_from(hash >> 33).expect("31 bits remain").max(1) }
    }

    /// Returns the input partitions of the tasks at each endpoint. The threads of an instance share one entry, because
    /// clients before Kafka 4.4 keep only the last entry for an endpoint.
    pub(super) fn partitions_by_endpoint(&self, cx: &Context<'_>) -> Vec<EndpointToPartitions> {
        let mut endpoints = OrdMap::<_, [Partitions<'_>; 2]>::new();
        for member in self.durable.members.values() {
            let Some(endpoint) = &member.metadata.user_endpoint else { continue };
            let lists = endpoints.entry((&endpoint.host, endpoint.port)).or_default();
            for (key, tasks) in &member.current.assigned {
                let subtopology =
                    self.durable.protocol.topology.as_ref().and_then(|it| it.subtopology(&key.subtopology));
                for topic in subtopology.into_iter().flat_map(inputs) {
                    // A subtopology has as many tasks as its largest input has partitions.
                    let count = partition_count(cx.topics, topic).unwrap_or(0);
                    for partition in tasks.keys().map(|it| it.get()).take_while(|it| *it < count) {
                        lists[usize::from(key.role != Role::Active)].entry(topic).or_default().insert(partition);
                    }
                }
            }
        }

        let topic = |(topic, partitions): (&str, OrdSet<i32>)| TopicPartition {
            topic: topic.to_string(),
            partitions: partitions.into_iter().collect(),
            ..Default::default()
        };

        let entries = endpoints.into_iter().map(|((host, port), lists)| {
            let [active_partitions, standby_partitions] = lists.map(|list| list.into_iter().map(topic).collect());
            let user_endpoint = Endpoint { host: host.clone(), port, ..Default::default() };
            EndpointToPartitions { user_endpoint, active_partitions, standby_partitions, ..Default::default() }
        });
        entries.collect()
    }
}
