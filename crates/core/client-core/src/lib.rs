//! Sans-IO Kafka clients: a [`Producer`], a [`Consumer`], a [`ShareConsumer`] and an [`Admin`].
//!
//! A driver owns the sockets and the clock, and runs each client through the [`Client`] trait. The application calls
//! the client's own methods and reads its events. The same seed and the same calls produce the same bytes on every
//! platform.
//!
//! The clients behave like Apache Kafka's Java clients, and each type documents its differences. Two-phase commit
//! (KIP-939) is not supported. TLS and SASL are the driver's task.
//!
//! # Modules
//!
//! - `producer` has the partitioner, the accumulator, the sender, idempotence and transactions.
//! - `consumer` has both group protocols, the assignors, the fetcher and commits. `share` is the share consumer.
//! - `admin` sends single requests, on which `ottla-admin` builds the typed calls. That crate shares `requests` and
//!   `description` with `ottla-lag`.
//! - `network` and `metadata` are below all of them.
#![no_std]
#![forbid(unsafe_code)]
#![warn(missing_docs)]

extern crate alloc;
#[cfg(test)]
extern crate std;

mod admin;
mod clock;
mod config;
mod consumer;
mod coordinator;
mod description;
mod driver;
mod error;
mod group;
mod metadata;
mod network;
mod producer;
mod random;
mod request;
pub mod requests;
mod share;
mod topic;

pub use admin::{Admin, AdminConfig, AdminEvent, Target, VersionedRequest};
pub use config::{Address, ClientConfig, ConfigError};
pub use consumer::{
    Assignor, AutoOffsetReset, CommitId, Consumer, ConsumerConfig, ConsumerEvent, ConsumerRecord, GroupProtocol,
    PositionReason, SeekTo, WantsPoll,
};
pub use description::{DescribedGroups, GroupDescription, GroupListing, GroupType, MemberDescription, Tasks};
pub use driver::{Client, ConnectionId, Effect, Frame, Input, Now};
pub use group::{GroupMember, GroupMetadata, PartitionOffset};
pub use metadata::Broker;
pub use network::CoordinatorType;
pub use ottla_protocol::fetch::IsolationLevel;
pub use producer::{
    Acks, AppendError, Appended, BatchId, BatchInfo, PartitionedBy, Partitioner, ProduceError, Producer,
    ProducerConfig, ProducerEvent, ProducerRecord, Record, SendReason, Serialize, TransactionError, TransactionEvent,
    TransactionProtocol, TransactionState, crc32, murmur2,
};
pub use request::Request;
pub use share::{
    AcknowledgeType, AcknowledgementMode, AcquireMode, ShareConsumer, ShareConsumerConfig, ShareEvent, ShareRecord,
};
pub use topic::{Header, TopicPartition};
