//! Raft tests with in-memory disks, for single members and whole quorums.
#![allow(clippy::wildcard_enum_match_arm, reason = "tests match only the variants that they expect")]

mod cluster;
pub(crate) mod disk;
mod durability;
mod elections;
mod follower;
mod forced_recovery;
mod formats;
mod founding;
mod golden;
mod histories;
mod liveness;
mod log;
mod member;
mod recovery;
mod snapshots;
mod voters;
