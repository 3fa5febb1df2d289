//! `ottla cluster features`.

use std::collections::BTreeMap;

use clap::{Args, Subcommand};
use ottla_client::admin::{Feature, FeatureUpdate};
use ottla_operations::changes::FeatureEdit;
use ottla_operations::shell;
use ottla_operations::voters::DYNAMIC_QUORUM_WARNING;
use serde_json::json;

use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::output::{Report, Table};
use crate::units::plural;

/// Its upgrade changes how controllers find each other, so it has to be named.
const KRAFT_VERSION: &str = "kraft.version";

#[derive(Debug, Args)]
pub(super) struct FeatureArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List the level of each feature, and the levels that the brokers support.
    #[command(alias = "ls", after_help = examples(&["ottla cluster features list"]))]
    List,
    /// Raise feature levels. Every node must support the new ones, and older releases may no longer join.
    #[command(after_help = examples(&["ottla cluster features upgrade --dry-run"]))]
    Upgrade {
        /// The new levels [default: the highest level of every feature except kraft.version].
        #[arg(value_name = "FEATURE=LEVEL", value_parser = parse_level)]
        levels: Vec<(String, i16)>,
        #[command(flatten)]
        confirm: Confirm,
    },
    /// Lower feature levels, unless that would lose metadata. Level 0 disables a feature.
    #[command(after_help = examples(&["ottla cluster features downgrade streams.version=0 --dry-run"]))]
    Downgrade {
        /// The new levels.
        #[arg(required = true, value_name = "FEATURE=LEVEL", value_parser = parse_level)]
        levels: Vec<(String, i16)>,
        #[command(flatten)]
        confirm: Confirm,
    },
}

pub(super) async fn run(args: FeatureArgs, cx: &Context) -> Result<()> {
    let features = cx.admin().await?.describe_supported_features().await?;
    match args.command {
        Command::List => cx.print(&list(&features)),
        Command::Upgrade { mut levels, confirm } => {
            if levels.is_empty() {
                let all = features.iter().filter(|(name, _)| *name != KRAFT_VERSION);
                levels.extend(all.map(|(name, it)| (name.clone(), it.level.max(*it.supported.end()))));
            }
            update(cx, &features, levels, false, confirm).await
        }
        Command::Downgrade { levels, confirm } => update(cx, &features, levels, true, confirm).await,
    }
}

fn list(features: &BTreeMap<String, Feature>) -> Report {
    let range = |it: &Feature| (*it.supported.start(), *it.supported.end());
    let items = features.iter().map(
        |(name, it)| json!({ "name": name, "level": it.level, "min_level": range(it).0, "max_level": range(it).1 }),
    );
    let rows = features.iter().map(|(name, it)| [name.into(), it.level.into(), range(it).0.into(), range(it).1.into()]);
    Report::new("Feature", items).table(Table::new(["FEATURE", "LEVEL", "MIN", "MAX"], rows))
}

async fn update(
    cx: &Context,
    features: &BTreeMap<String, Feature>,
    levels: Vec<(String, i16)>,
    is_downgrade: bool,
    confirm: Confirm,
) -> Result<()> {
    let mut updates = Vec::new();
    for (feature, level) in levels {
        let current =
            features.get(&feature).ok_or_else(|| Error::not_found("feature", &feature, features.keys()))?.level;
        if level != current && (level < current) != is_downgrade {
            let verb = if is_downgrade { "cluster features upgrade" } else { "cluster features downgrade" };
            let error = Error::usage(format!("{feature} is at level {current}"));
            return Err(error.hint(format!("use `{}`", shell::Command::new(verb))));
        }

        if level != current {
            updates.push(FeatureUpdate { feature, level, is_downgrade });
        }
    }

    let before = |it: &FeatureUpdate| features[&it.feature].level;
    let items =
        updates.iter().map(|it| json!({ "name": it.feature, "level_before": before(it), "level_after": it.level }));

    let rows = updates.iter().map(|it| [(&it.feature).into(), before(it).into(), it.level.into()]);
    let report = Report::new("FeatureChange", items).table(Table::new(["FEATURE", "FROM", "TO"], rows));
    let becomes_dynamic = updates.iter().any(|update| update.feature == KRAFT_VERSION && !is_downgrade);
    let warning =
        becomes_dynamic.then(|| format!("kraft.version=1 makes the quorum dynamic. {DYNAMIC_QUORUM_WARNING}"));
    cx.print(&report.if_empty("The features already have these levels.").with_warnings(&warning))?;

    if updates.is_empty() {
        return Ok(());
    }

    let mut admin = cx.admin().await?;
    let failed = |error: ottla_client::Error| {
        let is_rejected = error.code() == Some(ottla_client::ErrorCode::InvalidUpdateVersion);
        let error = Error::from(error).context("cannot change the feature levels");
        if is_rejected { error.with_exit(Exit::Conflict) } else { error }
    };
    let count = plural(updates.len(), "feature");
    let plan = FeatureEdit { updates, before: features.clone() };
    plan.validate(&admin).await.map_err(failed)?;

    let question = format!("Change {count}? Not every change can be undone.");
    if let Some(plan) = confirm.approve(cx, plan, &mut admin, question).await? {
        plan.apply(&admin).await.map_err(failed)?;
        cx.note(format!("Changed {count}."));
    }

    Ok(())
}

fn parse_level(text: &str) -> Result<(String, i16), String> {
    let parsed = text.split_once('=').and_then(|(name, level)| Some((name.to_owned(), level.parse().ok()?)));
    parsed
        .filter(|(_, level)| *level >= 0)
        .ok_or_else(|| "expected FEATURE=LEVEL, such as metadata.version=30".to_owned())
}
