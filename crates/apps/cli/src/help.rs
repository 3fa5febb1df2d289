//! The examples at the end of `--help`.

use std::fmt::Write as _;

use clap::builder::{StyledStr, Styles};

/// Formats shell commands for `after_help`.
///
/// The test in `crates/apps/ottla/tests/client/examples.rs` runs every example. That file also describes the cluster
/// state that an example may assume.
#[must_use]
pub fn examples(commands: &[&str]) -> StyledStr {
    let heading = *Styles::default().get_header();
    let mut text = StyledStr::new();
    let lines: String = commands.iter().flat_map(|command| ["\n  ", command]).collect();
    write!(text, "{heading}Examples:{heading:#}{lines}").expect("writing to a string cannot fail");
    text
}
