//! Runs child processes.

use std::ffi::OsStr;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};

/// Returns a command without the variables with which `cargo run` describes xtask's own package. The build script of
/// `ring` watches them, so switching between xtask and plain `cargo` would otherwise rebuild most of the workspace.
pub(crate) fn command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    for (name, _) in std::env::vars_os() {
        if name.to_str().is_some_and(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_")) {
            command.env_remove(name);
        }
    }
    command
}

pub(crate) trait Run {
    /// Runs the command with its output on the terminal. A non-zero exit status is an error.
    fn run(&mut self) -> Result<()>;

    /// Like `run`, but returns the trimmed standard output.
    fn read(&mut self) -> Result<String>;
}

impl Run for Command {
    fn run(&mut self) -> Result<()> {
        let program = self.get_program().display().to_string();
        let status = self.status().with_context(|| format!("cannot start {program}"))?;
        ensure!(status.success(), "{program} failed ({status})");
        Ok(())
    }

    fn read(&mut self) -> Result<String> {
        let program = self.get_program().display().to_string();
        let output = self.stderr(Stdio::inherit()).output().with_context(|| format!("cannot start {program}"))?;
        ensure!(output.status.success(), "{program} failed ({})", output.status);
        Ok(String::from_utf8(output.stdout)?.trim().to_owned())
    }
}

/// Returns a program's trimmed standard output, or `None` if it is not installed or fails.
pub(crate) fn output(program: &str, args: &[&str]) -> Option<String> {
    let output = Command::new(program).args(args).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// A build that runs without output, on one core and at the lowest priority. Dropping it stops the build.
///
/// The build has its own process group, so Ctrl-C does not reach it. After Ctrl-C, it runs to completion in the
/// background.
pub(crate) struct BackgroundBuild(Child);

impl BackgroundBuild {
    pub(crate) fn start(build: &Command) -> Result<Self> {
        let mut nice = command("nice");
        nice.args(["-n", "19"]).arg(build.get_program()).args(build.get_args());
        nice.envs(build.get_envs().filter_map(|(name, value)| Some((name, value?)))).env("CARGO_BUILD_JOBS", "1");
        if let Some(dir) = build.get_current_dir() {
            nice.current_dir(dir);
        }
        nice.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).process_group(0);
        nice.spawn().map(Self).context("cannot start nice")
    }
}

impl Drop for BackgroundBuild {
    fn drop(&mut self) {
        // Kill the whole process group: a compiler that outlives its parent `cargo` process would corrupt the files of
        // the next build. `kill` fails only if the build has already finished.
        let kill = format!("kill -s KILL -- -{}", self.0.id());
        let _ = Command::new("sh").args(["-c", &kill]).stderr(Stdio::null()).status();
        let _ = self.0.wait();
    }
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::io::read_to_string;

    use super::*;

    #[test]
    fn stopping_a_background_build_also_stops_its_children() -> Result<()> {
        let fifo = std::env::temp_dir().join(format!("ottla-xtask-{}.fifo", std::process::id()));
        Command::new("mkfifo").arg(&fifo).run()?;
        let mut build = Command::new("sh");
        build.args(["-c", r#"(sleep 20; echo survived) > "$0" & wait"#]).arg(&fifo);
        let build = BackgroundBuild::start(&build)?;
        // Opening the FIFO blocks until the child has started, and reading it blocks until the child has exited.
        let output = File::open(&fifo)?;
        drop(build);
        fs::remove_file(&fifo)?;
        assert_eq!(read_to_string(output)?, "");
        Ok(())
    }
}
