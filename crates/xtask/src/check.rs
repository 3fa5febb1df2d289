//! Everything that must hold before a change lands, step by step.

use std::path::Path;
use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result, bail};

use crate::process::{Background, build_node, cargo, command, finish, output};
use crate::web;

/// Installs cargo-deny where none is on the path. It runs for two seconds: to optimize it would take minutes.
const INSTALL_DENY: &[&str] = &[
    "install",
    "--debug",
    "--locked",
    "--quiet",
    "--root=target/tools",
    "--target-dir=target/tools/build",
    "--config=profile.dev.debug=false",
    "cargo-deny@0.20.2",
];
const INSTALLED_DENY: &str = "target/tools/bin/cargo-deny";

/// A step: its name, what it shows, and how it is run from the repository's root.
struct Step {
    name: &'static str,
    shows: &'static str,
    run: fn(&Path) -> Result<()>,
}

const STEPS: &[Step] = &[
    Step { name: "format", shows: "the code is formatted", run: |root| cargo(root, &["fmt", "--all", "--check"]) },
    Step { name: "generated", shows: "the messages are what the generator writes", run: generated },
    Step {
        name: "lints",
        shows: "no warning, in code or tests",
        run: |root| cargo(root, &["clippy", "--workspace", "--all-targets", "--", "-D", "warnings"]),
    },
    Step { name: "docs", shows: "the documentation builds, private items too", run: docs },
    Step {
        name: "tests",
        shows: "unit, property and process tests",
        run: |root| cargo(root, &["test", "--workspace"]),
    },
    Step {
        name: "simulator",
        shows: "simulated lives of nodes and clusters, with crashes, and no anomaly",
        run: simulator,
    },
    Step { name: "explorer", shows: "the page works in a browser, against a real node", run: explorer },
    Step { name: "conformance", shows: "real clients see what Apache Kafka shows them", run: conformance },
    Step { name: "fuzz", shows: "the fuzzer's corpus does no harm, nor does a moment of fuzzing", run: fuzz },
    Step { name: "licences", shows: "dependencies: licences, bans, sources", run: licences },
];

/// Runs the steps named, or all.
pub(crate) fn run(root: &Path, names: &[String]) -> Result<()> {
    if names.iter().any(|n| n == "--help" || n == "-h") {
        println!("cargo xtask check [STEP...]\n\nSteps:");
        STEPS.iter().for_each(|s| println!("  {:12} {}", s.name, s.shows));
        return Ok(());
    }
    if let Some(unknown) = names.iter().find(|n| !STEPS.iter().any(|s| s.name == n.as_str())) {
        bail!("there is no step {unknown:?}: `cargo xtask check --help` lists them");
    }
    let begin = Instant::now();
    let mut ahead = if names.is_empty() { build_ahead(root)? } else { Vec::new() };
    for step in STEPS.iter().filter(|s| names.is_empty() || names.iter().any(|n| n == s.name)) {
        println!("== {}: {}", step.name, step.shows);
        let start = Instant::now();
        ahead.extract_if(.., |(name, _)| *name == step.name).try_for_each(|(_, build)| build.wait())?;
        (step.run)(root)
            .with_context(|| format!("step {} failed: run it alone with `cargo xtask check {0}`", step.name))?;
        println!("== {} took {} s", step.name, start.elapsed().as_secs());
    }
    println!("== all steps passed in {} s", begin.elapsed().as_secs());
    Ok(())
}

/// Begins the builds of the last steps. Tests of clusters wait much, and these builds take the time that they leave.
/// A build that fails is tried again by its step, which shows why.
fn build_ahead(root: &Path) -> Result<Vec<(&'static str, Background)>> {
    let mut builds = vec![
        ("fuzz", Background::start(root, "fuzz/run", &["--build"])?),
        ("fuzz", Background::start(root, "cargo", &["test", "--no-run", "--manifest-path", "fuzz/Cargo.toml"])?),
    ];
    if find_deny(root).is_none() {
        builds.push(("licences", Background::start(root, "cargo", INSTALL_DENY)?));
    }
    Ok(builds)
}

fn fuzz(root: &Path) -> Result<()> {
    cargo(root, &["test", "--manifest-path", "fuzz/Cargo.toml"])?;
    command(root, "fuzz/run", &["--seconds", "5"])
}

fn explorer(root: &Path) -> Result<()> {
    build_node(root)?;
    web::check(root)
}

/// Builds the node before, since the harness takes the newest binary that it finds.
fn conformance(root: &Path) -> Result<()> {
    build_node(root)?;
    command(root, "conformance/run", &[])?;
    // The clients' cases on three nodes take several minutes more: `conformance/run --nodes 3`.
    command(root, "conformance/run", &["--nodes", "3", "--only", "wire/*", "--only", "tools/*"])?;
    command(root, "conformance/cluster", &[])?;
    command(root, "conformance/cluster", &["--nodes", "ottla,ottla,ottla", "--faults", "100"])
}

fn generated(root: &Path) -> Result<()> {
    crate::codegen::run(&crate::codegen::Options { root: root.to_owned(), definitions: None, check: true })
}

/// With the build that the other steps use: the worlds take a quarter longer, and a release build takes longer than that.
fn simulator(root: &Path) -> Result<()> {
    build_node(root)?;
    command(root, "target/debug/ottla", &["sim", "sweep", "--seeds", "250"])?;
    command(root, "target/debug/ottla", &["sim", "sweep", "--seeds", "500", "--replicas", "3"])
}

fn docs(root: &Path) -> Result<()> {
    let mut command = Command::new("cargo");
    command.args(["doc", "--workspace", "--no-deps", "--document-private-items", "--quiet"]);
    finish(
        command.current_dir(root).env("RUSTDOCFLAGS", "-D warnings -A rustdoc::private_intra_doc_links"),
        "cargo doc",
    )
}

fn licences(root: &Path) -> Result<()> {
    let install = || cargo(root, INSTALL_DENY).map(|()| INSTALLED_DENY);
    command(root, find_deny(root).map_or_else(install, Ok)?, &["check", "bans", "licenses", "sources"])
}

fn find_deny(root: &Path) -> Option<&'static str> {
    let on_path = output("cargo-deny", &["--version"]).map(|_| "cargo-deny");
    on_path.or_else(|| root.join(INSTALLED_DENY).exists().then_some(INSTALLED_DENY))
}
