//! The metadata log: its replication with KRaft, and the image that is built from its committed records.

pub(crate) mod publisher;
pub mod raft;
