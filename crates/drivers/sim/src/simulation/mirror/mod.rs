//! A mirror between two clusters, with faults in both of them, in its requests, and in its processes (ADR 0042).
//!
//! The source has producers, transactions, a group, compaction and trims. An operator restarts the mirror, starts a second
//! process, re-creates topics, replaces failed copies, moves a group, and finally promotes, with or without the source.
//! Some seeds then [`undo`] the deletion of a promoted topic. The
//! [`checks`] read the logs from the disks, and share no code with the mirror.
//!
//! - `wrong-copy`: after a planned promotion, the copies and the group equal the source. After a forced one, the copies
//!   have only what the source has had at those offsets, and no open transaction.
//! - `commit-ahead`: no copied commit is ahead of its partition, or of the output that was written before it.
//! - `false-alarm`: a copy fails only for a reason that has occurred, and `verify` finds no difference in any other.
//! - `wrong-move`: a group that moves, moves back and moves again always starts at its last commit ([`reader`]).
//! - `no-recovery`: without faults, a promotion succeeds.

mod checks;
mod reader;
#[cfg(test)]
mod redpanda;
mod script;
mod testbed;
#[cfg(test)]
mod tests;
mod undo;
mod workload;
mod world;

use self::checks::Facts;
use self::reader::Reader;
use self::testbed::Testbed;
use super::{Anomaly, Machine, Report};
use crate::history::{Excuses, History};
use crate::random::Random;

const SECOND_US: u64 = 1_000_000;
/// The name of the mirror.
const NAME: &str = "move";

/// A run ends at its first anomaly.
type Checked<T = ()> = Result<T, Anomaly>;

/// A deterministic simulation of a move from one cluster to another.
pub struct Mirroring {
    random: Random,
    testbed: Testbed,
    settings: ottla_mirror::Settings,
    /// The `run` commands that the operator has started.
    processes: Vec<testbed::TaskId>,
    facts: Facts,
    /// Counts what the checks have excused.
    excuses: Excuses,
    reader: Reader,
}

impl Mirroring {
    /// Creates the move of a seed. With `keeps_events`, the report has the steps and the node events.
    #[must_use]
    pub fn new(seed: u64, keeps_events: bool) -> Self {
        let mut random = Random::stream(seed, "mirroring");
        let settings = ottla_mirror::Settings {
            throttle_bytes_per_second: *random.pick(&[None, None, None, Some(6_000)]),
            is_readable: random.chance(1, 2),
            ..Default::default()
        };
        let facts = Facts { has_short_tombstones: random.chance(1, 2), ..Facts::default() };
        Self {
            testbed: Testbed::new(seed, keeps_events),
            random,
            settings,
            processes: Vec::new(),
            facts,
            excuses: Excuses::default(),
            reader: Reader::default(),
        }
    }

    /// Runs to the end, or to the first anomaly. The report's history has no operations.
    #[must_use]
    pub fn run(mut self) -> Report {
        let anomalies = Vec::from_iter(self.run_script().err());
        Report {
            history: History { excuses: self.excuses, ..History::default() },
            anomalies,
            crashes: self.testbed.clusters.iter().flat_map(|cluster| &cluster.machines).map(Machine::crashes).sum(),
            restores: self.facts.replaced_copies,
            elapsed_us: self.testbed.now(),
            events: self.testbed.events,
        }
    }
}
