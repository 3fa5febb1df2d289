//! `ottla config`.

mod change;
mod values;

use clap::{Args, Subcommand};
use ottla_client::admin::{ConfigEntry, ConfigResource, ConfigSource};
use ottla_client::{Admin, ErrorCode, NodeId};
use ottla_config::Cost;
use ottla_operations::configs::{find_entry, read_entries, scope};
use serde::Serialize;

pub use self::values::parse_setting;
use self::values::plain_text;
pub(crate) use self::values::readable;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::output::{Cell, Report, Table};
use crate::watch::Watch;

#[derive(Debug, Args)]
pub(crate) struct ConfigArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show configs and where their values come from.
    Get(GetArgs),
    /// Set configs. Asks first if the change can cost records, restore points or access.
    Set(change::SetArgs),
    /// Remove configs, so that their defaults apply. Asks first like `set`.
    Unset(change::UnsetArgs),
    /// Show what a config does, and every place that sets it.
    Explain(ExplainArgs),
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
struct ResourceArgs {
    /// The configs of this topic.
    #[arg(short, long)]
    topic: Option<String>,
    /// The configs of this broker.
    #[arg(long, value_name = "ID")]
    broker: Option<i32>,
    /// The log levels of this broker, which last until it restarts.
    #[arg(long, value_name = "ID")]
    broker_logger: Option<i32>,
    /// The defaults for all brokers.
    #[arg(long)]
    cluster: bool,
    /// The configs of this group.
    #[arg(short, long)]
    group: Option<String>,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla config get --topic orders --all",
    "ottla config get --topic orders retention.ms cleanup.policy",
    "ottla config get --broker 1",
]))]
struct GetArgs {
    #[command(flatten)]
    resource: ResourceArgs,
    /// The configs to show [default: those that are set anywhere].
    #[arg(value_name = "KEY")]
    keys: Vec<String>,
    /// Include the configs that have their built-in default.
    #[arg(short, long, conflicts_with = "keys")]
    all: bool,
    #[command(flatten)]
    watch: Watch,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla config explain --topic orders retention.ms"]))]
struct ExplainArgs {
    #[command(flatten)]
    resource: ResourceArgs,
    /// The config.
    key: String,
}

#[derive(Debug, Serialize)]
struct Item<'a> {
    key: &'a str,
    value: Option<&'a str>,
    source: &'static str,
    is_read_only: bool,
    is_sensitive: bool,
}

pub(crate) async fn run(args: ConfigArgs, cx: &Context) -> Result<()> {
    match args.command {
        Command::Get(args) => get(args, cx).await,
        Command::Set(args) => change::set(args, cx).await,
        Command::Unset(args) => change::unset(args, cx).await,
        Command::Explain(args) => explain(args, cx).await,
    }
}

async fn get(args: GetArgs, cx: &Context) -> Result<()> {
    let GetArgs { resource, keys, all, watch } = args;
    let resource = ConfigResource::from(resource);
    watch.run(cx, async || list(cx, &resource, &keys, all).await).await
}

async fn list(cx: &Context, resource: &ConfigResource, keys: &[String], all: bool) -> Result<Report> {
    let entries = describe(cx, &cx.responsive_admin().await?, resource, keys).await?;
    let shown: Vec<_> = if keys.is_empty() {
        entries.iter().filter(|it| all || it.source != ConfigSource::Default).collect()
    } else {
        keys.iter().map(|key| find_entry(&entries, key, resource)).collect::<Result<_, _>>()?
    };

    let table = Table::new(
        ["KEY", "SOURCE", "VALUE"],
        shown.iter().map(|it| [(&it.name).into(), it.source.name().into(), value(it)]),
    );
    let report = Report::new("Config", shown.iter().map(|it| item(it))).table(table);
    Ok(report.if_empty(format!("No config is set for {resource}. --all includes the defaults.")))
}

