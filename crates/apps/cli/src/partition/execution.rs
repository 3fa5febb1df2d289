//! Shows a reassignment plan, starts it, and tracks its progress.

use std::time::{Duration, Instant};

use clap::Args;
use ottla_client::Admin;
use ottla_operations::plan::Approved;
use ottla_operations::reassign::{Move, Plan, Progress};

use super::throttle::{self, REMOVE_HINT, format_rate, parse_rate};
use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::outcome::{abbreviate, all_succeeded};
use crate::output::{Cell, Report, Table};
use crate::units::{format_bytes, format_duration, plural};

/// The initial polling interval, which doubles after each poll. It is short because small moves finish quickly.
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
    /// Limit the copying to this many bytes per second for each broker, such as 50MiB.
    ///
    /// The limit must exceed the rate at which the moving partitions are written, or the moves never finish. The
    /// command removes the throttle when they do. `ottla partition throttle` changes it in the meantime.
    #[arg(long, value_name = "RATE", value_parser = parse_rate)]
    throttle: Option<u64>,
    /// The controller's throttle, which applies without `--throttle`.
    #[arg(skip)]
    default_throttle: Option<u64>,
    #[command(flatten)]
    pub(crate) confirm: Confirm,
}

impl Execution {
    pub(crate) fn is_dry_run(self) -> bool {
        self.confirm.dry_run.is_set()
    }

    /// Returns whether [`Self::execute`] waits for the moves.
    pub(crate) const fn waits(self) -> bool {
        !self.no_wait
    }

    /// Lets the controller throttle the moves to its own rate, unless `--throttle` was given.
    pub(crate) const fn throttled_by_default(self, bytes_per_second: Option<u64>) -> Self {
        Self { default_throttle: bytes_per_second, ..self }
    }

    /// Shows `plan`, asks for confirmation and executes it. `if_empty` is printed if the plan has no moves.
    pub(crate) async fn run(self, cx: &Context, plan: Plan, if_empty: &str) -> Result<()> {
        let report = self.report(cx, &plan).await?;
        if plan.moves.is_empty() {
            return cx.print(&report.text(if_empty));
        }

        cx.print(&report)?;
        let question = format!("Reassign {}?", plural(plan.moves.len(), "partition"));
        if let Some(plan) = self.confirm.approve(cx, plan, &mut cx.admin().await?, question).await? {
            self.execute(cx, &plan).await?;
        }

        Ok(())
    }

    pub(crate) async fn report(self, cx: &Context, plan: &Plan) -> Result<Report> {
        let rate = self.throttle.or(self.default_throttle);
        let plan = throttled(plan, rate);
        let report = Report::new("ReassignmentPlan", [&plan]).table(moves_table(&plan.moves));
        if plan.moves.is_empty() {
            return Ok(report);
        }
        Ok(report.table(loads_table(&plan)).text(summary(&plan, rate)).with_warnings(warnings(cx, &plan).await?))
    }

    /// Starts the moves and, without `--no-wait`, follows them and elects their leaders.
    pub(crate) async fn execute(self, cx: &Context, plan: &Approved<Plan>) -> Result<()> {
        let moves = throttled(plan, self.throttle).moves;
        self.start(cx, plan, &moves).await?;

        if self.no_wait {
            cx.note(format!("Started {}; {FOLLOW_HINT}.", plural(moves.len(), "move")));
            note_remaining_throttle(cx, &moves);
            return Ok(());
        }

        follow(cx, &moves).await?;
        elect_leaders(cx, plan).await
    }

    /// `moves` are those of the plan, with their throttle.
    async fn start(self, cx: &Context, plan: &Approved<Plan>, moves: &[Move]) -> Result<()> {
        if let Some(bytes_per_second) = self.throttle {
            throttle::set(cx, moves, bytes_per_second).await?;
        }

        let admin = cx.admin().await?;
        let results = plan.apply(&admin).await;
        if self.throttle.is_none()
            && self.default_throttle.is_some()
            && let Err(error) = plan.delegate(&admin, &results).await
        {
            cx.warn(format!("the moves are not throttled: {error}"));
        }

        let Err(error) = all_succeeded("move", "partition", results) else {
            return Ok(());
        };

        if self.throttle.is_some() {
            throttle::remove_ended(cx, moves).await;
        }

        if error.exit() != Exit::Partial {
            return Err(error);
        }

        note_remaining_throttle(cx, moves);
        Err(error.hint(format!("the other moves continue; {FOLLOW_HINT}")))
    }
}

fn throttled(plan: &Plan, bytes_per_second: Option<u64>) -> Plan {
    let mut plan = plan.clone();
    plan.moves.iter_mut().for_each(|it| it.set_throttle(bytes_per_second));
    plan
}

