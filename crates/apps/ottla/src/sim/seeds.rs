//! The fault simulator commands: random faults, determined by a seed. Each command returns `true` if it found no
//! anomaly.

use std::io::{self, Write as _};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use anyhow::{Context as _, Result, bail};
use ottla_operations::shell::Command;
use ottla_sim::history::{Exemptions, Tally};
use ottla_sim::{Disaster, Feature, Features, Mirroring, Plan, Report, Simulation};
use ottla_storage_api::coverage::Mark;

/// The flags that modify the simulation plan generated from a seed.
#[derive(Debug, Clone, Copy)]
pub(super) struct PlanOptions<'a> {
    pub(super) replicas: Option<i16>,
    pub(super) transactions: bool,
    pub(super) share_group: bool,
    pub(super) tiering: bool,
    pub(super) self_healing: bool,
    pub(super) with: &'a [Feature],
    pub(super) disasters: bool,
    pub(super) mirrors: bool,
}

impl PlanOptions<'_> {
    fn run(self, seed: u64, keeps_events: bool) -> Report {
        if self.disasters {
            return Disaster::new(seed, keeps_events).run();
        }
        if self.mirrors {
            return Mirroring::new(seed, keeps_events).run();
        }
        Simulation::new(seed, Plan { keeps_events, ..Plan::new(seed, &self.features(seed)) }).run()
    }

    /// Describes how much the simulations have done.
    fn describe_work(self, operations: u64, restores: u64) -> String {
        if self.disasters {
            format!("{restores} restores")
        } else if self.mirrors {
            format!("{restores} replaced copies")
        } else {
            format!("{operations} operations")
        }
    }

    fn features(self, seed: u64) -> Features {
        Features::of(seed, self.replicas, &self.required())
    }

    fn check(self) -> Result<()> {
        if let Some(feature) = Features::only(self.replicas, &self.required()).find_impossible() {
            bail!("{feature:?} needs more replicas, or cannot be combined with another of these features");
        }
        Ok(())
    }

    fn required(self) -> Vec<Feature> {
        let mut required = self.with.to_vec();
        if self.transactions {
            required.push(Feature::Transactions);
        }
        if self.share_group {
            required.push(Feature::ShareGroup);
        }
        if self.tiering {
            required.push(Feature::Tiering);
        }
        if self.self_healing {
            required.push(Feature::SelfHealing);
        }
        required
    }
}

pub(super) fn run_seed(seed: u64, options: PlanOptions<'_>, events: bool, history: bool) -> Result<bool> {
    options.check()?;
    if !options.disasters && !options.mirrors {
        writeln!(io::stderr(), "seed {seed}: features: {}", options.features(seed))?;
    }

    let report = options.run(seed, events);
    let mut out = io::BufWriter::new(io::stdout().lock());
    for event in &report.events {
        writeln!(out, "{event}").context("writing the events")?;
    }

    if history {
        for operation in &report.history.operations {
            writeln!(out, "{operation}").context("writing the history")?;
        }
    }

    out.flush().context("writing to standard output")?;

    let mut err = io::stderr().lock();
    print_report(&mut err, seed, &report)?;
    writeln!(
        err,
        "seed {seed}: {}, {} crashes, {} s of simulated time, {} anomalies",
        options.describe_work(report.history.operations.len() as u64, report.restores.into()),
        report.crashes,
        report.elapsed_us / 1_000_000,
        report.anomalies.len()
    )?;

    Ok(report.anomalies.is_empty())
}

fn print_report(out: &mut impl io::Write, seed: u64, report: &Report) -> Result<()> {
    for anomaly in &report.anomalies {
        writeln!(out, "seed {seed}: {anomaly}")?;
    }
    Ok(())
}

