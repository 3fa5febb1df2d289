//! Identifiers for the entities of a cluster, real or simulated.

use std::fmt;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// The name of a topic, producer, group or consumer, or a record's key.
pub type Name = Arc<str>;

/// A partition: `orders/0`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, JsonSchema)]
#[schemars(with = "String")]
pub struct Part {
    /// The topic's name.
    pub topic: Name,
    /// The partition's index.
    pub partition: i32,
}

/// The id of an entity, such as `broker:2` or `part:orders/0`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, JsonSchema)]
#[schemars(with = "String")]
pub enum Id {
    /// `cluster`
    Cluster,
    /// `ctrl:101`
    Controller(i32),
    /// `broker:2`
    Broker(i32),
    /// `topic:orders`
    Topic(Name),
    /// `part:orders/0`
    Partition(Part),
    /// `rep:orders/0@2`
    Replica(Part, i32),
    /// `prod:Orders`
    Producer(Name),
    /// `group:billing`
    Group(Name),
    /// `cons:billing/C1`
    Consumer(Name, Name),
    /// `txn:invoicer-C1`: a transactional id.
    Transaction(Name),
    /// `registry`
    Registry,
}

impl Part {
    /// Creates a partition name from its topic and index.
    #[must_use]
    pub fn of(topic: &Name, partition: i32) -> Self {
        Self { topic: topic.clone(), partition }
    }

    /// Parses the form that `Display` writes.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (topic, partition) = text.rsplit_once('/')?;
        Some(Self { topic: topic.into(), partition: partition.parse().ok()? })
    }
}

impl Id {
    /// Returns whether `other` is this entity or one of its children.
    #[must_use]
    pub fn contains(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Cluster, _) => true,
            (Self::Broker(broker), Self::Replica(_, on)) => broker == on,
            (Self::Topic(topic), Self::Partition(part) | Self::Replica(part, _)) => *topic == part.topic,
            (Self::Partition(part), Self::Replica(of, _)) => part == of,
            (Self::Group(group), Self::Consumer(of, _)) => group == of,
            _ => self == other,
        }
    }

    /// Returns the display name, such as `Broker 2` or `P0`.
    #[must_use]
    pub fn label(&self) -> String {
        match self {
            Self::Cluster => "the cluster".to_owned(),
            Self::Registry => "Schema Registry".to_owned(),
            Self::Controller(id) => format!("Controller {id}"),
            Self::Broker(id) => format!("Broker {id}"),
            Self::Partition(part) => format!("P{}", part.partition),
            Self::Replica(part, broker) => format!("P{} on Broker {broker}", part.partition),
            Self::Topic(name)
            | Self::Producer(name)
            | Self::Group(name)
            | Self::Consumer(_, name)
            | Self::Transaction(name) => name.to_string(),
        }
    }

    /// Returns the partition of a partition or a replica.
    #[must_use]
    pub const fn part(&self) -> Option<&Part> {
        if let Self::Partition(part) | Self::Replica(part, _) = self { Some(part) } else { None }
    }

    /// Parses the form that `Display` writes.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let Some((kind, rest)) = text.split_once(':') else {
            return [Self::Cluster, Self::Registry].into_iter().find(|id| id.to_string() == text);
        };

        match kind {
            "ctrl" => rest.parse().ok().map(Self::Controller),
            "broker" => rest.parse().ok().map(Self::Broker),
            "topic" => Some(Self::Topic(rest.into())),
            "part" => Part::parse(rest).map(Self::Partition),
            "rep" => {
                rest.rsplit_once('@').and_then(|(part, on)| Some(Self::Replica(Part::parse(part)?, on.parse().ok()?)))
            }
            "prod" => Some(Self::Producer(rest.into())),
            "group" => Some(Self::Group(rest.into())),
            "txn" => Some(Self::Transaction(rest.into())),
            "cons" => rest.rsplit_once('/').map(|(group, member)| Self::Consumer(group.into(), member.into())),
            _ => None,
        }
    }
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.topic, self.partition)
    }
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cluster => f.write_str("cluster"),
            Self::Controller(id) => write!(f, "ctrl:{id}"),
            Self::Broker(id) => write!(f, "broker:{id}"),
            Self::Topic(name) => write!(f, "topic:{name}"),
            Self::Partition(part) => write!(f, "part:{part}"),
            Self::Replica(part, broker) => write!(f, "rep:{part}@{broker}"),
            Self::Producer(name) => write!(f, "prod:{name}"),
            Self::Group(name) => write!(f, "group:{name}"),
            Self::Consumer(group, member) => write!(f, "cons:{group}/{member}"),
            Self::Transaction(id) => write!(f, "txn:{id}"),
            Self::Registry => f.write_str("registry"),
        }
    }
}

/// Serializes each of these types as a JSON string.
macro_rules! as_text {
    ($($name:ident like $example:literal),*) => {$(
        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let text = String::deserialize(deserializer)?;
                Self::parse(&text).ok_or_else(|| de::Error::custom(format!("{text:?} is not an id like {}", $example)))
            }
        }
    )*};
}

as_text!(Part like "orders/0", Id like "broker:2");