async fn explain(args: ExplainArgs, cx: &Context) -> Result<()> {
    #[derive(Serialize)]
    struct Explanation<'a> {
        #[serde(flatten)]
        item: Item<'a>,
        r#type: Option<&'static str>,
        owner: Option<&'static str>,
        cost: Option<&'static str>,
        documentation: Option<&'a str>,
        synonyms: Vec<serde_json::Value>,
    }

    let resource = args.resource.into();
    let entries = describe(cx, &cx.responsive_admin().await?, &resource, std::slice::from_ref(&args.key)).await?;
    let entry = find_entry(&entries, &args.key, &resource)?;
    let synonyms = entry
        .synonyms
        .iter()
        .map(|it| serde_json::json!({ "key": it.name, "value": it.value, "source": it.source.name() }));
    let documentation = entry.documentation.as_deref();
    let is_dynamic = !entry.is_read_only;
    let owner = is_dynamic.then(|| scope(&resource).owner(&entry.name).name());
    let cost = is_dynamic.then(|| scope(&resource).cost(&entry.name));
    let explanation = Explanation {
        item: item(entry),
        r#type: entry.type_name,
        owner,
        cost: cost.map(Cost::name),
        documentation,
        synonyms: synonyms.collect(),
    };
    let fields = [
        ("Key", (&entry.name).into()),
        ("Value", value(entry)),
        ("Source", source_meaning(entry.source).into()),
        ("Type", entry.type_name.into()),
        ("Changes", if entry.is_read_only { "need a restart" } else { "apply without a restart" }.into()),
        ("Owner", owner.into()),
        ("Can cost", cost.map(|cost| cost.to_string()).into()),
    ];
    let rows = entry.synonyms.iter().enumerate().map(|(index, synonym)| {
        let effect = if index == 0 { Cell::from("applies").good() } else { "overridden".into() };
        [
            synonym.source.name().into(),
            (&synonym.name).into(),
            readable(&synonym.name, synonym.value.as_deref()),
            effect,
        ]
    });
    let report = Report::new("ConfigExplanation", [explanation])
        .fields(fields)
        .lines(plain_text(documentation.unwrap_or_default()).lines());
    cx.print(&report.table(Table::new(["SOURCE", "KEY", "VALUE", "EFFECT"], rows)))
}

impl From<ResourceArgs> for ConfigResource {
    fn from(args: ResourceArgs) -> Self {
        let broker = args.broker.map(|id| Self::Broker(NodeId::new(id)));
        let logger = args.broker_logger.map(|id| Self::BrokerLogger(NodeId::new(id)));
        args.topic.map(Self::Topic).or(broker).or(logger).or(args.group.map(Self::Group)).unwrap_or(Self::Cluster)
    }
}

/// Returns all configs of a resource. For a topic, also requests any of `keys` that the broker's full list omits.
async fn describe(cx: &Context, admin: &Admin, resource: &ConfigResource, keys: &[String]) -> Result<Vec<ConfigEntry>> {
    if let ConfigResource::Broker(id) | ConfigResource::BrokerLogger(id) = resource
        && admin.describe_cluster().await?.brokers.iter().all(|it| it.id != *id)
    {
        let error = Error::new(Exit::NotFound, format!("broker {id} does not exist or is not running"));
        return Err(error.hint("`ottla broker list` shows the brokers"));
    }

    match (read_entries(admin, resource, keys).await, resource) {
        (Ok(entries), _) => Ok(entries),
        (Err(error), ConfigResource::Topic(name)) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => {
            Err(cx.topic_not_found(name).await)
        }
        (Err(error), _) => Err(Error::from(error).context(format!("cannot read the configs of {resource}"))),
    }
}

fn item(entry: &ConfigEntry) -> Item<'_> {
    let ConfigEntry { name, value, source, is_read_only, is_sensitive, .. } = entry;
    Item {
        key: name,
        value: value.as_deref(),
        source: source.name(),
        is_read_only: *is_read_only,
        is_sensitive: *is_sensitive,
    }
}

fn value(entry: &ConfigEntry) -> Cell {
    if entry.is_sensitive { "(hidden)".into() } else { readable(&entry.name, entry.value.as_deref()) }
}

#[allow(clippy::wildcard_enum_match_arm, reason = "the enum is not exhaustive")]
const fn source_meaning(source: ConfigSource) -> &'static str {
    match source {
        ConfigSource::Topic => "set for this topic",
        ConfigSource::Group => "set for this group",
        ConfigSource::Broker => "set for the broker at runtime",
        ConfigSource::Logger => "the level in effect until the broker restarts",
        ConfigSource::Cluster => "set for all brokers at runtime",
        ConfigSource::Static => "set when the broker started",
        ConfigSource::Default => "the built-in default",
        _ => "unknown",
    }
}
