//! `ottla cluster`.

mod events;
mod features;
mod heal;
mod health;
mod voters;

use std::collections::BTreeMap;

use clap::{Args, Subcommand};
use futures_util::future::join3;
use ottla_client::ErrorCode;
use ottla_operations::quorum::{QuorumStatus, Role};
use ottla_operations::responsive::missing_brokers;
use ottla_operations::topics::is_reserved;
use serde::Serialize;

use crate::context::Context;
use crate::error::{Error, Result};
use crate::help::examples;
use crate::output::{Cell, Report, Table};
use crate::watch::Watch;

#[derive(Debug, Args)]
pub(crate) struct ClusterArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show the cluster's id, size and feature levels.
    #[command(after_help = examples(&["ottla cluster info", "ottla cluster info -o json"]))]
    Info(Watch),
    /// List the problems, each with its remedy. Exits with 10 if the cluster is degraded or failing.
    Health(health::HealthArgs),
    /// Show what has happened and why: failures, elections, rebalances, repairs, moves, and changes with their user.
    Events(events::EventsArgs),
    /// Show the active controller, and how far each node has replicated the metadata log.
    #[command(after_help = examples(&["ottla cluster quorum"]))]
    Quorum(Watch),
    /// Apply what self-healing recommends.
    ///
    /// The plan replaces dead brokers and voters, fills new brokers, relieves full disks and repairs rack placement.
    /// With ottla.balancer.mode=on, the controller applies it by itself.
    Heal(heal::HealArgs),
    /// Add and remove the voters of the metadata quorum.
    #[command(alias = "voters")]
    Voter(voters::VoterArgs),
    /// Show and change feature levels, such as metadata.version.
    #[command(alias = "feature")]
    Features(features::FeatureArgs),
}

#[derive(Debug, Serialize)]
struct Info {
    cluster_id: Option<String>,
    controller: Option<i32>,
    brokers: Vec<i32>,
    /// The counts exclude internal topics.
    topic_count: usize,
    partition_count: usize,
    features: BTreeMap<String, i16>,
}

pub(crate) async fn run(args: ClusterArgs, cx: &Context) -> Result<()> {
    match args.command {
        Command::Info(watch) => watch.run(cx, async || info(cx).await).await,
        Command::Health(args) => Box::pin(health::run(args, cx)).await,
        Command::Events(args) => Box::pin(events::run(args, cx)).await,
        Command::Quorum(watch) => watch.run(cx, async || quorum(cx).await).await,
        Command::Heal(args) => Box::pin(heal::run(args, cx)).await,
        Command::Voter(args) => voters::run(args, cx).await,
        Command::Features(args) => features::run(args, cx).await,
    }
}

async fn info(cx: &Context) -> Result<Report> {
    let (admin, forwarder) = cx.responsive_admins().await?;
    let (metadata, features, quorum) =
        join3(admin.metadata(), admin.describe_features(), forwarder.describe_quorum()).await;
    let metadata = metadata?;
    let (controller, warning) = match quorum {
        Ok(quorum) => (Some(quorum.leader), None),
        // With ZooKeeper, the metadata names the real controller.
        Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => (metadata.controller, None),
        Err(error) if error.is_retriable() => (None, Some("no active controller responds".to_owned())),
        Err(error) => (None, Some(format!("cannot determine the active controller: {error}"))),
    };

    let topics = metadata.topics.iter().filter(|topic| !is_reserved(topic));
    let info = Info {
        controller: controller.map(|id| id.get()),
        brokers: metadata.brokers.iter().map(|broker| broker.id.get()).collect(),
        topic_count: topics.clone().count(),
        partition_count: topics.map(|topic| topic.partitions.len()).sum(),
        features: features?,
        cluster_id: metadata.cluster_id,
    };

    let fields = [
        ("Cluster id", info.cluster_id.as_ref().into()),
        ("Controller", info.controller.into()),
        ("Brokers", Cell::list(&info.brokers)),
        ("Topics", Cell::count(info.topic_count)),
        ("Partitions", Cell::count(info.partition_count)),
    ];

    let features = info.features.iter().map(|(name, level)| (name.as_str(), Cell::from(*level)));
    Ok(Report::new("Cluster", [&info])
        .fields(fields)
        .fields(features)
        .with_warnings(missing_brokers(&admin))
        .with_warnings(warning))
}

async fn quorum(cx: &Context) -> Result<Report> {
    let (_, forwarder) = cx.responsive_admins().await?;
    let quorum = forwarder.describe_quorum().await.map_err(|error| Error::of_controller(&forwarder, error));
    let quorum = QuorumStatus::from(&quorum.map_err(|error| error.context("cannot describe the metadata quorum"))?);
    let fields = [
        ("Leader", quorum.leader.into()),
        ("Epoch", quorum.leader_epoch.into()),
        ("High watermark", quorum.high_watermark.into()),
    ];

    let rows = quorum.replicas.iter().map(|replica| {
        let role = match replica.role {
            Role::Leader => "leader",
            Role::Follower => "follower",
            Role::Observer => "observer",
        };
        [
            replica.node.into(),
            role.into(),
            replica.log_end_offset.into(),
            replica.lag_records.map(Cell::count).into(),
            replica.last_fetch_ms_ago.map(Cell::millis).into(),
            if replica.is_behind() { Cell::from("behind").warn() } else { Cell::from("ok").good() },
            replica.directory_id.as_ref().into(),
        ]
    });

    let table = Table::new(["NODE", "ROLE", "END", "LAG", "LAST-FETCH", "STATUS", "DIRECTORY"], rows);
    Ok(Report::new("Quorum", [&quorum]).fields(fields).table(table))
}
