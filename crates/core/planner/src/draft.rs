//! An assignment that the goals change step by step, with the totals that guide their choices.
//!
//! Brokers are identified by their index in [`Draft::brokers`], and partitions by theirs in the layout.

use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet, Order as _};

use crate::layout::{self, Layout, Mobility, Placement};
use crate::outcome::{Move, Obstacle, Reason};

/// A replica below this size is always [small](Class::Small).
pub(crate) const MIN_LARGE_BYTES: u64 = 1 << 20;
/// How far below the limit the moves leave a disk, in percentage points, so that it does not cross the limit again
/// right away.
const DISK_MARGIN_PERCENT: u64 = 5;

/// The replicas of each class are spread separately. Otherwise a few large partitions would hide many small ones, such
/// as those of the coordinators.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Class {
    /// At least a tenth of the mean size. Each counts with its size.
    Large = 0,
    /// Each counts as one.
    Small = 1,
}

/// How full a move may leave its target.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Urgency {
    /// Below the limit.
    Optional,
    /// Not nearly full.
    Required,
}

#[derive(Debug, Default)]
pub(crate) struct Broker {
    pub(crate) id: i32,
    pub(crate) rack: usize,
    /// Whether it is neither down nor stalled.
    pub(crate) is_up: bool,
    pub(crate) accepts_replicas: bool,
    /// Whether the broker may get a replica that a partition cannot do without, even if it accepts no others.
    pub(crate) accepts_required_replicas: bool,
    /// The sum of the weights of its replicas, by class.
    pub(crate) load: [u64; 2],
    /// The size of its replicas of both classes.
    pub(crate) size_bytes: u64,
    pub(crate) bytes_per_second: u64,
    /// The number of partitions that have it as their preferred leader.
    pub(crate) leaders: usize,
    /// The partitions that it has a replica of, by class. They are in a scrambled order, in which any range is a sample
    /// of the topics.
    pub(crate) hosted: [OrdSet<(u64, usize)>; 2],
    /// The space of its fullest open disk, by [`Urgency`]. A new replica may land on any of them.
    capacity_bytes: [u64; 2],
    /// The space that its new replicas need.
    incoming_bytes: u64,
    /// The number of disks that share `incoming_bytes`.
    disks: u64,
}

/// How good a broker is for a new replica. The lowest value is best, and the fields are compared in their order.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct TargetRank {
    is_last_resort: bool,
    /// The partition's other replicas in the broker's rack.
    rack_replicas: usize,
    exceeds_disk_limit: bool,
    load: u64,
    bytes_per_second: u64,
    topic_replicas: isize,
}

/// The assignment that is being planned.
///
/// Invariants: a partition has at most one replica per broker, and never fewer replicas than in the layout. The totals
/// of each [`Broker`] match `replicas`.
#[derive(Debug)]
pub(crate) struct Draft<'a> {
    pub(crate) layout: &'a Layout,
    /// Sorted by id. Includes the brokers that have replicas without being registered.
    pub(crate) brokers: Vec<Broker>,
    pub(crate) max_disk_percent: u64,
    replicas: Vec<Vec<usize>>,
    reasons: Vec<Option<Reason>>,
    /// For each partition, the index of the first partition of its topic.
    topics: Vec<usize>,
    /// The number of replicas per broker and topic.
    topic_replicas: Vec<OrdMap<usize, isize>>,
    min_large_bytes: u64,
}

