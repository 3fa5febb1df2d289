//! The page about the defaults that differ from those of Apache Kafka.

use std::fmt::Write as _;

use ottla_config::ConfigKey;
use ottla_config::defaults::{DIFFERENCES, Difference, RULES, Rule};

use super::{assert_current, escape};

const INTRODUCTION: &str = "\
# Defaults that differ from Apache Kafka's

Ottla's defaults are meant to be safe without settings. If your production runs Apache Kafka, give your tests its
defaults instead, on every node:

```sh
ottla start --set ottla.defaults=kafka
```

That selects Kafka's side of both tables. The [fixtures](fixtures.md) have an option for it. It changes neither the
addresses and directories, nor the [memory limits](../concepts/memory.md), nor the
[other differences](compatibility.md#intentional-differences).

A config that you set keeps its value. If a dynamic config overrides a node's property, the node logs
`config.overridden` when it starts. An existing cluster keeps its `ottla.auto.replication.enable` until you
[change that](clusters.md#automatic-replication).

## Configs

Where Kafka has no such [config](configuration.md), its column has the value that behaves like Kafka.

| Config | Kafka | Ottla | What goes wrong with Kafka's |
|---|---|---|---|
";

const BEHAVIOUR: &str = "
## Behaviour without a config

| When | Kafka | Ottla | What goes wrong in Kafka |
|---|---|---|---|
";

fn ottla_default(key: &ConfigKey) -> String {
    match (Difference::of(key).and_then(|difference| difference.derived), key.default) {
        (Some(words), _) => escape(words),
        (None, Some("") | None) => String::new(),
        (None, Some(value)) => format!("`{value}`"),
    }
}

/// Returns a config's cell in the column Default of the configuration reference.
pub(super) fn cell(key: &ConfigKey) -> String {
    let default = ottla_default(key);
    match Difference::of(key) {
        Some(_) => format!("{default} ([differs](defaults.md))").trim().to_owned(),
        None => default,
    }
}

#[test]
fn defaults_reference_is_current() {
    let mut text = INTRODUCTION.to_owned();
    for Difference { key, kafka, reason, .. } in DIFFERENCES {
        let default = ottla_default(key);
        let ottla = if default.is_empty() { "None" } else { &default };
        writeln!(text, "| `{}` | `{kafka}` | {ottla} | {} |", key.name, escape(reason)).unwrap();
    }

    text.push_str(BEHAVIOUR);
    for Rule { situation, ottla, kafka, reason } in RULES {
        writeln!(text, "| {situation} | {kafka} | {ottla} | {reason} |").unwrap();
    }
    assert_current("defaults.md", &text);
}
