//! Rack-aware replica placement.
//!
//! A partition's replicas span as many racks as possible, and its leader is not an avoided broker. Within these
//! constraints, leaders and replicas are spread evenly over racks, and over the brokers of each rack. An avoided broker
//! gets a replica only if every other broker in its rack already has a replica of that partition.

use alloc::string::String;
use alloc::vec::Vec;
use core::cmp::Reverse;

use ottla_collections::OrdMap;
use ottla_protocol::ids::NodeId;

/// A broker that can host new replicas.
#[derive(Debug, Clone)]
pub(super) struct Candidate {
    pub(super) node: NodeId,
    pub(super) rack: Option<String>,
    /// Whether the broker is fenced, or has a worse status than another.
    pub(super) is_avoided: bool,
}

#[derive(Debug)]
struct Member {
    node: NodeId,
    is_avoided: bool,
    /// Leaders placed on this broker so far.
    leads: usize,
    /// Replicas placed on this broker so far.
    replicas: usize,
}

/// The brokers, grouped by rack. Brokers without a rack form one additional group.
#[derive(Debug)]
pub(super) struct Racks {
    racks: Vec<Vec<Member>>,
    /// A counter that starts at a random value and increases with each partition placed.
    rotation: usize,
}

impl Racks {
    /// Groups the brokers by rack. `random_below(n)` must return a random number in `0..n`. The randomness keeps the
    /// first partitions of all topics from landing on the same brokers.
    pub(super) fn new(candidates: Vec<Candidate>, mut random_below: impl FnMut(usize) -> usize) -> Self {
        let mut racks: OrdMap<Option<String>, Vec<Member>> = OrdMap::new();
        for Candidate { node, rack, is_avoided } in candidates {
            racks.entry(rack).or_default().push(Member { node, is_avoided, leads: 0, replicas: 0 });
        }

        let mut racks: Vec<_> = racks.into_values().collect();
        for rack in &mut racks {
            let start = random_below(rack.len());
            rack.rotate_left(start);
        }

        let rotation = random_below(racks.len().max(1));
        Self { racks, rotation }
    }

    /// Returns the number of brokers.
    pub(super) fn len(&self) -> usize {
        self.racks.iter().map(Vec::len).sum()
    }

    /// Returns whether any broker can lead a new partition.
    pub(super) fn has_leader(&self) -> bool {
        self.racks.iter().flatten().any(|member| !member.is_avoided)
    }

    /// Returns the replicas for the next partition, leader first. Requires at least `replicas` brokers, one of which
    /// can lead.
    pub(super) fn place(&mut self, replicas: usize) -> Vec<NodeId> {
        assert!(0 < replicas && replicas <= self.len() && self.has_leader(), "{replicas} replicas on {self:?}");

        let first = self.rotation % self.racks.len();
        let mut rack = first;
        let leader = loop {
            if let Some(leader) = self.take_leader(rack) {
                break leader;
            }
            rack = (rack + 1) % self.racks.len();
        };

        let mut placed = Vec::from([leader]);

        // The leader's rack already has a replica, so skip it once.
        let mut skip_once = Some(rack);
        rack = first;

        while placed.len() < replicas {
            if skip_once == Some(rack) {
                skip_once = None;
            } else {
                placed.extend(self.take_follower(rack, &placed));
            }

            rack = (rack + 1) % self.racks.len();
        }

        self.rotation += 1;
        placed
    }

    fn take_leader(&mut self, rack: usize) -> Option<NodeId> {
        let has_racks = self.racks.len() > 1;
        let able = self.racks[rack].iter_mut().filter(|member| !member.is_avoided);
        let leader = able.min_by_key(|member| (member.leads, has_racks.then_some(member.replicas)))?;
        leader.leads += 1;
        leader.replicas += 1;
        Some(leader.node)
    }

