//! Generates the pages in docs/reference from the code, and checks that the committed pages are current.

mod defaults;
mod extensions;
mod problems;
mod recording_rules;

use std::fmt::Write as _;
use std::ops::RangeInclusive;
use std::path::Path;

use ottla_engine::api::ListenerType::{Broker, Controller};
use ottla_engine::config::{CLIENT_METRICS, ConfigKey, GROUP, Status, UpdateMode, Validator, broker, topic};
use ottla_operations::contents::Contents;
use ottla_protocol::api::ApiKey;
use ottla_server::http::Metric;

use crate::testkit::HelpPage;

fn assert_current(name: &str, text: &str) {
    assert_file_current(
        name,
        &format!("<!-- Generated from the code by `cargo xtask docs`. Do not edit. -->\n\n{text}"),
    );
}

/// Compares a file with the generated text, or overwrites it when run by `cargo xtask docs`.
fn assert_file_current(name: &str, text: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/reference").join(name);
    if std::env::var_os("OTTLA_UPDATE_REFERENCE").is_some() {
        std::fs::write(&path, text).unwrap();
    }
    let is_current = std::fs::read_to_string(&path).is_ok_and(|committed| committed == text);
    assert!(is_current, "docs/reference/{name} is out of date: run `cargo xtask docs`");
}

/// Escapes text for a Markdown table cell.
fn escape(text: &str) -> String {
    let escape = |c| if matches!(c, '|' | '*' | '_' | '<') { format!("\\{c}") } else { c.to_string() };
    text.chars().map(escape).collect()
}

const APIS: &str = "\
# Supported APIs

The request versions that each type of listener accepts. Clients connect to broker listeners. Controller listeners carry
the traffic of the metadata quorum and from brokers to the active controller. See [Compatibility](compatibility.md)
for differences in behaviour.

| Key | API | Broker listener | Controller listener |
|---|---|---|---|
";

#[test]
fn api_reference_is_current() {
    let cell = |versions: Option<RangeInclusive<i16>>| match versions.map(RangeInclusive::into_inner) {
        Some((min, max)) if min == max => min.to_string(),
        Some((min, max)) => format!("{min}-{max}"),
        None => String::new(),
    };
    let (supported, unsupported): (Vec<ApiKey>, Vec<ApiKey>) =
        ApiKey::ALL.iter().partition(|api| [Broker, Controller].iter().any(|it| it.supports(**api)));
    let mut text = APIS.to_owned();
    for api in supported {
        let broker = cell(Broker.supported_versions(api));
        let controller = cell(Controller.supported_versions(api));
        writeln!(text, "| {} | {} | {broker} | {controller} |", api.code(), api.name()).unwrap();
    }
    text.push_str("\n## Not supported\n\n| Key | API |\n|---|---|\n");
    unsupported.iter().for_each(|api| writeln!(text, "| {} | {} |", api.code(), api.name()).unwrap());
    assert_current("apis.md", &text);
}

const COMMANDS: &str = "\
# Command reference

The help text of every command. [Command line](command-line.md) explains what the commands have in common.
";

#[test]
fn command_reference_is_current() {
    let is_shared = |paragraph: &&str| paragraph.starts_with("Connection:") || paragraph.starts_with("Output:");
    let block = |paragraphs: Vec<&str>| format!("```text\n{}\n```", paragraphs.join("\n\n").trim_end());
    let pages = HelpPage::all();
    let mut text = COMMANDS.to_owned();
    for page in &pages {
        let level = if page.command.split(' ').count() > 2 { "###" } else { "##" };
        let own = page.text.split("\n\n").filter(|paragraph| !is_shared(paragraph)).collect();
        write!(text, "\n{level} {}\n\n{}\n", page.command, block(own)).unwrap();
    }
    let doctor = pages.iter().find(|page| page.command == "ottla doctor").unwrap();
    let shared = block(doctor.text.split("\n\n").filter(is_shared).collect());
    write!(text, "\n## Shared options\n\nAll commands except `start` and `sim` accept these.\n\n{shared}\n").unwrap();
    assert_current("commands.md", &text);
}

const CONFIGURATION: &str = "\
# Configuration reference

