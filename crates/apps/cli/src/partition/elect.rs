//! `ottla partition elect`.

use clap::Args;
use ottla_client::admin::Election;
use ottla_collections::OrdSet;
use ottla_operations::Listing;
use ottla_operations::changes::Elections;
use ottla_operations::elections;

use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::Result;
use crate::help::examples;
use crate::outcome::all_succeeded;
use crate::output::{Cell, Report, Table};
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

pub(super) async fn run(args: ElectArgs, cx: &Context) -> Result<()> {
    let mut admin = cx.admin().await?;
    let selected = match &args.topic {
        Some(name) => {
            Some(OrdSet::from_iter(topic::select(&topic::find_with_hidden(cx, name).await?, &args.partitions)?))
        }
        None => None,
    };

    let election = if args.unclean { Election::Unclean } else { Election::Preferred };
    let is_selected = |partition: &_| selected.as_ref().is_none_or(|set| set.contains(partition));
    let Listing { items: plan, warnings } =
        elections::plan(&admin.metadata_with_hidden_topics().await?, election, is_selected);
    let rows = plan.iter().map(|election| {
        let new_leader = election.new_leader.map_or_else(|| Cell::from("chosen by the controller"), Cell::from);
        [(*election.topic).into(), election.partition.into(), election.leader.into(), new_leader]
    });

    let report = Report::new("Election", &plan).table(Table::new(["TOPIC", "PARTITION", "LEADER", "NEW-LEADER"], rows));
    let if_empty = if args.unclean { "No partition is offline." } else { "No leader to elect." };
    cx.print(&report.with_warnings(warnings).if_empty(if_empty))?;

    if plan.is_empty() {
        return Ok(());
    }

    let count = plural(plan.len(), "leader");
    let plan = Elections { election, changes: plan };
    let approved = if args.unclean {
        let question = format!("Elect {count} from outside the ISR and risk data loss?");
        args.confirm.approve(cx, plan, &mut admin, question).await?
    } else {
        args.confirm.dry_run.approve(cx, plan)
    };

    if let Some(plan) = approved {
        let results = plan.apply(&admin).await;
        all_succeeded("elect a leader for", "partition", results)?;
        cx.note(format!("Elected {count}."));
    }

    Ok(())
}
