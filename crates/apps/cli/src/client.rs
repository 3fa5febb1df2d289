//! `ottla client`.

use clap::{Args, Subcommand};
use ottla_collections::OrdSet;
use ottla_operations::activity::{self, Client, ClientListing, ClientQuery};

use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::outcome::abbreviate;
use crate::output::{Cell, Report, Table, explain_problem, explain_problems};
use crate::units::{format_time, now_ms, plural};
use crate::watch::Watch;

/// Without `--all` or `--topic`, a client that has left is listed for this long.
const RECENT_MS: i64 = 3_600_000;

#[derive(Debug, Args)]
pub(crate) struct ClientCommandArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List the applications on all brokers, busiest first, including those that have left in the last hour.
    #[command(alias = "ls")]
    List(ListArgs),
    /// Show a client's topics, settings, errors and likely mistakes.
    Describe(DescribeArgs),
}

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla client list", "ottla client list --topic orders"]))]
struct ListArgs {
    /// List who writes to and reads from this topic, and when they last did.
    #[arg(short, long)]
    topic: Option<String>,
    /// Also list the clients that left more than an hour ago.
    #[arg(short, long)]
    all: bool,
    #[command(flatten)]
    watch: Watch,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla client describe checkout  # exits with 3 if no broker knows the client"]))]
struct DescribeArgs {
    /// The client.id. If several users have it, each is shown.
    client_id: String,
    #[command(flatten)]
    watch: Watch,
}

pub(crate) async fn run(args: ClientCommandArgs, cx: &Context) -> Result<()> {
    match args.command {
        Command::List(ListArgs { topic: Some(topic), watch, .. }) => {
            watch.run(cx, async || list_topic(cx, &topic).await).await
        }
        Command::List(args) => args.watch.run(cx, async || list(cx, args.all).await).await,
        Command::Describe(args) => args.watch.run(cx, async || describe(cx, &args.client_id).await).await,
    }
}

async fn read(cx: &Context, query: ClientQuery) -> Result<ClientListing> {
    let listing = activity::clients(&cx.responsive_admin().await?, &query, &cx.cluster_flags()?).await?;
    if !listing.is_available {
        return Err(Error::new(Exit::Failure, "the brokers do not report their clients")
            .why("only Ottla does, unless ottla.client.tracking.max.bytes is 0")
            .hint("`ottla group describe` shows the members of a group on any cluster"));
    }
    Ok(listing)
}

async fn list(cx: &Context, with_old: bool) -> Result<Report> {
    let mut listing = read(cx, ClientQuery::default()).await?;
    listing.items.retain(|it| with_old || it.connections > 0 || it.last_seen_ms >= now_ms() - RECENT_MS);

    let rows = listing.items.iter().map(|client| {
        let mut topics = OrdSet::from_iter(client.produces.iter().map(|it| &it.topic));
        topics.extend(client.consumes.iter().map(|it| &it.topic));

        [
            (&client.client_id).into(),
            (&client.user).into(),
            state(client),
            client.connections.into(),
            Cell::list(&client.libraries),
            Cell::bytes(rounded(client.produced_bytes_per_second())),
            Cell::bytes(rounded(client.consumed_bytes_per_second())),
            Cell::count(rounded(client.requests_per_second)),
            abbreviate(&Vec::from_iter(topics)).into(),
            findings(client),
        ]
    });

    let header =
        ["CLIENT", "USER", "STATE", "CONNECTIONS", "LIBRARY", "WRITE/S", "READ/S", "REQUESTS/S", "TOPICS", "FINDINGS"];
    let table = Table::new(header, rows).with_optional(&["CONNECTIONS", "REQUESTS/S", "TOPICS", "LIBRARY"]);

    let report = Report::new("Client", &listing.items).table(table).lines(explain_problems(&listing.problems));
    Ok(report.with_warnings(&listing.warnings).if_empty("No clients."))
}

async fn list_topic(cx: &Context, topic: &str) -> Result<Report> {
    let listing = read(cx, ClientQuery { topic: Some(topic.to_owned()), ..ClientQuery::default() }).await?;
    if listing.items.is_empty() {
        crate::topic::find(cx, topic).await?;
    }

    let rows = listing.items.iter().map(|client| {
        let writes = client.produces.iter().find(|it| it.topic == topic);
        let reads = client.consumes.iter().find(|it| it.topic == topic);
        [
            (&client.client_id).into(),
            (&client.user).into(),
            state(client),
            writes.map(|it| Cell::bytes(rounded(it.bytes_per_second))).into(),
            writes.map(|it| age(it.last_used_ms)).into(),
            reads.map(|it| Cell::bytes(rounded(it.bytes_per_second))).into(),
            reads.map(|it| age(it.last_used_ms)).into(),
            Cell::list(&client.groups),
            findings(client),
        ]
    });

    let header = ["CLIENT", "USER", "STATE", "WRITE/S", "LAST-WRITE", "READ/S", "LAST-READ", "GROUPS", "FINDINGS"];
    let table = Table::new(header, rows).with_optional(&["GROUPS", "READ/S", "WRITE/S"]);

    let report = Report::new("Client", &listing.items).table(table).lines(explain_problems(&listing.problems));
    let since = format_time(listing.tracked_since_ms.unwrap_or_else(now_ms));
    Ok(report.with_warnings(&listing.warnings).if_empty(format!("No known client has used {topic} since {since}.")))
}

async fn describe(cx: &Context, client_id: &str) -> Result<Report> {
    let listing = read(cx, ClientQuery { client_id: Some(client_id.to_owned()), ..ClientQuery::default() }).await?;
    if listing.items.is_empty() {
        listing.warnings.iter().for_each(|warning| cx.warn(warning));
        let message = format!("no broker knows the client {client_id:?}");
        return Err(Error::new(Exit::NotFound, message).hint("`ottla client list --all` shows the known clients"));
    }

    let mut report = Report::new("Client", &listing.items).with_warnings(&listing.warnings);
    for client in &listing.items {
        report = report.fields(fields(client)).text(client.ottla_purpose.unwrap_or_default());
        report = report.table(writes_table(client)).table(reads_table(client)).table(errors_table(client));

        for finding in &client.findings {
            let lesson = finding.lesson.map(|path| format!("  In the console: /{path}"));
            report = report.lines(explain_problem(finding).into_iter().chain(lesson));
        }

        if client.is_truncated {
            report = report.warning("the client has more addresses, libraries, groups or topics than the brokers keep");
        }
    }

    Ok(report)
}

fn fields(client: &Client) -> [(&str, Cell); 11] {
    let throttling = client.last_throttled_ms.map(|at_ms| {
        let remark = format!("{}, last at {}", plural(client.throttled_requests, "request"), format_time(at_ms));
        Cell::millis(client.throttle_time_ms).annotated(&remark)
    });
    [
        ("Client id", (&client.client_id).into()),
        ("User", (&client.user).into()),
        ("Connections", client.connections.into()),
        ("Brokers", Cell::list(&client.brokers)),
        ("Addresses", Cell::list(&client.addresses)),
        ("Libraries", Cell::list(&client.libraries)),
        ("Groups", Cell::list(&client.groups)),
        ("First seen", format_time(client.first_seen_ms).into()),
        ("Last seen", format_time(client.last_seen_ms).into()),
        ("Requests/s", Cell::count(rounded(client.requests_per_second))),
        ("Throttled", throttling.into()),
    ]
}

fn writes_table(client: &Client) -> Table {
    let rows = client.produces.iter().map(|usage| {
        let idempotence = match (usage.is_idempotent, usage.is_transactional) {
            (true, true) => "transactional",
            (true, false) => "yes",
            (false, _) => "no",
        };
        [
            (&usage.topic).into(),
            Cell::count(rounded(usage.records_per_second)),
            Cell::bytes(rounded(usage.bytes_per_second)),
            Cell::count(usage.records),
            usage.bytes.checked_div(usage.batches).map(Cell::bytes).into(),
            Cell::list(&usage.acks),
            idempotence.into(),
            Cell::list(&usage.compression),
            age(usage.last_used_ms),
        ]
    });
    Table::new(["WRITES", "RECORDS/S", "BYTES/S", "RECORDS", "MEAN-BATCH", "ACKS", "IDEMPOTENT", "CODEC", "LAST"], rows)
}

fn reads_table(client: &Client) -> Table {
    let rows = client.consumes.iter().map(|usage| {
        let isolation = usage
            .is_read_committed
            .map(|is_read_committed| if is_read_committed { "read_committed" } else { "read_uncommitted" });
        let rate = Cell::bytes(rounded(usage.bytes_per_second));
        [(&usage.topic).into(), rate, Cell::bytes(usage.bytes), isolation.into(), age(usage.last_used_ms)]
    });
    Table::new(["READS", "BYTES/S", "BYTES", "ISOLATION", "LAST"], rows)
}

fn errors_table(client: &Client) -> Table {
    let rows = client.errors.iter().map(|error| {
        [
            (&error.error).into(),
            (&error.api).into(),
            error.topic.as_ref().into(),
            Cell::count(error.count),
            age(error.last_seen_ms),
        ]
    });
    Table::new(["ERROR", "API", "TOPIC", "COUNT", "LAST"], rows)
}

fn state(client: &Client) -> Cell {
    let state = if client.connections > 0 { Cell::from("connected").good() } else { "left".into() };
    if client.ottla_purpose.is_some() { state.annotated("Ottla's") } else { state }
}

fn findings(client: &Client) -> Cell {
    let mut kinds = Vec::new();
    for finding in &client.findings {
        if !kinds.contains(&finding.kind.name()) {
            kinds.push(finding.kind.name());
        }
    }
    Cell::list(kinds).warn()
}

fn age(time_ms: i64) -> Cell {
    Cell::millis(now_ms().saturating_sub(time_ms).try_into().unwrap_or(0))
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast saturates, as intended")]
const fn rounded(rate: f64) -> u64 {
    rate.round() as u64
}
