//! The built-in scenarios and challenges. Each scenario is a file in `scenarios/` that `ottla sim check` accepts
//! unmodified. The challenges are in `challenges/`.

use crate::contract::Spec;

macro_rules! files {
    ($dir:literal: $($slug:literal),* $(,)?) => {
        &[$(($slug, include_str!(concat!("../", $dir, "/", $slug, ".json")))),*]
    };
}

const FILES: &[(&str, &str)] = files!["scenarios":
    "kafka-101",
    "consumer-crash",
    "broker-crash",
    "hot-partition",
    "scaling-consumers",
    "many-groups",
    "idempotent-retry",
    "add-partitions",
    "mixed-partitioners",
    "rebalance-storm",
    "slow-consumer",
    "work-queue",
    "rack-aware",
    "isr-of-one",
    "min-insync",
    "unclean-election",
    "zombie-leader",
    "self-repair",
    "hung-disk",
    "eos",
    "eos-boundary",
    "hanging-tx",
    "schema-break",
    "poison-pill",
    "retention",
    "compaction",
    "controller-failover",
    "rolling-restart",
];

const CHALLENGES: &[(&str, &str)] = files!["challenges":
    "lose-an-ack",
    "charge-twice",
    "reorder-a-key",
    "stall-a-producer",
    "survive-the-sale",
    "survive-a-blackout",
    "end-the-rebalances",
    "invoice-once",
];

/// Returns every scenario with its slug, in menu order.
pub fn all() -> impl Iterator<Item = (&'static str, Spec)> {
    FILES.iter().map(|(slug, json)| (*slug, parse(json)))
}

/// Returns every challenge with its slug.
#[cfg(test)]
pub(crate) fn challenges() -> impl Iterator<Item = (&'static str, Spec)> {
    CHALLENGES.iter().map(|(slug, json)| (*slug, parse(json)))
}

/// Returns the scenario or challenge with the given slug.
#[must_use]
pub fn find(slug: &str) -> Option<Spec> {
    FILES.iter().chain(CHALLENGES).find(|(known, _)| *known == slug).map(|(_, json)| parse(json))
}

fn parse(json: &str) -> Spec {
    // Go through a `Value`, as requests do, so that the WebAssembly build has one deserializer fewer for each type.
    serde_json::from_str(json).and_then(serde_json::from_value).expect("built-in scenarios are validated by the tests")
}
