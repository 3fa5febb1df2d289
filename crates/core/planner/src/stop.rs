//! Decides whether a broker can stop without an interruption.
//!
//! The promise: once [`Stop::is_safe`], stopping the broker fails no partition that was writable.

use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_extension::balancer::BalancerStatus;

use crate::partition::PartitionState;

/// The smallest quorum that has a majority without one of its voters.
const MIN_VOTERS: usize = 3;

/// What stopping one broker would do to its partitions and to the quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stop<'a> {
    broker: i32,
    cluster: &'a BalancerStatus,
    /// The number of partitions that the broker leads, although another replica could take over.
    pub leaders: usize,
    /// The number of its replicas that are out of sync.
    pub replicas_behind: usize,
    /// The partitions that have too few other replicas, however long one waits.
    pub unreplicated: Vec<&'a PartitionState>,
    /// The partitions whose other replicas have to recover first.
    pub waiting: Vec<&'a PartitionState>,
    /// The brokers that those partitions cannot count on, although they are in the ISR.
    pub doubtful: OrdSet<i32>,
    /// What the stop does to the quorum.
    pub quorum: QuorumAfterStop,
}

/// What the stop of a node does to the quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum QuorumAfterStop {
    /// The node is no voter, or the others are a working majority.
    Majority,
    /// The others are a majority only after these voters have recovered.
    Waiting(Vec<i32>),
    /// The quorum has only this many voters, and needs them all.
    TooSmall(usize),
}

impl<'a> Stop<'a> {
    /// Begins a check with the controller's status. The caller adds the partitions and the quorum, which it must read
    /// afterwards.
    #[must_use]
    pub const fn new(broker: i32, cluster: &'a BalancerStatus) -> Self {
        Self {
            broker,
            cluster,
            leaders: 0,
            replicas_behind: 0,
            unreplicated: Vec::new(),
            waiting: Vec::new(),
            doubtful: OrdSet::new(),
            quorum: QuorumAfterStop::Majority,
        }
    }

    /// Checks a partition, given its topic's `min.insync.replicas`. Ignores one that has no replica on the broker.
    pub fn add_partition(&mut self, partition: &'a PartitionState, min_insync_replicas: usize) {
        if !partition.replicas.contains(&self.broker) {
            return;
        }

        let is_in_sync = partition.isr.contains(&self.broker);
        let others = partition.isr.iter().copied().filter(|other| *other != self.broker);
        let (dependable, doubtful): (Vec<i32>, Vec<i32>) = others.partition(|other| self.can_count_on(*other));

        if !is_in_sync {
            self.replicas_behind += 1;
        }
        if partition.leader == Some(self.broker) && self.has_successor(partition) {
            self.leaders += 1;
        }

        // A move can end at any time, so the partition must also do without the broker afterwards.
        let target = partition.target_replicas();
        if target.contains(&self.broker) && target.len() <= min_insync_replicas {
            self.unreplicated.push(partition);
        } else if is_in_sync && dependable.len() < min_insync_replicas {
            self.waiting.push(partition);
            self.doubtful.extend(doubtful);
        }
    }

    /// Checks the quorum, given all its voters, and those that are down, behind or have a hung disk.
    pub fn add_quorum(&mut self, voters: &[i32], failing: &[i32]) {
        if !voters.contains(&self.broker) {
            return;
        }

        // A voter needs no space in the other log directories, and a slow broker may be a good voter.
        let is_doubtful = |voter: &i32| failing.contains(voter) || self.cluster.unconfirmed.contains(voter);
        let others = voters.iter().copied().filter(|voter| *voter != self.broker);
        let (doubtful, dependable): (Vec<i32>, Vec<i32>) = others.partition(is_doubtful);

        if voters.len() < MIN_VOTERS {
            self.quorum = QuorumAfterStop::TooSmall(voters.len());
        } else if dependable.len() * 2 <= voters.len() {
            self.quorum = QuorumAfterStop::Waiting(doubtful);
        }
    }

    /// Returns whether waiting would change nothing: the broker has handed over what it can, and no other node has to
    /// recover.
    #[must_use]
    pub const fn is_ready(&self) -> bool {
        self.leaders == 0 && self.waiting.is_empty() && !matches!(self.quorum, QuorumAfterStop::Waiting(_))
    }

