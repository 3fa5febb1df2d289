//! The explorer's page: its bundle for the node, its tests, and the static site.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::SystemTime;

use anyhow::{Context, Result, ensure};

use crate::process::{build_node, cargo, command, finish, output, require};

const OLDEST_NODE: u32 = 20;
const WASM_TARGET: &str = "wasm32-unknown-unknown";
/// What the bundle is made of, in `web/`.
const SOURCES: [&str; 6] =
    ["src", "index.html", "package.json", "package-lock.json", "tsconfig.json", "vite.config.ts"];

/// When the bundle was built; `None` if there is none.
pub(crate) fn built_at(root: &Path) -> Option<SystemTime> {
    last_change(&root.join("web/dist/index.html"))
}

/// Whether the bundle is missing, or older than one of its sources.
pub(crate) fn is_stale(root: &Path) -> bool {
    SOURCES.iter().any(|source| last_change(&root.join("web").join(source)) > built_at(root))
}

/// Writes `web/dist`.
pub(crate) fn build(root: &Path) -> Result<()> {
    install(root)?;
    npm(root, &["run", "--silent", "build", "--", "--logLevel", "warn"])
}

/// Checks the page's code, and tests it in a browser against `target/debug/ottla`.
pub(crate) fn check(root: &Path) -> Result<()> {
    build(root)?;
    npm(root, &["run", "check"])?;
    require_browser()?;
    npm(root, &["test"])
}

/// Writes `target/site`.
pub(crate) fn site(root: &Path) -> Result<()> {
    install(root)?;
    // The codecs zstd and LZ4 are C.
    require("clang")?;
    output("xz", &["--version"]).context("xz is not installed: its package is called xz or xz-utils")?;
    if !output("rustc", &["--print", "target-libdir", "--target", WASM_TARGET])
        .is_some_and(|it| Path::new(&it).exists())
    {
        command(root, "rustup", &["target", "add", WASM_TARGET])?;
    }
    cargo(
        root,
        &["build", "--package", "ottla-wasm", "--profile", "wasm", "--target", WASM_TARGET, "--target-dir", "target"],
    )?;
    npm(root, &["run", "--silent", "build", "--", "--mode", "site", "--logLevel", "warn"])?;
    println!("The site is in target/site. To look at it: python3 -m http.server --directory target/site");
    Ok(())
}

/// Tests `target/site` in a browser, and compares its worlds with those of the native build.
pub(crate) fn check_site(root: &Path) -> Result<()> {
    require_browser()?;
    build_node(root)?;
    npm(root, &["exec", "--", "playwright", "test", "--project", "site"])
}

fn require_browser() -> Result<()> {
    if std::env::var_os("CHROMIUM").is_some() {
        return Ok(());
    }
    require("chromium").context("the tests need Chromium, on the path or named by the variable CHROMIUM")
}

/// Installs the packages of the lock file, unless they are there.
fn install(root: &Path) -> Result<()> {
    let needed = format!("the page needs Node.js {OLDEST_NODE} or later (https://nodejs.org)");
    let version = output("node", &["--version"]).with_context(|| format!("{needed}, which is not installed"))?;
    let major = version.trim_start_matches('v').split('.').next().and_then(|major| major.parse().ok());
    ensure!(major >= Some(OLDEST_NODE), "{needed}, and this is {version}");
    // npm writes its copy of the lock file last.
    if last_change(&root.join("web/node_modules/.package-lock.json")) < last_change(&root.join("web/package-lock.json"))
    {
        npm(root, &["ci", "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund"])?;
    }
    Ok(())
}

/// The standard input is left to the node that `start` runs next.
fn npm(root: &Path, args: &[&str]) -> Result<()> {
    let name = format!("npm {}", args.join(" "));
    finish(Command::new("npm").args(args).current_dir(root.join("web")).stdin(Stdio::null()), &name)
}

/// Of a file, or of anything in a folder; `None` if it does not exist.
fn last_change(path: &Path) -> Option<SystemTime> {
    let own = fs::metadata(path).ok()?.modified().ok()?;
    let entries = fs::read_dir(path).into_iter().flatten().flatten();
    entries.filter_map(|entry| last_change(&entry.path())).chain([own]).max()
}
