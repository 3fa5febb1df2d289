//! The platforms that a release has binaries for.

use std::env::consts::{ARCH, OS};
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};

use crate::tools::{self, ARM64_LIBC, ARM64_ROOT, QEMU};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Platform {
    LinuxX86,
    LinuxArm,
    MacArm,
}

impl Platform {
    pub(super) const ALL: [Self; 3] = [Self::LinuxX86, Self::LinuxArm, Self::MacArm];

    pub(super) fn host() -> Result<Self> {
        match (OS, ARCH) {
            ("linux", "x86_64") => Ok(Self::LinuxX86),
            ("linux", "aarch64") => Ok(Self::LinuxArm),
            ("macos", "aarch64") => Ok(Self::MacArm),
            _ => bail!("Ottla has no release for {OS} on {ARCH}; use `cargo build --release -p ottla`"),
        }
    }

    /// Returns the platforms whose binaries this machine can run, and therefore check.
    pub(super) fn runnable() -> Result<Vec<Self>> {
        let host = Self::host()?;
        Ok(if host == Self::LinuxX86 { vec![host, Self::LinuxArm] } else { vec![host] })
    }

    pub(super) fn from_target(target: &str) -> Result<Self> {
        let platform = Self::ALL.into_iter().find(|platform| platform.target() == target);
        let platform =
            platform.with_context(|| format!("the targets are {}", Self::ALL.map(Self::target).join(", ")))?;
        ensure!(Self::runnable()?.contains(&platform), "this machine cannot run binaries for {target}");
        Ok(platform)
    }

    pub(super) const fn target(self) -> &'static str {
        match self {
            Self::LinuxX86 => "x86_64-unknown-linux-gnu",
            Self::LinuxArm => "aarch64-unknown-linux-gnu",
            Self::MacArm => "aarch64-apple-darwin",
        }
    }

    pub(super) fn is_linux(self) -> bool {
        self != Self::MacArm
    }

    /// Returns a command that runs a binary of this platform, if necessary under emulation.
    pub(super) fn command(self, binary: &Path, args: &[&str]) -> Result<Command> {
        let mut command = Command::new(binary);
        if self != Self::host()? {
            tools::require([QEMU, ARM64_LIBC])?;
            command = Command::new("qemu-aarch64");
            if std::env::var_os("QEMU_LD_PREFIX").is_none() {
                command.args(["-L", ARM64_ROOT]);
            }
            command.arg(binary);
        }
        command.args(args);
        Ok(command)
    }
}
