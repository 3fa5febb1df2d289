//! The checks that read the code without running it.

use std::process::Command;

use anyhow::{Context as _, Result};

use crate::process::Run as _;
use crate::steps::Unreachable;
use crate::workspace::Workspace;
use crate::{codegen, tools};

const ACTIONLINT: &str = "github.com/rhysd/actionlint/cmd/actionlint@v1.7.12";
const MACOS_TARGET: &str = "aarch64-apple-darwin";

pub(crate) fn format(workspace: &Workspace) -> Result<()> {
    workspace.cargo(&["fmt", "--all", "--check"])
}

pub(crate) fn idioms(workspace: &Workspace) -> Result<()> {
    workspace.command(tools::ast_grep(workspace)?, &["scan", "--config", ".config/ast-grep/sgconfig.yml"]).run()
}

pub(crate) fn docs(workspace: &Workspace) -> Result<()> {
    workspace.command("python3", &["xtask/check_docs.py"]).run()
}

pub(crate) fn workflows(workspace: &Workspace) -> Result<()> {
    workspace.command("go", &["run", ACTIONLINT]).run()
}

pub(crate) fn clippy(workspace: &Workspace) -> Result<()> {
    clippy_command(workspace, &["--all-targets"]).run()?;

    // `--all-targets` leaves out a test that does not run by default.
    clippy_command(workspace, &["--test", "codec"]).run()
}

fn clippy_command(workspace: &Workspace, args: &[&str]) -> Command {
    let mut command = workspace.command("cargo", &["clippy", "--quiet", "--workspace"]);
    command.args(args).args(["--", "-D", "warnings"]);
    command
}

/// Runs clippy for macOS. Nothing is linked, so the C dependencies can be "built" with a no-op compiler, which avoids
/// the need for Apple's SDK.
pub(crate) fn macos(workspace: &Workspace) -> Result<()> {
    tools::require_rust_target(MACOS_TARGET)?;
    let mut command = clippy_command(workspace, &["--all-targets", "--target", MACOS_TARGET]);
    if !cfg!(target_os = "macos") {
        command.envs([("CC_aarch64_apple_darwin", "true"), ("AR_aarch64_apple_darwin", "true"), ("SDKROOT", "/")]);
    }
    command.run()
}

pub(crate) fn rustdoc(workspace: &Workspace) -> Result<()> {
    let args = ["doc", "--quiet", "--workspace", "--no-deps", "--document-private-items"];
    workspace.command("cargo", &args).env("RUSTDOCFLAGS", "-D warnings -A rustdoc::private_intra_doc_links").run()
}

pub(crate) fn ruff(workspace: &Workspace) -> Result<()> {
    let ruff = tools::ruff(workspace)?;
    workspace.command(&ruff, &["check", "--no-cache"]).run()?;
    workspace.command(&ruff, &["format", "--no-cache", "--check"]).run()
}

pub(crate) fn codegen(workspace: &Workspace) -> Result<()> {
    codegen::run(workspace, &codegen::Options { definitions: None, check: true })
}

pub(crate) fn licenses(workspace: &Workspace) -> Result<()> {
    workspace.command(tools::cargo_deny(workspace)?, &["check", "bans", "licenses", "sources"]).run()
}

pub(crate) fn advisories(workspace: &Workspace) -> Result<()> {
    let cargo_deny = tools::cargo_deny(workspace)?;
    workspace.command(&cargo_deny, &["fetch", "db"]).run().context(Unreachable("the RustSec database"))?;
    workspace.command(&cargo_deny, &["check", "advisories"]).run()
}
