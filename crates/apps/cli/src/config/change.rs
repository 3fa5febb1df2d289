//! `ottla config set` and `unset`.

use clap::Args;
use futures_util::future::join;
use ottla_client::admin::{ConfigEntry, ConfigResource};
use ottla_collections::{OrdMap, OrdSet};
use ottla_config::Cost;
use ottla_extension::access::ACCESS_HOLD;
use ottla_operations::changes::ConfigEdit;
use ottla_operations::configs::{ConfigChange, find_entry};
use ottla_operations::impact::Impact;
use ottla_operations::plan::Approved;
use ottla_operations::responsive::missing_controller;
use ottla_operations::shell::Command;
use serde::Serialize;

use super::{ResourceArgs, describe, parse_setting, readable};
use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::impact::with_impact;
use crate::output::{Cell, Report, Table};

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla config set --topic orders retention.ms=3d segment.bytes=256MiB --yes",
    "ottla config set --cluster log.retention.ms=14d --dry-run",
    "ottla config set --topic orders --append ottla.retention.hold.groups=billing",
]))]
pub(super) struct SetArgs {
    #[command(flatten)]
    resource: ResourceArgs,
    /// The new values. Times and sizes accept units.
    #[arg(required = true, value_name = "KEY=VALUE", value_parser = parse_setting)]
    settings: Vec<(String, String)>,
    /// Add the values to configs that are lists, and keep the items that they have.
    #[arg(long)]
    append: bool,
    #[command(flatten)]
    options: Options,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla config unset --topic orders retention.ms"]))]
pub(super) struct UnsetArgs {
    #[command(flatten)]
    resource: ResourceArgs,
    /// The configs to remove.
    #[arg(required = true, value_name = "KEY")]
    keys: Vec<String>,
    #[command(flatten)]
    options: Options,
}

#[derive(Debug, Clone, Copy, Args)]
struct Options {
    /// Accept configs that the broker does not list, such as those of a listener or a plugin.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    confirm: Confirm,
}

/// A change to one config. A value is `None` if it is sensitive, or is not set on the resource itself.
#[derive(Debug, Serialize)]
struct Change<'a> {
    key: &'a str,
    old_value: Option<&'a str>,
    new_value: Option<&'a str>,
    is_sensitive: bool,
}

pub(super) async fn set(args: SetArgs, cx: &Context) -> Result<()> {
    let resource = args.resource.into();
    let settings = if args.append { appended(cx, &resource, args.settings).await? } else { args.settings };

    let changes = settings.into_iter().map(|(key, value)| (key, Some(value)));
    apply(cx, &resource, changes.collect(), args.options).await
}

/// Returns the lists that result from adding the items of `settings` to the current ones.
async fn appended(
    cx: &Context,
    resource: &ConfigResource,
    settings: Vec<(String, String)>,
) -> Result<Vec<(String, String)>> {
    let keys = Vec::from_iter(settings.iter().map(|(key, _)| key.clone()));
    let entries = describe(cx, &cx.admin().await?, resource, &keys).await?;

    let mut lists = OrdMap::new();
    for (key, added) in &settings {
        let entry = find_entry(&entries, key, resource)?;
        if entry.is_sensitive || entry.type_name.is_some_and(|name| name != "list") {
            return Err(Error::usage(format!("cannot append to {key}, which is not a list")).hint("leave out --append"));
        }

        let current = entry.value.as_deref().unwrap_or_default();
        let items = lists.entry(key).or_insert_with(|| Vec::from_iter(list_items(current)));
        for item in list_items(added) {
            if !items.contains(&item) {
                items.push(item);
            }
        }
    }

    Ok(lists.into_iter().map(|(key, items)| (key.clone(), items.join(","))).collect())
}

fn list_items(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|item| !item.is_empty())
}

pub(super) async fn unset(args: UnsetArgs, cx: &Context) -> Result<()> {
    apply(cx, &args.resource.into(), args.keys.into_iter().map(|key| (key, None)).collect(), args.options).await
}

