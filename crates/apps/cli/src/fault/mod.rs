//! `ottla fault`, and the actions that the fault API of test mode performs as a Kafka client.

mod action;
mod members;
mod partitions;
mod rebalance;
mod reset;
mod wait;

use std::time::Duration;

use clap::{Args, Subcommand};
use ottla_operations::rest::{Method, Server};
use serde::Serialize;
use serde_json::{Value, json};

pub use self::action::{Action, ClientAction, NodeAction};
pub use self::rebalance::TemporaryMembers;
pub use self::reset::remove_records;
pub use self::wait::{Condition, Fetches};
use crate::context::Context;
use crate::error::{Error, Result};
use crate::help::examples;
use crate::output::{Cell, Report, Table};

/// Longer than the limits of the server, whose errors say more.
const TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla fault add error --api Produce --topic orders --error NOT_ENOUGH_REPLICAS --times 2",
    "ottla fault add disconnect --api Produce --when after --times 1",
    "ottla fault list",
    "ottla fault move-leader orders 0",
    "ottla fault kill-node 2",
    "ottla fault reset",
]))]
pub(crate) struct FaultArgs {
    #[command(subcommand)]
    command: Command,
    /// The `fault_url` that `ottla start --test` has printed.
    #[arg(long, global = true, value_name = "URL", env = "OTTLA_FAULT_URL", hide_env_values = true)]
    #[arg(value_parser = |url: &str| Server::new("fault API", url))]
    url: Option<Server>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Add a rule, which changes how the selected requests are answered.
    Add(Box<RuleArgs>),
    /// List the rules, and how often each has fired.
    #[command(alias = "ls")]
    List,
    /// Remove a rule, or all rules. The requests that they hold continue.
    #[command(alias = "rm")]
    Remove {
        /// The rule's id [default: all rules].
        id: Option<u64>,
    },
    /// Remove all rules and records, and start the stopped nodes. Open clients keep working.
    Reset {
        /// Also remove the topics, groups, schemas and all other data. Open clients can fail.
        #[arg(long)]
        full: bool,
    },
    #[command(flatten)]
    Node(NodeAction),
    #[command(flatten)]
    Client(ClientAction),
    #[command(flatten)]
    Wait(Condition),
}

/// The server checks the values.
#[derive(Debug, Args, Serialize)]
struct RuleArgs {
    /// What happens to a request.
    #[arg(value_parser = ["error", "disconnect", "delay", "hold", "throttle"])]
    effect: String,
    /// Whether it happens before or after the broker has applied the request.
    #[arg(long, value_parser = ["before", "after"], default_value = "before")]
    when: String,
    /// The code of an error, such as NOT_LEADER_OR_FOLLOWER.
    #[arg(long, value_name = "CODE")]
    error: Option<String>,
    /// The HTTP status of an error of the schema registry.
    #[arg(long, value_name = "CODE")]
    status: Option<u16>,
    /// The duration of a delay or a throttle, in ms.
    #[arg(long)]
    ms: Option<u32>,
    /// Select an API, such as Produce or OffsetCommit, or SaslAuthenticate for logins.
    #[arg(long)]
    api: Option<String>,
    /// Select the requests to the schema registry whose path starts with this, such as /.
    #[arg(long, value_name = "PREFIX")]
    registry_path: Option<String>,
    /// Select the requests that list this topic.
    #[arg(long)]
    topic: Option<String>,
    /// Select one partition of the topic.
    #[arg(long, value_name = "N")]
    partition: Option<i32>,
    /// Select the requests that name this group.
    #[arg(long)]
    group: Option<String>,
    /// Select the requests that name this transactional id.
    #[arg(long, value_name = "ID")]
    transactional_id: Option<String>,
    /// Select the requests with this client.id.
    #[arg(long, value_name = "ID")]
    client_id: Option<String>,
    /// Select the requests to this node.
    #[arg(long, value_name = "ID")]
    node: Option<i32>,
    /// Let this many selected requests pass first.
    #[arg(long, value_name = "N", default_value_t = 0)]
    skip: u64,
    /// Fire at most this many times.
    #[arg(long, value_name = "N")]
    times: Option<u64>,
    /// Fire with this probability, above 0 and up to 1.
    #[arg(long, value_name = "P")]
    probability: Option<f64>,
    /// The same seed gives --probability the same sequence.
    #[arg(long, value_name = "N", default_value_t = 0)]
    seed: u64,
}

pub(crate) async fn run(args: FaultArgs, cx: &Context) -> Result<()> {
    let missing = || Error::usage("pass --url, or set OTTLA_FAULT_URL").hint("`ottla start --test` prints fault_url");
    let server = args.url.ok_or_else(missing)?;
    let mut timeout = TIMEOUT;
    let (method, path, body) = match args.command {
        Command::Add(rule) => (Method::POST, "/rules".to_owned(), json!(rule)),
        Command::List => (Method::GET, "/rules".to_owned(), Value::Null),
        Command::Remove { id: None } => (Method::DELETE, "/rules".to_owned(), Value::Null),
        Command::Remove { id: Some(id) } => (Method::DELETE, format!("/rules/{id}"), Value::Null),
        Command::Reset { full } => (Method::POST, "/reset".to_owned(), json!({ "full": full })),
        Command::Node(action) => (Method::POST, "/actions".to_owned(), json!(action)),
        Command::Client(action) => (Method::POST, "/actions".to_owned(), json!(action)),
        Command::Wait(condition) => {
            timeout += condition.timeout();
            (Method::POST, "/wait".to_owned(), json!(condition))
        }
    };

    let body = if body.is_null() { String::new() } else { body.to_string() };
    let response: Value = server.json(method, &path, body.into(), timeout).await?;
    cx.print(&match (response["message"].as_str(), response.as_array()) {
        (Some(message), _) => Report::new("FaultAction", [&response]).text(message),
        (None, Some(rules)) => report(rules),
        (None, None) => report(&[response]),
    })
}

fn report(rules: &[Value]) -> Report {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let rows = rules.iter().map(|rule| {
        let is_detail = |(name, value): &(&String, &Value)| {
            let is_default = value.is_null() || (matches!(name.as_str(), "skip" | "seed") && **value == 0);
            !is_default && !matches!(name.as_str(), "id" | "effect" | "when" | "hits")
        };

        let details = rule.as_object().into_iter().flatten().filter(is_detail);
        let [id, effect, when, hits] = ["id", "effect", "when", "hits"].map(|name| Cell::from(text(&rule[name])));
        [id, effect, when, hits, Cell::list(details.map(|(name, value)| format!("{name}={}", text(value))))]
    });

    let table = Table::new(["ID", "EFFECT", "WHEN", "HITS", "DETAILS"], rows);
    Report::new("FaultRule", rules).table(table).if_empty("No rules.")
}
