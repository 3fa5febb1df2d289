//! The reference of Ottla's extensions of the Kafka protocol.

use std::fmt::Write as _;

use ottla_config::{Owner, Scope};
use ottla_engine::api::AuthorizeReport;
use ottla_engine::config::{broker, topic};
use ottla_extension::balancer::BalancerStatus;
use ottla_extension::report::{self, ReportKind};
use ottla_extension::tags::{TAGS, TagDefinition};
use schemars::SchemaGenerator;
use serde_json::Value;

use super::{assert_current, escape};

const INTRODUCTION: &str = "\
# Protocol extensions

What Ottla adds to the Kafka protocol: [tagged fields](#tagged-fields), the [reports](#reports) that some of them carry,
and the [configs that hold state](#configs-that-hold-state). Clients and Apache Kafka's nodes need none of this, and
ignore the tags (KIP-482). The extensions are internal to Ottla's nodes and commands, so use the commands or the
[console's API](openapi.json) in scripts. [ADR 0038](../adr/0038-typed-extensions.md) explains the design.

## Tagged fields

A tag is unique only within its struct. Integers are big-endian.

| Tag | Message or record | Meaning |
|---|---|---|
";

const REPORTS: &str = "
## Reports

A client requests a report from one broker, with a tagged field in DescribeCluster. The response has a field with the
same tag. It holds an `int16` error code followed, on success, by a JSON array of entries.

A broker returns BROKER_NOT_AVAILABLE until it has loaded its ACLs, INVALID_REQUEST for a malformed argument, and
UNSUPPORTED_VERSION if the report is turned off. A missing permission that a report *needs* is an authorization error,
and is audited. Anything else that the user may not see is left out.

| Tag | Report | Argument | Entry | Access |
|---|---|---|---|---|
";

const STATE_CONFIGS: &str = "
## Configs that hold state

These dynamic configs record the progress of an operation. They are not exported, applied or restored. The
[configuration reference](configuration.md) describes their values.

| Config | Resource | Set by |
|---|---|---|
";

#[test]
fn extension_reference_is_current() {
    let mut text = INTRODUCTION.to_owned();
    for TagDefinition { number, carriers, meaning } in TAGS {
        writeln!(text, "| {number} | `{}` | {} |", carriers.join("`, `"), meaning.trim()).unwrap();
    }

    let mut types = SchemaGenerator::default();
    text.push_str(REPORTS);
    for kind in ReportKind::ALL {
        text.push_str(&report_row(*kind, &mut types));
    }

    text.push_str(STATE_CONFIGS);
    text.push_str(&state_config_rows(Scope::Broker, "cluster", broker::keys().map(|key| key.name)));
    let topic_keys = topic::KEYS.iter().chain(topic::EXTENSIONS);
    text.push_str(&state_config_rows(Scope::Topic, "topic", topic_keys.map(|key| key.name)));

    types.subschema_for::<BalancerStatus>();
    text.push_str("\n## JSON types\n");
    let mut definitions = Vec::from_iter(types.definitions());
    definitions.sort_by_key(|(name, _)| *name);
    for (name, schema) in definitions {
        text.push_str(&type_section(name, schema));
    }
    assert_current("extensions.md", &text);
}

fn report_row(kind: ReportKind, types: &mut SchemaGenerator) -> String {
    match kind {
        ReportKind::Denials => row::<report::DenialsRequest>(types),
        ReportKind::Rebalances => row::<report::RebalancesRequest>(types),
        ReportKind::Problems => row::<report::ProblemsRequest>(types),
        ReportKind::Traffic => row::<report::TrafficRequest>(types),
        ReportKind::SharePartitions => row::<report::SharePartitionsRequest>(types),
        ReportKind::TieredSizes => row::<report::TieredSizesRequest>(types),
        ReportKind::Backup => row::<report::BackupStatusRequest>(types),
        ReportKind::Clients => row::<report::ClientsRequest>(types),
        ReportKind::Events => row::<report::EventsRequest>(types),
        ReportKind::StoreEvents => row::<report::StoreEventsRequest>(types),
        ReportKind::Caller => row::<report::CallerRequest>(types),
    }
}

fn row<R: AuthorizeReport>(types: &mut SchemaGenerator) -> String {
    let entry = type_name(types.subschema_for::<R::Entry>().as_value());
    format!("| {} | `{:?}` | {} | {entry} | {} |\n", R::KIND.tag(), R::KIND, R::FORMAT, R::RULES)
}

fn state_config_rows<'a>(scope: Scope, resource: &str, names: impl Iterator<Item = &'a str>) -> String {
    let mut names = Vec::from_iter(names);
    names.sort_unstable();

    let mut rows = String::new();
    for name in names {
        if let Owner::Operation(operation) = scope.owner(name) {
            writeln!(rows, "| `{name}` | {resource} | {operation} |").unwrap();
        }
    }
    rows
}

/// Describes a struct by its fields, and an enum by its variants.
fn type_section(name: &str, schema: &Value) -> String {
    let mut section = format!("\n### {name}\n");
    if let Some(description) = schema["description"].as_str() {
        writeln!(section, "\n{description}").unwrap();
    }

    if let Some(fields) = schema["properties"].as_object() {
        section.push_str("\n| Field | Type | Meaning |\n|---|---|---|\n");
        for (field, schema) in fields {
            writeln!(section, "| `{field}` | {} | {} |", type_name(schema), meaning(schema)).unwrap();
        }
    } else if let Some(variants) = alternatives(schema) {
        section.push_str("\n| Value | Meaning |\n|---|---|\n");
        for variant in variants {
            writeln!(section, "| {} | {} |", type_name(variant), meaning(variant)).unwrap();
        }
    }
    section
}

fn alternatives(schema: &Value) -> Option<&Vec<Value>> {
    schema["oneOf"].as_array().or(schema["anyOf"].as_array())
}

fn meaning(schema: &Value) -> String {
    schema["description"].as_str().unwrap_or_default().replace('\n', " ").replace('|', "\\|")
}

fn type_name(schema: &Value) -> String {
    if let Some(name) = schema["$ref"].as_str().and_then(|path| path.strip_prefix("#/$defs/")) {
        return format!("[{}](#{})", escape(name), name.to_lowercase());
    }
    if let Some(value) = schema.get("const") {
        return format!("`{value}`");
    }
    if let Some(alternatives) = alternatives(schema) {
        return Vec::from_iter(alternatives.iter().map(type_name)).join(" or ");
    }
    if let Some(fields) = schema["properties"].as_object() {
        let fields = fields.iter().map(|(field, schema)| format!("`{field}`: {}", type_name(schema)));
        return format!("{{{}}}", Vec::from_iter(fields).join(", "));
    }
    if let Some(members) = schema["prefixItems"].as_array() {
        return format!("({})", Vec::from_iter(members.iter().map(type_name)).join(", "));
    }

    let names = match &schema["type"] {
        Value::Array(names) => Vec::from_iter(names.iter().filter_map(Value::as_str)),
        Value::String(name) => vec![name.as_str()],
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::Object(_) => vec!["any"],
    };
    let name = names.join(" or ");
    match schema.get("items") {
        Some(items) => name.replace("array", &format!("array of {}", type_name(items))),
        None => name,
    }
}
