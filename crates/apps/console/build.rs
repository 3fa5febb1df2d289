//! Builds the web pages, and tells `src/page/bundle.rs` where they are.
//!
//! The source tree may be read-only, or shared by concurrent builds, as Cargo's Git checkouts are. So the pages are
//! built from a copy of their sources in `OUT_DIR`.

#[path = "build/npm.rs"]
mod npm;

use std::error::Error;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

use self::npm::SKIP_VARIABLE;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// A symbolic link to `web/dist`. `cargo package` follows it, so in the published crate this is a directory.
const BUNDLE: &str = "bundle";
const REPOSITORY: &str = "../../..";
/// Everything that Vite reads, relative to the repository.
const SOURCES: &[&str] = &[
    "crates/apps/explorer/challenges",
    "crates/apps/explorer/scenarios",
    "docs/reference/glossary.md",
    "web/.npmrc",
    "web/index.html",
    "web/package-lock.json",
    "web/package.json",
    "web/src",
    "web/tsconfig.json",
    "web/vite.config.ts",
];

fn main() {
    println!("cargo::rerun-if-changed=build.rs");

    if let Err(error) = declare_bundle() {
        for line in error.to_string().lines() {
            println!("cargo::error={line}");
        }
    }
}

/// Writes the type that holds the pages. It is generated, because its attribute takes only a literal path.
fn declare_bundle() -> Result<()> {
    let out_dir = PathBuf::from(env::var("OUT_DIR")?);
    let folder = provide_bundle(&out_dir)?;

    let declaration =
        format!("#[derive(rust_embed::Embed)]\n#[folder = {folder:?}]\n#[allow_missing = true]\nstruct BuiltIn;\n");
    Ok(fs::write(out_dir.join("built_in.rs"), declaration)?)
}

/// Returns the directory of the pages. It does not exist if the build has none.
fn provide_bundle(out_dir: &Path) -> Result<PathBuf> {
    // A debug build embeds nothing. It reads `web/dist` at run time, so that tests and lints need no Node.js.
    let is_debug_build = env::var_os("CARGO_CFG_DEBUG_ASSERTIONS").is_some();
    let is_published_crate = fs::symlink_metadata(BUNDLE).is_ok_and(|metadata| metadata.is_dir());
    if is_debug_build || is_published_crate {
        return Ok(PathBuf::from(BUNDLE));
    }

    let bundle = out_dir.join(BUNDLE);
    remove_if_present(&bundle)?;
    if is_skipped()? {
        return Ok(bundle);
    }

    build_pages(&out_dir.join("sources"), &bundle).map_err(|error| {
        format!(
            "{error}\nTo build Ottla without the web console, the explorer and the guide, run the same command with \
             {SKIP_VARIABLE}=1 in front of it."
        )
    })?;
    Ok(bundle)
}

fn is_skipped() -> Result<bool> {
    println!("cargo::rerun-if-env-changed={SKIP_VARIABLE}");

    let value = env::var_os(SKIP_VARIABLE).unwrap_or_default();
    match value.to_str() {
        Some("1") => Ok(true),
        Some("0" | "") => Ok(false),
        _ => Err(format!("{SKIP_VARIABLE} must be 1 or 0, but is `{}`", value.display()).into()),
    }
}

fn build_pages(scratch: &Path, bundle: &Path) -> Result<()> {
    npm::check_installed()?;

    remove_if_present(scratch)?;
    for source in SOURCES {
        let original = Path::new(REPOSITORY).join(source);
        println!("cargo::rerun-if-changed={}", original.display());
        copy(&original, &scratch.join(source)).map_err(|error| format!("cannot copy {source}: {error}"))?;
    }

    let web = scratch.join("web");
    run(npm::install(&web), "download the npm packages of the web pages")?;
    run(npm::build(&web), "build the web pages")?;

    // The packages are large, and each profile and target would keep a copy.
    fs::rename(web.join("dist"), bundle)?;
    Ok(fs::remove_dir_all(scratch)?)
}

/// Captures the command's output, because Cargo would read it as instructions.
fn run(mut command: Command, purpose: &str) -> Result<()> {
    let output = command.output()?;
    if output.status.success() {
        return Ok(());
    }

    let log = [output.stdout, output.stderr].concat();
    Err(format!("npm could not {purpose} ({}):\n{}", output.status, String::from_utf8_lossy(&log).trim()).into())
}

/// Copies a file or a directory tree.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    if from.is_dir() {
        for entry in fs::read_dir(from)? {
            let name = entry?.file_name();
            copy(&from.join(&name), &to.join(&name))?;
        }
        return Ok(());
    }

    fs::create_dir_all(to.with_file_name(""))?;
    fs::copy(from, to)?;
    Ok(())
}

fn remove_if_present(dir: &Path) -> io::Result<()> {
    if dir.exists() { fs::remove_dir_all(dir) } else { Ok(()) }
}
