//! Configs of client metrics subscriptions (KIP-714).

use super::Cost::Nothing;
use super::Owner::Portable;
use super::typed::keys;
use super::{ConfigKey, ConfigType, Cost, Owner, Status, UpdateMode, Validator};

keys! {
    /// All configs of a client metrics subscription. They are stored but never sent to clients: like Apache Kafka
    /// without a telemetry receiver plugin, Ottla does not advertise the telemetry APIs.
    pub const CLIENT_METRICS;

    INTERVAL_MS: Int = "interval.ms",
        "300000", Validator::Between(100, 3_600_000), (Portable, Nothing),
        "Interval at which matching clients push their metrics.";
    MATCH: List = "match",
        "", Validator::ClientMatch, (Portable, Nothing),
        "Selects the subscription's clients, as a comma-separated list of attribute=regex. If empty, all clients \
         match.";
    METRICS: List = "metrics",
        "", Validator::Any, (Portable, Nothing),
        "Name prefixes of the metrics that matching clients push. An empty list selects none, and * selects all.";
}

const fn key(
    name: &'static str,
    kind: ConfigType,
    default: &'static str,
    validator: Validator,
    (owner, cost): (Owner, Cost),
    doc: &'static str,
) -> ConfigKey {
    ConfigKey {
        name,
        kind,
        default: Some(default),
        validator,
        update: UpdateMode::ClusterWide(owner, cost),
        status: Status::NoEffect,
        doc,
        synonyms: &[],
    }
}
