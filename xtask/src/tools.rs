//! External programs that steps depend on.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};

use crate::process::{Run as _, output};
use crate::workspace::Workspace;

const AST_GREP: &str = "ast-grep-cli==0.51.3";
const MDBOOK_VERSION: &str = "0.5.2";
const MYPY: &str = "mypy==2.5.0";
const CARGO_DENY_VERSION: &str = "0.19.0";
const RUFF: &str = "ruff==0.14.10";
const ZIGBUILD: [&str; 2] = ["cargo-zigbuild==0.24.1", "ziglang==0.17.1"];
/// Where Debian installs the libraries for ARM64 on other machines.
pub(crate) const ARM64_ROOT: &str = "/usr/aarch64-linux-gnu";

/// A program that must be installed on the system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Tool {
    name: &'static str,
    /// A command that succeeds if the tool is usable.
    probe: (&'static str, &'static [&'static str]),
    debian_package: &'static str,
    /// An environment variable that points to the tool instead of `PATH`.
    variable: Option<&'static str>,
}

pub(crate) const CC: Tool = Tool::new("a C compiler", ("cc", &["--version"]), "build-essential");
pub(crate) const CXX: Tool = Tool::new("a C++ compiler", ("c++", &["--version"]), "build-essential");
pub(crate) const XZ: Tool = Tool::new("xz", ("xz", &["--version"]), "xz-utils");
pub(crate) const NODE: Tool = Tool::new(
    "Node.js 20 or later, with npm (https://nodejs.org, if the Debian package is older)",
    ("sh", &["-c", "npm --version && node -e 'process.exit(parseInt(process.versions.node) >= 20 ? 0 : 1)'"]),
    "npm",
);
pub(crate) const PYTHON: Tool =
    Tool::new("Python 3 with venv", ("python3", &["-c", "import ensurepip, venv"]), "python3-venv");
pub(crate) const JAVA: Tool = Tool::new("a JDK, 17 or later", ("javac", &["-version"]), "default-jdk-headless");
pub(crate) const MAVEN: Tool = Tool::new("Maven", ("mvn", &["--version"]), "maven");
pub(crate) const GO: Tool = Tool::new("Go", ("go", &["version"]), "golang-go");
pub(crate) const SHELLCHECK: Tool = Tool::new("ShellCheck", ("shellcheck", &["--version"]), "shellcheck");
pub(crate) const VALGRIND: Tool = Tool::new("Valgrind", ("valgrind", &["--version"]), "valgrind");
pub(crate) const KCAT: Tool = Tool::new("kcat", ("kcat", &["-V"]), "kcat");
pub(crate) const OPENSSL: Tool =
    Tool::new("OpenSSL 3 or later", ("sh", &["-c", "openssl version | grep -q '^OpenSSL [3-9]'"]), "openssl");
pub(crate) const PROMETHEUS: Tool =
    Tool::new("Prometheus, with promtool", ("sh", &["-c", "prometheus --version && promtool --version"]), "prometheus");
/// The probe also looks in `/usr/lib/postgresql`, because Debian keeps PostgreSQL's server programs outside `PATH`.
pub(crate) const POSTGRES: Tool =
    Tool::new("PostgreSQL", ("sh", &["-c", "command -v initdb || ls /usr/lib/postgresql/*/bin/initdb"]), "postgresql");
pub(crate) const FFMPEG: Tool = Tool::new("FFmpeg", ("ffmpeg", &["-version"]), "ffmpeg");
pub(crate) const QEMU: Tool = Tool::new("QEMU's user mode", ("qemu-aarch64", &["--version"]), "qemu-user");
pub(crate) const ARM64_LIBC: Tool = Tool {
    variable: Some("QEMU_LD_PREFIX"),
    ..Tool::new("glibc for ARM64 (or its root in QEMU_LD_PREFIX)", ("ls", &[ARM64_ROOT]), "libc6-arm64-cross")
};
pub(crate) const BUSYBOX: Tool =
    Tool::new("Debian's static BusyBox", ("ls", &["/usr/share/doc/busybox-static/copyright"]), "busybox-static");
pub(crate) const CHROMIUM: Tool = Tool {
    variable: Some("CHROMIUM"),
    ..Tool::new("Chromium (or its path in CHROMIUM)", ("chromium", &["--version"]), "chromium")
};

impl Tool {
    const fn new(
        name: &'static str,
        probe: (&'static str, &'static [&'static str]),
        debian_package: &'static str,
    ) -> Self {
        Self { name, probe, debian_package, variable: None }
    }

    fn is_installed(&self) -> bool {
        self.variable.and_then(std::env::var_os).is_some() || output(self.probe.0, self.probe.1).is_some()
    }
}

/// Verifies that the tools are installed, and lists all missing ones in one error. When run as root on a system with
/// apt, as in a CI container, it installs them instead.
pub(crate) fn require(tools: impl IntoIterator<Item = Tool>) -> Result<()> {
    let mut missing: Vec<Tool> = tools.into_iter().collect();
    missing.sort_unstable();
    missing.dedup();
    missing.retain(|tool| !tool.is_installed());
    if missing.is_empty() {
        return Ok(());
    }
    let packages = |tools: &[Tool]| tools.iter().map(|tool| tool.debian_package).collect::<Vec<_>>();
    if output("id", &["-u"]).as_deref() == Some("0") && output("apt-get", &["--version"]).is_some() {
        Command::new("apt-get").args(["update", "-qq"]).run()?;
        let install = ["install", "-qq", "--no-install-recommends"];
        Command::new("apt-get")
            .args(install)
            .args(packages(&missing))
            .env("DEBIAN_FRONTEND", "noninteractive")
            .run()?;
        missing.retain(|tool| !tool.is_installed());
    }
    let names: Vec<&str> = missing.iter().map(|tool| tool.name).collect();
    let names = names.join("\n  - ");
    let packages = packages(&missing).join(" ");
    ensure!(
        missing.is_empty(),
        "missing prerequisites:\n  - {names}\nOn Debian or Ubuntu: sudo apt-get install {packages}"
    );
    Ok(())
}

/// Installs the standard library for a target with rustup, unless it is present.
pub(crate) fn require_rust_target(target: &str) -> Result<()> {
    if output("rustc", &["--print", "target-libdir", "--target", target]).is_some_and(|dir| Path::new(&dir).exists()) {
        return Ok(());
    }
    Command::new("rustup").args(["target", "add", target]).run()
}

/// Returns the command `llvm-profdata` that matches the compiler, installing it with rustup unless it is present.
pub(crate) fn llvm_profdata() -> Result<Command> {
    let libraries = Command::new("rustc").args(["--print", "target-libdir"]).read()?;
    let program = Path::new(&libraries).with_file_name("bin").join("llvm-profdata");
    if !program.exists() {
        Command::new("rustup").args(["component", "add", "llvm-tools"]).run()?;
    }
    Ok(Command::new(program))
}

/// Returns the path of cargo-deny, installing it into the target directory if it is not on `PATH`.
pub(crate) fn cargo_deny(workspace: &Workspace) -> Result<PathBuf> {
    if output("cargo-deny", &["--version"]).is_some() {
        return Ok(PathBuf::from("cargo-deny"));
    }
    rust_program(workspace, "cargo-deny", CARGO_DENY_VERSION)
}

/// Returns the path of mdBook, installing the pinned version into the target directory on first use.
pub(crate) fn mdbook(workspace: &Workspace) -> Result<PathBuf> {
    rust_program(workspace, "mdbook", MDBOOK_VERSION)
}

/// Returns the path of a program that has the same name on conda-forge and crates.io, installing it on first use.
fn rust_program(workspace: &Workspace, name: &str, version: &str) -> Result<PathBuf> {
    let prefix = workspace.target.join("tools").join(format!("{name}-{version}"));
    let program = prefix.join("bin").join(name);
    if program.exists() {
        return Ok(program);
    }

    // A binary from conda-forge saves minutes of compilation.
    let package = format!("{name}={version}");
    let mut download = workspace.command("micromamba", &["create", "--yes", "--channel", "conda-forge", &package]);
    if let Err(error) = download.arg("--quiet").arg("--prefix").arg(&prefix).run() {
        println!("{error}; building {name} instead");
        // Use a debug build: the program runs for only seconds, and an optimized build would take minutes longer.
        let args = ["install", "--debug", "--locked", "--quiet", name, "--version", version];
        let mut install = workspace.command("cargo", &args);
        install.env("CARGO_INSTALL_ROOT", &prefix).env("CARGO_TARGET_DIR", prefix.join("build"));
        install.env("CARGO_PROFILE_DEV_DEBUG", "false").run()?;
    }

    Ok(program)
}

/// Returns the path of ruff, installing the pinned version into the target directory on first use.
pub(crate) fn ruff(workspace: &Workspace) -> Result<PathBuf> {
    Ok(python_environment(workspace, &[RUFF])?.join("bin/ruff"))
}

/// Returns the path of mypy, installing the pinned version into the target directory on first use.
pub(crate) fn mypy(workspace: &Workspace) -> Result<PathBuf> {
    Ok(python_environment(workspace, &[MYPY])?.join("bin/mypy"))
}

/// Returns the path of ast-grep, installing the pinned version into the target directory on first use.
pub(crate) fn ast_grep(workspace: &Workspace) -> Result<PathBuf> {
    Ok(python_environment(workspace, &[AST_GREP])?.join("bin/ast-grep"))
}

/// Returns the command `cargo zigbuild`, installing it and Zig into the target directory on first use.
pub(crate) fn cargo_zigbuild(workspace: &Workspace) -> Result<Command> {
    require([PYTHON])?;
    let venv = python_environment(workspace, &ZIGBUILD)?;
    let mut command = workspace.command(venv.join("bin/cargo-zigbuild"), &["zigbuild"]);
    command.env("CARGO_ZIGBUILD_PYTHON_PATH", venv.join("bin/python"));
    command.env("CARGO_ZIGBUILD_CACHE_DIR", venv.join("cache"));
    Ok(command)
}

/// Returns a virtual environment with a pinned tool and its companions, creating it on first use.
fn python_environment(workspace: &Workspace, packages: &[&str]) -> Result<PathBuf> {
    let venv = workspace.target.join("tools").join(packages[0].replace("==", "-"));
    let marker = venv.join(format!("installed-{}", packages.join("-")));
    if !marker.exists() {
        Command::new("python3").args(["-m", "venv"]).arg(&venv).run()?;
        let install = ["install", "--quiet", "--disable-pip-version-check"];
        Command::new(venv.join("bin/pip")).args(install).args(packages).run()?;
        File::create(marker)?;
    }
    Ok(venv)
}
