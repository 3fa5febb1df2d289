//! The status of a broker, and what each status allows (ADR 0040).
//!
//! The active controller keeps the statuses. Elections, the placement of new topics, the planner, maintenance, removal
//! and the health check all decide with the methods of [`BrokerStatus`].

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How well a broker works, from the best to the worst.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum BrokerCondition {
    /// Nothing is known to be wrong.
    Up,
    /// It may work now, but has crashed repeatedly, has just recovered from a stall, or is late with its heartbeats.
    Suspect,
    /// One of its log directories rejects writes for lack of space.
    Full,
    /// It is alive, but holds writes back: its disk hangs, it is slow, or a link to another broker is broken.
    Stalled,
    /// The cluster considers it live, but it does not respond to the observer's requests.
    Unreachable,
    /// It is fenced, shutting down or not registered.
    #[default]
    Down,
}

/// How well a broker works, and what operators have decided about it. The default is an unknown broker.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct BrokerStatus {
    /// How well it works.
    pub condition: BrokerCondition,
    /// Whether it has been down, stalled or crashing for so long that self-healing replaces it. Never true in
    /// maintenance.
    pub is_gone: bool,
    /// Whether it is in maintenance, and so may be stopped at any time.
    pub is_in_maintenance: bool,
    /// Whether its removal has begun.
    pub is_being_removed: bool,
}

/// The order in which an election prefers the in-sync replicas, from the first to the last choice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum LeaderRank {
    /// The broker is up.
    Normal,
    /// It could fail again.
    Suspect,
    /// It could be stopped.
    InMaintenance,
    /// It would fail writes.
    Failing,
}

impl BrokerCondition {
    /// Returns the name in tables and JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Up => "up",
            Self::Suspect => "suspect",
            Self::Full => "full",
            Self::Stalled => "stalled",
            Self::Unreachable => "unreachable",
            Self::Down => "down",
        }
    }

    /// Returns whether the broker is live and responds to requests, however well it serves them.
    #[must_use]
    pub const fn responds(self) -> bool {
        !matches!(self, Self::Unreachable | Self::Down)
    }

    /// Returns whether the broker is in an outage that its replicas wait for. A full disk is none, because moving some
    /// replicas away ends it.
    #[must_use]
    pub const fn is_outage(self) -> bool {
        matches!(self, Self::Stalled | Self::Down)
    }
}

impl fmt::Display for BrokerCondition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl From<BrokerCondition> for BrokerStatus {
    fn from(condition: BrokerCondition) -> Self {
        Self { condition, ..Self::default() }
    }
}

impl BrokerStatus {
    /// Returns whether the broker's process runs, and is unfenced.
    #[must_use]
    pub fn is_running(self) -> bool {
        self.condition != BrokerCondition::Down
    }

    /// Returns whether the broker's in-sync replicas can be counted on to store the next write. The ISR alone does not
    /// say so, because a replica of a quiet partition stays in it whatever happens to its disk.
    #[must_use]
    pub fn is_dependable(self) -> bool {
        self.condition == BrokerCondition::Up
    }

    /// Returns whether the broker is a normal place for a new replica.
    #[must_use]
    pub fn accepts_replicas(self) -> bool {
        self.is_dependable() && self.is_last_resort()
    }

    /// Returns whether the broker may get a replica that a partition needs, if no other broker accepts it.
    #[must_use]
    pub const fn is_last_resort(self) -> bool {
        let can_copy = matches!(self.condition, BrokerCondition::Up | BrokerCondition::Suspect);
        can_copy && !self.is_gone && !self.is_in_maintenance && !self.is_being_removed
    }

    /// Returns how much an election prefers the broker.
    #[must_use]
    pub const fn leader_rank(self) -> LeaderRank {
        match self.condition {
            BrokerCondition::Full | BrokerCondition::Stalled | BrokerCondition::Unreachable | BrokerCondition::Down => {
                LeaderRank::Failing
            }
            BrokerCondition::Up | BrokerCondition::Suspect if self.is_in_maintenance => LeaderRank::InMaintenance,
            BrokerCondition::Suspect => LeaderRank::Suspect,
            BrokerCondition::Up => LeaderRank::Normal,
        }
    }
}

/// Completes the phrase "broker 3 is ...".
impl fmt::Display for BrokerStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_up = self.condition == BrokerCondition::Up;
        if is_up && self.is_being_removed {
            f.write_str("being removed")
        } else if is_up && self.is_in_maintenance {
            f.write_str("in maintenance")
        } else {
            self.condition.fmt(f)
        }
    }
}
