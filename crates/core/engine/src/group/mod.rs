//! Consumer groups: their members, assignments and committed offsets.

pub mod assign;
pub mod classic;
pub mod consumer;
pub(crate) mod coordinator;
pub mod embedded;
mod epochs;
mod history;
pub mod offsets;

pub use coordinator::report::GroupReport;
pub use history::Rebalance;

/// The approximate memory overhead of a stored string, in bytes: its pointer and length, allocator overhead, and an
/// additional map entry that uses the string as its key.
const STRING_OVERHEAD_BYTES: usize = 96;
