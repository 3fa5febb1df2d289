//! Tests the generated codec against other implementations, for every message and version, with random field values.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::print_stdout, reason = "tests may panic and print")]
#![allow(
    clippy::cast_possible_truncation,
    clippy::wildcard_enum_match_arm,
    reason = "fillers truncate random numbers on purpose"
)]

mod equality;
mod filler;
mod golden;
mod hostile;
mod schema;