async fn apply(
    cx: &Context,
    resource: &ConfigResource,
    values: OrdMap<String, Option<String>>,
    options: Options,
) -> Result<()> {
    let keys: Vec<_> = values.keys().cloned().collect();
    let mut admin = cx.admin().await?;
    let values = Vec::from_iter(values);
    let entries = describe(cx, &admin, resource, &keys).await?;

    // Reject unknown names. Apache Kafka accepts any name as a broker config, so a misspelled name would silently have
    // no effect.
    if !options.force {
        for (key, _) in &values {
            find_entry(&entries, key, resource)?;
        }
    }

    let explain = |error: ottla_client::Error| {
        let is_invalid = error.code() == Some(ottla_client::ErrorCode::InvalidRequest);
        let error = Error::from(error).context(format!("cannot change the configs of {resource}"));
        if is_invalid { error.with_exit(Exit::Usage) } else { error }
    };

    let changes: Vec<_> = values.iter().map(|(key, value)| change(key, value.as_deref(), &entries, resource)).collect();
    let rows = changes.iter().map(|it| [it.key.into(), it.cell(it.old_value), it.cell(it.new_value)]);
    let report = Report::new("ConfigChange", &changes).table(Table::new(["KEY", "OLD", "NEW"], rows));

    let plan = Box::pin(ConfigEdit::plan(&admin, resource.clone(), &entries, values.clone())).await?;
    let report = report.with_warnings(&plan.warnings);
    if options.confirm.dry_run.is_set() || plan.changes.iter().any(ConfigChange::is_destructive) {
        let (responsive, forwarder) = cx.responsive_admins().await?;
        let (validation, impact) =
            join(plan.validate(&forwarder), Impact::of_configs(&responsive, resource, &plan.changes)).await;

        // Without a controller the plan is still known. The change itself is validated when it is applied.
        let unchecked = validation.err().map(|error| missing_controller(&forwarder, &error).ok_or(error));
        let unchecked = unchecked.transpose().map_err(explain)?;
        cx.print(&impact?.iter().fold(report, with_impact))?;

        match unchecked.map(|cause| Error::outage(cause).context("cannot validate the change")) {
            Some(error) if cx.is_dry_run() => return Err(error),
            Some(error) => cx.warn(error.to_string()),
            None => {}
        }

        let question = question(resource, &plan.changes);
        let Some(plan) = options.confirm.approve(cx, plan, &mut admin, question).await? else { return Ok(()) };
        plan.apply(&admin).await.map_err(explain)?;
    } else {
        Approved::without_review(plan).apply(&admin).await.map_err(explain)?;
        cx.print(&report)?;
        cx.note_cluster();
    }

    // No request can begin the hold again.
    if changes.iter().all(|change| change.key != ACCESS_HOLD) {
        undo_commands(resource, &changes).for_each(|command| cx.note_undo(&command));
    }
    Ok(())
}

fn question(resource: &ConfigResource, changes: &[ConfigChange]) -> String {
    let costs = changes.iter().map(ConfigChange::cost).filter(|cost| *cost != Cost::Nothing);
    let names = Vec::from_iter(OrdSet::from_iter(costs.map(Cost::name)));

    if names.is_empty() {
        format!("Change the configs of {resource}?")
    } else {
        format!("Change the configs of {resource}? This can cost {}.", names.join(" and "))
    }
}

fn change<'a>(
    key: &'a str,
    value: Option<&'a str>,
    entries: &'a [ConfigEntry],
    resource: &ConfigResource,
) -> Change<'a> {
    let entry = entries.iter().find(|it| it.name == key);
    // Treat an unknown config as sensitive, as brokers do.
    let is_sensitive = entry.is_none_or(|it| it.is_sensitive);
    let old_value = entry.filter(|it| it.source == resource.source()).and_then(|it| it.value.as_deref());
    let new_value = if is_sensitive { None } else { value };
    Change { key, old_value, new_value, is_sensitive }
}

impl Change<'_> {
    fn cell(&self, value: Option<&str>) -> Cell {
        match value {
            _ if self.is_sensitive => "(hidden)".into(),
            Some(_) => readable(self.key, value),
            None => "(not set)".into(),
        }
    }
}

fn undo_commands(resource: &ConfigResource, changes: &[Change<'_>]) -> impl Iterator<Item = Command> {
    let select = |command: Command| match resource {
        ConfigResource::Topic(name) => command.option("--topic", name),
        ConfigResource::Broker(id) => command.option("--broker", id),
        ConfigResource::BrokerLogger(id) => command.option("--broker-logger", id),
        ConfigResource::Cluster => command.flag("--cluster"),
        ConfigResource::Group(id) => command.option("--group", id),
    };

    let mut set = Vec::new();
    let mut unset = Vec::new();
    for change in changes.iter().filter(|it| !it.is_sensitive && it.old_value != it.new_value) {
        match change.old_value {
            Some(value) => set.push(format!("{}={value}", change.key)),
            None => unset.push(change.key.to_owned()),
        }
    }

    let commands = [("config set", set), ("config unset", unset)].into_iter().filter(|(_, words)| !words.is_empty());
    commands.map(move |(verb, words)| select(Command::new(verb)).args(words))
}
