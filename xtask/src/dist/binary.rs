//! Builds the binary of a release, and checks it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::platform::{Platform, System};
use super::test_cluster::TestCluster;
use super::{Options, PROFILE, VERSION, pgo, recreate_dir};
use crate::process::Run as _;
use crate::workspace::Workspace;
use crate::{npm, tools};

/// The file name prefix of the web bundle's entry script. Only a binary that embeds the bundle contains this string.
const BUNDLE_MARKER: &[u8] = b"assets/index-";
/// Each codec has code that depends on the processor or on the C compiler.
const CODECS: [&str; 4] = ["gzip", "snappy", "lz4", "zstd"];

pub(super) fn build(workspace: &Workspace, platform: Platform, options: &Options<'_>) -> Result<PathBuf> {
    // A profile fits only the target on which it was recorded, and training under emulation would distort it.
    if options.profile != PROFILE || platform != Platform::host()? || platform.system != System::Glibc {
        return compile(workspace, platform, options, &[]);
    }
    let dir = workspace.target.join("pgo");
    // Zig cannot link the profiler's runtime. All else must stay the same, or the names in the profile would differ.
    let flags = [&format!("-Cprofile-generate={}", dir.display()), "-Clinker=cc"];
    let instrumented = compile(workspace, platform, options, &flags)?;
    recreate_dir(&dir)?;
    let merged = pgo::train(platform, &instrumented, &dir)?;
    compile(workspace, platform, options, &[&format!("-Cprofile-use={}", merged.display())])
}

fn compile(workspace: &Workspace, platform: Platform, options: &Options<'_>, rustc_flags: &[&str]) -> Result<PathBuf> {
    let Options { profile, glibc, .. } = *options;
    let target = platform.target();
    tools::require_rust_target(target)?;
    let mut build = workspace.command("cargo", &["build", "--target", target]);
    if platform.system != System::MacOs {
        // Zig compiles the C libraries and links against musl or any version of glibc, for any processor.
        build = tools::cargo_zigbuild(workspace)?;
        let suffix = if platform.system == System::Glibc { format!(".{glibc}") } else { String::new() };
        build.args(["--target", &format!("{target}{suffix}")]);
    }
    if !rustc_flags.is_empty() {
        // Unlike RUSTFLAGS, this variable allows spaces in a path.
        build.env("CARGO_ENCODED_RUSTFLAGS", rustc_flags.join("\x1f"));
    }
    build.args(["--locked", "--package", "ottla", "--profile", profile]).run()?;
    Ok(workspace.target.join(target).join(if profile == "dev" { "debug" } else { profile }).join("ottla"))
}

/// Rejects a binary that has another version, lacks the web pages, needs the wrong libraries, or does not work.
pub(super) fn check(platform: Platform, binary: &Path, glibc: &str) -> Result<()> {
    let path = binary.display();
    let version = platform.command(binary, &["--version"])?.read()?;
    ensure!(version == format!("ottla {VERSION}"), "{path} is {version}, but this checkout is ottla {VERSION}");
    let has_bundle = fs::read(binary)?.windows(BUNDLE_MARKER.len()).any(|bytes| bytes == BUNDLE_MARKER);
    ensure!(
        has_bundle,
        "{path} does not embed the web pages; build it with --release, and without {}",
        npm::SKIP_VARIABLE
    );
    if platform.system == System::Musl {
        let dynamic = Command::new("readelf").arg("--dynamic").arg(binary).read()?;
        ensure!(!dynamic.contains("(NEEDED)"), "{path} needs shared libraries, but must be static");
    }
    if platform.system == System::Glibc {
        let versions = Command::new("readelf").args(["--version-info", "--wide"]).arg(binary).read()?;
        let needed = newest_glibc(&versions).with_context(|| format!("{path} is not linked against glibc"))?;
        ensure!(
            numbers(needed) <= numbers(glibc),
            "{path} needs glibc {needed}, but must run on {glibc}; --glibc changes that"
        );
    }

    TestCluster::run(platform, binary, 1, produce_and_consume)?;
    println!("Checked {path}");
    Ok(())
}

fn produce_and_consume(cluster: &TestCluster<'_>) -> Result<()> {
    let values = CODECS.map(|codec| codec.repeat(100));
    for (codec, value) in CODECS.iter().zip(&values) {
        cluster.ottla(&format!("produce check --create --compression {codec} {value}"))?;
    }
    let consumed = cluster.ottla("consume check --exit-at-end")?;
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
