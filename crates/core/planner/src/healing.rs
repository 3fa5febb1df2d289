//! The rules of self-healing: what it leaves alone, when it pauses, and which goals it has.

use alloc::vec::Vec;
use core::fmt;

use ottla_collections::{OrdMap, OrdSet};
use ottla_config::balancer::is_excluded;
use ottla_extension::balancer::BalancerStatus;
use ottla_extension::status::BrokerCondition;

use crate::goals::{Goals, Spread};
use crate::layout::{Layout, Mobility};
use crate::outcome::Reason;

/// Self-healing pauses if more than this share of the brokers is down or stalled, or more than [`MAX_DOWN`]. The cause
/// is then probably the network or a rack, and copying so much data would overload the remaining brokers.
const MAX_DOWN_PERCENT: usize = 40;
const MAX_DOWN: usize = 10;

/// The reason that self-healing pauses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pause {
    /// Too many brokers have failed.
    TooManyDown {
        /// The number of brokers that have replicas, but are down or stalled.
        down: usize,
        /// That number, plus the brokers that work.
        brokers: usize,
    },
    /// This broker has not reported its disks, so nothing moves that can wait.
    Silent(i32),
}

/// Restricts a layout to what self-healing may change, and returns the goals. They depend on the free space of the
/// disks, but not on the sizes of the replicas. Returns the default goals if there is nothing to heal.
///
/// # Errors
/// Fails if there is something to heal, but nothing may move now.
pub fn prepare_healing(layout: &mut Layout, balancer: &BalancerStatus) -> Result<Goals, Pause> {
    pin_partitions(layout, balancer);
    let silent = mark_silent_brokers(layout);

    let goals = healing_goals(layout, balancer)?;
    let Some(silent) = silent else { return Ok(goals) };

    // Without all free space known, only an evacuation goes ahead.
    if goals.evacuate.is_empty() && goals != Goals::default() {
        return Err(Pause::Silent(silent));
    }
    Ok(Goals { evacuate: goals.evacuate, max_disk_percent: goals.max_disk_percent, ..Goals::default() })
}

fn pin_partitions(layout: &mut Layout, balancer: &BalancerStatus) {
    let own_moves: OrdSet<(&str, i32)> = balancer.moves.iter().map(|(topic, index)| (&**topic, *index)).collect();

    for placement in &mut layout.partitions {
        let topic = &*placement.topic;
        let is_operators_move =
            placement.mobility == Mobility::Moving && !own_moves.contains(&(topic, placement.partition));

        // The broker that an offline partition waits for may have its only complete replica.
        if placement.is_offline || is_operators_move || is_excluded(&balancer.excluded_topics, topic) {
            placement.mobility = Mobility::Pinned;
        }
    }
}

/// Keeps replicas off the brokers that should have reported their free space, but have not. Returns one of them.
fn mark_silent_brokers(layout: &mut Layout) -> Option<i32> {
    let mut silent = None;
    for (id, broker) in &mut layout.brokers {
        if broker.disks.is_empty() && !broker.status.condition.is_outage() {
            broker.status.condition = BrokerCondition::Unreachable;
            silent.get_or_insert(*id);
        }
    }
    silent
}

pub(crate) fn healing_goals(layout: &Layout, balancer: &BalancerStatus) -> Result<Goals, Pause> {
    let counts = layout.replica_counts();
    check_enough_brokers(layout, &counts)?;

    let mut goals = Goals::default();
    let mut is_awaiting_broker = false;
    for &id in counts.keys() {
        let Some(status) = layout.brokers.get(&id).map(|broker| broker.status) else {
            goals.evacuate.insert(id, Reason::BrokerGone(id));
            continue;
        };

        if status.is_gone {
            let reason = if status.is_running() { Reason::BrokerFailing(id) } else { Reason::BrokerGone(id) };
            goals.evacuate.insert(id, reason);
        } else if status.condition.is_outage() || status.condition == BrokerCondition::Suspect {
            is_awaiting_broker = true;
        }
    }

    let percent = u64::from(balancer.max_disk_percent);
    let mut disks = layout.brokers.values().flat_map(|broker| &broker.disks);
    goals.relieves_disks = disks.any(|disk| disk.bytes_above(percent) > 0);

    // A broker that may return would change what is even.
    if !is_awaiting_broker {
        goals.repairs_racks = has_misplaced_partition(layout);
        goals.spread = brokers_to_fill(layout, &counts, &balancer.filling);
    }

    if goals != Goals::default() {
        goals.max_disk_percent = Some(balancer.max_disk_percent);
    }
    Ok(goals)
}

/// `counts` has the brokers with replicas. An empty broker that is down says nothing about the others.
fn check_enough_brokers(layout: &Layout, counts: &OrdMap<i32, usize>) -> Result<(), Pause> {
    let mut down = 0;
    let mut working = 0;
    for (id, broker) in &layout.brokers {
        if !broker.status.condition.is_outage() {
            working += 1;
        } else if counts.contains_key(id) {
            down += 1;
        }
    }

    let brokers = down + working;
    if down > MAX_DOWN || down * 100 > brokers * MAX_DOWN_PERCENT {
        return Err(Pause::TooManyDown { down, brokers });
    }
    Ok(())
}

/// Returns whether a partition has two replicas in one rack, although another rack has none. Returns `false` while some
/// brokers have no rack, as during a rolling restart that introduces racks.
fn has_misplaced_partition(layout: &Layout) -> bool {
    let open = layout.brokers.values().filter(|it| it.accepts_replicas());
    let Some(racks) = open.map(|it| it.rack.as_deref()).collect::<Option<OrdSet<_>>>() else { return false };
    layout.partitions.iter().any(|placement| {
        let used: Vec<_> = placement.replicas.iter().filter_map(|id| layout.brokers.get(id)?.rack.as_deref()).collect();
        let shares_rack = used.iter().enumerate().any(|(index, rack)| used[..index].contains(rack));
        shares_rack && racks.iter().any(|rack| !used.contains(rack))
    })
}

/// A broker counts as new if it has less than half of its share of the replicas. Sizes would be no stable criterion,
/// because they rise and fall with every segment.
fn brokers_to_fill(layout: &Layout, counts: &OrdMap<i32, usize>, filling: &[i32]) -> Spread {
    let open: Vec<i32> = layout.brokers.iter().filter(|(_, it)| it.accepts_replicas()).map(|(id, _)| *id).collect();
    let count = |id: &i32| counts.get(id).copied().unwrap_or(0);
    let total: usize = open.iter().map(count).sum();
    let most = open.iter().map(count).max().unwrap_or(0);

    let mut targets = OrdSet::new();
    for id in &open {
        let is_below_half_share = 2 * count(id) * open.len() < total;
        let can_get_more_even = count(id) + 1 < most;
        if (is_below_half_share && can_get_more_even) || filling.contains(id) {
            targets.insert(*id);
        }
    }

    if targets.is_empty() { Spread::Nowhere } else { Spread::Onto(targets) }
}

impl fmt::Display for Pause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TooManyDown { down, brokers } => write!(f, "{down} of {brokers} brokers are down or stalled"),
            Self::Silent(broker) => write!(f, "broker {broker} does not describe its log directories"),
        }
    }
}
