//! `ottla topic trace`.

use std::sync::Arc;

use clap::Args;
use ottla_client::Offset;
use ottla_operations::lag::LagClient;
use ottla_operations::record_status::{self, Consumption, GroupPosition, RecordPresence, RecordReplica};
use serde::Serialize;

use super::{find, select};
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::output::{Cell, Report, Table};

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla topic trace orders --partition 0 --offset 2  # exits with 3 if it is not in the log"]))]
pub(super) struct TraceArgs {
    /// The topic.
    topic: String,
    /// The record's partition.
    #[arg(short, long, value_name = "N")]
    partition: i32,
    /// The record's offset.
    #[arg(long, value_parser = clap::value_parser!(i64).range(0..))]
    offset: i64,
}

#[derive(Debug, Serialize)]
struct Trace {
    replicas: Vec<RecordReplica>,
    groups: Vec<Group>,
}

#[derive(Debug, Serialize)]
struct Group {
    group: Arc<str>,
    offset: Option<i64>,
    consumption: Consumption,
}

pub(super) async fn run(args: TraceArgs, cx: &Context) -> Result<()> {
    let partition = select(&find(cx, &args.topic).await?, &[args.partition])?.remove(0);
    let record = Offset::new(args.offset);
    let admin = cx.admin().await?;
    let Some(replicas) = Box::pin(record_status::replicas(&admin, &partition, record)).await? else {
        let error = Error::new(Exit::NotFound, format!("{partition} has no offset {record}"));
        return Err(error.hint("`ottla topic describe` shows where each partition starts and ends"));
    };

    let lags = Box::pin(LagClient::new(admin).measure_all()).await?;
    let mut trace = Trace { replicas, groups: Vec::new() };
    for lag in &lags.items {
        if let Some(GroupPosition { group, offset, consumption }) = record_status::position(lag, &partition, record) {
            trace.groups.push(Group { group, offset: offset.map(Offset::get), consumption });
        }
    }

    let report = Report::new("RecordTrace", [&trace])
        .table(Table::new(["GROUP", "COMMITTED", "PAST-THE-RECORD"], trace.groups.iter().map(group_row)))
        .table(Table::new(["BROKER", "ROLE", "HAS-THE-RECORD"], trace.replicas.iter().map(replica_row)));
    cx.print(&report.with_warnings(&lags.warnings))
}

fn group_row(group: &Group) -> [Cell; 3] {
    let is_past = match group.consumption {
        Consumption::Passed => Cell::from("yes").good(),
        Consumption::NotPassed => "no".into(),
        Consumption::Undecided | Consumption::Unknown => Cell::from("unknown").warn(),
    };
    [(*group.group).into(), group.offset.into(), is_past]
}

fn replica_row(replica: &RecordReplica) -> [Cell; 3] {
    let has_it = match replica.presence {
        RecordPresence::Stored => Cell::from("yes").good(),
        RecordPresence::Remote => "remote".into(),
        RecordPresence::Unknown => Cell::from("unknown").warn(),
    };
    [replica.broker.into(), if replica.is_leader { "leader" } else { "follower" }.into(), has_it]
}
