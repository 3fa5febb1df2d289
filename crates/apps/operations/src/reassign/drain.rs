//! Plans to move every replica off some brokers.

use super::draft::Draft;
use super::plan::{Layout, Plan, PlanError};

impl Layout {
    /// Plans to move every replica off `drained`, whether those brokers are live or not. No other replica moves.
    ///
    /// Each replica goes to the rack with the fewest replicas of its partition and, within that rack, to the broker
    /// with the fewest replicas. If a partition loses its preferred leader, the new preferred leader is the replica
    /// whose broker leads the fewest partitions.
    ///
    /// # Errors
    /// Fails if a broker is unknown, or if too few brokers are left for a partition's replication factor.
    pub fn plan_drain(&self, drained: &[i32]) -> Result<Plan, PlanError> {
        let mut draft = Draft::new(self);
        if let Some(broker) = drained.iter().find(|it| !self.brokers.contains_key(it) && draft.replica_count(**it) == 0)
        {
            return Err(PlanError::UnknownBroker(*broker));
        }
        let remaining: Vec<_> = self.brokers.keys().copied().filter(|it| !drained.contains(it)).collect();
        let targets: Vec<_> = remaining.iter().copied().filter(|it| !self.cordoned.contains(it)).collect();
        for (partition, placement) in self.partitions.iter().enumerate() {
            for source in placement.replicas.iter().copied().filter(|it| drained.contains(it)) {
                let target = draft.best_target(partition, source, &targets).ok_or_else(|| {
                    let brokers = draft.replicas(partition).iter().filter(|it| !drained.contains(it)).count();
                    let partition = placement.partition.clone();
                    let replication_factor = placement.replicas.len();
                    PlanError::TooFewBrokers { partition, replication_factor, brokers }
                })?;
                draft.replace(partition, source, target);
            }
            if placement.replicas.first().is_some_and(|leader| drained.contains(leader)) {
                let live = draft.replicas(partition).iter().enumerate().filter(|(_, it)| remaining.contains(it));
                // Subtract 1 for the first replica, whose leader count already includes this partition.
                let least = live.min_by_key(|(index, it)| draft.leader_count(**it) - usize::from(*index == 0));
                if let Some((_, &leader)) = least {
                    draft.prefer(partition, leader);
                }
            }
        }
        Ok(draft.into_plan())
    }
}
