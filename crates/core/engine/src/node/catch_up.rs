//! Detects when a broker's replicas have rejoined their ISRs after a restart.

use alloc::sync::Arc;

use ottla_protocol::ids::NodeId;

use crate::metadata::{Image, Partition};

/// The maximum number of partitions that one call to [`CatchUp::advance`] visits. This bounds how long the caller holds
/// the core lock.
const MAX_VISITS: usize = 1024;

/// The result of [`CatchUp::advance`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CatchUpStatus {
    /// Every replica has been seen in its ISR.
    Complete,
    /// A replica is outside its ISR.
    Behind,
    /// The call reached its visit limit without finding a replica outside its ISR. Call again.
    Unfinished,
}

/// A single pass over all partitions, which pauses at each of the broker's replicas until that replica is in the ISR.
///
/// The pass never revisits a partition that it has moved past, so its total cost is one visit per partition plus one
/// per call. Once the pass is complete, it stays complete even if an ISR shrinks.
#[derive(Debug)]
pub struct CatchUp {
    node: NodeId,
    /// The topic name and partition index at which to resume, or `None` once the pass is complete.
    next: Option<(Arc<str>, usize)>,
}

impl CatchUp {
    /// Starts a pass for the replicas of `node`.
    #[must_use]
    pub fn new(node: NodeId) -> Self {
        Self { node, next: Some(("".into(), 0)) }
    }

    /// Starts the pass again.
    pub fn reset(&mut self) {
        *self = Self::new(self.node);
    }

    /// Continues the pass. Call this only while the broker is serving: before that, the image may still show the ISRs
    /// of the broker's previous incarnation.
    pub fn advance(&mut self, image: &Image) -> CatchUpStatus {
        let Some((first_topic, first_index)) = self.next.take() else { return CatchUpStatus::Complete };
        let partitions = image.topics.iter_from(&first_topic).flat_map(|topic| {
            let skipped = if topic.name == first_topic { first_index } else { 0 };
            topic.partitions.iter().enumerate().skip(skipped).map(move |(index, partition)| (topic, index, partition))
        });
        for (visits, (topic, index, partition)) in partitions.enumerate() {
            let is_behind = self.is_behind(partition);
            if is_behind || visits == MAX_VISITS {
                self.next = Some((topic.name.clone(), index));
                return if is_behind { CatchUpStatus::Behind } else { CatchUpStatus::Unfinished };
            }
        }

        CatchUpStatus::Complete
    }

    /// Returns whether the pass must wait for this broker's replica to join the ISR. Leaderless partitions are skipped,
    /// because a replica cannot catch up without a leader. Replicas that a reassignment is adding are also skipped,
    /// because they do not count toward the replication factor yet.
    fn is_behind(&self, partition: &Partition) -> bool {
        partition.replicas.contains(&self.node)
            && !partition.isr.contains(&self.node)
            && partition.leader.is_some()
            && !partition.adding.contains(&self.node)
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::CatchUpStatus::{Behind, Complete, Unfinished};
    use super::*;
    use crate::controller::tests::cluster::Cluster;

    /// Fences and unfences a broker, which leaves it outside every ISR that has another member.
    fn bounce(cluster: &mut Cluster, id: i32) {
        cluster.heartbeat(id, |request| request.want_fence = true);
        assert!(!cluster.send_heartbeat(id).is_fenced);
    }

    fn advance(catch_up: &mut CatchUp, cluster: &Cluster) -> CatchUpStatus {
        catch_up.advance(cluster.node.node.image())
    }

    #[test]
    fn waits_for_its_own_replicas_only() {
        let mut cluster = Cluster::new(&[2, 3]);
        cluster.create("orders", &[&[3, 1], &[3, 2]]);
        bounce(&mut cluster, 2);
        let statuses = [1, 2, 3].map(|id| advance(&mut CatchUp::new(NodeId::new(id)), &cluster));
        assert_eq!(statuses, [Complete, Behind, Complete]);
    }

    #[test]
    fn a_later_isr_shrink_matters_only_after_a_reset() {
        let mut cluster = Cluster::new(&[2, 3]);
        cluster.create("orders", &[&[3, 2]]);
        let mut catch_up = CatchUp::new(NodeId::new(2));
        assert_eq!(advance(&mut catch_up, &cluster), Complete);
        bounce(&mut cluster, 2);
        assert_eq!(advance(&mut catch_up, &cluster), Complete);
        catch_up.reset();
        assert_eq!(advance(&mut catch_up, &cluster), Behind);
    }

    #[test]
    fn stops_waiting_when_the_partition_has_no_leader() {
        let mut cluster = Cluster::with(&[2, 3], &[("min.insync.replicas", "1")]);
        cluster.create("orders", &[&[3, 2]]);
        bounce(&mut cluster, 2);
        let mut catch_up = CatchUp::new(NodeId::new(2));
        assert_eq!([(); 2].map(|()| advance(&mut catch_up, &cluster)), [Behind, Behind]);
        cluster.heartbeat(3, |request| request.want_fence = true);
        assert_eq!(cluster.partition("orders", 0).leader, None);
        assert_eq!(advance(&mut catch_up, &cluster), Complete);
    }

    #[test]
    fn does_not_wait_for_a_reassignment() {
        let mut cluster = Cluster::new(&[2, 3]);
        cluster.create("orders", &[&[1, 3]]);
        assert_eq!(cluster.reassign("orders", Some(vec![1, 3, 2])), 0);
        assert_eq!(advance(&mut CatchUp::new(NodeId::new(2)), &cluster), Complete);
    }

    #[test]
    fn resumes_inside_a_topic_and_starts_the_next_topic_at_its_first_partition() {
        let mut cluster = Cluster::new(&[2, 3]);
        cluster.create("large", &vec![&[3][..]; MAX_VISITS + 1]);
        cluster.create("orders", &[&[3, 2]]);
        bounce(&mut cluster, 2);
        let mut catch_up = CatchUp::new(NodeId::new(2));
        assert_eq!([(); 3].map(|()| advance(&mut catch_up, &cluster)), [Unfinished, Behind, Behind]);
    }
}
