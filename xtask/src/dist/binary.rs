//! Builds the binary of a release, and checks it.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};

use super::VERSION;
use super::platform::Platform;
use crate::process::Run as _;
use crate::workspace::Workspace;
use crate::{tools, web};

/// The oldest glibc that the Linux binaries run on. Rust's standard library supports no older one.
const GLIBC: &str = "2.17";
/// The file name prefix of the web bundle's entry script. Only a binary that embeds the bundle contains this string.
const BUNDLE_MARKER: &[u8] = b"assets/index-";
/// Each codec has code that depends on the processor or on the C compiler.
const CODECS: [&str; 4] = ["gzip", "snappy", "lz4", "zstd"];

pub(super) fn build(workspace: &Workspace, platform: Platform, profile: &str) -> Result<PathBuf> {
    if web::is_stale(workspace) {
        web::build(workspace)?;
    }
    let target = platform.target();
    tools::require_rust_target(target)?;
    let mut build = workspace.command("cargo", &["build", "--target", target]);
    if platform.is_linux() {
        // Zig compiles the C libraries and links against any version of glibc, for any processor.
        build = tools::cargo_zigbuild(workspace)?;
        build.args(["--target", &format!("{target}.{GLIBC}")]);
    }
    build.args(["--locked", "--package", "ottla", "--profile", profile]).run()?;
    Ok(workspace.target.join(target).join(if profile == "dev" { "debug" } else { profile }).join("ottla"))
}

/// Rejects a binary that has another version, lacks the web pages, needs too new a glibc, or does not work.
pub(super) fn check(platform: Platform, binary: &Path) -> Result<()> {
    let path = binary.display();
    let version = platform.command(binary, &["--version"])?.read()?;
    ensure!(version == format!("ottla {VERSION}"), "{path} is {version}, but this checkout is ottla {VERSION}");
    let has_bundle = fs::read(binary)?.windows(BUNDLE_MARKER.len()).any(|bytes| bytes == BUNDLE_MARKER);
    ensure!(has_bundle, "{path} does not embed the web pages; run `cargo xtask web` before a release build");
    if platform.is_linux() {
        let versions = Command::new("readelf").args(["--version-info", "--wide"]).arg(binary).read()?;
        let needed = newest_glibc(&versions).with_context(|| format!("{path} is not linked against glibc"))?;
        ensure!(numbers(needed) <= numbers(GLIBC), "{path} needs glibc {needed}, but a release must run on {GLIBC}");
    }

    let mut node =
        platform.command(binary, &["start", "--test"])?.stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
    let result = produce_and_consume(platform, binary, &mut node);
    Command::new("kill").arg(node.id().to_string()).run()?;
    let status = node.wait()?;
    result.with_context(|| format!("{path} does not work"))?;
    ensure!(status.success(), "{path} did not shut down cleanly ({status})");
    println!("Checked {path}");
    Ok(())
}

fn produce_and_consume(platform: Platform, binary: &Path, node: &mut Child) -> Result<()> {
    let ready = node.stdout.as_mut().and_then(|stdout| BufReader::new(stdout).lines().next());
    let ready: serde_json::Value = serde_json::from_str(&ready.context("the node did not start")??)?;
    let servers = ready["bootstrap_servers"].as_str().context("the node reported no address")?;
    let ottla = |args: &[&str]| platform.command(binary, args)?.args(["-b", servers, "--quiet"]).read();
    let values = CODECS.map(|codec| codec.repeat(100));
    for (codec, value) in CODECS.iter().zip(&values) {
        ottla(&["produce", "check", "--create", "--compression", codec, value])?;
    }
    let consumed = ottla(&["consume", "check", "--exit-at-end"])?;
    ensure!(consumed == values.join("\n"), "it consumed other records than it produced:\n{consumed}");
    Ok(())
}

/// Returns the highest version of glibc in the output of `readelf --version-info`.
fn newest_glibc(versions: &str) -> Option<&str> {
    versions.split_whitespace().filter_map(|word| word.strip_prefix("GLIBC_")).max_by_key(|version| numbers(version))
}

/// A version such as `ABI_DT_RELR` counts as newer than all numbered ones.
fn numbers(version: &str) -> Vec<u32> {
    version.split('.').map(|number| number.parse().unwrap_or(u32::MAX)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn glibc_versions_are_compared_as_numbers() {
        let versions = "004: 3 (GLIBC_2.3.4)\nName: GLIBC_2.9  Flags: none\nName: GLIBC_2.18\nName: GCC_3.0";
        assert_eq!(newest_glibc(versions), Some("2.18"));
        assert_eq!(newest_glibc("Name: GLIBC_ABI_DT_RELR\nName: GLIBC_2.17"), Some("ABI_DT_RELR"));
    }
}