pub(super) fn sweep(from: u64, seeds: u64, options: PlanOptions<'_>, jobs: Option<usize>) -> Result<bool> {
    options.check()?;

    let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let jobs = jobs.unwrap_or(cores).max(1);
    let next = AtomicU64::new(from);
    let end = from.saturating_add(seeds);

    let [failed_seeds, operations, restores, crashes] = [const { AtomicU64::new(0) }; 4];
    let exemptions = Mutex::new(Exemptions::default());
    std::thread::scope(|scope| {
        for _ in 0..jobs {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= end {
                        break;
                    }

                    let report = options.run(seed, false);
                    restores.fetch_add(u64::from(report.restores), Ordering::Relaxed);
                    operations.fetch_add(report.history.operations.len() as u64, Ordering::Relaxed);
                    crashes.fetch_add(u64::from(report.crashes), Ordering::Relaxed);
                    exemptions
                        .lock()
                        .unwrap_or_else(PoisonError::into_inner)
                        .merge(report.history.excuses.exemptions());

                    if !report.anomalies.is_empty() {
                        failed_seeds.fetch_add(1, Ordering::Relaxed);
                        let _ = print_report(&mut io::stderr().lock(), seed, &report);
                    }
                }
            });
        }
    });

    let failed_seeds = failed_seeds.into_inner();
    writeln!(
        io::stdout(),
        "{seeds} seeds starting at {from}: {}, {} crashes, {failed_seeds} seeds with anomalies",
        options.describe_work(operations.into_inner(), restores.into_inner()),
        crashes.into_inner()
    )?;

    if failed_seeds > 0 {
        let mut command = Command::new("sim run").option("--seed", "SEED").options("--replicas", options.replicas);
        let flags = [
            (options.transactions, "--transactions"),
            (options.share_group, "--share-group"),
            (options.tiering, "--tiering"),
            (options.self_healing, "--self-healing"),
            (options.disasters, "--disasters"),
            (options.mirrors, "--mirrors"),
        ];

        for (is_set, flag) in flags {
            if is_set {
                command = command.flag(flag);
            }
        }

        let features = options.with.iter().map(|feature| format!("{feature:?}"));
        writeln!(
            io::stderr(),
            "To reproduce a failure, run: {}",
            command.options("--with", features).flag("--events")
        )?;
    }

    let exemptions = exemptions.into_inner().unwrap_or_else(PoisonError::into_inner);
    Ok(print_exemptions(&mut io::stdout(), &exemptions, seeds)? && failed_seeds == 0)
}

/// Prints how often the simulations have reached each coverage mark. Returns `false` if they have missed any.
pub(super) fn print_coverage<'a>(out: &mut impl io::Write, marks: impl Iterator<Item = &'a Mark>) -> Result<bool> {
    let mut has_reached_all = true;
    for mark in marks {
        if mark.hits() == 0 {
            has_reached_all = false;
            writeln!(out, "{} was never reached; run more seeds, or add the fault that leads there", mark.name())?;
        } else {
            writeln!(out, "{} was reached {} times", mark.name(), mark.hits())?;
        }
    }

    Ok(has_reached_all)
}

/// Prints what each checker has exempted. Returns `false` if that is too much for a sweep of this many seeds.
fn print_exemptions(out: &mut impl io::Write, exemptions: &Exemptions, seeds: u64) -> Result<bool> {
    for (check, tallies) in exemptions.used() {
        for (excuse, tally) in tallies {
            let Tally { examined, exempted } = tally;
            let percent = tally.percent();
            writeln!(out, "{check} exempted {exempted} of {examined} operations ({percent:.2}%): {excuse:?}")?;
        }
    }

    let exceeded = exemptions.exceeded_limits(seeds);
    for limit in &exceeded {
        writeln!(out, "{limit}; narrow its excuses")?;
    }
    Ok(exceeded.is_empty())
}

#[cfg(test)]
mod tests {
    use ottla_sim::history::Excuse;

    use super::*;

    #[test]
    fn coverage_fails_until_every_mark_is_reached() {
        let marks = [Mark::new("COMMON"), Mark::new("RARE")];
        for mark in &marks {
            assert!(!print_coverage(&mut io::sink(), marks.iter()).unwrap());
            mark.hit();
        }
        assert!(print_coverage(&mut io::sink(), marks.iter()).unwrap());
    }

    #[test]
    fn a_sweep_fails_if_a_checker_exempts_too_much() {
        let passes = |deposed, lost, seeds| {
            let exemptions = Exemptions::default();
            exemptions.add("stale-end", Excuse::LeaderChange, Tally { examined: 100, exempted: deposed });
            exemptions.add("stale-end", Excuse::DroppedFsync, Tally { examined: 10_000, exempted: lost });
            print_exemptions(&mut io::sink(), &exemptions, seeds).unwrap()
        };
        assert!(passes(5, 0, 40) && passes(0, 500, 400));
        assert!(!passes(6, 0, 40) && !passes(0, 501, 40));
        assert!(!passes(3, 300, 40), "the shares of a checker's excuses add up");
        assert!(!passes(5, 0, 400));
    }
}
