//! The requests that a broker sends to the leaders of partitions, and so to coordinators.

pub(crate) mod leader_calls;
pub(crate) mod persister;
pub(crate) mod verifier;
