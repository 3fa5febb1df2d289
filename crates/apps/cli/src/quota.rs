//! `ottla quota`.

use std::net::IpAddr;

use clap::builder::NonEmptyStringValueParser;
use clap::{Args, Subcommand};
use ottla_access::quota::{EntityName, QuotaEntity, QuotaKey, Quotas};
use ottla_collections::OrdMap;
use ottla_operations::changes::QuotaEdit;
use ottla_operations::plan::Approved;
use ottla_operations::quotas::{self, flag, parse_byte_rate, parse_key, parse_number};
use ottla_operations::shell;
use serde::Serialize;

use crate::confirm::{Confirm, DryRun};
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::output::{Cell, Report, Table};
use crate::units::{format_bytes, plural};
use crate::watch::Watch;

#[derive(Debug, Args)]
pub(crate) struct QuotaArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List the quotas.
    #[command(alias = "ls")]
    List(ListArgs),
    /// Limit the rates of a user, a client id or an IP address.
    Set(SetArgs),
    /// Remove quotas.
    Delete(DeleteArgs),
}

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla quota list", "ottla quota list --user alice"]))]
struct ListArgs {
    #[command(flatten)]
    entity: EntityArgs,
    #[command(flatten)]
    watch: Watch,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla quota set --user alice --produce 1MiB --fetch 2MiB",
    "ottla quota set --default-user --request-percentage 200",
    "ottla quota set --ip 192.0.2.7 --connections 5",
]))]
struct SetArgs {
    #[command(flatten)]
    entity: EntityArgs,
    /// Bytes produced per second to each broker, such as 10MiB.
    #[arg(long, value_name = "SIZE", value_parser = parse_byte_rate)]
    produce: Option<f64>,
    /// Bytes fetched per second from each broker, such as 10MiB.
    #[arg(long, value_name = "SIZE", value_parser = parse_byte_rate)]
    fetch: Option<f64>,
    /// The share of one thread's time on each broker, in percent.
    #[arg(long, value_name = "PERCENT", value_parser = parse_number)]
    request_percentage: Option<f64>,
    /// Partitions created or deleted per second.
    #[arg(long, value_name = "RATE", value_parser = parse_number)]
    mutations: Option<f64>,
    /// New connections per second to each broker. Only for an IP address.
    #[arg(long, value_name = "RATE", value_parser = parse_number)]
    connections: Option<f64>,
    #[command(flatten)]
    dry_run: DryRun,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla quota set --user alice --produce 1MiB --fetch 2MiB",
    "ottla quota delete --user alice fetch --yes",
    "ottla quota delete --user alice --yes",
]))]
struct DeleteArgs {
    #[command(flatten)]
    entity: EntityArgs,
    /// The quotas to remove: produce, fetch, request-percentage, mutations or connections [default: all].
    #[arg(value_name = "QUOTA", value_parser = parse_key)]
    keys: Vec<QuotaKey>,
    #[command(flatten)]
    confirm: Confirm,
}

/// The flags that select a quota entity.
#[derive(Debug, Args)]
struct EntityArgs {
    /// A user.
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    user: Option<String>,
    /// Each user that has no quota of its own.
    #[arg(long, conflicts_with = "user")]
    default_user: bool,
    /// A client id. Together with a user, only that user's clients with this id.
    #[arg(long, value_name = "ID", value_parser = NonEmptyStringValueParser::new())]
    client_id: Option<String>,
    /// Each client id that has no quota of its own.
    #[arg(long, conflicts_with = "client_id")]
    default_client_id: bool,
    /// An IP address.
    #[arg(long, value_name = "ADDRESS", value_parser = parse_ip)]
    #[arg(conflicts_with_all = ["user", "default_user", "client_id", "default_client_id"])]
    ip: Option<String>,
    /// Each IP address that has no quota of its own.
    #[arg(long, conflicts_with_all = ["ip", "user", "default_user", "client_id", "default_client_id"])]
    default_ip: bool,
}

#[derive(Debug, Serialize)]
struct Item<'a> {
    /// The names by entity type. `None` stands for the default.
    entity: OrdMap<&'static str, Option<String>>,
    key: &'a str,
    value: f64,
}

