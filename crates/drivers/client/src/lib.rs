//! Asynchronous clients for Ottla, Apache Kafka and any other cluster that speaks the Kafka protocol.
//!
//! Each client is configured with a [`Builder`], through typed methods or Kafka's property names, and runs one
//! background task on the current tokio runtime. A failed call returns an [`Error`], which indicates whether to retry,
//! to abort the transaction or to give up.
//!
//! # Design
//!
//! The clients are futures over the state machines of `ottla-client-core`. `driver` gives each client one lock and one
//! task, which sending a record does not by itself wake. `transport` sets up TCP, TLS and SASL for every outgoing Kafka
//! connection, including those of a node.
#![warn(missing_docs)]

pub mod admin;
mod builder;
mod consumer;
mod driver;
mod error;
mod producer;
mod promise;
mod share;
pub mod transport;

pub use ottla_access as access;
pub use ottla_client_core::{
    AcknowledgeType, AcknowledgementMode, Acks, AcquireMode, Address, AdminConfig, Assignor, AutoOffsetReset, Broker,
    ClientConfig, ConfigError, ConsumerConfig, ConsumerRecord, GroupMember, GroupMetadata, GroupProtocol, Header,
    IsolationLevel, PartitionOffset, Partitioner, ProduceError, ProducerConfig, Record, SeekTo, ShareConsumerConfig,
    ShareRecord, Target, TopicPartition, TransactionError, TransactionState, requests,
};
pub use ottla_protocol::ErrorCode;
pub use ottla_protocol::ids::{NodeId, Offset, PartitionId, Timestamp};
pub use ottla_protocol::records::{Compression, RecordHeader};

pub use self::admin::{Admin, AdminBuilder};
pub use self::builder::{Builder, Settings};
pub use self::consumer::{Commit, ConsumeError, Consumer, ConsumerBuilder, ConsumerEvent, Rebalance, TopicPattern};
pub use self::error::{Error, Result};
pub use self::producer::{Delivery, Producer, ProducerBuilder, RecordMetadata};
pub use self::share::{CommitResults, ShareConsumer, ShareConsumerBuilder};
pub use self::transport::{ConnectionError, ConnectionFailure, Connector, SecurityConfigError};

/// The Kafka protocol, and what Ottla adds to it.
pub mod protocol {
    pub use ottla_config as config;
    pub use ottla_extension as extension;
    pub use ottla_protocol::*;
}
