//! Counts of partitions by state. The image maintains them, so that monitoring does not have to visit every partition.

use super::Partition;

/// The number of partitions that need an operator's attention, by state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct PartitionCounts {
    /// Partitions without a leader.
    pub leaderless: usize,
    /// Partitions that are led by a replica other than the first.
    pub leader_not_preferred: usize,
    /// Partitions with a reassignment in progress.
    pub reassigning: usize,
}

impl PartitionCounts {
    pub(super) fn add(&mut self, partition: &Partition) {
        self.matching(partition).for_each(|count| *count += 1);
    }

    /// Subtracts `partition` from the counts. Its state must be the same as when it was counted.
    pub(super) fn remove(&mut self, partition: &Partition) {
        self.matching(partition).for_each(|count| *count -= 1);
    }

    fn matching(&mut self, partition: &Partition) -> impl Iterator<Item = &mut usize> {
        let is_not_preferred = partition.leader.is_some_and(|leader| partition.replicas.first() != Some(&leader));
        let counts = [
            (&mut self.leaderless, partition.leader.is_none()),
            (&mut self.leader_not_preferred, is_not_preferred),
            (&mut self.reassigning, !partition.adding.is_empty() || !partition.removing.is_empty()),
        ];
        counts.into_iter().filter_map(|(count, matches)| matches.then_some(count))
    }
}
