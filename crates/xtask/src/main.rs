//! Repository chores: builds, code generation and checks.
#![allow(clippy::print_stdout, reason = "a command line tool speaks on standard output")]
#![allow(clippy::wildcard_enum_match_arm, reason = "types of definitions: what is not named is a primitive")]

mod check;
mod codegen;
mod process;
mod start;
mod web;

use std::path::PathBuf;

use anyhow::{Result, bail};

const HELP: &str = "\
Repository chores.

  cargo xtask start [ARGS...]
      Build the explorer's page if it is out of date, build the node, and run `ottla start ARGS`. The page needs Node.js;
      without it the node starts all the same.

  cargo xtask web
      Build the explorer's page into web/dist, from where the next `cargo build` takes it.

  cargo xtask site [--check]
      Write the explorer to target/site as static files, with the engine in WebAssembly. It needs Node.js and clang.
      --check then tests the site in Chromium, and compares its digests with the native build's over 100 seeds.

  cargo xtask codegen [--definitions DIR] [--check]
      Write crates/protocol/src/messages from Apache Kafka's message definitions. They are fetched with Maven into
      target/kafka-definitions, unless DIR holds them already (folders common/message and common/metadata).
      --check writes nothing and fails if the committed code differs.

  cargo xtask check [STEP...]
      Install what the tests need and run all of them, or the steps named, in order; see `cargo xtask check --help`.
";

fn main() -> Result<()> {
    let mut args = std::env::args().skip(1);
    match args.next().as_deref() {
        Some("codegen") => {
            let mut options = codegen::Options { root: root(), definitions: None, check: false };
            while let Some(arg) = args.next() {
                match arg.as_str() {
                    "--definitions" => options.definitions = args.next().map(PathBuf::from),
                    "--check" => options.check = true,
                    other => bail!("codegen does not know {other:?}\n\n{HELP}"),
                }
            }
            codegen::run(&options)
        }
        Some("start") => start::run(&root(), args),
        Some("web") => match args.next() {
            None => web::build(&root()),
            Some(other) => bail!("web does not know {other:?}\n\n{HELP}"),
        },
        Some("site") => match args.next().as_deref() {
            None => web::site(&root()),
            Some("--check") => web::site(&root()).and_then(|()| web::check_site(&root())),
            Some(other) => bail!("site does not know {other:?}\n\n{HELP}"),
        },
        Some("check") => check::run(&root(), &args.collect::<Vec<_>>()),
        None | Some("help" | "--help" | "-h") => {
            print!("{HELP}");
            Ok(())
        }
        Some(other) => bail!("there is no chore {other:?}\n\n{HELP}"),
    }
}

/// The repository's root: two folders above this crate.
fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../..")
}
