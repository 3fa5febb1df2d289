//! The group, transaction and share coordinators, and their runtime.

pub mod group;
pub(crate) mod shard;
pub(crate) mod share_state;
pub(crate) mod survey;
pub(crate) mod transaction;
