//! The repository's directories, and commands that run in them.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use crate::process::{self, Run as _};

/// Absolute paths of the checkout.
pub(crate) struct Workspace {
    pub(crate) root: PathBuf,
    /// `CARGO_TARGET_DIR`, or `target` in the root.
    pub(crate) target: PathBuf,
}

impl Workspace {
    pub(crate) fn locate() -> Result<Self> {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().context("xtask is not in the repository")?;
        let target = std::env::var_os("CARGO_TARGET_DIR").map_or(Ok(root.join("target")), std::path::absolute)?;
        Ok(Self { root: root.to_owned(), target })
    }

    /// Returns a command that runs in the root. `CARGO_TARGET_DIR` is set to an absolute path, which stays valid if the
    /// command changes its working directory.
    pub(crate) fn command(&self, program: impl AsRef<OsStr>, args: &[&str]) -> Command {
        let mut command = process::command(program);
        command.args(args).current_dir(&self.root).env("CARGO_TARGET_DIR", &self.target);
        command
    }

    pub(crate) fn cargo(&self, args: &[&str]) -> Result<()> {
        self.command("cargo", args).run()
    }

    /// Builds the `ottla` binary that the integration tests use, and returns its path.
    ///
    /// This uses `cargo test --no-run`, because `cargo build` would resolve features without the dev-dependencies and
    /// so compile everything a second time.
    ///
    /// `OTTLA_BINARY` replaces it, so that the suites can test a release candidate.
    pub(crate) fn test_binary(&self) -> Result<PathBuf> {
        if let Some(binary) = std::env::var_os("OTTLA_BINARY") {
            println!("Testing {}, which OTTLA_BINARY names", binary.display());
            return Ok(std::path::absolute(binary)?);
        }
        self.cargo(&["test", "--quiet", "--workspace", "--no-run", "--test", "node"])?;
        Ok(self.target.join("debug/ottla"))
    }
}
