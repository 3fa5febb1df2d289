//! `ottla sim`: runs explorer scenarios and the fault simulator.

mod scenarios;
mod seeds;

use std::io::{self, Write as _};
use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, Subcommand};
use ottla_sim::Feature;

use self::seeds::PlanOptions;

/// Run the real engine and storage code under a virtual clock, with injected faults such as lost and torn writes.
#[derive(Debug, Args)]
pub(crate) struct SimArgs {
    #[command(subcommand)]
    command: SimCommand,
}

#[derive(Debug, Subcommand)]
enum SimCommand {
    /// List the explorer's scenarios.
    List,
    /// Run a scenario, or the random faults of one seed. The same input always produces the same events.
    Run {
        /// A scenario name, a run file saved by the explorer, or a spec file.
        file: Option<String>,
        /// The scenario variant [default: the first].
        #[arg(long, requires = "file")]
        variant: Option<String>,
        /// The random seed; with FILE, overrides the file's seed.
        #[arg(long, required_unless_present = "file")]
        seed: Option<u64>,
        /// Without FILE: simulate a cluster with this replication factor.
        #[arg(long, conflicts_with = "file")]
        replicas: Option<i16>,
        /// Without FILE: add transactional clients even if the seed has none.
        #[arg(long, conflicts_with = "file")]
        transactions: bool,
        /// Without FILE: add a share group even if the seed has none.
        #[arg(long, conflicts_with = "file")]
        share_group: bool,
        /// Without FILE: add tiered storage even if the seed has none.
        #[arg(long, conflicts_with = "file")]
        tiering: bool,
        /// Without FILE: turn self-healing on even if the seed does not.
        #[arg(long, conflicts_with = "file", requires = "replicas")]
        self_healing: bool,
        /// Without FILE: add these features, named as in the output, even if the seed does not have them.
        #[arg(long, value_name = "FEATURES", value_delimiter = ',', conflicts_with_all = ["file", "disasters"])]
        with: Vec<Feature>,
        /// Without FILE: simulate clusters that are lost and restored from their backups.
        #[arg(long, conflicts_with_all = ["file", "replicas", "transactions", "share_group", "tiering", "history"])]
        disasters: bool,
        /// Without FILE: simulate `ottla mirror` between two clusters.
        #[arg(long, conflicts_with_all = ["file", "replicas", "transactions", "share_group", "tiering", "history"])]
        #[arg(conflicts_with_all = ["disasters", "with"])]
        mirrors: bool,
        /// Print every event as one JSON object per line; other output goes to standard error.
        #[arg(long)]
        events: bool,
        /// Without FILE: print every client operation.
        #[arg(long, conflicts_with = "file")]
        history: bool,
    },
    /// Replay a run file up to the point where it was saved, and compare the digest.
    Replay {
        /// A run file saved by the explorer.
        file: String,
        /// Print every event as one JSON object per line; other output goes to standard error.
        #[arg(long)]
        events: bool,
    },
    /// Check that scenarios finish and meet their expectations.
    Check {
        /// A scenario name, a run file, or a spec file [default: all scenarios].
        file: Option<String>,
        /// The scenario variant [default: the run file's variant, otherwise all].
        #[arg(long, requires = "file")]
        variant: Option<String>,
        /// Override the seed of each scenario.
        #[arg(long)]
        seed: Option<u64>,
    },
    /// Run many seeds and report invariant violations.
    Sweep {
        /// The number of seeds.
        #[arg(long, default_value_t = 300)]
        seeds: u64,
        /// The first seed.
        #[arg(long, default_value_t = 0)]
        from: u64,
        /// Simulate clusters with this replication factor.
        #[arg(long)]
        replicas: Option<i16>,
        /// Add transactional clients to every seed, instead of about half of them.
        #[arg(long)]
        transactions: bool,
        /// Add a share group to every seed, instead of a third of them.
        #[arg(long)]
        share_group: bool,
        /// Add tiered storage to every seed, instead of a fifth of them.
        #[arg(long)]
        tiering: bool,
        /// Turn self-healing on in every seed.
        #[arg(long, requires = "replicas")]
        self_healing: bool,
        /// Add these features to every seed, named as in the output of `ottla sim run`.
        #[arg(long, value_name = "FEATURES", value_delimiter = ',', conflicts_with = "disasters")]
        with: Vec<Feature>,
        /// Simulate clusters that are lost and restored from their backups.
        #[arg(long, conflicts_with_all = ["replicas", "transactions", "share_group", "tiering"])]
        disasters: bool,
        /// Simulate `ottla mirror` between two clusters.
        #[arg(long, conflicts_with_all = ["replicas", "transactions", "share_group", "tiering"])]
        #[arg(conflicts_with_all = ["disasters", "with"])]
        mirrors: bool,
        /// Report the coverage marks, and fail if one is never reached; needs thousands of seeds with --replicas 3.
        #[arg(long)]
        coverage: bool,
        /// The number of parallel simulations [default: the number of cores].
        #[arg(long)]
        jobs: Option<usize>,
    },
}

/// Runs the subcommand. Exits with 1 on an anomaly, a failed expectation, an unfinished scenario, a digest mismatch or
/// an error such as an invalid file.
pub(crate) fn run(args: &SimArgs) -> ExitCode {
    match execute(&args.command) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            let _ = writeln!(io::stderr(), "ottla sim: {}", scenarios::printable(&format!("{error:#}")));
            ExitCode::FAILURE
        }
    }
}

fn execute(command: &SimCommand) -> Result<bool> {
    match command {
        SimCommand::List => scenarios::list(),
        SimCommand::Run { file: Some(file), variant, seed, events, .. } => {
            scenarios::play(scenarios::load(file, variant.as_ref(), *seed)?, *events)
        }
        SimCommand::Run {
            file: None,
            seed,
            replicas,
            transactions,
            share_group,
            tiering,
            self_healing,
            with,
            disasters,
            mirrors,
            events,
            history,
            ..
        } => {
            let options = PlanOptions {
                replicas: *replicas,
                transactions: *transactions,
                share_group: *share_group,
                tiering: *tiering,
                self_healing: *self_healing,
                with,
                disasters: *disasters,
                mirrors: *mirrors,
            };
            seeds::run_seed(seed.expect("clap requires a file or a seed"), options, *events, *history)
        }
        SimCommand::Replay { file, events } => scenarios::replay(scenarios::load(file, None, None)?, *events),
        SimCommand::Check { file, variant, seed } => scenarios::check(file.as_deref(), variant.as_ref(), *seed),
        SimCommand::Sweep {
            seeds,
            from,
            replicas,
            transactions,
            share_group,
            tiering,
            self_healing,
            with,
            disasters,
            mirrors,
            coverage,
            jobs,
        } => {
            let has_passed = seeds::sweep(
                *from,
                *seeds,
                PlanOptions {
                    replicas: *replicas,
                    transactions: *transactions,
                    share_group: *share_group,
                    tiering: *tiering,
                    self_healing: *self_healing,
                    with,
                    disasters: *disasters,
                    mirrors: *mirrors,
                },
                *jobs,
            )?;

            let is_covered = !coverage || seeds::print_coverage(&mut io::stdout(), ottla_sim::coverage_marks())?;
            Ok(has_passed && is_covered)
        }
    }
}
