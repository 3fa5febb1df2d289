//! `cargo xtask start`: builds and runs a node from a fresh checkout.

use std::os::unix::process::CommandExt as _;

use anyhow::{Context, Result};

use crate::{npm, process};

/// Builds the node and replaces this process with it, so that it receives signals and standard input directly.
pub(crate) fn run(args: &[&str]) -> Result<()> {
    // Do not use `Workspace::command`, because relative paths in `args` refer to the user's working directory.
    let mut cargo = process::command("cargo");
    cargo.args(["run", "--profile", "quick", "--package", "ottla", "--", "start"]).args(args);

    if let Err(missing) = npm::check_installed() {
        eprintln!("The node will start without its web pages: {missing}.");
        cargo.env(npm::SKIP_VARIABLE, "1");
    }

    Err(cargo.exec()).context("cannot start cargo")
}
