//! Computes the rack information for the assignors.

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::NodeId;

use super::{Consumer, ConsumerGroup, Context, Protocol as _};
use crate::coordinators::group::assign::Racks;
use crate::metadata::image::{Partition, Topic};

impl ConsumerGroup {
    /// Returns whether a change to a member's rack requires a new assignment. It does if racks affect the assignment
    /// now, or if they affected it before the change. The second case shows up as a changed metadata hash, because the
    /// hash includes racks only while they affect the assignment.
    pub(super) fn is_rack_aware(&self, cx: &Context<'_>) -> bool {
        !self.racks(&self.subscribed(cx), cx).is_empty()
            || Consumer::metadata_hash(self, cx) != self.durable.epochs.metadata_hash
    }

    /// For each partition of `topics`, returns the relevant racks that host one of its replicas. A rack is relevant if
    /// it contains both a member and a broker. The result is empty if racks cannot affect the assignment: either no
    /// rack is relevant, or every partition has a replica in every relevant rack.
    ///
    /// Offline brokers are included, so that partitions do not move when a broker restarts.
    pub(super) fn racks(&self, topics: &[&Arc<Topic>], cx: &Context<'_>) -> Racks {
        if self.durable.protocol.racks.is_empty() {
            return Racks::new();
        }

        let mut names: OrdMap<&str, Arc<str>> = OrdMap::new();
        let mut of_brokers: OrdMap<NodeId, Arc<str>> = OrdMap::new();
        for (node, broker) in cx.brokers {
            if let Some(rack) = broker.rack.as_deref().filter(|rack| self.durable.protocol.racks.contains_key(*rack)) {
                of_brokers.insert(*node, names.entry(rack).or_insert_with(|| rack.into()).clone());
            }
        }

        let of = |partition: &Partition, rack: &Arc<str>| {
            partition.replicas.iter().any(|node| of_brokers.get(node).is_some_and(|other| Arc::ptr_eq(other, rack)))
        };
        let is_everywhere = |partition: &Partition| names.values().all(|rack| of(partition, rack));
        if topics.iter().all(|topic| topic.partitions.iter().all(is_everywhere)) {
            return Racks::new();
        }

        let racks = |partition: &Partition| names.values().filter(|rack| of(partition, rack)).cloned().collect();
        topics.iter().map(|topic| (topic.id, topic.partitions.iter().map(racks).collect::<Vec<_>>())).collect()
    }
}
