//! The values that the engine exchanges with its driver, and its roles with each other.

pub(crate) mod controller;
pub mod effect;
pub mod event;
pub mod input;
pub mod memory;
pub mod peer;
