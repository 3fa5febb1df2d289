//! Divides bounded resources, so that no client can exhaust them.

pub mod descriptors;
pub(crate) mod fairness;
