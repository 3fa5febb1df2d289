//! Identifiers for the entities of a simulation.

use std::fmt;

pub use ottla_timeline::{Id, Name, Part};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// A record number. The records of a run are numbered from 1 in the order in which they are sent.
pub type Rec = u32;
/// An event's sequence number. The events of a run are numbered from 1.
pub type Seq = u32;

/// The target of a command: an entity, or a role such as `leader:orders/1` that is resolved when the command
/// executes.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(with = "String"))]
pub enum Target {
    Id(Id),
    /// `leader:orders/1`
    Leader(Part),
    /// `owner:billing/1`: the consumer that owns this partition.
    Owner(Name, i32),
    /// `coordinator:billing`
    Coordinator(Name),
    /// `txn-coordinator:invoicer-C1`
    TransactionCoordinator(Name),
    /// `ctrl:active`
    ActiveController,
}

impl Target {
    fn parse(text: &str) -> Option<Self> {
        match text.split_once(':') {
            Some(("leader", part)) => Part::parse(part).map(Self::Leader),
            Some(("owner", rest)) => Part::parse(rest).map(|it| Self::Owner(it.topic, it.partition)),
            Some(("coordinator", group)) => Some(Self::Coordinator(group.into())),
            Some(("txn-coordinator", id)) => Some(Self::TransactionCoordinator(id.into())),
            Some(("ctrl", "active")) => Some(Self::ActiveController),
            _ => Id::parse(text).map(Self::Id),
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Id(id) => id.fmt(f),
            Self::Leader(part) => write!(f, "leader:{part}"),
            Self::Owner(group, partition) => write!(f, "owner:{group}/{partition}"),
            Self::Coordinator(group) => write!(f, "coordinator:{group}"),
            Self::TransactionCoordinator(id) => write!(f, "txn-coordinator:{id}"),
            Self::ActiveController => f.write_str("ctrl:active"),
        }
    }
}

impl Serialize for Target {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Target {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let error = || de::Error::custom(format!("{text:?} is not an id like broker:2 or leader:orders/0"));
        Self::parse(&text).ok_or_else(error)
    }
}
