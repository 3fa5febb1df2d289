//! The built-in scenarios. Each is a file in `scenarios/` that `ottla sim check` accepts unmodified.

use crate::contract::Spec;

macro_rules! files {
    ($($slug:literal),* $(,)?) => { &[$(($slug, include_str!(concat!("../scenarios/", $slug, ".json")))),*] };
}

const FILES: &[(&str, &str)] = files![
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
    "rack-aware",
    "isr-of-one",
    "min-insync",
    "unclean-election",
    "zombie-leader",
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

/// Returns every scenario with its slug, in menu order.
pub fn all() -> impl Iterator<Item = (&'static str, Spec)> {
    FILES.iter().map(|(slug, json)| (*slug, parse(json)))
}

/// Returns the scenario with the given slug.
#[must_use]
pub fn find(slug: &str) -> Option<Spec> {
    FILES.iter().find(|(known, _)| *known == slug).map(|(_, json)| parse(json))
}

fn parse(json: &str) -> Spec {
    serde_json::from_str(json).expect("built-in scenarios are validated by the tests")
}
