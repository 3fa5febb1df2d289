//! `ottla group seek`. It plans the seeks of all groups before it commits any.

mod preview;
mod selection;

use clap::{ArgGroup, Args};
use ottla_client::{Offset, TopicPartition};
use ottla_collections::{OrdMap, OrdSet};
use ottla_operations::changes::{GroupSeeks, OffsetReset};
use ottla_operations::failure;
use ottla_operations::plan::Approved;
use ottla_operations::seek::{Destination, Seek, is_group_active, offsets_to_copy};
use ottla_operations::shell::Command;

use self::preview::preview;
use self::selection::{Groups, Scope};
use super::explain_error;
use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::outcome::{abbreviate, all_succeeded};
use crate::topic;
use crate::units::{Position, parse_position, plural};

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("target").required(true), after_help = examples(&[
    "ottla group seek billing --to -2h --dry-run",
    "ottla group seek billing --to @earliest --yes",
    "ottla group seek billing --to +1 --topic orders --partition 0 --yes",
    "ottla group seek audit search --create --to @latest --topic orders --yes",
    "ottla group seek --all-groups --to @latest --topic orders --dry-run",
    "ottla group seek billing-v2 --create --to-group billing --yes",
    "ottla group seek workers --create --share --to @earliest --topic orders --yes",
]))]
pub(super) struct SeekArgs {
    /// The groups, which must have no members unless you pass --remove-members.
    #[arg(value_name = "GROUP", required_unless_present = "all_groups")]
    groups: Vec<String>,
    /// Move every group that has committed offsets or, with --topic, offsets in those topics. Share groups are left
    /// out.
    #[arg(long, conflicts_with_all = ["groups", "create", "to_group", "offsets"])]
    all_groups: bool,
    /// Where to continue: @earliest, @latest, an offset, a time such as -2h, or +N or -N records from the committed
    /// offset.
    #[arg(long, group = "target", value_name = "POSITION", allow_hyphen_values = true, value_parser = parse_position)]
    to: Option<Position>,
    /// Copy the offsets of this other group, which may be active.
    #[arg(long, group = "target", value_name = "GROUP")]
    to_group: Option<String>,
    /// Set the offset of each of these partitions, as in orders-0=42,orders-1=17.
    #[arg(long, group = "target", value_name = "PARTITION=OFFSET,...")]
    #[arg(value_delimiter = ',', value_parser = parse_offset)]
    offsets: Vec<(TopicPartition, Offset)>,
    /// Move the offsets of this topic; may be repeated [default: all partitions with a committed offset].
    #[arg(short, long = "topic", value_name = "TOPIC", conflicts_with = "offsets")]
    topics: Vec<String>,
    /// Move only these partitions of the topics.
    #[arg(short, long = "partition", value_name = "N,...", value_delimiter = ',', requires = "topics")]
    partitions: Vec<i32>,
    /// Remove the members first, as for a consumer that keeps restarting. Those that are running rejoin at the
    /// new offsets, and can no longer commit what they were processing.
    #[arg(long)]
    remove_members: bool,
    /// Create the groups that do not exist.
    #[arg(long)]
    create: bool,
    /// With --create, create share groups.
    #[arg(long, requires = "create")]
    share: bool,
    #[command(flatten)]
    confirm: Confirm,
}

pub(super) async fn run(args: SeekArgs, cx: &Context) -> Result<()> {
    let mut groups = Groups::find(&args, cx).await?;
    let (destination, scope) = destination(&args, cx).await?;
    let selections = groups.select(&scope, &args, cx).await?;

    // Allow a dry run on an active group, so that users can preview the seek before they stop the consumers.
    if !args.remove_members {
        groups.require_empty(&selections, args.confirm.dry_run.is_set())?;
    }

    let mut admin = cx.admin().await?;
    let progress = cx.progress("Reading offsets", None);
    let mut reset = Box::pin(OffsetReset::plan(&admin, selections, &destination)).await.map_err(topic::lookup_error)?;
    reset.removes_members = args.remove_members;
    drop(progress);

    let plans = &mut reset.groups;
    let is_one_group = args.groups.len() == 1;
    cx.print(&preview(plans, args.to, is_one_group).with_warnings(groups.warnings))?;
    if plans.is_empty() {
        return Ok(());
    }

    plans.retain(|plan| plan.seeks.iter().any(|seek| seek.change().is_some()));
    if plans.is_empty() {
        cx.note(if is_one_group { "The group is already there." } else { "The groups are already there." });
        return Ok(());
    }

    let count = plans.iter().flat_map(|plan| &plan.seeks).filter_map(Seek::change).count();
    let names = abbreviate(&Vec::from_iter(plans.iter().map(|plan| &plan.group)));
    let noun = if plans.len() == 1 { "group" } else { "the groups" };
    let question = format!("Move {} of {noun} {names}?", plural(count, "offset"));
    let Some(reset) = args.confirm.approve(cx, reset, &mut admin, question).await? else { return Ok(()) };
    Box::pin(apply(reset, &args, cx)).await
}

