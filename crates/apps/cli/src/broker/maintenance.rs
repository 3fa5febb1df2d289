//! `ottla broker maintenance`.

use std::time::{Duration, Instant};

use clap::Args;
use ottla_client::admin::Election;
use ottla_client::{Admin, NodeId};
use ottla_operations::changes::{Elections, MaintenanceSwitch};
use ottla_operations::elections;
use ottla_operations::maintenance::Maintenance;
use ottla_operations::plan::Approved;
use ottla_operations::shell::Command;

use crate::confirm::DryRun;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::help::examples;
use crate::output::{Cell, Report};
use crate::units::plural;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long the command waits before it says for what.
const EXPLAIN_AFTER: Duration = Duration::from_secs(1);
/// The shortest time between two notes, if the reason keeps changing.
const NOTE_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla broker maintenance 2 --force --dry-run",
    "ottla broker maintenance 2 --end --no-wait",
]))]
pub(super) struct MaintenanceArgs {
    /// The id of the broker, or of a dedicated controller.
    broker: i32,
    /// End the maintenance, once the broker is running and in sync, and give it its leaderships back.
    #[arg(long)]
    end: bool,
    /// Begin even if another broker is in maintenance, or if stopping the broker would cause an outage.
    #[arg(long, conflicts_with = "end")]
    force: bool,
    /// Only change the state. By default, the command waits for as long as it takes.
    #[arg(long)]
    no_wait: bool,
    #[command(flatten)]
    dry_run: DryRun,
}

pub(super) async fn run(args: MaintenanceArgs, cx: &Context) -> Result<()> {
    let admin = cx.admin().await?;
    let state = Maintenance::read(&admin, args.broker).await?;
    if !args.end && !args.force {
        state.check_start()?;
    }

    if args.dry_run.is_set() {
        cx.print(&report(&state).with_warnings(state.risks.iter().chain(&state.waiting_for)))?;
        args.dry_run.stops(cx);
        return Ok(());
    }

    if args.end { end(&args, &admin, state, cx).await } else { begin(&args, &admin, state, cx).await }
}

async fn begin(args: &MaintenanceArgs, admin: &Admin, state: Maintenance, cx: &Context) -> Result<()> {
    let id = args.broker;
    switch(admin, &state, true).await?;

    if args.no_wait {
        return cx.print(&report(&Maintenance { is_active: true, ..state }));
    }

    let state = wait(cx, admin, id, |progress| {
        let leaders =
            (progress.leaders > 0).then(|| format!("it still leads {}", plural(progress.leaders, "partition")));
        progress.waiting_for.first().cloned().or(leaders)
    });
    let state = state.await?;

    // Another operator may have begun at the same time.
    if !args.force
        && let Err(error) = state.check_start()
    {
        switch(admin, &state, false).await?;
        return Err(error.into());
    }

    let verdict = if state.risks.is_empty() { "It is safe to stop" } else { "It has handed over what it can" };
    let text = format!("{} {id} is in maintenance. {verdict}.", noun(&state));
    cx.print(&report(&state).text(text).with_warnings(&state.risks))?;
    let end = cx.command_line(&Command::new("broker maintenance").arg(id).flag("--end"));
    cx.note(format!("Afterwards, run `{end}`."));
    Ok(())
}

async fn end(args: &MaintenanceArgs, admin: &Admin, mut state: Maintenance, cx: &Context) -> Result<()> {
    let id = args.broker;
    if !args.no_wait {
        let pending = |progress: &Maintenance| match progress.replicas_behind {
            _ if progress.is_known && !progress.is_up => Some("it is not running".to_owned()),
            0 => None,
            count => Some(format!("it is catching up on {}", plural(count, "partition"))),
        };
        state = wait(cx, admin, id, pending).await?;
    }

    switch(admin, &state, false).await?;

    let metadata = admin.metadata_with_hidden_topics().await?;
    let is_own = |name: &_| metadata.partition(name).is_some_and(|it| it.replicas.first() == Some(&NodeId::new(id)));
    let changes = elections::plan(&metadata, Election::Preferred, is_own).items;
    let results = Approved::without_review(Elections { election: Election::Preferred, changes }).apply(admin);
    state.leaders += results.await.values().filter(|it| it.is_ok()).count();

    let text = format!("{} {id} has left maintenance.", noun(&state));
    cx.print(&report(&Maintenance { is_active: false, ..state }).text(text))
}

async fn switch(admin: &Admin, state: &Maintenance, is_active: bool) -> Result<()> {
    Ok(Approved::without_review(MaintenanceSwitch { state: state.clone(), is_active }).apply(admin).await?)
}

const fn noun(state: &Maintenance) -> &'static str {
    if state.is_controller { "Controller" } else { "Broker" }
}

/// Polls until `pending` no longer returns what to wait for.
async fn wait(
    cx: &Context,
    admin: &Admin,
    broker: i32,
    pending: impl Fn(&Maintenance) -> Option<String>,
) -> Result<Maintenance> {
    let progress = cx.progress(format!("Waiting for broker {broker}"), None);
    let explain_at = Instant::now() + EXPLAIN_AFTER;
    let mut last_note: Option<(String, Instant)> = None;
    loop {
        let state = Maintenance::read(admin, broker).await;
        let state = state.map_err(|error| Error::from(error).hint("run the command again to continue"))?;
        let Some(reason) = pending(&state) else { return Ok(state) };

        let is_news = last_note.as_ref().is_none_or(|(told, at)| *told != reason && at.elapsed() >= NOTE_INTERVAL);
        if is_news && explain_at <= Instant::now() {
            cx.note(format!("Waiting for broker {broker}: {reason}."));
            last_note = Some((reason.clone(), Instant::now()));
        }
        progress.set_message(reason);
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn report(state: &Maintenance) -> Report {
    let yes_or_no = |value| Cell::from(if value { "yes" } else { "no" });
    Report::new("Maintenance", [state]).fields([
        ("In maintenance", yes_or_no(state.is_active)),
        ("Running", yes_or_no(state.is_up)),
        ("Leaderships", Cell::count(state.leaders)),
        ("Replicas behind", Cell::count(state.replicas_behind)),
    ])
}
