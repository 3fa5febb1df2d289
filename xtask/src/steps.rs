//! Runs a suite step by step: checks the prerequisites first, then times each step.

use std::fmt;
use std::time::Instant;

use anyhow::{Result, bail};

use crate::process::Run as _;
use crate::tools::{self, Tool};
use crate::workspace::Workspace;

/// An `xtask` command that consists of steps.
pub(crate) struct Suite {
    pub(crate) name: &'static str,
    /// Whether its conformance steps include the tests that are marked `soak`.
    pub(crate) is_long: bool,
    pub(crate) steps: &'static [Step],
}

pub(crate) struct Step {
    pub(crate) name: &'static str,
    description: &'static str,
    tools: &'static [Tool],
    action: Action,
}

#[derive(Clone, Copy)]
enum Action {
    Call(fn(&Workspace) -> Result<()>),
    Pytest(Binary),
}

/// The binary that the tests of a pytest step run.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Binary {
    /// [`Workspace::test_binary`].
    Shared,
    /// The tests build one themselves.
    Own,
}

/// The error of a step that cannot download what it needs. The step is skipped, unless the run is strict.
#[derive(Debug)]
pub(crate) struct Unreachable(pub(crate) &'static str);

impl fmt::Display for Unreachable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cannot download {}", self.0)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Skips {
    Allowed,
    Fail,
}

impl Step {
    pub(crate) const fn new(name: &'static str, description: &'static str, run: fn(&Workspace) -> Result<()>) -> Self {
        Self { name, description, tools: &[], action: Action::Call(run) }
    }

    /// Returns a step that runs the tests in `conformance/` that have its name as their marker.
    pub(crate) const fn pytest(name: &'static str, description: &'static str) -> Self {
        Self { name, description, tools: &[], action: Action::Pytest(Binary::Shared) }
    }

    /// Like [`Self::pytest`], for tests that build Ottla themselves.
    pub(crate) const fn pytest_with_own_binary(name: &'static str, description: &'static str) -> Self {
        Self { name, description, tools: &[], action: Action::Pytest(Binary::Own) }
    }

    pub(crate) const fn needs(self, tools: &'static [Tool]) -> Self {
        Self { tools, ..self }
    }
}

impl Suite {
    /// Runs the steps that `args` names, in the suite's order, or else all steps. Stops at the first failure.
    pub(crate) fn run(&self, workspace: &Workspace, args: &[&str]) -> Result<()> {
        let mut skips = Skips::Allowed;
        let mut names = Vec::new();
        for arg in args {
            match *arg {
                "--help" | "-h" => {
                    self.print_help();
                    return Ok(());
                }
                "--strict" => skips = Skips::Fail,
                name => names.push(name),
            }
        }
        let steps = self.select(&names)?;
        tools::require(steps.iter().flat_map(|step| step.tools.iter().copied()))?;

        let suite_start = Instant::now();
        let mut summary = Vec::new();
        for step in steps {
            let name = step.name;
            println!("== {name}: {}", step.description);
            let start = Instant::now();
            let outcome = self.run_step(workspace, step, skips)?;
            let seconds = start.elapsed().as_secs();
            println!("== {name} {outcome} ({seconds} s)");
            summary.push(format!("  {name:12} {seconds:5} s  {outcome}"));
        }
        println!("\n{}\n  {:12} {:5} s", summary.join("\n"), "total", suite_start.elapsed().as_secs());
        Ok(())
    }

    /// Returns the step's outcome for the summary, unless it fails.
    fn run_step(&self, workspace: &Workspace, step: &Step, skips: Skips) -> Result<String> {
        let name = step.name;
        let result = match step.action {
            Action::Call(run) => run(workspace),
            Action::Pytest(binary) => self.run_pytest(workspace, name, binary, skips),
        };
        match result {
            Ok(()) => Ok("passed".to_owned()),
            Err(error) if error.is::<Unreachable>() && skips == Skips::Allowed => Ok(format!("SKIPPED: {error}")),
            Err(error) => Err(error.context(format!("step {name} failed; rerun it: cargo xtask {} {name}", self.name))),
        }
    }

    fn run_pytest(&self, workspace: &Workspace, name: &str, binary: Binary, skips: Skips) -> Result<()> {
        let mut markers = name.replace('-', "_");
        if !self.is_long {
            markers.push_str(" and not soak");
        }
        let report = workspace.target.join(format!("reports/{}-{name}.xml", self.name));
        let mut pytest = workspace.command(workspace.root.join("conformance/run"), &["-m", &markers]);
        pytest.arg(format!("--junitxml={}", report.display()));
        if skips == Skips::Fail {
            pytest.arg("--strict-prerequisites");
        }
        if binary == Binary::Shared {
            pytest.env("OTTLA_BINARY", workspace.test_binary()?);
        }
        pytest.run()
    }

    fn print_help(&self) {
        println!("Usage: cargo xtask {} [--strict] [STEP...]\n", self.name);
        println!("With --strict, a missing download or prerequisite is a failure instead of a skip.\n\nSteps:");
        for step in self.steps {
            println!("  {:12} {}", step.name, step.description);
        }
    }

    fn select(&self, names: &[&str]) -> Result<Vec<&Step>> {
        if let Some(unknown) = names.iter().find(|name| self.steps.iter().all(|step| step.name != **name)) {
            bail!("unknown step `{unknown}`; `cargo xtask {} --help` lists the steps", self.name);
        }
        Ok(self.steps.iter().filter(|step| names.is_empty() || names.contains(&step.name)).collect())
    }
}

#[cfg(test)]
mod tests {
    use anyhow::anyhow;

    use super::*;

    const SUITE: Suite = Suite {
        name: "check",
        is_long: false,
        steps: &[
            Step::new("offline", "", |_| Err(anyhow!("no route").context(Unreachable("a database")))),
            Step::new("broken", "", |_| bail!("a finding")),
        ],
    };

    #[test]
    fn only_a_failed_download_is_skipped_and_not_in_a_strict_run() -> Result<()> {
        let workspace = Workspace::locate()?;
        SUITE.run(&workspace, &["offline"])?;
        assert!(SUITE.run(&workspace, &["--strict", "offline"]).is_err());
        assert!(SUITE.run(&workspace, &[]).is_err());
        Ok(())
    }
}