#[derive(Debug, Serialize)]
struct Change {
    key: &'static str,
    old_value: Option<f64>,
    new_value: Option<f64>,
}

pub(crate) async fn run(args: QuotaArgs, cx: &Context) -> Result<()> {
    match args.command {
        Command::List(args) => args.watch.run(cx, async || Ok(list(&load(cx).await?, &args.entity.entity()))).await,
        Command::Set(args) => set(&args, cx).await,
        Command::Delete(args) => delete(&args, cx).await,
    }
}

async fn load(cx: &Context) -> Result<Quotas> {
    let quotas = cx.admin().await?.describe_quotas().await;
    quotas.map_err(|error| Error::from(error).context("cannot list the quotas"))
}

/// Lists the quotas of the entities that match every part (user, client id or IP address) that `filter` sets.
fn list(quotas: &Quotas, filter: &QuotaEntity) -> Report {
    let filter = quotas.as_stored(filter.clone());
    let selected = quotas.iter().filter(|(entity, _)| filter.parts().all(|part| entity.parts().any(|it| it == part)));
    let all: Vec<_> = selected.flat_map(|(entity, values)| values.iter().map(move |it| (entity, it))).collect();
    let items = all.iter().map(|&(entity, (key, &value))| Item {
        entity: entity.parts().map(|(kind, name)| (kind, name.to_wire())).collect(),
        key,
        value,
    });

    let rows = all.iter().map(|&(entity, (key, &value))| [entity.to_string().into(), key.into(), cell(key, value)]);
    Report::new("Quota", items).table(Table::new(["ENTITY", "QUOTA", "VALUE"], rows)).if_empty("No quotas.")
}

async fn set(args: &SetArgs, cx: &Context) -> Result<()> {
    let entity = args.entity.required()?;
    let changes = args.changes()?;
    if entity.parts().any(|(_, name)| name.to_wire().is_some_and(|name| name == "<default>")) {
        cx.warn("\"<default>\" is an ordinary name here; use --default-user or --default-client-id");
    }

    let quotas = load(cx).await?;
    let entity = quotas.as_stored(entity);
    if let Some(plan) = args.dry_run.approve(cx, QuotaEdit::new(entity.clone(), changes.clone(), &quotas)) {
        apply(cx, plan, &entity, undo_commands(&entity, &changes, &quotas)).await?;
    }

    cx.print(&report(&entity, &changes, &quotas))
}

async fn delete(args: &DeleteArgs, cx: &Context) -> Result<()> {
    let entity = args.entity.required()?;
    let quotas = load(cx).await?;
    let entity = quotas.as_stored(entity);

    let keys = QuotaKey::ALL.iter().filter(|key| args.keys.is_empty() || args.keys.contains(key));
    let changes: Vec<_> =
        keys.filter(|key| quotas.get(&entity, key.name()).is_some()).map(|key| (*key, None)).collect();
    if changes.is_empty() {
        return Err(Error::new(Exit::NotFound, format!("{entity} has no such quota")).hint("ottla quota list"));
    }

    cx.print(&report(&entity, &changes, &quotas))?;
    let question = format!("Delete {} of {entity}?", plural(changes.len(), "quota"));
    let undo = undo_commands(&entity, &changes, &quotas);
    let plan = QuotaEdit::new(entity.clone(), changes, &quotas);
    let Some(plan) = args.confirm.approve(cx, plan, &mut cx.admin().await?, question).await? else { return Ok(()) };
    apply(cx, plan, &entity, undo).await
}

async fn apply(cx: &Context, plan: Approved<QuotaEdit>, entity: &QuotaEntity, undo: Vec<shell::Command>) -> Result<()> {
    let result = plan.apply(&cx.admin().await?).await;
    result.map_err(|error| Error::from(error).context(format!("cannot change the quotas of {entity}")))?;
    undo.iter().for_each(|command| cx.note_undo(command));
    Ok(())
}

fn report(entity: &QuotaEntity, changes: &[(QuotaKey, Option<f64>)], before: &Quotas) -> Report {
    let items = changes.iter().map(|&(key, new_value)| Change {
        key: key.name(),
        old_value: before.get(entity, key.name()),
        new_value,
    });

    let rows = items.clone().map(|Change { key, old_value, new_value }| {
        let [old, new] =
            [old_value, new_value].map(|value| value.map_or_else(|| "(not set)".into(), |number| cell(key, number)));
        [key.into(), old, new]
    });
    Report::new("QuotaChange", items).table(Table::new(["QUOTA", "OLD", "NEW"], rows))
}

