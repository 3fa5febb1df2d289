//! The values that the engine exchanges with its driver.

pub mod effect;
pub mod event;
pub mod input;
pub mod memory;
pub mod peer;
