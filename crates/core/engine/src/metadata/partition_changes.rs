//! Counts elections and ISR changes, for metrics.

use ottla_protocol::ids::NodeId;

use super::Partition;

/// The committed partition changes that a node has applied since it caught up with the metadata log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct PartitionChanges {
    /// Leaders elected anywhere in the cluster, not counting the first leader of a partition.
    pub elections: u64,
    /// The elections whose leader was in neither the ISR nor the ELR, and so may lack committed records.
    pub unclean_elections: u64,
    /// Changes that removed a replica from the ISR of a partition that this node leads.
    pub isr_shrinks: u64,
    /// Changes that added a follower to the ISR of a partition that this node leads.
    pub isr_expansions: u64,
}

impl PartitionChanges {
    /// Counts one partition change. `old_leader` and `old_isr` are the previous state, `after` is the new state, and
    /// `node` is this node.
    pub(crate) fn count(&mut self, node: NodeId, old_leader: Option<NodeId>, old_isr: &[NodeId], after: &Partition) {
        if after.leader.is_some() && after.leader != old_leader {
            self.elections += 1;
            self.unclean_elections += u64::from(after.leader_recovery_state != 0);
        }

        if after.leader == Some(node) {
            self.isr_shrinks += u64::from(old_isr.iter().any(|member| !after.isr.contains(member)));
            self.isr_expansions += u64::from(after.isr.iter().any(|it| *it != node && !old_isr.contains(it)));
        }
    }
}
