//! The planner's output.

use alloc::vec::Vec;
use core::fmt;

/// The moves that reach the goals, as far as that is possible.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Plan {
    /// At most one move per partition, with the most urgent reasons first.
    pub moves: Vec<Move>,
    /// The replicas that should leave their broker or be added, but cannot.
    pub blocked: Vec<Blocked>,
}

/// The reassignment of one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Move {
    /// An index into [`Layout::partitions`](crate::Layout::partitions).
    pub partition: usize,
    /// The new replicas, with the preferred leader first.
    pub to: Vec<i32>,
    /// The first goal that has moved the partition.
    pub reason: Reason,
}

/// Why a partition moves, from the most to the least urgent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// This broker has been down for too long, or is no longer registered.
    BrokerGone(i32),
    /// This broker is running, but has been stalled or crashing for too long.
    BrokerFailing(i32),
    /// An operator is emptying this broker.
    BrokerDrained(i32),
    /// The partition has fewer replicas than requested.
    FewReplicas,
    /// A disk of this broker is above the limit.
    DiskUsage(i32),
    /// The partition spans fewer racks than it could.
    Racks,
    /// This broker has less than its share of the data or the replicas.
    BelowShare(i32),
    /// This broker is the preferred leader of too few partitions.
    FewLeaders(i32),
}

/// A replica that cannot leave its broker, or be added.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Blocked {
    /// An index into [`Layout::partitions`](crate::Layout::partitions).
    pub partition: usize,
    /// The broker that keeps the replica, or the preferred leader of a partition that lacks one.
    pub broker: i32,
    /// What prevents the move.
    pub obstacle: Obstacle,
}

/// What keeps a replica from moving.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Obstacle {
    /// Every broker that accepts replicas already has one of this partition.
    NoBroker,
    /// No other broker has enough disk space.
    NoSpace,
    /// The partition is [pinned](crate::Mobility::Pinned).
    Pinned,
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::BrokerGone(id) => write!(f, "broker {id} is gone"),
            Self::BrokerFailing(id) => write!(f, "broker {id} keeps failing"),
            Self::BrokerDrained(id) => write!(f, "broker {id} is being emptied"),
            Self::DiskUsage(id) => write!(f, "a disk of broker {id} is above the limit"),
            Self::FewReplicas => f.write_str("it has too few replicas"),
            Self::Racks => f.write_str("the replicas span too few racks"),
            Self::BelowShare(id) => write!(f, "broker {id} has less than its share"),
            Self::FewLeaders(id) => write!(f, "broker {id} leads too few partitions"),
        }
    }
}