impl<'a> Draft<'a> {
    pub(crate) fn new(layout: &'a Layout, max_disk_percent: Option<u8>) -> Self {
        let brokers = brokers_of(layout, max_disk_percent);
        let total_bytes = layout.partitions.iter().map(Placement::known_bytes).fold(0, u64::saturating_add);
        let mean_bytes = total_bytes.checked_div(layout.partitions.len() as u64).unwrap_or(0);
        let mut draft = Self {
            layout,
            topic_replicas: brokers.iter().map(|_| OrdMap::new()).collect(),
            brokers,
            max_disk_percent: max_disk_percent.map_or(100, u64::from),
            replicas: Vec::new(),
            reasons: layout.partitions.iter().map(|_| None).collect(),
            topics: Vec::new(),
            min_large_bytes: MIN_LARGE_BYTES.max(mean_bytes / 10),
        };

        for (partition, placement) in layout.partitions.iter().enumerate() {
            let starts_topic = partition == 0 || layout.partitions[partition - 1].topic != placement.topic;
            draft.topics.push(if starts_topic { partition } else { draft.topics[partition - 1] });

            let replicas: Vec<usize> = placement.replicas.iter().filter_map(|id| draft.index_of(*id)).collect();
            for broker in &replicas {
                draft.add(partition, *broker);
            }

            if let Some(leader) = replicas.first() {
                draft.brokers[*leader].leaders += 1;
            }
            draft.replicas.push(replicas);
        }

        draft
    }

    pub(crate) fn into_moves(self) -> Vec<Move> {
        let mut moves = Vec::new();
        for (partition, reason) in self.reasons.iter().enumerate() {
            let Some(reason) = *reason else { continue };
            let to: Vec<i32> = self.replicas[partition].iter().map(|it| self.brokers[*it].id).collect();
            if to != self.placement(partition).replicas {
                moves.push(Move { partition, to, reason });
            }
        }

        moves.order_by_key(|it| it.reason);
        moves
    }

    pub(crate) fn index_of(&self, id: i32) -> Option<usize> {
        self.brokers.binary_search_by_key(&id, |it| it.id).ok()
    }

