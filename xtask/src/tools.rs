//! External programs that steps depend on.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};

use crate::process::{Run as _, output};
use crate::workspace::Workspace;

const AST_GREP: &str = "ast-grep-cli==0.51.4";
const MDBOOK_VERSION: &str = "0.5.2";
const MYPY: &str = "mypy==2.5.0";
const CARGO_DENY_VERSION: &str = "0.19.0";
const RUFF: &str = "ruff==0.17.9";
const ZIGBUILD: [&str; 2] = ["cargo-zigbuild==0.25.1", "ziglang==0.17.1"];
/// Where Debian installs the libraries for ARM64 on other machines.
pub(crate) const ARM64_ROOT: &str = "/usr/aarch64-linux-gnu";

/// A program that must be installed on the system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Tool {
    name: &'static str,
    probe: Probe,
    source: Source,
    /// An environment variable that points to the tool instead of `PATH`.
    variable: Option<&'static str>,
}

/// A command that succeeds if a tool is usable.
type Probe = (&'static str, &'static [&'static str]);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    /// The name of a package, of which any version will do.
    Debian(&'static str),
    /// Debian's package is too old. The first number that the probe prints must be the tool's version.
    Upstream { minimum: &'static str, url: &'static str },
}

pub(crate) const CC: Tool = Tool::new("a C compiler", ("cc", &["--version"]), "build-essential");
pub(crate) const CXX: Tool = Tool::new("a C++ compiler", ("c++", &["--version"]), "build-essential");
pub(crate) const XZ: Tool = Tool::new("xz", ("xz", &["--version"]), "xz-utils");
pub(crate) const NODE: Tool =
    Tool::recent("Node.js with npm", ("sh", &["-c", "node --version && npm --version"]), "26", "https://nodejs.org");
pub(crate) const PYTHON: Tool = Tool::recent(
    "Python with venv",
    ("python3", &["-c", "import ensurepip, sys, venv; print(sys.version)"]),
    "3.15",
    "https://www.python.org",
);
pub(crate) const JAVA: Tool = Tool::recent("a JDK", ("javac", &["-version"]), "25", "https://adoptium.net");
pub(crate) const MAVEN: Tool =
    Tool::recent("Maven", ("mvn", &["--batch-mode", "--version"]), "3.10", "https://maven.apache.org");
pub(crate) const GO: Tool = Tool::recent("Go", ("go", &["version"]), "1.27", "https://go.dev");
pub(crate) const SHELLCHECK: Tool = Tool::new("ShellCheck", ("shellcheck", &["--version"]), "shellcheck");
pub(crate) const VALGRIND: Tool = Tool::new("Valgrind", ("valgrind", &["--version"]), "valgrind");
pub(crate) const KCAT: Tool = Tool::new("kcat", ("kcat", &["-V"]), "kcat");
pub(crate) const FAKETIME: Tool = Tool::new("faketime", ("faketime", &["--version"]), "faketime");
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
    const fn new(name: &'static str, probe: Probe, debian_package: &'static str) -> Self {
        Self { name, probe, source: Source::Debian(debian_package), variable: None }
    }

    const fn recent(name: &'static str, probe: Probe, minimum: &'static str, url: &'static str) -> Self {
        Self { name, probe, source: Source::Upstream { minimum, url }, variable: None }
    }

    fn is_installed(&self) -> bool {
        if self.variable.and_then(std::env::var_os).is_some() {
            return true;
        }

        let Some(report) = output(self.probe.0, self.probe.1) else { return false };
        match self.source {
            Source::Debian(_) => true,
            Source::Upstream { minimum, .. } => first_version(&report) >= first_version(minimum),
        }
    }

    fn debian_package(&self) -> Option<&'static str> {
        match self.source {
            Source::Debian(package) => Some(package),
            Source::Upstream { .. } => None,
        }
    }

    fn advice(&self) -> String {
        let name = self.name;
        match self.source {
            Source::Debian(package) => format!("{name}; on Debian or Ubuntu: sudo apt-get install {package}"),
            Source::Upstream { minimum, url } => format!("{name}, version {minimum} or later: {url}"),
        }
    }
}

/// Returns the components of the first version number in a text.
fn first_version(text: &str) -> Vec<u32> {
    let mut numbers = text.split(|character: char| !character.is_ascii_digit() && character != '.');
    let version = numbers.find(|number| !number.is_empty()).unwrap_or_default();
    version.split('.').map_while(|component| component.parse().ok()).collect()
}

/// Verifies that the tools are installed, and lists all missing ones in one error. When run as root on a system with
/// apt, as in a CI container, it first installs those that Debian packages.
pub(crate) fn require(tools: impl IntoIterator<Item = Tool>) -> Result<()> {
    let mut missing: Vec<Tool> = tools.into_iter().collect();
    missing.sort_unstable();
    missing.dedup();
    missing.retain(|tool| !tool.is_installed());

    let packages: Vec<&str> = missing.iter().filter_map(Tool::debian_package).collect();
    if !packages.is_empty() && can_use_apt() {
        Command::new("apt-get").args(["update", "-qq"]).run()?;
        let install = ["install", "-qq", "--no-install-recommends"];
        Command::new("apt-get").args(install).args(packages).env("DEBIAN_FRONTEND", "noninteractive").run()?;
        missing.retain(|tool| !tool.is_installed());
    }

    let advice: Vec<String> = missing.iter().map(Tool::advice).collect();
    ensure!(missing.is_empty(), "missing prerequisites:\n  - {}", advice.join("\n  - "));
    Ok(())
}

fn can_use_apt() -> bool {
    output("id", &["-u"]).as_deref() == Some("0") && output("apt-get", &["--version"]).is_some()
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tool_is_missing_if_it_is_older_than_its_minimum() {
        let cases: [(&[&str], &str, bool); 6] = [
            (&["go version go1.27.5 linux/amd64"], "1.27", true),
            (&["go version go1.9 linux/amd64"], "1.27", false),
            (&["Apache Maven 3.9.11 (3e54c93a)"], "3.10", false),
            (&["javac 25"], "25", true),
            (&["v22.1.0\n30.0.0"], "26", false),
            (&["no version"], "26", false),
        ];
        for (report, minimum, is_installed) in cases {
            let tool = Tool::recent("a tool", ("echo", report), minimum, "its site");
            assert_eq!(tool.is_installed(), is_installed, "{report:?}");
        }
    }
}
