//! `cargo xtask dist`: the release archive for this machine's platform.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::process::{Run as _, output};
use crate::web;
use crate::workspace::Workspace;

const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The repository files and directories that are copied into the archive.
const FILES: [&str; 4] = ["CHANGELOG.md", "LICENSE", "README.md", "deploy"];
/// Each shell, and the file name under which it looks for completions.
const COMPLETIONS: [(&str, &str); 3] = [("bash", "ottla.bash"), ("fish", "ottla.fish"), ("zsh", "_ottla")];
/// The file name prefix of the web bundle's entry script. Only a binary that embeds the bundle contains this string.
const BUNDLE_MARKER: &[u8] = b"assets/index-";

/// Writes the archive and its checksum to `dist` in the target directory. Builds a release binary unless `binary` names
/// one.
pub(crate) fn run(workspace: &Workspace, binary: Option<&str>) -> Result<()> {
    let binary = match binary {
        Some(path) => std::path::absolute(path)?,
        None => build(workspace)?,
    };
    check(&binary)?;
    let host = output("rustc", &["--print", "host-tuple"]).context("cannot get the platform from rustc")?;
    let (dist, name) = (workspace.target.join("dist"), format!("ottla-{VERSION}-{host}"));
    stage(workspace, &binary, &dist.join(&name))?;
    let archive = pack(&dist, &name)?;
    fs::remove_dir_all(dist.join(&name))?;
    println!("{}", archive.display());
    Ok(())
}

fn build(workspace: &Workspace) -> Result<PathBuf> {
    web::build(workspace)?;
    workspace.cargo(&["build", "--release", "--locked", "--package", "ottla"])?;
    Ok(workspace.target.join("release/ottla"))
}

/// Rejects a binary that has another version, or lacks the web pages.
fn check(binary: &Path) -> Result<()> {
    let path = binary.display().to_string();
    let version = output(&path, &["--version"]).with_context(|| format!("cannot run {path}"))?;
    ensure!(version == format!("ottla {VERSION}"), "{path} is {version}, but this checkout is ottla {VERSION}");
    let has_bundle = fs::read(binary)?.windows(BUNDLE_MARKER.len()).any(|bytes| bytes == BUNDLE_MARKER);
    ensure!(has_bundle, "{path} does not embed the web pages; run `cargo xtask web` before a release build");
    Ok(())
}

/// Puts the archive's content into `dir`.
fn stage(workspace: &Workspace, binary: &Path, dir: &Path) -> Result<()> {
    if dir.exists() {
        fs::remove_dir_all(dir)?;
    }
    let completions = dir.join("completions");
    fs::create_dir_all(&completions)?;
    fs::copy(binary, dir.join("ottla"))?;
    workspace.command("cp", &["-R"]).args(FILES).arg(dir).run()?;
    for (shell, file) in COMPLETIONS {
        Command::new(binary).args(["completion", shell]).stdout(File::create(completions.join(file))?).run()?;
    }
    Ok(())
}

/// Packs the directory `name` in `dist`, writes the checksum file, and returns the archive's path.
fn pack(dist: &Path, name: &str) -> Result<PathBuf> {
    // Record root as the files' owner, because tar restores the recorded owner when root unpacks the archive.
    let (owner, checksum, checksum_args): (&[&str], &str, &[&str]) = if cfg!(target_os = "macos") {
        (&["--uid=0", "--gid=0", "--no-mac-metadata"], "shasum", &["-a", "256"])
    } else {
        (&["--owner=0", "--group=0"], "sha256sum", &[])
    };
    let archive = format!("{name}.tar.gz");
    Command::new("tar").args(["-czf", &archive, "--numeric-owner"]).args(owner).arg(name).current_dir(dist).run()?;
    let checksum_file = File::create(dist.join(format!("{archive}.sha256")))?;
    Command::new(checksum).args(checksum_args).arg(&archive).stdout(checksum_file).current_dir(dist).run()?;
    Ok(dist.join(archive))
}