pub(super) fn moves_table(moves: &[Move]) -> Table {
    let rows = moves.iter().map(|planned| {
        let copied = if planned.copies_data() { planned.size_bytes.map(Cell::bytes) } else { None };
        let rate = planned.throttle_bytes_per_second.map(Cell::bytes);
        let [from, to] = [&planned.from, &planned.to].map(Cell::list);
        [
            (*planned.topic).into(),
            planned.partition.into(),
            from,
            to,
            copied.into(),
            rate.into(),
            planned.reason.as_ref().into(),
        ]
    });
    Table::new(["TOPIC", "PARTITION", "FROM", "TO", "SIZE", "THROTTLE/S", "REASON"], rows)
}

fn loads_table(plan: &Plan) -> Table {
    let change =
        |[before, after]: [String; 2]| Cell::from(if before == after { after } else { format!("{before} -> {after}") });
    let loads = plan.brokers.iter().map(|load| {
        let replicas = change([load.replicas_before, load.replicas_after].map(|count| count.to_string()));
        let leaders = change([load.leaders_before, load.leaders_after].map(|count| count.to_string()));
        [load.broker.into(), replicas, leaders, change([load.bytes_before, load.bytes_after].map(format_bytes))]
    });
    Table::new(["BROKER", "REPLICAS", "LEADERS", "SIZE"], loads)
}

async fn warnings(cx: &Context, plan: &Plan) -> Result<Vec<String>> {
    let metadata = cx.admin().await?.metadata_with_hidden_topics().await?;
    let blocked = plan.moves.iter().filter(|it| !it.blocking_brokers(&metadata).is_empty());
    let blocked = abbreviate(&Vec::from_iter(blocked.map(Move::topic_partition)));
    let blocked = (!blocked.is_empty()).then(|| format!("moving {blocked} has to wait for a broker that is down"));
    let shrinking = plan.moves.iter().filter(|it| it.to.len() < it.from.len()).count();
    let warning = format!("this lowers the replication factor of {}", plural(shrinking, "partition"));
    Ok(blocked.into_iter().chain((shrinking > 0).then_some(warning)).collect())
}

/// Warns the user that the throttles stay in place, because this command exits before the moves finish.
fn note_remaining_throttle(cx: &Context, moves: &[Move]) {
    if moves.iter().any(|it| it.throttle_bytes_per_second.is_some()) {
        cx.note(format!("The throttle stays in place; {REMOVE_HINT}."));
    }
}

/// Waits until the moves have ended, and removes their throttles. If polling fails or is interrupted, the moves
/// continue and stay throttled.
pub(crate) async fn follow(cx: &Context, moves: &[Move]) -> Result<()> {
    let admin = cx.admin().await?;
    let interrupt = cx.catch_interrupt("the moves continue");
    let started = Instant::now();

    let progress = tokio::select! {
        progress = poll(cx, &admin, moves) => progress.map_err(|error| {
            note_remaining_throttle(cx, moves);
            Error::from(error).context("cannot follow the moves").hint(format!("they continue; {FOLLOW_HINT}"))
        })?,
        signal = interrupt.wait() => {
            cx.note(format!("The moves continue; {FOLLOW_HINT}."));
            note_remaining_throttle(cx, moves);
            return Err(signal.into());
        }
    };

    throttle::remove_ended(cx, moves).await;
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
    let mut interval = FIRST_INTERVAL;

    let mut last_running = Instant::now();
    let mut down = Vec::new();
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
        let partitions = format!("{} of {}", progress.completed, plural(moves.len(), "partition"));
        let limit = progress.throttle_bytes_per_second.map(|rate| format!(", throttled to {}", format_rate(rate)));
        bar.set_message(format!("{partitions}, {copied} of {total}{}", limit.unwrap_or_default()));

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

async fn elect_leaders(cx: &Context, plan: &Approved<Plan>) -> Result<()> {
    let results = plan.elect_leaders(&cx.admin().await?).await;
    if let Err(error) = all_succeeded("elect the preferred leader of", "partition", results) {
        cx.warn(format!("{error}; run `ottla partition elect` later"));
    }
    Ok(())
}

fn summary(plan: &Plan, throttle: Option<u64>) -> String {
    let speed = throttle.map_or_else(|| "full speed".to_owned(), |it| format!("up to {} per broker", format_rate(it)));
    match (plan.new_replicas(), plan.copy_bytes()) {
        (0, _) => "No data is copied.".to_owned(),
        (count, Some(bytes)) => {
            format!("This copies {}, {} in total, at {speed}.", plural(count, "replica"), format_bytes(bytes))
        }
        (count, None) => format!("This copies {} at {speed}.", plural(count, "replica")),
    }
}
