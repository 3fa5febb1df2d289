//! `ottla topic create`, `delete` and `add-partitions`.

use clap::{ArgGroup, Args, value_parser};
use ottla_client::admin::{NewTopic, TopicDescription};
use ottla_client::{Admin, ErrorCode};
use ottla_collections::{OrdSet, Order as _};
use ottla_config::topic::hold::HOLD_GROUPS;
use ottla_operations::changes::{PartitionAddition, TopicCreation, TopicDeletion};
use ottla_operations::hold;
use ottla_operations::impact::Impact;
use ottla_operations::plan::Approved;
use ottla_operations::restores::{HIDDEN_TOPIC_HINT, restore_id};
use ottla_operations::topics::{self, TopicDetails};
use ottla_operations::undo::{Undo, undo_command};
use serde_json::json;

use crate::config::{parse_setting, readable};
use crate::confirm::{Confirm, DryRun};
use crate::connection::ClientKind;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::impact::with_impact;
use crate::outcome::{abbreviate, all_succeeded};
use crate::output::{Cell, Report, Table};
use crate::units::plural;

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla topic create payments",
    "ottla topic create page-views -p 6 -r 3 -c retention.ms=7d",
    "ottla topic create accounts -c cleanup.policy=compact --if-not-exists",
]))]
pub(super) struct CreateArgs {
    /// The name of the new topic.
    topic: String,
    /// The number of partitions [default: the cluster's num.partitions].
    #[arg(short, long, value_name = "N", value_parser = value_parser!(i32).range(1..))]
    partitions: Option<i32>,
    /// The number of replicas of each partition [default: one per broker, up to three, or default.replication.factor].
    #[arg(short, long, value_name = "N", value_parser = value_parser!(i16).range(1..), alias = "replicas")]
    replication_factor: Option<i16>,
    /// Set a topic config; may be repeated. Times and sizes accept units, as in retention.ms=7d.
    #[arg(short = 'c', long = "set", value_name = "KEY=VALUE", value_parser = parse_setting)]
    settings: Vec<(String, String)>,
    /// Succeed without a change if the topic exists, whatever its settings are.
    #[arg(long)]
    if_not_exists: bool,
    #[command(flatten)]
    dry_run: DryRun,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla topic delete orders --dry-run", "ottla topic delete orders --yes"]))]
pub(super) struct DeleteArgs {
    /// The topics.
    #[arg(required = true, value_name = "TOPIC")]
    topics: Vec<String>,
    /// Skip topics that do not exist.
    #[arg(long)]
    if_exists: bool,
    #[command(flatten)]
    confirm: Confirm,
}

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("count").required(true), after_help = examples(&[
    "ottla topic add-partitions orders --total 6 --yes",
    "ottla topic add-partitions orders --add 2 --dry-run",
]))]
pub(super) struct AddPartitionsArgs {
    /// The topic.
    topic: String,
    /// Add this many partitions.
    #[arg(long, group = "count", value_name = "N", value_parser = value_parser!(i32).range(1..))]
    add: Option<i32>,
    /// Add partitions until the topic has this many.
    #[arg(long, group = "count", value_name = "N", value_parser = value_parser!(i32).range(1..))]
    total: Option<i32>,
    #[command(flatten)]
    confirm: Confirm,
}

pub(super) async fn create(args: CreateArgs, cx: &Context) -> Result<()> {
    let admin = cx.admin().await?;
    let name = &args.topic;
    let mut topic = args.settings.iter().fold(NewTopic::new(name), |topic, (key, value)| topic.config(key, value));
    topic = args.partitions.into_iter().fold(topic, NewTopic::partitions);
    topic = args.replication_factor.into_iter().fold(topic, NewTopic::replication_factor);

    let mut plan = TopicCreation::new(topic);
    let result = if args.dry_run.is_set() {
        plan.preview(&admin).await
    } else {
        Approved::without_review(plan).apply(&admin).await
    };
    let created = match result {
        Ok(created) => created,
        Err(error) if error.code() != Some(ErrorCode::TopicAlreadyExists) => {
            return Err(Error::from(error).context(format!("cannot create topic \"{name}\"")));
        }
        Err(_) if args.if_not_exists => {
            let report = Report::new("CreatedTopic", [json!({ "name": name, "is_created": false })]);
            return cx.print(&report.text(format!("Topic {name} already exists.")));
        }
        Err(_) => {
            let error = Error::new(Exit::Conflict, format!("topic \"{name}\" already exists"));
            let hint = match restore_id(&admin, name).await {
                Ok(Some(_)) => HIDDEN_TOPIC_HINT,
                Ok(None) | Err(_) => "add --if-not-exists to ignore this error",
            };
            return Err(error.kafka(ErrorCode::TopicAlreadyExists).hint(hint));
        }
    };

    let partitions = created.partitions.or(args.partitions);
    let replication_factor = created.replication_factor.or(args.replication_factor);
    let item = json!({
        "name": name,
        "is_created": !args.dry_run.is_set(),
        "id": created.id.map(|id| id.to_string()),
        "partition_count": partitions,
        "replication_factor": replication_factor,
    });

    let verb = if args.dry_run.is_set() { "Would create" } else { "Created" };
    let shape = partitions.zip(replication_factor).map(|(partitions, replicas)| {
        format!(" with {} and replication factor {replicas}", plural(partitions, "partition"))
    });
    let settings = args.settings.iter().map(|(key, value)| format!("  {key}={}", readable(key, Some(value)).text()));
    let lines = [format!("{verb} topic {name}{}.", shape.unwrap_or_default())].into_iter().chain(settings);

    let held = args.settings.iter().rfind(|(key, _)| key == HOLD_GROUPS).map(|(_, groups)| groups.as_str());
    let warnings = hold::warn_of_missing_groups(&admin, hold::added_groups(None, held)).await;
    cx.print(&Report::new("CreatedTopic", [item]).lines(lines).with_warnings(warnings))?;
    args.dry_run.stops(cx);
    Ok(())
}

