//! Random numbers from the operating system.

use ottla_protocol::ids::Uuid;

/// Returns a random id.
pub(crate) fn id() -> Uuid {
    Uuid::random(number)
}

/// Returns 128 random bits.
pub(crate) fn number() -> u128 {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).expect("the operating system blocks until its random source is initialized");
    u128::from_ne_bytes(bytes)
}
