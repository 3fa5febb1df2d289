//! The events for a change of a partition's leader, ISR or replicas.

use alloc::sync::Arc;

use ottla_protocol::ids::PartitionId;

use crate::metadata::MetadataEventKind;
use crate::metadata::image::Partition;

pub(super) fn partition_events(
    topic: &Arc<str>,
    partition: PartitionId,
    before: &Partition,
    after: &Partition,
    mut report: impl FnMut(MetadataEventKind),
) {
    if after.leader != before.leader {
        let topic = topic.clone();
        let epoch = after.leader_epoch;
        report(MetadataEventKind::LeaderChanged { topic, partition, from: before.leader, to: after.leader, epoch });
    }

    for &broker in before.isr.iter().chain(after.isr.iter()) {
        let has_joined = after.isr.contains(&broker);
        if has_joined != before.isr.contains(&broker) {
            let isr = after.isr.to_vec();
            report(MetadataEventKind::IsrChanged { topic: topic.clone(), partition, broker, has_joined, isr });
        }
    }

    if after.replicas != before.replicas || after.adding != before.adding || after.removing != before.removing {
        report(MetadataEventKind::ReplicasChanged {
            topic: topic.clone(),
            partition,
            from: before.replicas.to_vec(),
            to: after.replicas.to_vec(),
            is_running: !after.adding.is_empty() || !after.removing.is_empty(),
        });
    }
}
