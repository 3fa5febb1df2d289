//! The exit codes of `docs/reference/command-line.md`. They are repeated here, so that a test fails if the product
//! changes one.

pub(crate) const SUCCESS: i32 = 0;
pub(crate) const FAILURE: i32 = 1;
pub(crate) const USAGE: i32 = 2;
pub(crate) const NOT_FOUND: i32 = 3;
pub(crate) const TIMED_OUT: i32 = 4;
pub(crate) const CANNOT_CONNECT: i32 = 5;
pub(crate) const AUTHENTICATION: i32 = 6;
pub(crate) const NOT_AUTHORIZED: i32 = 7;
pub(crate) const CONFLICT: i32 = 8;
pub(crate) const PARTIAL: i32 = 9;
pub(crate) const CHECK_FAILED: i32 = 10;
pub(crate) const UNSAFE: i32 = 11;
/// Rust's exit code after a panic.
pub(crate) const PANICKED: i32 = 101;
/// What a shell reports after SIGINT.
pub(crate) const INTERRUPTED: i32 = 130;
/// What a shell reports after SIGTERM.
pub(crate) const TERMINATED: i32 = 143;
