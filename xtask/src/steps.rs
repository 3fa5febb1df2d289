//! Runs a suite step by step: checks the prerequisites first, then times each step.

use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};

use crate::process::BackgroundBuild;
use crate::tools::{self, Tool};
use crate::workspace::Workspace;

/// An `xtask` command that consists of steps.
pub(crate) struct Suite {
    pub(crate) name: &'static str,
    pub(crate) steps: &'static [Step],
}

pub(crate) struct Step {
    name: &'static str,
    description: &'static str,
    tools: &'static [Tool],
    run: fn(&Workspace) -> Result<()>,
    prebuild: fn(&Workspace) -> Option<Command>,
}

impl Step {
    pub(crate) const fn new(name: &'static str, description: &'static str, run: fn(&Workspace) -> Result<()>) -> Self {
        Self { name, description, tools: &[], run, prebuild: |_| None }
    }

    pub(crate) const fn needs(self, tools: &'static [Tool]) -> Self {
        Self { tools, ..self }
    }

    /// Adds a build that runs in the background during the earlier steps, which spend much of their time waiting.
    pub(crate) const fn prebuild(self, prebuild: fn(&Workspace) -> Option<Command>) -> Self {
        Self { prebuild, ..self }
    }
}

impl Suite {
    /// Runs the named steps in the suite's order, or all steps if `names` is empty. Stops at the first failure.
    pub(crate) fn run(&self, workspace: &Workspace, names: &[&str]) -> Result<()> {
        if names.iter().any(|name| matches!(*name, "--help" | "-h")) {
            println!("Usage: cargo xtask {} [STEP...]\n\nSteps:", self.name);
            self.steps.iter().for_each(|step| println!("  {:12} {}", step.name, step.description));
            return Ok(());
        }
        let steps = self.select(names)?;
        tools::require(steps.iter().flat_map(|step| step.tools.iter().copied()))?;

        let mut builds = vec![None];
        for step in steps.iter().skip(1) {
            builds.push((step.prebuild)(workspace).as_ref().map(BackgroundBuild::start).transpose()?);
        }
        let mut times = Vec::new();
        for (Step { name, description, run, .. }, build) in steps.into_iter().zip(builds) {
            println!("== {name}: {description}");
            let start = Instant::now();
            // Stop the background build. The step builds whatever is left, on all cores and with visible errors.
            drop(build);
            run(workspace)
                .with_context(|| format!("step {name} failed; rerun it: cargo xtask {} {name}", self.name))?;
            println!("== {name} passed in {} s", start.elapsed().as_secs());
            times.push((*name, start.elapsed()));
        }
        times.push(("total", times.iter().map(|(_, time)| *time).sum::<Duration>()));
        println!("\nAll steps passed.");
        times.iter().for_each(|(name, time)| println!("  {name:12} {:5} s", time.as_secs()));
        Ok(())
    }

    fn select(&self, names: &[&str]) -> Result<Vec<&Step>> {
        if let Some(unknown) = names.iter().find(|name| self.steps.iter().all(|step| step.name != **name)) {
            bail!("unknown step `{unknown}`; `cargo xtask {} --help` lists the steps", self.name);
        }
        Ok(self.steps.iter().filter(|step| names.is_empty() || names.contains(&step.name)).collect())
    }
}
