//! What a plan should achieve.

use ottla_collections::{OrdMap, OrdSet};

use crate::outcome::Reason;

/// What a plan should achieve.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Goals {
    /// The brokers whose replicas all move away.
    pub evacuate: OrdMap<i32, Reason>,
    /// The number of replicas that each partition gets, if it has fewer.
    pub min_replicas: usize,
    /// Whether each partition gets its [wanted replicas](crate::Placement::wanted_replicas), as far as brokers can take
    /// them.
    pub grows: bool,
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
}
