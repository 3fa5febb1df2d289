//! The npm commands that build the web pages. `cargo xtask` compiles this file too.

use std::path::Path;
use std::process::{Command, Stdio};

/// Set to 1, this variable makes Cargo build without the pages. It does not start with `OTTLA_`, because a node would
/// take it for a setting.
pub(crate) const SKIP_VARIABLE: &str = "SKIP_OTTLA_WEB";
const MINIMUM_NODE_VERSION: u32 = 26;

/// Checks that Node.js and npm can build the pages. The error says what is missing.
pub(crate) fn check_installed() -> Result<(), String> {
    let need = format!("the web pages need Node.js {MINIMUM_NODE_VERSION} or later with npm (https://nodejs.org)");

    let node = version_of("node").ok_or_else(|| format!("{need}, but no working `node` is on the PATH"))?;
    let major = node.trim_start_matches('v').split('.').next().and_then(|major| major.parse::<u32>().ok());
    if major.is_none_or(|major| major < MINIMUM_NODE_VERSION) {
        return Err(format!("{need}, but the `node` on the PATH is {node}"));
    }

    version_of("npm").ok_or_else(|| format!("{need}, but no working `npm` is on the PATH"))?;
    Ok(())
}

/// Returns the command that installs the packages of `package-lock.json`.
pub(crate) fn install(web: &Path) -> Command {
    // With NODE_ENV=production, npm would leave out the development dependencies, which include Vite.
    command(web, &["ci", "--include=dev", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund"])
}

/// Returns the command that builds the pages into `dist`. Further arguments go to Vite.
pub(crate) fn build(web: &Path) -> Command {
    let mut build = command(web, &["run", "--silent", "build", "--", "--logLevel", "warn"]);
    // Vite would follow any other value, and make a development build.
    build.env("NODE_ENV", "production");
    build
}

fn command(web: &Path, args: &[&str]) -> Command {
    let mut npm = Command::new("npm");
    npm.args(args).current_dir(web).stdin(Stdio::null());
    npm
}

fn version_of(program: &str) -> Option<String> {
    let output = Command::new(program).arg("--version").output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
