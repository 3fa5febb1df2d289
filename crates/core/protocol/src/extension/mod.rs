//! Ottla's extensions of the Kafka protocol.

pub mod problem;