    /// Picks the rack's least loaded broker. The tie-break order rotates with each partition, and by one extra position
    /// after each pass over the brokers. This gives the partitions of one leader different followers. If that leader
    /// fails, its leaderships then move to several brokers.
    ///
    /// With several racks, a tie first goes to a broker that has had its turn as leader. Otherwise the next leader
    /// could get two replicas more than its neighbour.
    fn take_follower(&mut self, rack: usize, placed: &[NodeId]) -> Option<NodeId> {
        let shift = self.rotation + 1 + self.rotation / self.len();
        let has_racks = self.racks.len() > 1;
        let members = &mut self.racks[rack];
        let count = members.len();
        let free = members.iter_mut().enumerate().filter(|(_, member)| !placed.contains(&member.node));

        let order = |index: usize| (index + count - shift % count) % count;
        let (_, follower) = free.min_by_key(|(index, member)| {
            (member.is_avoided, member.replicas, has_racks.then_some(Reverse(member.leads)), order(*index))
        })?;
        follower.replicas += 1;
        Some(follower.node)
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use ottla_collections::OrdSet;
    use proptest::prelude::*;

    use super::*;

    /// Builds the brokers from one `(unfenced, fenced)` count per rack.
    fn candidates(racks: &[(usize, usize)]) -> Vec<Candidate> {
        let mut candidates = Vec::new();
        for (index, (unfenced, fenced)) in racks.iter().enumerate() {
            for member in 0..unfenced + fenced {
                candidates.push(Candidate {
                    node: NodeId::new(i32::try_from(index * 100 + member).unwrap()),
                    rack: Some(format!("{index}")),
                    is_avoided: member >= *unfenced,
                });
            }
        }
        candidates
    }

    fn rack_of(node: NodeId) -> usize {
        usize::try_from(node.get() / 100).unwrap()
    }

    /// Counts the occurrences of each broker.
    fn counts<'a>(nodes: impl Iterator<Item = &'a NodeId>) -> OrdMap<NodeId, usize> {
        let mut counts = OrdMap::new();
        nodes.for_each(|node| *counts.entry(*node).or_default() += 1);
        counts
    }

    #[test]
    fn partitions_of_one_leader_have_different_followers() {
        let mut racks = Racks::new(candidates(&[(4, 0)]), |_| 0);
        let mut followers: OrdMap<NodeId, OrdSet<NodeId>> = OrdMap::new();
        for replicas in (0..12).map(|_| racks.place(2)) {
            followers.entry(replicas[0]).or_default().insert(replicas[1]);
        }
        assert_eq!(followers.len(), 4);
        assert!(followers.values().all(|others| others.len() > 1), "{followers:?}");
    }

    proptest! {
        #[test]
        fn brokers_in_equal_racks_get_equal_numbers_of_replicas(
            (rack_count, size, replicas) in (2..5usize, 2..5usize, 1..4usize),
            (rounds, seed) in (1..7usize, any::<usize>()),
        ) {
            let mut racks = Racks::new(candidates(&[(size, 0)].repeat(rack_count)), |bound| seed % bound);
            let placed: Vec<_> = (0..rounds * racks.len()).flat_map(|_| racks.place(replicas)).collect();
            let counts = counts(placed.iter());
            prop_assert!(counts.values().all(|count| *count == rounds * replicas), "{counts:?}");
        }

        #[test]
        fn replicas_are_spread_over_racks_and_leaders_over_brokers(
            shape in proptest::collection::vec((0..4usize, 0..3usize), 1..5),
            requested in 1..8usize,
            seed in any::<usize>(),
        ) {
            let candidates = candidates(&shape);
            let fenced: OrdSet<_> = candidates.iter().filter(|it| it.is_avoided).map(|it| it.node).collect();
            let mut racks = Racks::new(candidates, |bound| seed % bound);
            prop_assume!(racks.has_leader());
            let count = requested.min(racks.len());
            let placed: Vec<_> = (0..60).map(|_| racks.place(count)).collect();
            for replicas in &placed {
                prop_assert!(!fenced.contains(&replicas[0]), "the leader is unfenced");
                prop_assert_eq!(replicas.iter().collect::<OrdSet<_>>().len(), count, "replicas are distinct");
                // Replica counts per rack differ by at most one, unless the smaller rack has no broker left.
                let in_rack = |rack: usize| replicas.iter().filter(|node| rack_of(**node) == rack).count();
                let sizes = shape.iter().map(|(unfenced, fenced)| unfenced + fenced).enumerate();
                let most = (0..shape.len()).map(in_rack).max().unwrap();
                for (rack, size) in sizes {
                    prop_assert!(in_rack(rack) + 1 >= most.min(size), "{replicas:?}");
                }
            }
            let leads = counts(placed.iter().map(|replicas| &replicas[0]));
            let is_even = shape.iter().all(|(unfenced, _)| *unfenced == shape[0].0);
            if is_even {
                let least = leads.values().min().unwrap();
                let most = leads.values().max().unwrap();
                prop_assert!(most - least <= 1, "{leads:?}");
            }
        }
    }
}
