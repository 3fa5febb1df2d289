//! Plans the moves of replicas between brokers (ADR 0034).
//!
//! [`plan`] is a pure function of a [`Layout`] and its [`Goals`]. The active controller runs it to heal the cluster,
//! and the commands run it to drain, remove and balance brokers. [`Stop`] and [`check_removal`] decide whether the
//! cluster can do without a broker. Brokers are identified by their `node.id`.
//!
//! # Modules
//!
//! - `layout` and `goals` are the input, and `outcome` is the result.
//! - `evacuation`, `replication`, `disks`, `racks`, `spread` and `leaders` each pursue one goal, on a `draft`.
//! - `healing` decides what self-healing leaves alone, and what its goals are.
//! - `stop` and `removal` decide whether the cluster can do without a broker.
#![no_std]
#![forbid(unsafe_code)]
#![warn(missing_docs)]

extern crate alloc;

mod disks;
mod draft;
mod evacuation;
mod goals;
mod healing;
mod layout;
mod leaders;
mod outcome;
mod partition;
mod racks;
mod removal;
mod replication;
mod spread;
mod stop;
#[cfg(test)]
mod tests;

use self::draft::Draft;
pub use self::goals::{Goals, Spread};
pub use self::healing::{Pause, prepare_healing};
pub use self::layout::{Broker, Disk, Layout, Mobility, Placement, Replica};
pub use self::outcome::{Blocked, Move, Obstacle, Plan, Reason};
pub use self::partition::PartitionState;
pub use self::removal::{RemovalRisk, check_removal};
pub use self::stop::{QuorumAfterStop, Stop};

/// Plans the moves that reach `goals`, in the order of their fields. A later goal never undoes an earlier one.
///
/// No move lowers a replication factor, or leaves a disk nearly full. Only the evacuation of a broker can make a
/// partition span fewer racks. A broker that does not [accept replicas](Broker::accepts_replicas) gets one only as a
/// [last resort](Broker::is_last_resort).
#[must_use]
pub fn plan(layout: &Layout, goals: &Goals) -> Plan {
    let mut draft = Draft::new(layout, goals.max_disk_percent);
    let mut blocked = evacuation::evacuate(&mut draft, &goals.evacuate);
    blocked.extend(replication::raise(&mut draft, goals.min_replicas));

    if goals.grows {
        replication::grow(&mut draft);
    }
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
