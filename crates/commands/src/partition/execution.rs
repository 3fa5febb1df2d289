//! Shows a reassignment plan, starts it, and follows its progress.

use std::time::{Duration, Instant};

use clap::Args;
use ottla_client::admin::Election;
use ottla_client::{Admin, ErrorCode};
use ottla_operations::reassign::{Move, Plan, Progress};

use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::outcome::{abbreviate, accepting, all_succeeded};
use crate::output::{Cell, Report, Table};
use crate::units::{format_bytes, format_duration, plural};

/// Small moves end at once, so polling starts at a short interval, which then doubles.
const FIRST_INTERVAL: Duration = Duration::from_millis(25);
const MAX_INTERVAL: Duration = Duration::from_secs(1);
/// How long the brokers may take to show the new replicas after the controller has completed a move.
const PROPAGATION_LIMIT: Duration = Duration::from_secs(3);
const FOLLOW_HINT: &str = "`ottla partition status --wait` follows them, and `ottla partition cancel` stops them";

// The flags of a command that executes a plan.
#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct Execution {
    /// Start the moves without waiting for them. Run `ottla partition elect` once they are complete.
    ///
    /// By default, the command waits for as long as the moves take. --timeout limits each request, not that wait.
    #[arg(long)]
    no_wait: bool,
    #[command(flatten)]
    confirm: Confirm,
}

impl Execution {
    pub(super) fn is_dry_run(self) -> bool {
        self.confirm.dry_run.is_set()
    }

    /// `if_empty` explains a plan without moves.
    pub(crate) async fn run(self, cx: &Context, plan: &Plan, if_empty: &str) -> Result<()> {
        let report = Report::new("ReassignmentPlan", [plan]).table(moves_table(&plan.moves));
        if plan.moves.is_empty() {
            return cx.print(&report.text(if_empty));
        }
        let loads = plan.brokers.iter().map(|it| {
            let change = |before, after| {
                Cell::from(if before == after { format!("{after}") } else { format!("{before} -> {after}") })
            };
            [
                it.broker.into(),
                change(it.replicas_before, it.replicas_after),
                change(it.leaders_before, it.leaders_after),
            ]
        });
        let report = report.table(Table::new(["BROKER", "REPLICAS", "LEADERS"], loads)).text(summary(plan));
        let shrinking = plan.moves.iter().filter(|it| it.to.len() < it.from.len()).count();
        let metadata = cx.admin().await?.metadata().await?;
        let blocked = plan.moves.iter().filter(|it| !it.blocking_brokers(&metadata).is_empty());
        let blocked = abbreviate(&Vec::from_iter(blocked.map(Move::topic_partition)));
        let blocked = (!blocked.is_empty()).then(|| format!("moving {blocked} has to wait for a broker that is down"));
        let warning = format!("this lowers the replication factor of {}", plural(shrinking, "partition"));
        cx.print(&report.with_warnings(blocked).with_warnings((shrinking > 0).then_some(warning)))?;
        if !self.confirm.ask(cx, format!("Reassign {}?", plural(plan.moves.len(), "partition")))? {
            return Ok(());
        }
        all_succeeded("move", "partition", plan.start(&cx.admin().await?).await).map_err(|error| {
            if error.exit() == Exit::Partial {
                error.hint(format!("the other moves continue; {FOLLOW_HINT}"))
            } else {
                error
            }
        })?;
        if self.no_wait {
            cx.note(format!("Started {}; {FOLLOW_HINT}.", plural(plan.moves.len(), "move")));
            return Ok(());
        }
        follow(cx, &plan.moves).await?;
        elect_leaders(cx, &plan.moves).await
    }
}

pub(super) fn moves_table(moves: &[Move]) -> Table {
    let rows = moves.iter().map(|it| {
        let copied = it.size_bytes.filter(|_| it.added().next().is_some()).map(Cell::bytes);
        [(*it.topic).into(), it.partition.into(), Cell::list(&it.from), Cell::list(&it.to), copied.into()]
    });
    Table::new(["TOPIC", "PARTITION", "FROM", "TO", "SIZE"], rows)
}

/// Waits until the moves are complete. They continue in the cluster if this fails or is interrupted.
pub(super) async fn follow(cx: &Context, moves: &[Move]) -> Result<()> {
    let (admin, interrupt, started) = (cx.admin().await?, cx.catch_interrupt("the moves continue"), Instant::now());
    let progress = tokio::select! {
        progress = poll(cx, &admin, moves) => progress.map_err(|error| {
            Error::from(error).context("cannot follow the moves").hint(format!("they continue; {FOLLOW_HINT}"))
        })?,
        signal = interrupt.wait() => {
            cx.note(format!("The moves continue; {FOLLOW_HINT}."));
            return Err(signal.into());
        }
    };
    if progress.stopped > 0 {
        let message = format!("{} of {} did not complete", progress.stopped, plural(moves.len(), "move"));
        return Err(
            Error::new(Exit::Partial, message).why("another client cancelled or replaced them, or deleted the topic")
        );
    }
    cx.note(format!("Reassigned {} in {}.", plural(moves.len(), "partition"), format_duration(started.elapsed())));
    Ok(())
}

async fn poll(cx: &Context, admin: &Admin, moves: &[Move]) -> ottla_client::Result<Progress> {
    let bar = cx.progress("Moving", None);
    let (mut interval, mut last_running, mut down) = (FIRST_INTERVAL, Instant::now(), Vec::new());
    loop {
        let progress = Progress::read(admin, moves).await?;
        if progress.running > 0 {
            last_running = Instant::now();
        } else if progress.stopped == 0 || last_running.elapsed() > PROPAGATION_LIMIT {
            return Ok(progress);
        }
        // Each partition adds one byte to the total, so that the bar also advances for empty partitions.
        bar.set_total(progress.total_bytes.saturating_add(moves.len() as u64));
        bar.set_position(progress.copied_bytes.saturating_add(progress.completed as u64));
        let [copied, total] = [progress.copied_bytes, progress.total_bytes].map(format_bytes);
        bar.set_message(format!("{} of {}, {copied} of {total}", progress.completed, plural(moves.len(), "partition")));
        if progress.waiting_for_brokers != down && !progress.waiting_for_brokers.is_empty() {
            cx.warn(format!(
                "the moves are waiting for brokers that are down: {}",
                abbreviate(&progress.waiting_for_brokers)
            ));
        }
        down = progress.waiting_for_brokers;
        tokio::time::sleep(interval).await;
        interval = (interval * 2).min(MAX_INTERVAL);
    }
}

/// Elects the preferred leaders, because a reassignment keeps the old leader if it is still a replica.
async fn elect_leaders(cx: &Context, moves: &[Move]) -> Result<()> {
    let results = cx.admin().await?.elect_leaders(Election::Preferred, moves.iter().map(Move::topic_partition)).await;
    let results = accepting(ErrorCode::ElectionNotNeeded, results);
    if let Err(error) = all_succeeded("elect the preferred leader of", "partition", results) {
        cx.warn(format!("{error}; run `ottla partition elect` later"));
    }
    Ok(())
}

fn summary(plan: &Plan) -> String {
    match (plan.new_replicas(), plan.copy_bytes()) {
        (0, _) => "No data is copied.".to_owned(),
        (count, Some(bytes)) => {
            format!("This copies {}, {} in total, at full speed.", plural(count, "replica"), format_bytes(bytes))
        }
        (count, None) => format!("This copies {} at full speed.", plural(count, "replica")),
    }
}