pub(super) async fn delete(args: DeleteArgs, cx: &Context) -> Result<()> {
    let (responsive, forwarder) = cx.responsive_admins().await?;
    let mut visible = Vec::new();
    let mut found = Vec::new();
    let mut hidden = Vec::new();
    for name in OrdSet::from_iter(&args.topics) {
        match super::find_external(cx, name).await {
            Ok(topic) => visible.push(topic),
            Err(error) if error.exit() == Exit::NotFound => match describe_unfinished(cx, name).await? {
                Some((topic, details)) => {
                    hidden.push(topic);
                    found.push(details);
                }
                None if args.if_exists => {}
                None => return Err(error),
            },
            Err(error) => return Err(error),
        }
    }

    if !visible.is_empty() {
        found.extend(topics::describe_each(&responsive, Some(&forwarder), visible.clone()).await);
    }
    found.order_by(|a, b| a.summary.name.cmp(&b.summary.name));

    let rows = found.iter().map(|topic| {
        let offsets = topic.offsets.map(Cell::count);
        let size = topic.size_bytes.map(Cell::bytes);
        [(*topic.summary.name).into(), topic.summary.partition_count.into(), offsets.into(), size.into()]
    });

    let table = Table::new(["TOPIC", "PARTITIONS", "OFFSETS", "SIZE"], rows);
    let report = Report::new("TopicDetails", &found).table(table);
    let names: Vec<_> = found.iter().map(|it| &*it.summary.name).collect();
    if names.is_empty() {
        return cx.print(&report.if_empty("No topic to delete."));
    }

    cx.print(&with_impact(report, &Impact::of_deletion(&responsive, &names).await?))?;

    let mut admin = cx.admin().await?;
    let plan = TopicDeletion { topics: [visible, hidden.clone()].concat(), undo: Undo::read(&responsive).await };
    let question = format!("Delete {} with all records?", abbreviate(&names));
    let Some(plan) = args.confirm.approve(cx, plan, &mut admin, question).await? else { return Ok(()) };

    let may_have_backup = plan.undo != Undo::Impossible;
    let flags = cx.connection_args().restore_flags(cx.connection()?);
    let note_deletion = |topic: &TopicDescription| {
        cx.note(format!("Deleted topic {}.", topic.name));
        if may_have_backup
            && !hidden.contains(topic)
            && let Some(id) = topic.id
        {
            cx.note(format!("To undo: {}", undo_command(&topic.name, &id.to_string()).render(&flags)));
        }
    };

    let results = plan.apply(&admin, note_deletion).await;
    all_succeeded("delete", "topic", results)
}

/// Describes a topic that is hidden because its restore is unfinished.
async fn describe_unfinished(cx: &Context, name: &str) -> Result<Option<(TopicDescription, TopicDetails)>> {
    // For a user who may not read its configs, the topic stays hidden.
    let Ok(Some(id)) = restore_id(&cx.admin().await?, name).await else { return Ok(None) };
    cx.note(format!("The topic {name} is hidden, because its restore or its mirror is unfinished."));
    let admin = Admin::builder("").set_all(cx.properties(ClientKind::Admin)?).client_id(id).build()?;
    let topic = admin.describe_topic(name).await?;
    Ok(Some((topic.clone(), topics::describe(&admin, None, topic).await)))
}

pub(super) async fn add_partitions(args: AddPartitionsArgs, cx: &Context) -> Result<()> {
    let name = &args.topic;
    let topic = super::find_external(cx, name).await?;
    let current = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
    let total = args.total.unwrap_or_else(|| current.saturating_add(args.add.unwrap_or(0)));
    let report = Report::new(
        "AddedPartitions",
        [json!({ "topic": name, "partitions_before": current, "partitions_after": total })],
    );

    let has_now = format!("{name} has {}", plural(current, "partition"));
    if total < current {
        let error = Error::new(Exit::Conflict, "partitions cannot be removed").why(format!("topic {has_now}"));
        return Err(error.hint("create a topic with fewer partitions, and copy the records"));
    } else if total == current {
        return cx.print(&report.text(format!("Topic {has_now} already.")));
    }

    let risk = "This cannot be undone. Many keys will map to another partition, so their new records can overtake \
                their old ones.";
    cx.print(&report.lines([&format!("Topic {has_now}, and will have {total}."), risk]))?;

    let mut admin = cx.admin().await?;
    let question = format!("Add {}?", plural(total - current, "partition"));
    if let Some(plan) = args.confirm.approve(cx, PartitionAddition { topic, total }, &mut admin, question).await? {
        let result = plan.apply(&admin).await;
        result.map_err(|error| Error::from(error).context(format!("cannot add partitions to topic \"{name}\"")))?;
        cx.note(format!("Added {}.", plural(total - current, "partition")));
    }

    Ok(())
}