    pub(crate) fn placement(&self, partition: usize) -> &'a Placement {
        &self.layout.partitions[partition]
    }

    pub(crate) fn replicas(&self, partition: usize) -> &[usize] {
        &self.replicas[partition]
    }

    pub(crate) fn hosted(&self, broker: usize) -> impl Iterator<Item = usize> {
        self.brokers[broker].hosted.iter().flatten().map(|(_, partition)| *partition)
    }

    /// Returns whether an optional goal may move the partition. One that lacks a replica is not put at further risk.
    pub(crate) fn may_move_optionally(&self, partition: usize) -> bool {
        let placement = self.placement(partition);
        placement.mobility == Mobility::Free
            && !placement.has_offline_replica
            && self.replicas(partition).iter().all(|it| self.brokers[*it].is_up)
    }

    /// Returns whether the broker has the replica before the plan.
    pub(crate) fn is_original(&self, partition: usize, broker: usize) -> bool {
        self.placement(partition).replicas.contains(&self.brokers[broker].id)
    }

    pub(crate) fn class_and_weight(&self, partition: usize) -> (Class, u64) {
        let size_bytes = self.placement(partition).known_bytes();
        if size_bytes >= self.min_large_bytes { (Class::Large, size_bytes) } else { (Class::Small, 1) }
    }

    /// Returns how many replicas of the partition's topic the broker has.
    pub(crate) fn topic_count(&self, partition: usize, broker: usize) -> isize {
        self.topic_replicas[broker].get(&self.topics[partition]).copied().unwrap_or(0)
    }

    /// Returns how many of the partition's replicas, other than the one on `ignored`, are in the rack of `broker`.
    pub(crate) fn rack_count(&self, partition: usize, broker: usize, ignored: impl Into<Option<usize>>) -> usize {
        let rack = self.brokers[broker].rack;
        let ignored = ignored.into();
        self.replicas(partition).iter().filter(|it| Some(**it) != ignored && self.brokers[**it].rack == rack).count()
    }

    /// Returns whether moving the replica from `source` to `target` spreads the partition over the racks no worse.
    pub(crate) fn keeps_racks(&self, partition: usize, source: usize, target: usize) -> bool {
        self.rack_count(partition, target, source) <= self.rack_count(partition, source, source)
    }

    /// Returns whether the broker could have a replica that the partition needs, if it has the space.
    fn can_take_required_replica(&self, partition: usize, broker: usize) -> bool {
        self.brokers[broker].accepts_required_replicas && !self.replicas(partition).contains(&broker)
    }

    /// Returns whether the broker could have a replica of the partition, if it has the space.
    pub(crate) fn is_candidate(&self, partition: usize, broker: usize) -> bool {
        self.brokers[broker].accepts_replicas && !self.replicas(partition).contains(&broker)
    }

    pub(crate) fn has_space(&self, partition: usize, broker: usize, urgency: Urgency) -> bool {
        let Broker { capacity_bytes, incoming_bytes, disks, .. } = &self.brokers[broker];
        let needed_bytes = (incoming_bytes / disks).saturating_add(self.placement(partition).needed_bytes());
        needed_bytes < capacity_bytes[urgency as usize]
    }

    /// Returns the best broker for a new replica, or to take over the one on `source`. See [`TargetRank`].
    pub(crate) fn best_target(&self, partition: usize, source: Option<usize>, urgency: Urgency) -> Option<usize> {
        let allowed = (0..self.brokers.len()).filter(|&broker| match urgency {
            Urgency::Optional => self.is_candidate(partition, broker),
            Urgency::Required => self.can_take_required_replica(partition, broker),
        });

        allowed
            .filter(|&broker| self.has_space(partition, broker, urgency))
            .min_by_key(|&broker| self.rank_target(partition, source, broker))
    }

    fn rank_target(&self, partition: usize, source: Option<usize>, target: usize) -> TargetRank {
        let (class, _) = self.class_and_weight(partition);
        let broker = &self.brokers[target];
        TargetRank {
            is_last_resort: !broker.accepts_replicas,
            rack_replicas: self.rack_count(partition, target, source),
            exceeds_disk_limit: !self.has_space(partition, target, Urgency::Optional),
            load: broker.load[class as usize],
            bytes_per_second: broker.bytes_per_second,
            topic_replicas: self.topic_count(partition, target),
        }
    }

    /// Like [`Self::best_target`], for a replica that is needed even if its disk ends up above the limit.
    pub(crate) fn required_target(&self, partition: usize, source: Option<usize>) -> Result<usize, Obstacle> {
        if self.placement(partition).mobility == Mobility::Pinned {
            return Err(Obstacle::Pinned);
        }
        if !(0..self.brokers.len()).any(|it| self.can_take_required_replica(partition, it)) {
            return Err(Obstacle::NoBroker);
        }
        self.best_target(partition, source, Urgency::Required).ok_or(Obstacle::NoSpace)
    }

    /// Adds a follower to the partition.
    pub(crate) fn extend(&mut self, partition: usize, target: usize) {
        self.assert_new_replica(partition, target);
        self.add(partition, target);
        self.replicas[partition].push(target);
        self.reasons[partition].get_or_insert(Reason::FewReplicas);
    }

    /// Moves the partition's replica on `source` to `target`, at the same place in the replica list.
    pub(crate) fn replace(&mut self, partition: usize, source: usize, target: usize, reason: Reason) {
        self.assert_new_replica(partition, target);
        let index = self.replicas(partition).iter().position(|it| *it == source).expect("the source has a replica");
        self.remove(partition, source);
        self.add(partition, target);
        self.replicas[partition][index] = target;

        if index == 0 {
            self.brokers[source].leaders -= 1;
            self.brokers[target].leaders += 1;
        }

        self.reasons[partition].get_or_insert(reason);
    }

    /// Makes one of the partition's replicas its preferred leader.
    pub(crate) fn prefer(&mut self, partition: usize, leader: usize) {
        self.brokers[self.replicas[partition][0]].leaders -= 1;
        self.brokers[leader].leaders += 1;
        self.replicas[partition].order_by_key(|it| *it != leader);
        self.reasons[partition].get_or_insert(Reason::FewLeaders(self.brokers[leader].id));
    }

    fn assert_new_replica(&self, partition: usize, target: usize) {
        let Placement { topic, partition: index, .. } = self.placement(partition);
        let id = self.brokers[target].id;
        assert!(!self.replicas(partition).contains(&target), "broker {id} would have two replicas of {topic}-{index}");
    }

    fn add(&mut self, partition: usize, index: usize) {
        let (class, weight) = self.class_and_weight(partition);
        let incoming_bytes = self.incoming_bytes(partition, index);
        let bytes_per_second = self.placement(partition).bytes_per_second;
        let size_bytes = self.placement(partition).known_bytes();

        let broker = &mut self.brokers[index];
        broker.hosted[class as usize].insert((scramble(partition), partition));
        broker.load[class as usize] = broker.load[class as usize].saturating_add(weight);
        broker.size_bytes = broker.size_bytes.saturating_add(size_bytes);
        broker.bytes_per_second = broker.bytes_per_second.saturating_add(bytes_per_second);
        broker.incoming_bytes = broker.incoming_bytes.saturating_add(incoming_bytes);
        *self.topic_replicas[index].entry(self.topics[partition]).or_default() += 1;
    }

    fn remove(&mut self, partition: usize, index: usize) {
        let (class, weight) = self.class_and_weight(partition);
        let incoming_bytes = self.incoming_bytes(partition, index);
        let bytes_per_second = self.placement(partition).bytes_per_second;
        let size_bytes = self.placement(partition).known_bytes();

        let broker = &mut self.brokers[index];
        broker.hosted[class as usize].remove(&(scramble(partition), partition));
        broker.load[class as usize] = broker.load[class as usize].saturating_sub(weight);
        broker.size_bytes = broker.size_bytes.saturating_sub(size_bytes);
        broker.bytes_per_second = broker.bytes_per_second.saturating_sub(bytes_per_second);
        broker.incoming_bytes = broker.incoming_bytes.saturating_sub(incoming_bytes);
        *self.topic_replicas[index].entry(self.topics[partition]).or_default() -= 1;
    }

    /// Returns the space that a replica has yet to take. The space of a replica that leaves is never counted on,
    /// because it becomes free only after the move.
    fn incoming_bytes(&self, partition: usize, broker: usize) -> u64 {
        let placement = self.placement(partition);
        let is_copying = placement.copying.contains(&self.brokers[broker].id);
        if is_copying || !self.is_original(partition, broker) { placement.needed_bytes() } else { 0 }
    }
}