Ottla uses Apache Kafka's property names, and adds its own under `ottla.`. [Configuration](config-sources.md) explains
how to set them. This page lists the properties of [brokers](#broker), [topics](#topic), [groups](#group) and
[client metrics](#client-metrics), by status:

- **Supported**: the property takes effect.
- **Accepted, no effect**: Ottla validates the value and ignores it.
- **Not supported**: a value other than the default is rejected in requests, and causes a warning at start-up.
- **Not supported, prevents start-up**: the same, but ignoring the value would be unsafe, so the node does not start.

Where a property is not supported or has no effect, the description gives its meaning in Apache Kafka.

A dynamic config has an [owner and a cost](config-sources.md#change-configs-at-runtime). A property without them needs
a restart, except that a TLS or SASL property with a listener's prefix belongs to this cluster and can cost access.
";

#[test]
fn configuration_reference_is_current() {
    let scopes: [(&str, Vec<&ConfigKey>); 4] = [
        ("Broker", broker::keys().collect()),
        ("Topic", topic::KEYS.iter().chain(topic::EXTENSIONS).collect()),
        ("Group", GROUP.iter().collect()),
        ("Client metrics", CLIENT_METRICS.iter().collect()),
    ];
    let statuses = [
        (Status::Supported, "Supported"),
        (Status::NoEffect, "Accepted, no effect"),
        (Status::Unsupported, "Not supported"),
        (Status::UnsupportedFatal, "Not supported, prevents start-up"),
    ];
    let mut text = CONFIGURATION.to_owned();
    for (scope, mut keys) in scopes {
        writeln!(text, "\n## {scope}").unwrap();
        keys.sort_by_key(|key| key.name);
        for (status, title) in statuses {
            let rows: String = keys.iter().filter(|key| key.status == status).map(|key| config_row(key)).collect();
            if !rows.is_empty() {
                let header =
                    "| Property | Type | Default | Owner | Can cost | Description |\n|---|---|---|---|---|---|";
                write!(text, "\n### {title}\n\n{header}\n{rows}").unwrap();
            }
        }
    }
    assert_current("configuration.md", &text);
}

fn config_row(key: &ConfigKey) -> String {
    let valid = match key.validator {
        Validator::AtLeast(min) => format!(", at least {min}"),
        Validator::Between(min, max) => format!(", {min} to {max}"),
        Validator::BetweenOr(min, max, other) => format!(", {min} to {max}, or {other}"),
        Validator::Fraction(min, max) => format!(", {min:?} to {max:?}"),
        Validator::OneOf(values) | Validator::OneOfIgnoringCase(values) | Validator::ListOf(values) => {
            format!(": `{}`", values.join("`, `"))
        }
        Validator::Any
        | Validator::NonEmpty
        | Validator::Ids
        | Validator::ThrottledReplicas
        | Validator::ClientMatch
        | Validator::OffsetReset
        | Validator::NotInternal => String::new(),
    };
    let kind = format!("{:?}", key.kind).to_lowercase();
    let default = defaults::cell(key);
    let synonym = key.synonyms.first().map(|synonym| format!(" Broker default: `{}`.", synonym.name));
    let synonym = synonym.unwrap_or_default();
    let facts = match key.update {
        UpdateMode::ReadOnly => " | ".to_owned(),
        UpdateMode::PerBroker(owner, cost) | UpdateMode::ClusterWide(owner, cost) => {
            format!("{} | {cost}", owner.name())
        }
    };
    format!("| `{}` | {kind}{valid} | {default} | {facts} | {}{synonym} |\n", key.name, escape(key.doc))
}

const METRICS: &str = "\
# Metrics reference

Every node serves these metrics at `/metrics` on its HTTP port, in the Prometheus and OpenMetrics text formats.
[Monitoring](../operate/monitoring.md) explains which ones to alert on.

**Series limit.** A node exports at most `ottla.metrics.max.series` series of each metric with a `topic` or `group`
label: the first ones in the order of their names, except that [similar empty groups](lag.md#many-empty-groups) come
last. `ottla_metrics_series_omitted` counts the rest. All other metrics are always complete. A node exports the topics
and partitions that it has a replica of, and the monitored groups that it coordinates.

**JMX.** The last column names the closest MBean of Apache Kafka, with the attribute in parentheses where it matters.
Where Kafka has a rate, such as `BytesInPerSec`, apply `rate()` to the counter. Durations are in seconds.
";

#[test]
fn metrics_reference_is_current() {
    let mut text = METRICS.to_owned();
    for (subject, metrics) in ottla_server::http::METRICS {
        let header = "| Metric | Type | Labels | Description | Kafka's JMX name |\n|---|---|---|---|---|";
        write!(text, "\n## {subject}\n\n{header}\n").unwrap();
        for Metric { name, kind, help, labels, jmx, .. } in *metrics {
            let labels = labels.join(", ");
            let jmx = jmx.map(|jmx| format!("`{jmx}`")).unwrap_or_default();
            writeln!(text, "| `{name}` | {} | {labels} | {} | {jmx} |", kind.name(), escape(help)).unwrap();
        }
    }
    assert_current("metrics.md", &text);
}

#[test]
fn json_schema_of_the_cluster_file_is_current() {
    assert_file_current("cluster.schema.json", &format!("{:#}\n", Contents::json_schema()));
}
