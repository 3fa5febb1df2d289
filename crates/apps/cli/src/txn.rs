//! `ottla txn`.

use clap::{Args, Subcommand};
use ottla_client::{Admin, ErrorCode, TopicPartition};
use ottla_operations::changes::{HangingAbort, TransactionAbort};
use ottla_operations::plan::Approved;
use ottla_operations::transactions::{self, OpenTransaction, Transaction, TransactionStatus};
use ottla_operations::{abort, failure};

use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::help::examples;
use crate::output::{Cell, Report, Table};
use crate::topic;
use crate::watch::Watch;

#[derive(Debug, Args)]
pub(crate) struct TxnArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List the transactional ids, or find hanging transactions.
    #[command(alias = "ls")]
    List(ListArgs),
    /// Show the current or last transaction of a transactional id.
    Describe(DescribeArgs),
    /// Abort an open or hanging transaction.
    Abort(AbortArgs),
}

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla txn list", "ottla txn list --open", "ottla txn list --hanging"]))]
struct ListArgs {
    /// List only the ids with an open transaction.
    #[arg(long)]
    open: bool,
    /// Search all partitions for open transactions that no coordinator is going to end.
    #[arg(long, conflicts_with = "open")]
    hanging: bool,
    #[command(flatten)]
    watch: Watch,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla txn describe checkout-1  # exits with 3 if the id does not exist"]))]
struct DescribeArgs {
    /// The transactional id.
    id: String,
    #[command(flatten)]
    watch: Watch,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla txn abort checkout-1 --yes  # exits with 3 if the id does not exist",
    "ottla txn abort --topic orders --partition 0 --start-offset 42  # exits with 3 if no transaction starts there",
]))]
struct AbortArgs {
    /// The transactional id. Its producer is fenced, and must be restarted.
    #[arg(required_unless_present = "topic", conflicts_with_all = ["topic", "partition", "start_offset"])]
    id: Option<String>,
    /// The topic of a hanging transaction, from `ottla txn list --hanging`.
    #[arg(short, long, requires_all = ["partition", "start_offset"])]
    topic: Option<String>,
    /// The partition of the hanging transaction.
    #[arg(short, long, value_name = "N")]
    partition: Option<i32>,
    /// The first offset of the hanging transaction.
    #[arg(long, value_name = "OFFSET")]
    start_offset: Option<i64>,
    /// Abort the hanging transaction even if its producer has written in the last 15 minutes.
    #[arg(long, requires = "topic")]
    force: bool,
    #[command(flatten)]
    confirm: Confirm,
}

pub(crate) async fn run(args: TxnArgs, cx: &Context) -> Result<()> {
    match args.command {
        Command::List(args) if args.hanging => args.watch.run(cx, async || list_hanging(cx).await).await,
        Command::List(args) => args.watch.run(cx, async || list(cx, &args).await).await,
        Command::Describe(args) => {
            args.watch.run(cx, async || Ok(details(&find(&cx.responsive_admin().await?, &args.id).await?))).await
        }
        Command::Abort(args) => match (&args.id, &args.topic, args.partition.zip(args.start_offset)) {
            (Some(id), ..) => abort(cx, id, args.confirm).await,
            (None, Some(name), Some((index, offset))) => {
                let partitions = topic::select(&topic::find(cx, name).await?, &[index])?;
                abort_hanging(cx, &partitions[0], offset, &args).await
            }
            (None, ..) => Err(Error::usage("name a transactional id, or --topic, --partition and --start-offset")),
        },
    }
}

async fn list(cx: &Context, args: &ListArgs) -> Result<Report> {
    let mut listing = transactions::list(&cx.responsive_admin().await?).await?;
    listing.items.retain(|it| !args.open || it.open_ms.is_some());

    let rows = listing.items.iter().map(|transaction| {
        let open_for = transaction.open_ms.map(Cell::millis).into();
        let partitions = Cell::partitions(&transaction.partitions);
        [
            (&transaction.transactional_id).into(),
            (&transaction.state).into(),
            transaction.producer_id.into(),
            open_for,
            partitions,
        ]
    });

    let table = Table::new(["ID", "STATE", "PRODUCER", "OPEN-FOR", "PARTITIONS"], rows).with_optional(&["PARTITIONS"]);
    let report = Report::new("Transaction", &listing.items).table(table).with_warnings(&listing.warnings);
    Ok(report.if_empty(if args.open { "No open transactions." } else { "No transactional ids." }))
}

