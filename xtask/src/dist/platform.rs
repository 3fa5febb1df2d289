//! The platforms that a release has binaries for.

use std::env::consts::{ARCH, OS};
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::tools::{self, ARM64_LIBC, ARM64_ROOT, QEMU};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Platform {
    target: &'static str,
    /// The processor, as in [`ARCH`].
    arch: &'static str,
    pub(super) system: System,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum System {
    Glibc,
    /// The binary is static, so it runs on any Linux, including Alpine.
    Musl,
    MacOs,
}

impl Platform {
    pub(super) const ALL: [Self; 6] = [
        Self { target: "x86_64-unknown-linux-gnu", arch: "x86_64", system: System::Glibc },
        Self { target: "aarch64-unknown-linux-gnu", arch: "aarch64", system: System::Glibc },
        Self { target: "x86_64-unknown-linux-musl", arch: "x86_64", system: System::Musl },
        Self { target: "aarch64-unknown-linux-musl", arch: "aarch64", system: System::Musl },
        Self { target: "x86_64-apple-darwin", arch: "x86_64", system: System::MacOs },
        Self { target: "aarch64-apple-darwin", arch: "aarch64", system: System::MacOs },
    ];

    pub(super) fn host() -> Result<Self> {
        let system = match OS {
            "linux" if cfg!(target_env = "musl") => Some(System::Musl),
            "linux" => Some(System::Glibc),
            "macos" => Some(System::MacOs),
            _ => None,
        };
        let host = Self::ALL.into_iter().find(|it| it.arch == ARCH && Some(it.system) == system);
        host.with_context(|| format!("Ottla has no release for {OS} on {ARCH}; use `cargo build --release -p ottla`"))
    }

    /// Returns the platforms whose binaries this machine can run, and therefore check.
    pub(super) fn runnable() -> Result<Vec<Self>> {
        let host = Self::host()?;
        if host.system != System::Glibc {
            return Ok(vec![host]);
        }
        Ok(Self::ALL
            .into_iter()
            .filter(|it| it.system != System::MacOs && [ARCH, "aarch64"].contains(&it.arch))
            .collect())
    }

    pub(super) fn from_target(target: &str) -> Result<Self> {
        let platform = Self::ALL.into_iter().find(|platform| platform.target() == target);
        let platform =
            platform.with_context(|| format!("the targets are {}", Self::ALL.map(Self::target).join(", ")))?;
        ensure!(Self::runnable()?.contains(&platform), "this machine cannot run binaries for {target}");
        Ok(platform)
    }

    pub(super) const fn target(self) -> &'static str {
        self.target
    }

    /// Returns a command that runs a binary of this platform, if necessary under emulation.
    pub(super) fn command(self, binary: &Path, args: &[&str]) -> Result<Command> {
        let mut command = Command::new(binary);
        if self.arch != ARCH {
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
