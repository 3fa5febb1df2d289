//! `cargo xtask`: builds, code generation and test suites.
#![allow(clippy::print_stdout, reason = "this is a command line tool")]
#![allow(clippy::wildcard_enum_match_arm, reason = "the code generator treats all primitive field types alike")]

mod added_files;
mod codegen;
mod dist;
mod imports;
mod lints;
#[path = "../../crates/apps/console/build/npm.rs"]
mod npm;
mod process;
mod start;
mod steps;
mod suites;
mod tools;
mod web;
mod workspace;

use std::path::PathBuf;

use anyhow::{Result, bail};

use crate::workspace::Workspace;

const HELP: &str = "\
Usage: cargo xtask COMMAND

  start [ARGS...]
      Build Ottla and run `ottla start ARGS`. The web pages need Node.js; without it the node starts without them.

  test [STEP...]
      Run the unit, property and integration tests and a short simulation. Needs only Rust and a C compiler.

  check [STEP...]
      Run everything that CI runs: `test`, lints, and selections of the browser and conformance tests.

  soak [STEP...]
      Run the long simulation, conformance, browser and fuzzing suites, as the nightly workflow does. Takes many hours.

      `--help` after test, check or soak lists the steps.

  docs
      Regenerate the pages in docs/ that describe commands, properties, metrics, APIs and problems.

  screenshots
      Take the screenshots in docs/ again. Needs Node.js, Chromium and ffmpeg.

  web
      Build the web pages into web/dist, from where a debug build serves them. Other builds make and embed their own.

  site [--check]
      Build the explorer and the documentation as a static site in target/site. Needs Node.js, Python and xz.
      --check also tests the site in Chromium and compares 100 simulations with the native build.

  dist [archives] [packages] [images] [--target TARGET]... [--profile NAME] [--binary FILE] [--glibc VERSION]
      Build a release in target/dist, with licence notices, an SBOM and checksums. See docs/internals/releasing.md.
      The packages and images are made from the archives in that directory. Without a step, all three run.
      --target selects the archives, --profile replaces the profile `dist`, and --binary packs an existing binary.
      --glibc is the oldest glibc on which the binaries must run, instead of 2.17.

  codegen [--definitions DIR] [--check]
      Generate crates/core/protocol/src/messages from Apache Kafka's message definitions, which Maven downloads unless
      DIR contains them (in common/message and common/metadata). --check only verifies that the committed code is
      current.

Build output goes to CARGO_TARGET_DIR, or to target/ if that is not set.
";

fn main() -> Result<()> {
    let workspace = Workspace::locate()?;
    let args: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    match args.as_slice() {
        ["start", args @ ..] => start::run(args),
        ["test", names @ ..] => suites::TEST.run(&workspace, names),
        ["check", names @ ..] => suites::CHECK.run(&workspace, names),
        ["soak", names @ ..] => suites::SOAK.run(&workspace, names),
        ["docs"] => suites::update_reference(&workspace),
        ["screenshots"] => web::take_screenshots(&workspace),
        ["web"] => web::build(&workspace),
        ["site"] => web::build_site(&workspace),
        ["site", "--check"] => web::check_site(&workspace),
        ["dist", args @ ..] => dist::run(&workspace, args),
        ["codegen", args @ ..] => codegen::run(&workspace, &codegen_options(args)?),
        [] | ["help" | "--help" | "-h"] => {
            print!("{HELP}");
            Ok(())
        }
        _ => bail!("unknown command `{}`\n\n{HELP}", args.join(" ")),
    }
}

fn codegen_options(mut args: &[&str]) -> Result<codegen::Options> {
    let mut options = codegen::Options { definitions: None, check: false };
    loop {
        match args {
            [] => return Ok(options),
            ["--check", rest @ ..] => {
                options.check = true;
                args = rest;
            }
            ["--definitions", dir, rest @ ..] => {
                options.definitions = Some(PathBuf::from(dir));
                args = rest;
            }
            [other, ..] => bail!("unknown or incomplete option `{other}`\n\n{HELP}"),
        }
    }
}