async fn list_hanging(cx: &Context) -> Result<Report> {
    let admin = cx.responsive_admin().await?;
    let _progress = cx.progress("Searching all partitions", None);

    let metadata = admin.metadata().await?;
    let (online, offline): (Vec<_>, Vec<_>) = metadata.partitions().partition(|(_, it)| it.leader.is_some());
    let mut open =
        transactions::find_open(&admin, online.into_iter().map(|(partition, _)| partition).collect()).await?;
    open.items.retain(|it| it.status == TransactionStatus::Hanging);
    open.warnings.extend((!offline.is_empty()).then(|| "offline partitions were not searched".to_owned()));
    Ok(open_transactions(&open.items).with_warnings(&open.warnings).if_empty("No hanging transactions."))
}

async fn abort(cx: &Context, id: &str, confirm: Confirm) -> Result<()> {
    let mut admin = cx.admin().await?;
    let transaction = find(&admin, id).await?;
    abort::require_ongoing(&transaction)?;
    cx.print(&details(&transaction))?;

    let question = format!("Abort the transaction of {id}, and fence its producer?");
    if let Some(plan) = confirm.approve(cx, TransactionAbort(transaction), &mut admin, question).await? {
        let result = plan.apply(&admin).await;
        result.map_err(|error| Error::from(error).context(format!("cannot abort the transaction of \"{id}\"")))?;
        cx.note(format!(
            "Fenced the producer of {id}. Its transaction is aborted, unless it had just begun to commit."
        ));
    }

    Ok(())
}

async fn abort_hanging(cx: &Context, partition: &TopicPartition, offset: i64, args: &AbortArgs) -> Result<()> {
    let mut admin = cx.admin().await?;
    let transaction = abort::find_hanging(&admin, partition, offset).await?;
    cx.print(&open_transactions(std::slice::from_ref(&transaction)))?;

    if !args.force {
        abort::require_idle(&transaction)?;
    }

    if args.confirm.ask(cx, "Abort this transaction?")? {
        // Even with `--yes`, because a marker for a producer that has continued would break its next transaction.
        let plan = Approved::after_review::<Error>(HangingAbort(transaction), &mut admin).await?;
        let result = plan.apply(&admin).await;
        result.map_err(|error| Error::from(error).context("cannot abort the transaction"))?;
        cx.note(format!("Aborted the transaction at offset {offset} of {partition}."));
    }

    Ok(())
}

/// Describes a transactional id that the user named.
async fn find(admin: &Admin, id: &str) -> Result<Transaction> {
    match transactions::describe(admin, id.to_owned()).await {
        Err(failure::Error::Client(error)) if error.code() == Some(ErrorCode::TransactionalIdNotFound) => {
            // Ignore a failure to list the ids, because the list is needed only for the suggestion.
            let listed = admin.list_transactions().await.unwrap_or_default().into_values().flatten().flatten();
            let error = Error::not_found("transactional id", id, listed.map(|it| it.transactional_id));
            Err(error.kafka(ErrorCode::TransactionalIdNotFound))
        }
        result => result.map_err(|error| Error::from(error).context(format!("cannot describe \"{id}\""))),
    }
}

fn details(transaction: &Transaction) -> Report {
    Report::new("Transaction", [transaction]).fields([
        ("Transactional id", (&transaction.transactional_id).into()),
        ("State", (&transaction.state).into()),
        ("Producer id", transaction.producer_id.into()),
        ("Producer epoch", transaction.producer_epoch.into()),
        ("Open for", transaction.open_ms.map(Cell::millis).into()),
        ("Timeout", u64::try_from(transaction.timeout_ms).ok().map(Cell::millis).into()),
        ("Partitions", Cell::partitions(&transaction.partitions)),
    ])
}

fn open_transactions(open: &[OpenTransaction]) -> Report {
    let rows = open.iter().map(|transaction| {
        [
            (*transaction.topic).into(),
            transaction.partition.into(),
            transaction.first_offset.into(),
            transaction.producer_id.into(),
            transaction.idle_ms.map(Cell::millis).into(),
        ]
    });
    Report::new("OpenTransaction", open)
        .table(Table::new(["TOPIC", "PARTITION", "START-OFFSET", "PRODUCER", "IDLE-FOR"], rows))
}
