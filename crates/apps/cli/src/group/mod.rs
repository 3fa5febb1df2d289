//! `ottla group`.

mod dead_letters;
mod delete_offsets;
mod explain;
mod json;
mod lag;
mod seek;

use clap::{Args, Subcommand};
use ottla_client::ErrorCode;
use ottla_client::admin::GroupDescription;
use ottla_collections::OrdSet;
use ottla_health::own::OwnGroup;
use ottla_operations::changes::GroupDeletion;
use ottla_operations::groups;
use serde_json::json;

use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::outcome::{abbreviate, all_succeeded};
use crate::output::{Cell, Report, Table};
use crate::watch::Watch;

#[derive(Debug, Args)]
pub(crate) struct GroupArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List the groups.
    #[command(alias = "ls")]
    List(ListArgs),
    /// Show a group's members, and its offsets and lag in each partition.
    Describe(lag::DescribeArgs),
    /// Show how far behind groups are.
    Lag(lag::LagArgs),
    /// Find out why a group is behind, or keeps rebalancing.
    Explain(explain::ExplainArgs),
    /// Move the offsets of groups, to replay or skip records.
    Seek(seek::SeekArgs),
    /// Delete groups and their committed offsets.
    Delete(DeleteArgs),
    /// Delete a group's offsets in topics that it no longer consumes.
    DeleteOffsets(delete_offsets::DeleteOffsetsArgs),
    /// Inspect the records that a group has given up on, and send them back.
    #[command(subcommand)]
    DeadLetters(dead_letters::Command),
}

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla group list", "ottla group list -o name"]))]
struct ListArgs {
    #[command(flatten)]
    watch: Watch,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla group delete billing --yes"]))]
struct DeleteArgs {
    /// The groups, which must have no members.
    #[arg(required = true, value_name = "GROUP")]
    groups: Vec<String>,
    #[command(flatten)]
    confirm: Confirm,
}

pub(crate) async fn run(args: GroupArgs, cx: &Context) -> Result<()> {
    match args.command {
        Command::List(args) => args.watch.run(cx, async || list(cx).await).await,
        Command::Describe(args) => lag::describe(args, cx).await,
        Command::Lag(args) => lag::run(args, cx).await,
        Command::Explain(args) => explain::run(args, cx).await,
        Command::Seek(args) => seek::run(args, cx).await,
        Command::Delete(args) => delete(args, cx).await,
        Command::DeleteOffsets(args) => delete_offsets::run(args, cx).await,
        Command::DeadLetters(command) => dead_letters::run(command, cx).await,
    }
}

async fn list(cx: &Context) -> Result<Report> {
    let groups = groups::list(&cx.responsive_admin().await?).await?;
    let rows = groups.items.iter().map(|group| {
        let state = group.state.as_deref().map(state).into();
        let group_type = Cell::from(&group.group_type);
        [
            (&group.group).into(),
            state,
            if group.ottla_purpose.is_some() { group_type.annotated("Ottla's") } else { group_type },
            (&group.protocol_type).into(),
            group.coordinator.into(),
        ]
    });

    let table = Table::new(["GROUP", "STATE", "TYPE", "PROTOCOL", "COORDINATOR"], rows);
    let report = Report::new("Group", &groups.items).table(table);
    Ok(report.if_empty(no_groups(groups.warnings.is_empty())).with_warnings(&groups.warnings))
}

/// Returns the message for an empty list of groups.
const fn no_groups(is_complete: bool) -> &'static str {
    if is_complete {
        "No groups. A group appears when a consumer joins it, as with `ottla consume TOPIC --group NAME`."
    } else {
        "No group could be read."
    }
}

async fn delete(args: DeleteArgs, cx: &Context) -> Result<()> {
    let mut admin = cx.admin().await?;
    let ids = OrdSet::from_iter(args.groups);
    let mut types = Vec::new();
    for (id, group) in groups::describe_each(&admin, ids.clone()).await? {
        match group {
            Ok(group) => require_empty(&id, &group).map(|()| types.push((id, group.group_type)))?,
            Err(error) => return Err(explain_error(cx, &id, error).await),
        }
    }

    let plan = GroupDeletion::plan(&admin, types).await;
    let topics = plan.offsets.iter().map(|(id, offsets)| {
        (id, offsets.as_ref().ok().map(|offsets| OrdSet::from_iter(offsets.partitions().map(|it| &*it.topic))))
    });
    let items = topics.clone().map(|(id, topics)| json!({ "group": id, "topics": topics }));
    let table = Table::new(["GROUP", "TOPICS"], topics.map(|(id, topics)| [id.into(), topics.map(Cell::list).into()]));
    cx.print(&Report::new("DeletedGroup", items).table(table))?;
    for id in &ids {
        if let Some(own) = OwnGroup::of(id) {
            cx.warn(format!("the group {id} is Ottla's own. {}", own.purpose()));
        }
    }

    let question = format!("Permanently delete {} with all committed offsets?", abbreviate(&Vec::from_iter(&ids)));
    let Some(plan) = args.confirm.approve(cx, plan, &mut admin, question).await? else { return Ok(()) };

    let results = plan.apply(&admin).await;
    results.iter().filter(|(_, result)| result.is_ok()).for_each(|(id, _)| cx.note(format!("Deleted group {id}.")));
    all_succeeded("delete", "group", results)
}

fn require_empty(id: &str, group: &GroupDescription) -> Result<()> {
    groups::require_empty(id, group).map_err(|error| Error::from(error).code("GROUP_ACTIVE"))
}

/// Converts the error for a group that the user named.
pub(crate) async fn explain_error(cx: &Context, id: &str, error: ottla_client::Error) -> Error {
    if error.code() != Some(ErrorCode::GroupIdNotFound) {
        return Error::from(error).context(format!("cannot describe group \"{id}\""));
    }

    // Ignore a failure to list the groups, because the list only makes the error more helpful.
    let groups = async { groups::list(&cx.responsive_admin().await.ok()?).await.ok() }
        .await
        .map(|it| it.items)
        .unwrap_or_default();
    match groups.iter().find(|it| it.group == id && !it.has_consumer_lag()) {
        Some(other) => Error::new(Exit::Unsupported, format!("\"{id}\" is a {} group", other.group_type))
            .why("this command supports only classic, consumer, share and streams groups"),
        None => Error::not_found("group", id, groups.iter().map(|it| &it.group)).kafka(ErrorCode::GroupIdNotFound),
    }
}

fn state(state: &str) -> Cell {
    match state {
        "Stable" => Cell::from(state).good(),
        "Empty" => state.into(),
        _ => Cell::from(state).warn(),
    }
}
