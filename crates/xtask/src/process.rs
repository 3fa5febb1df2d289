//! Runs other programs, with their output on the terminal.

use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, bail};

pub(crate) fn cargo(root: &Path, args: &[&str]) -> Result<()> {
    command(root, "cargo", args)
}

/// Builds `target/debug/ottla` as the tests do. `cargo build` would choose other features, and compile the engine a second time.
pub(crate) fn build_node(root: &Path) -> Result<()> {
    cargo(root, &["test", "--workspace", "--no-run", "--test", "node"])
}

pub(crate) fn command(folder: &Path, program: &str, args: &[&str]) -> Result<()> {
    finish(Command::new(program).args(args).current_dir(folder), program)
}

pub(crate) fn finish(command: &mut Command, program: &str) -> Result<()> {
    let status = command.status().with_context(|| format!("starting {program}"))?;
    if status.success() { Ok(()) } else { bail!("{program} ended with {status}") }
}

/// What a program prints; `None` if it is not installed, or fails.
pub(crate) fn output(program: &str, args: &[&str]) -> Option<String> {
    let output = Command::new(program).args(args).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// Makes sure that a program is there. For root it installs Debian's package of that name; others are told to.
pub(crate) fn require(program: &str) -> Result<()> {
    if output(program, &["--version"]).is_some() {
        return Ok(());
    }
    if output("id", &["-u"]).as_deref() != Some("0") {
        bail!("{program} is not installed: sudo apt-get install {program} (or your system's package of that name)");
    }
    let apt =
        |args: &[&str]| finish(Command::new("apt-get").args(args).env("DEBIAN_FRONTEND", "noninteractive"), "apt-get");
    let install = || apt(&["install", "-qq", "--no-install-recommends", program]);
    install().or_else(|_| apt(&["update", "-qq"]).and_then(|()| install()))
}

/// A build that runs silently, on one core and at the lowest priority. It is killed when it is dropped.
pub(crate) struct Background(Child);

impl Background {
    pub(crate) fn start(folder: &Path, program: &str, args: &[&str]) -> Result<Self> {
        let mut nice = Command::new("nice");
        nice.args(["-n", "19", program]).args(args).current_dir(folder).env("CARGO_BUILD_JOBS", "1");
        nice.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        nice.spawn().map(Self).with_context(|| format!("starting {program} with nice"))
    }

    /// Waits for its end, good or bad.
    pub(crate) fn wait(mut self) -> Result<()> {
        self.0.wait().map(drop).context("waiting for a build")
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.0.kill();
    }
}