    /// Returns whether the broker can stop now without an interruption.
    #[must_use]
    pub fn is_safe(&self) -> bool {
        self.is_ready() && self.unreplicated.is_empty() && self.quorum == QuorumAfterStop::Majority
    }

    fn can_count_on(&self, other: i32) -> bool {
        self.cluster.broker(other).is_dependable() && !self.cluster.unconfirmed.contains(&other)
    }

    /// Returns whether an election would prefer another in-sync replica, once the broker is in maintenance.
    fn has_successor(&self, partition: &PartitionState) -> bool {
        let mut own = self.cluster.broker(self.broker);
        own.is_in_maintenance = true;

        let mut others = partition.isr.iter().filter(|other| **other != self.broker);
        others.any(|other| self.cluster.broker(*other).leader_rank() < own.leader_rank())
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use ottla_extension::status::BrokerCondition;

    use super::*;

    /// Returns a partition that broker 2 leads, and whose replicas are all in sync.
    fn partition(replicas: &[i32]) -> PartitionState {
        PartitionState { leader: Some(2), replicas: replicas.to_vec(), isr: replicas.to_vec(), ..Default::default() }
    }

    fn stop_of_first<'a>(partition: &'a PartitionState, cluster: &'a BalancerStatus) -> Stop<'a> {
        let mut stop = Stop::new(1, cluster);
        stop.add_partition(partition, 2);
        stop
    }

    #[test]
    fn a_replica_in_the_isr_counts_only_if_its_broker_is_up_and_has_reported_back() {
        let mut doubts = vec![BalancerStatus { unconfirmed: vec![3], ..Default::default() }];
        for condition in [BrokerCondition::Suspect, BrokerCondition::Full, BrokerCondition::Stalled] {
            doubts.push(BalancerStatus { conditions: vec![(3, condition)], ..Default::default() });
        }

        assert!(stop_of_first(&partition(&[1, 2, 3]), &BalancerStatus::default()).is_safe());
        for cluster in &doubts {
            let needs_third = partition(&[1, 2, 3]);
            let stop = stop_of_first(&needs_third, cluster);
            assert!(!stop.is_ready() && stop.doubtful.contains(&3), "{cluster:?}");
            assert!(stop_of_first(&partition(&[1, 2, 3, 4]), cluster).is_safe(), "{cluster:?}");
        }
    }

    #[test]
    fn a_partition_must_do_without_the_broker_before_and_after_its_move() {
        let cluster = BalancerStatus::default();
        let shrinking = PartitionState { removing: vec![3], ..partition(&[1, 2, 3]) };
        assert_eq!(stop_of_first(&shrinking, &cluster).unreplicated.len(), 1);

        let leaving = PartitionState { isr: vec![1, 2], adding: vec![3], removing: vec![1], ..partition(&[2, 3, 1]) };
        assert!(!stop_of_first(&leaving, &cluster).is_ready());
    }

    #[test]
    fn a_leader_waits_for_a_handover_only_if_an_election_would_make_one() {
        let led = PartitionState { leader: Some(1), ..partition(&[1, 2]) };
        let stalled = BalancerStatus { conditions: vec![(2, BrokerCondition::Stalled)], ..Default::default() };
        assert_eq!(stop_of_first(&led, &BalancerStatus::default()).leaders, 1);
        assert_eq!(stop_of_first(&led, &stalled).leaders, 0);
    }

    #[test]
    fn a_voter_needs_a_working_majority_without_it() {
        let cluster = BalancerStatus { unconfirmed: vec![5], ..Default::default() };
        let after = |voters: &[i32], failing: &[i32]| {
            let mut stop = Stop::new(1, &cluster);
            stop.add_quorum(voters, failing);
            stop.quorum
        };

        assert_eq!(after(&[1, 2, 3], &[]), QuorumAfterStop::Majority);
        assert_eq!(after(&[2, 3, 4], &[3]), QuorumAfterStop::Majority);
        assert_eq!(after(&[1, 2], &[]), QuorumAfterStop::TooSmall(2));
        assert_eq!(after(&[1, 2, 3], &[3]), QuorumAfterStop::Waiting(vec![3]));
        assert_eq!(after(&[1, 2, 3, 4, 5], &[4]), QuorumAfterStop::Waiting(vec![4, 5]));
    }
}
