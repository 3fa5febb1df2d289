//! The web pages: the bundle that a debug build serves, its tests, and the static site.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::SystemTime;

use anyhow::Result;

use crate::npm;
use crate::process::Run as _;
use crate::tools::{self, CHROMIUM, FFMPEG, NODE, PYTHON, XZ};
use crate::workspace::Workspace;

const WASM_TARGET: &str = "wasm32-unknown-unknown";

/// Builds `web/dist`, for debug builds and for the published crate.
pub(crate) fn build(workspace: &Workspace) -> Result<()> {
    install_packages(workspace)?;
    npm::build(&workspace.root.join("web")).run()
}

/// Runs the TypeScript compiler, ESLint, Prettier and the unit tests.
pub(crate) fn check(workspace: &Workspace) -> Result<()> {
    install_packages(workspace)?;
    npm(workspace, &["run", "check"]).run()?;
    npm(workspace, &["run", "unit"]).run()
}

/// Builds the pages, and runs one project of `playwright.config.ts`. A debug build of the node reads `web/dist` at run
/// time, so it needs no rebuild.
pub(crate) fn test(workspace: &Workspace, project: &str) -> Result<()> {
    build(workspace)?;
    playwright(workspace, project)
}

/// Rewrites the screenshots in `docs`.
pub(crate) fn take_screenshots(workspace: &Workspace) -> Result<()> {
    tools::require([CHROMIUM, FFMPEG])?;
    test(workspace, "screenshots")
}

/// Builds the explorer, the guide and the documentation into `site` in the target directory.
pub(crate) fn build_site(workspace: &Workspace) -> Result<()> {
    install_packages(workspace)?;
    tools::require([PYTHON, XZ])?;
    tools::require_rust_target(WASM_TARGET)?;
    workspace.cargo(&["build", "--package", "ottla-wasm", "--profile", "wasm", "--target", WASM_TARGET])?;
    npm::build(&workspace.root.join("web"))
        .args(["--mode", "site"])
        .env("CARGO_TARGET_DIR", &workspace.target)
        .run()?;
    let mut mdbook = workspace.command(tools::mdbook(workspace)?, &["build", ".config/mdbook", "--dest-dir"]);
    mdbook.arg(workspace.target.join("site/docs")).run()?;

    println!("To view the site: python3 -m http.server --directory {}", workspace.target.join("site").display());
    Ok(())
}

/// Builds the static site, tests it in a browser, and compares its simulations with the native build's.
pub(crate) fn check_site(workspace: &Workspace) -> Result<()> {
    tools::require([CHROMIUM])?;
    build_site(workspace)?;
    playwright(workspace, "site")
}

fn playwright(workspace: &Workspace, project: &str) -> Result<()> {
    let mut playwright = npm(workspace, &["exec", "--", "playwright", "test", "--project", project]);
    playwright.env("OTTLA_BINARY", workspace.test_binary()?).run()
}

/// Installs the packages listed in `package-lock.json`, unless `node_modules` is up to date.
pub(crate) fn install_packages(workspace: &Workspace) -> Result<()> {
    tools::require([NODE])?;

    // npm writes `node_modules/.package-lock.json` last, so its timestamp marks the last complete installation.
    let web = workspace.root.join("web");
    if last_modified(&web.join("node_modules/.package-lock.json")) < last_modified(&web.join("package-lock.json")) {
        npm::install(&web).run()?;
    }
    Ok(())
}

fn npm(workspace: &Workspace, args: &[&str]) -> Command {
    let mut command = workspace.command("npm", args);
    command.current_dir(workspace.root.join("web"));
    command
}

/// Returns `None` if the file does not exist.
fn last_modified(file: &Path) -> Option<SystemTime> {
    fs::metadata(file).ok()?.modified().ok()
}
