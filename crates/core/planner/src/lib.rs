//! Plans the moves of replicas between brokers (ADR 0034).
//!
//! [`plan`] is a pure function of a [`Layout`] and its [`Goals`]. The active controller runs it to heal the cluster,
//! and the commands run it to drain, remove and balance brokers. Brokers are identified by their `node.id`.
#![no_std]
#![forbid(unsafe_code)]
#![warn(missing_docs)]

extern crate alloc;

mod disks;
mod draft;
mod evacuation;
mod goals;
mod layout;
mod leaders;
mod outcome;
mod racks;
mod replication;
mod spread;
#[cfg(test)]
mod tests;

use self::draft::Draft;
pub use self::goals::{Goals, Healing, Spread, TooManyDown};
pub use self::layout::{Broker, Disk, Layout, Mobility, Placement, Replica};
pub use self::outcome::{Blocked, Move, Obstacle, Plan, Reason};

/// Plans the moves that reach `goals`, in the order of their fields. A later goal never undoes an earlier one.
///
/// No move lowers a replication factor, puts a replica on a broker that does not
/// [accept replicas](Broker::accepts_replicas), or leaves a disk nearly full. Only the evacuation of a broker can make
/// a partition span fewer racks.
#[must_use]
pub fn plan(layout: &Layout, goals: &Goals) -> Plan {
    let mut draft = Draft::new(layout, goals.max_disk_percent);
    let mut blocked = evacuation::evacuate(&mut draft, &goals.evacuate);
    blocked.extend(replication::raise(&mut draft, goals.min_replicas));
    if goals.relieves_disks {
        disks::relieve(&mut draft);
    }
    if goals.repairs_racks {
        racks::repair(&mut draft);
    }
    spread::even_out(&mut draft, &goals.spread);
    if goals.spread == Spread::All {
        leaders::even_out(&mut draft);
    }
    Plan { moves: draft.into_moves(), blocked }
}
