//! From a fresh checkout to a running node with its explorer.

use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};

use crate::web;

/// Returns only if cargo cannot be started. The node takes the place of this process, so signals and the standard input reach it.
pub(crate) fn run(root: &Path, args: impl Iterator<Item = String>) -> Result<()> {
    if web::is_stale(root) {
        eprintln!("Building the explorer's page.");
        if let Err(error) = web::build(root) {
            let page =
                if web::built_at(root).is_some() { "with the page that was built earlier" } else { "without it" };
            eprintln!("The explorer's page cannot be built: {error:#}.\nThe node starts all the same, {page}.");
        }
    }
    Err(Command::new("cargo").args(["run", "--release", "--package", "ottla", "--", "start"]).args(args).exec())
        .context("starting cargo")
}
