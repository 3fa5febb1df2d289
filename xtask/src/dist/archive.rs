//! The archive of one platform.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};

use super::platform::Platform;
use super::{NOTICES, SBOM, VERSION, recreate_dir};
use crate::process::Run as _;
use crate::workspace::Workspace;

/// The repository files and directories that are copied into the archive.
const FILES: [&str; 4] = ["CHANGELOG.md", "LICENSE", "README.md", "deploy"];
/// Each shell, and the file name under which it looks for completions.
const COMPLETIONS: [(&str, &str); 3] = [("bash", "ottla.bash"), ("fish", "ottla.fish"), ("zsh", "_ottla")];

/// Writes the archive to `dist`, which must contain the notices and the SBOM.
pub(super) fn pack(workspace: &Workspace, platform: Platform, binary: &Path, dist: &Path) -> Result<()> {
    let name = name(platform);
    let dir = dist.join(&name);
    let completions = dir.join("completions");
    fs::create_dir_all(&completions)?;
    fs::copy(binary, dir.join("ottla"))?;
    workspace.command("cp", &["-R"]).args(FILES).args([NOTICES, SBOM].map(|file| dist.join(file))).arg(&dir).run()?;
    for (shell, file) in COMPLETIONS {
        platform.command(binary, &["completion", shell])?.stdout(File::create(completions.join(file))?).run()?;
    }
    // Record root as the files' owner, because tar restores the recorded owner when root unpacks the archive.
    let owner: &[&str] = if cfg!(target_os = "macos") {
        &["--uid=0", "--gid=0", "--no-mac-metadata", "--no-xattrs"]
    } else {
        &["--owner=0", "--group=0"]
    };
    let archive = format!("{name}.tar.gz");
    Command::new("tar").args(["-czf", &archive, "--numeric-owner"]).args(owner).arg(name).current_dir(dist).run()?;
    Ok(fs::remove_dir_all(dir)?)
}

/// Unpacks the archives that `dist` contains into `parent`, and returns the platform and the directory of each.
pub(super) fn unpack_all(dist: &Path, parent: &Path) -> Result<Vec<(Platform, PathBuf)>> {
    recreate_dir(parent)?;
    let mut unpacked = Vec::new();
    for platform in Platform::ALL {
        let archive = dist.join(name(platform) + ".tar.gz");
        if archive.exists() {
            Command::new("tar").arg("-xzf").arg(archive).current_dir(parent).run()?;
            unpacked.push((platform, parent.join(name(platform))));
        }
    }
    ensure!(!unpacked.is_empty(), "{} has no archive; run `cargo xtask dist archives` first", dist.display());
    Ok(unpacked)
}

fn name(platform: Platform) -> String {
    format!("ottla-{VERSION}-{}", platform.target())
}
