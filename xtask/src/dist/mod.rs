//! `cargo xtask dist`: the files of a release.
//!
//! Packages and images are made from the archives, so they contain the same binaries, and another machine can make
//! them.

mod archive;
mod binary;
mod components;
mod images;
mod notices;
mod pgo;
mod platform;
mod test_cluster;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};

use self::platform::Platform;
use crate::process::Run as _;
use crate::tools::{self, JAVA, MAVEN, PYTHON};
use crate::workspace::Workspace;

const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The Cargo profile of the binaries.
const PROFILE: &str = "dist";
const STEPS: [&str; 3] = ["archives", "packages", "images"];
const NOTICES: &str = "THIRD-PARTY-NOTICES.txt";
const SBOM: &str = "ottla.cdx.json";
const CHECKSUMS: &str = "SHA256SUMS";
/// The oldest glibc that the Linux binaries of a release run on. Rust's standard library supports no older one.
const GLIBC: &str = "2.17";

struct Options<'a> {
    steps: Vec<&'a str>,
    platforms: Vec<Platform>,
    profile: &'a str,
    /// An existing binary for the only platform.
    binary: Option<PathBuf>,
    /// The oldest glibc on which the binaries must run.
    glibc: &'a str,
}

/// Writes the release to `dist` in the target directory.
pub(crate) fn run(workspace: &Workspace, args: &[&str]) -> Result<()> {
    let options = Options::parse(args)?;
    let includes = |step| options.steps.contains(&step);
    // Check the prerequisites of the later steps now, because building the binaries takes long.
    if includes("packages") {
        tools::require([JAVA, MAVEN, PYTHON])?;
    }
    if includes("images") {
        images::require_tools()?;
    }
    let dist = workspace.target.join("dist");
    if includes("archives") {
        recreate_dir(&dist)?;
    }
    fs::create_dir_all(&dist)?;
    let components = components::list(workspace)?;
    fs::write(dist.join(NOTICES), notices::text(&components))?;
    fs::write(dist.join(SBOM), format!("{:#}\n", notices::sbom(&components)))?;

    if includes("archives") {
        for &platform in &options.platforms {
            let binary = options.binary.clone().map_or_else(|| binary::build(workspace, platform, &options), Ok)?;
            binary::check(platform, &binary, options.glibc)?;
            archive::pack(workspace, platform, &binary, &dist)?;
        }
    }
    let unpacked = workspace.target.join("dist-unpacked");
    if includes("packages") {
        let mut build = workspace.command(workspace.root.join("packages/build"), &["--out"]);
        build.arg(&dist).arg("--notices").arg(dist.join(NOTICES));
        for (platform, dir) in archive::unpack_all(&dist, &unpacked)? {
            build.arg(format!("{}={}", platform.target(), dir.join("ottla").display()));
        }
        build.run()?;
    }
    if includes("images") {
        // An image contains this machine's C libraries, so it cannot be built for another platform.
        let host = Platform::host()?;
        let native = archive::unpack_all(&dist, &unpacked)?.into_iter().find(|(platform, _)| *platform == host);
        let (_, dir) = native.with_context(|| format!("the images need the archive for {}", host.target()))?;
        images::build(workspace, &dir, &dist)?;
    }
    write_checksums(&dist)?;
    println!("The release is in {}", dist.display());
    Ok(())
}

impl<'a> Options<'a> {
    fn parse(mut args: &[&'a str]) -> Result<Self> {
        let mut options =
            Self { steps: Vec::new(), platforms: Vec::new(), profile: PROFILE, binary: None, glibc: GLIBC };
        while let [arg, rest @ ..] = args {
            args = rest.get(1..).unwrap_or_default();
            match (*arg, rest.first()) {
                ("--target", Some(target)) => options.platforms.push(Platform::from_target(target)?),
                ("--profile", Some(profile)) => options.profile = profile,
                ("--binary", Some(binary)) => options.binary = Some(std::path::absolute(binary)?),
                ("--glibc", Some(version)) => {
                    ensure!(is_glibc_version(version), "--glibc takes a version such as {GLIBC}, not `{version}`");
                    options.glibc = version;
                }
                (step, _) if STEPS.contains(&step) => {
                    options.steps.push(step);
                    args = rest;
                }
                _ => bail!("unknown or incomplete argument `{arg}`; see `cargo xtask help`"),
            }
        }
        if options.steps.is_empty() {
            options.steps.extend(STEPS.into_iter().filter(|step| cfg!(target_os = "linux") || *step != "images"));
        }
        if options.platforms.is_empty() {
            options.platforms = if options.binary.is_some() { vec![Platform::host()?] } else { Platform::runnable()? };
        }
        ensure!(options.binary.is_none() || options.platforms.len() == 1, "--binary takes only one --target");
        Ok(options)
    }
}

fn is_glibc_version(text: &str) -> bool {
    text.strip_prefix("2.").is_some_and(|minor| minor.parse::<u32>().is_ok())
}

/// Lists the checksums of the files directly in `dist`. The Maven repository has its own.
fn write_checksums(dist: &Path) -> Result<()> {
    let mut names = Vec::new();
    for entry in fs::read_dir(dist)? {
        let entry = entry?;
        if entry.file_type()?.is_file() && entry.file_name() != CHECKSUMS {
            names.push(entry.file_name());
        }
    }
    names.sort_unstable();
    let (program, args): (_, &[&str]) =
        if cfg!(target_os = "macos") { ("shasum", &["-a", "256"]) } else { ("sha256sum", &[]) };
    Command::new(program).args(args).args(names).stdout(File::create(dist.join(CHECKSUMS))?).current_dir(dist).run()
}

fn recreate_dir(dir: &Path) -> Result<()> {
    if dir.exists() {
        fs::remove_dir_all(dir)?;
    }
    Ok(fs::create_dir_all(dir)?)
}
