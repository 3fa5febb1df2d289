//! The components that serve requests, besides those of [`partitions`](crate::partitions).

pub(super) mod auto_create;
pub(super) mod coordinators;
pub(super) mod markers;