/// Maps consecutive numbers to ones that are far apart (Fibonacci hashing).
pub(crate) const fn scramble(number: usize) -> u64 {
    (number as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15)
}

/// Returns the share of a volume, in percent, at which the moves to and from it end.
pub(crate) const fn disk_goal_percent(max_percent: u64) -> u64 {
    max_percent.saturating_sub(DISK_MARGIN_PERCENT)
}

fn brokers_of(layout: &Layout, max_disk_percent: Option<u8>) -> Vec<Broker> {
    let ids: OrdSet<i32> = layout.brokers.keys().copied().chain(layout.replica_counts().into_keys()).collect();
    let unregistered = layout::Broker::default();

    let mut racks = Vec::new();
    let mut brokers = Vec::new();
    for id in ids {
        let broker = layout.brokers.get(&id).unwrap_or(&unregistered);
        let rack = racks.iter().position(|it| *it == &broker.rack).unwrap_or(racks.len());
        if rack == racks.len() {
            racks.push(&broker.rack);
        }

        let open = || broker.disks.iter().filter(|it| !it.is_cordoned);
        let required = open().map(layout::Disk::capacity_bytes).min().unwrap_or(u64::MAX);
        let mut optional = required;

        // The controller deals new replicas out to the disks in turn. Self-healing does not rely on that, because it
        // can plan again after each round.
        let mut disks = open().count().max(1) as u64;
        if let Some(percent) = max_disk_percent {
            let goal = disk_goal_percent(percent.into());
            optional = open().map(|it| it.bytes_below(goal)).fold(required, u64::min);
            disks = 1;
        }

        brokers.push(Broker {
            id,
            rack,
            is_up: !broker.status.condition.is_outage(),
            accepts_replicas: broker.accepts_replicas(),
            accepts_required_replicas: broker.is_last_resort(),
            capacity_bytes: [optional, required],
            disks,
            ..Broker::default()
        });
    }

    brokers
}