fn undo_commands(entity: &QuotaEntity, changes: &[(QuotaKey, Option<f64>)], before: &Quotas) -> Vec<shell::Command> {
    let mut set = None;
    let mut delete = None;
    for &(key, new_value) in changes {
        match before.get(entity, key.name()) {
            old_value if old_value == new_value => {}
            Some(value) => {
                let command = set.unwrap_or_else(|| quotas::command("quota set", entity));
                set = Some(command.option(&format!("--{}", flag(key)), value));
            }
            None => delete = Some(delete.unwrap_or_else(|| quotas::command("quota delete", entity)).arg(flag(key))),
        }
    }

    set.into_iter().chain(delete).collect()
}

impl EntityArgs {
    fn entity(&self) -> QuotaEntity {
        let part = |name: Option<&String>, is_default: bool| {
            name.cloned().map(EntityName::Named).or_else(|| is_default.then_some(EntityName::Default))
        };
        QuotaEntity {
            user: part(self.user.as_ref(), self.default_user),
            client_id: part(self.client_id.as_ref(), self.default_client_id),
            ip: part(self.ip.as_ref(), self.default_ip),
        }
    }

    fn required(&self) -> Result<QuotaEntity> {
        let entity = self.entity();
        if entity.parts().next().is_none() {
            return Err(Error::usage("specify the user, client id or IP address that the quota applies to")
                .hint("add --user, --client-id, --ip, --default-user, --default-client-id or --default-ip"));
        }
        Ok(entity)
    }
}

impl SetArgs {
    fn changes(&self) -> Result<Vec<(QuotaKey, Option<f64>)>> {
        let mut changes = vec![
            (QuotaKey::ProducerByteRate, self.produce),
            (QuotaKey::ConsumerByteRate, self.fetch),
            (QuotaKey::RequestPercentage, self.request_percentage),
            (QuotaKey::ControllerMutationRate, self.mutations),
            (QuotaKey::ConnectionCreationRate, self.connections),
        ];
        changes.retain(|(_, value)| value.is_some());

        let is_ip = self.entity.entity().ip.is_some();
        match changes.iter().find(|(key, _)| (*key == QuotaKey::ConnectionCreationRate) != is_ip) {
            Some((key, _)) if is_ip => Err(Error::usage(format!("--{} does not apply to an IP address", flag(*key)))),
            Some(_) => Err(Error::usage("--connections applies only to --ip and --default-ip")),
            None if changes.is_empty() => Err(Error::usage("name a quota")
                .hint("add --produce, --fetch, --request-percentage, --mutations or --connections")),
            None => Ok(changes),
        }
    }
}

fn cell(key: &str, value: f64) -> Cell {
    let text = value.to_string();
    match text.parse() {
        Ok(bytes) if key.ends_with("_byte_rate") => Cell::from(text).annotated(&format!("{}/s", format_bytes(bytes))),
        Ok(_) | Err(_) => text.into(),
    }
}

/// Validates an IP address without normalizing it, because Apache Kafka compares entity names as text.
fn parse_ip(text: &str) -> Result<String, String> {
    text.parse::<IpAddr>().map(|_| text.to_owned()).map_err(|_| "expected an IP address".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn undo_restores_old_values_and_deletes_new_ones() {
        let user = Some(EntityName::Named("a b".to_owned()));
        let entity = QuotaEntity { user, client_id: Some(EntityName::Default), ip: None };
        let mut before = Quotas::default();
        before.set(entity.clone(), "producer_byte_rate", Some(1024.0));
        let changes = [(QuotaKey::ProducerByteRate, None), (QuotaKey::ConsumerByteRate, Some(1.0))];
        let expected = [
            "ottla quota set --user 'a b' --default-client-id --produce 1024",
            "ottla quota delete fetch --user 'a b' --default-client-id",
        ];
        let commands = undo_commands(&entity, &changes, &before);
        assert_eq!(Vec::from_iter(commands.iter().map(ToString::to_string)), expected);
    }
}
