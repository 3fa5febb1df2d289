//! Serves the requests that read and write this broker's partitions.

pub(crate) mod fetch;
pub(crate) mod produce;
pub(crate) mod query;
pub mod share;
