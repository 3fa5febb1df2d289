//! What a plan should achieve, and the goals of self-healing.

use alloc::vec::Vec;
use core::fmt;

use ottla_collections::{OrdMap, OrdSet};

use crate::layout::Layout;
use crate::outcome::Reason;

/// Self-healing pauses if more than this share of the brokers is down, or more than [`MAX_DOWN`]. The cause is then
/// probably the network or a rack, and copying so much data would overload the remaining brokers.
const MAX_DOWN_PERCENT: usize = 40;
const MAX_DOWN: usize = 10;

/// What a plan should achieve.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Goals {
    /// The brokers whose replicas all move away.
    pub evacuate: OrdMap<i32, Reason>,
    /// The number of replicas that each partition gets, if it has fewer.
    pub min_replicas: usize,
    /// Whether replicas move off the disks that are above `max_disk_percent`.
    pub relieves_disks: bool,
    /// Whether each partition is spread evenly over the racks.
    pub repairs_racks: bool,
    /// Which brokers get replicas from those that have more.
    pub spread: Spread,
    /// The share of a volume that should be in use at most. Only an evacuation may exceed it.
    pub max_disk_percent: Option<u8>,
}

/// Which brokers get replicas from those that have more.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Spread {
    /// None.
    #[default]
    Nowhere,
    /// Only these. Nothing moves between the others.
    Onto(OrdSet<i32>),
    /// All of them. The preferred leaders are evened out too.
    All,
}

/// What self-healing knows beyond the layout.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Healing {
    /// The brokers that have been down for too long.
    pub gone: OrdSet<i32>,
    /// The new brokers that earlier plans have begun to fill.
    pub filling: OrdSet<i32>,
    /// See [`Goals::max_disk_percent`].
    pub max_disk_percent: u8,
}

/// The reason that self-healing pauses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TooManyDown {
    /// The number of brokers that have replicas, but are down.
    pub down: usize,
    /// That number, plus the brokers that are up.
    pub brokers: usize,
}

impl Goals {
    /// Returns the goals that move every replica off `brokers`, and no other.
    #[must_use]
    pub fn drain(brokers: &[i32]) -> Self {
        Self { evacuate: brokers.iter().map(|id| (*id, Reason::BrokerDrained(*id))).collect(), ..Self::default() }
    }

    /// Returns the goals that even out the racks, the data and the preferred leaders.
    #[must_use]
    pub fn balance() -> Self {
        Self { repairs_racks: true, spread: Spread::All, ..Self::default() }
    }

    /// Returns the goals of self-healing, which do not depend on the sizes of the replicas. Returns the default goals
    /// if there is nothing to heal.
    ///
    /// # Errors
    /// Fails if too many brokers are down.
    pub fn healing(layout: &Layout, healing: &Healing) -> Result<Self, TooManyDown> {
        let counts = layout.replica_counts();
        let is_down = |id: &i32| layout.brokers.get(id).is_some_and(|it| !it.is_up);
        let down = counts.keys().filter(|id| is_down(id)).count();
        let brokers = down + layout.brokers.values().filter(|it| it.is_up).count();
        if down > MAX_DOWN || down * 100 > brokers * MAX_DOWN_PERCENT {
            return Err(TooManyDown { down, brokers });
        }
        let is_gone = |id: &i32| !layout.brokers.contains_key(id) || (is_down(id) && healing.gone.contains(id));
        let percent = u64::from(healing.max_disk_percent);
        let mut disks = layout.brokers.values().flat_map(|it| &it.disks);
        let mut goals = Self {
            evacuate: counts.keys().filter(|id| is_gone(id)).map(|id| (*id, Reason::BrokerGone(*id))).collect(),
            relieves_disks: disks.any(|it| it.bytes_above(percent) > 0),
            ..Self::default()
        };
        // A broker that may return would change what is even.
        if counts.keys().all(|id| is_gone(id) || !is_down(id)) {
            goals.repairs_racks = has_misplaced_partition(layout);
            goals.spread = brokers_to_fill(layout, &counts, &healing.filling);
        }
        if goals != Self::default() {
            goals.max_disk_percent = Some(healing.max_disk_percent);
        }
        Ok(goals)
    }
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
fn brokers_to_fill(layout: &Layout, counts: &OrdMap<i32, usize>, filling: &OrdSet<i32>) -> Spread {
    let open: Vec<i32> = layout.brokers.iter().filter(|(_, it)| it.accepts_replicas()).map(|(id, _)| *id).collect();
    let count = |id: &i32| counts.get(id).copied().unwrap_or(0);
    let total: usize = open.iter().map(count).sum();
    let most = open.iter().map(count).max().unwrap_or(0);
    let is_new = |id: &i32| count(id) * 2 * open.len() < total && count(id) + 1 < most;
    let targets: OrdSet<i32> = open.iter().copied().filter(|id| is_new(id) || filling.contains(id)).collect();
    if targets.is_empty() { Spread::Nowhere } else { Spread::Onto(targets) }
}

impl fmt::Display for TooManyDown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {} brokers are down", self.down, self.brokers)
    }
}
