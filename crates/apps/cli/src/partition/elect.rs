//! `ottla partition elect`.

use std::collections::BTreeSet;

use clap::Args;
use ottla_client::admin::{Election, PartitionDescription};
use ottla_client::{ErrorCode, NodeId};
use ottla_operations::health::can_elect_preferred;
use serde::Serialize;

use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::Result;
use crate::help::examples;
use crate::outcome::{abbreviate, accepting, all_succeeded};
use crate::output::{Report, Table};
use crate::topic;
use crate::units::plural;

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla partition elect",
    "ottla partition elect orders --partition 0 --unclean --dry-run",
]))]
pub(super) struct ElectArgs {
    /// The topic [default: all topics].
    topic: Option<String>,
    /// Elect leaders only for these partitions.
    #[arg(short, long = "partition", value_name = "N,...", value_delimiter = ',', requires = "topic")]
    partitions: Vec<i32>,
    /// Give offline partitions a leader that is not in sync. The records that it lacks are lost.
    #[arg(long, requires = "topic")]
    unclean: bool,
    #[command(flatten)]
    confirm: Confirm,
}

#[derive(Debug, Serialize)]
struct Item<'a> {
    topic: &'a str,
    partition: i32,
    leader: Option<i32>,
    /// `None` in an unclean election, where the controller chooses.
    new_leader: Option<i32>,
}

pub(super) async fn run(args: ElectArgs, cx: &Context) -> Result<()> {
    let admin = cx.admin().await?;
    let selected = match &args.topic {
        Some(name) => Some(BTreeSet::from_iter(topic::select(&topic::find(cx, name).await?, &args.partitions)?)),
        None => None,
    };
    let metadata = admin.metadata().await?;
    let needs_election = |it: &PartitionDescription| {
        if args.unclean { it.leader.is_none() } else { it.leader.as_ref() != it.replicas.first() }
    };
    let candidates = metadata
        .partitions()
        .filter(|(name, it)| selected.as_ref().is_none_or(|set| set.contains(name)) && needs_election(it));
    let (planned, skipped): (Vec<_>, Vec<_>) = candidates.partition(|(_, it)| args.unclean || can_elect_preferred(it));
    let items = planned.iter().map(|(name, it)| Item {
        topic: &name.topic,
        partition: it.id.get(),
        leader: it.leader.map(NodeId::get),
        new_leader: it.replicas.first().filter(|_| !args.unclean).map(|node| node.get()),
    });
    let rows = items.clone().map(|it| [it.topic.into(), it.partition.into(), it.leader.into(), it.new_leader.into()]);
    let skipped: Vec<_> = skipped.into_iter().map(|(name, _)| name).collect();
    let warning =
        (!skipped.is_empty()).then(|| format!("the preferred leader is out of sync for {}", abbreviate(&skipped)));
    let report = Report::new("Election", items).table(Table::new(["TOPIC", "PARTITION", "LEADER", "NEW-LEADER"], rows));
    cx.print(&report.with_warnings(warning).if_empty(if args.unclean {
        "No partition is offline."
    } else {
        "No leader to elect."
    }))?;
    let count = plural(planned.len(), "leader");
    let election = match args.unclean {
        _ if planned.is_empty() => return Ok(()),
        true if args.confirm.ask(cx, format!("Elect {count} from outside the ISR and risk data loss?"))? => {
            Election::Unclean
        }
        false if !args.confirm.dry_run.stops(cx) => Election::Preferred,
        _ => return Ok(()),
    };
    let results = admin.elect_leaders(election, planned.into_iter().map(|(name, _)| name)).await;
    all_succeeded("elect a leader for", "partition", accepting(ErrorCode::ElectionNotNeeded, results))?;
    cx.note(format!("Elected {count}."));
    Ok(())
}