/// Commits the offsets. Each group that has moved gets its undo command.
async fn apply(reset: Approved<OffsetReset>, args: &SeekArgs, cx: &Context) -> Result<()> {
    let commits = reset.apply(&cx.admin().await?).await;

    let mut outcomes = Vec::new();
    let mut undo_commands = Vec::new();
    for (GroupSeeks { group, seeks, .. }, committed) in reset.groups.iter().zip(commits) {
        let name = |partition: TopicPartition| {
            if args.groups.len() == 1 { partition.to_string() } else { format!("{partition} of {group}") }
        };

        match committed {
            Ok((results, undo)) => {
                for (partition, result) in results {
                    outcomes.push((name(partition), result.map_err(explain)));
                }
                if !undo.is_empty() {
                    undo_commands.push(Command::new("group seek").arg(group).option("--offsets", undo));
                }
            }
            Err(error) => {
                for (partition, _) in seeks.iter().filter_map(Seek::change) {
                    outcomes.push((name(partition), Err(Error::from(error.clone()))));
                }
            }
        }
    }

    let count = outcomes.len();
    let result = all_succeeded("move", "offset", outcomes);
    if result.is_ok() {
        cx.note(format!("Moved {}.", plural(count, "offset")));
    }

    for command in undo_commands {
        cx.note_undo(&if args.remove_members { command.flag("--remove-members") } else { command });
    }
    result
}

/// Returns where the groups move to, and in which partitions.
async fn destination(args: &SeekArgs, cx: &Context) -> Result<(Destination, Scope)> {
    let mut named = OrdSet::new();
    for name in OrdSet::from_iter(&args.topics) {
        named.extend(topic::select(&topic::find(cx, name).await?, &args.partitions)?);
    }

    if let Some(position) = args.to {
        let scope = if named.is_empty() { Scope::Committed } else { Scope::Partitions(named) };
        return Ok((Destination::Position(position), scope));
    }

    let offsets = match &args.to_group {
        Some(source) => copied_offsets(source, &named, cx).await?,
        None => given_offsets(&args.offsets, cx).await?,
    };
    let scope = Scope::Partitions(offsets.keys().cloned().collect());
    Ok((Destination::Offsets(offsets), scope))
}

/// Returns the offsets of the group `source` in the `named` partitions, or in all if there are none.
async fn copied_offsets(
    source: &str,
    named: &OrdSet<TopicPartition>,
    cx: &Context,
) -> Result<OrdMap<TopicPartition, Offset>> {
    let mut offsets = match offsets_to_copy(&cx.admin().await?, source).await {
        Ok(offsets) => offsets,
        Err(failure::Error::Client(error)) => return Err(explain_error(cx, source, error).await),
        Err(error) => return Err(error.into()),
    };

    offsets.retain(|partition, _| named.is_empty() || named.contains(partition));
    if offsets.is_empty() {
        let error = Error::new(Exit::NotFound, format!("group \"{source}\" has no such offsets to copy"));
        return Err(error.hint("`ottla group describe` shows its offsets"));
    }
    Ok(offsets)
}

/// Checks that the partitions in `--offsets` exist.
async fn given_offsets(given: &[(TopicPartition, Offset)], cx: &Context) -> Result<OrdMap<TopicPartition, Offset>> {
    let offsets = OrdMap::from_iter(given.iter().cloned());
    for (name, indexes) in ottla_operations::by_topic(offsets.keys().cloned()) {
        topic::select(&topic::find(cx, &name).await?, &indexes)?;
    }
    Ok(offsets)
}

fn explain(error: ottla_client::Error) -> Error {
    match error.code() {
        Some(code) if is_group_active(&error) => {
            Error::new(Exit::Conflict, "a consumer has joined the group").code("GROUP_ACTIVE").kafka(code)
        }
        _ => error.into(),
    }
}

fn parse_offset(text: &str) -> Result<(TopicPartition, Offset), String> {
    let parse = || {
        let (partition, offset) = text.split_once('=')?;
        let (topic, index) = partition.rsplit_once('-')?;
        let offset = offset.parse::<i64>().ok().filter(|offset| *offset >= 0)?;
        Some((TopicPartition::new(topic, index.parse().ok()?), Offset::new(offset)))
    };
    parse().ok_or_else(|| "expected TOPIC-PARTITION=OFFSET, as in orders-0=42".to_owned())
}
