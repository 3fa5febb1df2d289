//! Finds the settings on which the brokers disagree. Each broker applies its own `server.properties`, so one of them
//! can delete records that the others would keep, or reject requests that they would accept.

use ottla_client::admin::{ConfigEntry, ConfigResource};
use ottla_client::{Admin, ErrorCode, NodeId};
use ottla_collections::OrdMap;
use ottla_config::broker;

use crate::Listing;

const RETENTION_MS: &str = broker::LOG_RETENTION_MS.name;
/// The properties that set the retention time, in order of precedence, with their units in ms.
const RETENTION_TIMES: [(&str, i64); 3] =
    [(RETENTION_MS, 1), (broker::LOG_RETENTION_MINUTES.name, 60_000), (broker::LOG_RETENTION_HOURS.name, 3_600_000)];
/// Compared in addition to the dynamic configs that can cost records.
const OTHER_SETTINGS: [&str; 3] =
    [broker::AUTHORIZER_CLASS_NAME.name, broker::MESSAGE_MAX_BYTES.name, broker::OFFSETS_RETENTION_MINUTES.name];
/// Compared like a setting, because a broker with another authorizer may not reveal it.
const ACCESS: &str = "access for this user";

/// Describes each difference between the `brokers`, as in `message.max.bytes (10 on broker 1; 20 on brokers 2, 3)`.
pub(crate) async fn differences(admin: &Admin, brokers: &[NodeId]) -> Listing<String> {
    let mut found = Listing { items: Vec::new(), warnings: Vec::new() };
    if brokers.len() < 2 {
        return found;
    }

    let names = RETENTION_TIMES.iter().map(|(name, _)| *name).chain(compared_as_text());
    let names = Vec::from_iter(names.map(str::to_owned));

    let resources = Vec::from_iter(brokers.iter().copied().map(ConfigResource::Broker));
    let mut brokers_by_value = OrdMap::<&str, OrdMap<String, Vec<NodeId>>>::new();
    for (resource, described) in admin.describe_named_configs(resources, &names).await {
        let ConfigResource::Broker(broker) = resource else { continue };
        let mut add = |name, value| brokers_by_value.entry(name).or_default().entry(value).or_default().push(broker);
        match described {
            Ok(entries) => {
                add(ACCESS, "allowed".to_owned());
                if let Some(ms) = retention_ms(&entries) {
                    add(RETENTION_MS, ms.to_string());
                }

                for name in compared_as_text() {
                    add(name, value_of(&entries, name).unwrap_or("not set").to_owned());
                }
            }
            Err(error) => {
                if error.code() == Some(ErrorCode::ClusterAuthorizationFailed) {
                    add(ACCESS, "denied".to_owned());
                }
                if found.warnings.is_empty() && error.code() != Some(ErrorCode::UnsupportedVersion) {
                    found.warnings.push(format!("cannot compare the settings of all brokers: {error}"));
                }
            }
        }
    }

    for (name, values) in brokers_by_value {
        if values.len() > 1 {
            let values = Vec::from_iter(values.iter().map(|(value, ids)| format!("{value} on {}", name_brokers(ids))));
            found.items.push(format!("{name} ({})", values.join("; ")));
        }
    }

    found
}

fn compared_as_text() -> impl Iterator<Item = &'static str> {
    let risky = broker::keys().filter(|key| key.update.cost().risks_records() && key.name != RETENTION_MS);
    risky.map(|key| key.name).chain(OTHER_SETTINGS)
}

pub(crate) fn value_of<'a>(entries: &'a [ConfigEntry], name: &str) -> Option<&'a str> {
    let entry = entries.iter().find(|entry| entry.name == name)?;
    entry.value.as_deref().filter(|value| !value.is_empty())
}

/// Returns -1 for an unlimited retention.
fn retention_ms(entries: &[ConfigEntry]) -> Option<i64> {
    RETENTION_TIMES.iter().find_map(|(name, unit_ms)| {
        let value: i64 = value_of(entries, name)?.parse().ok()?;
        Some(value.saturating_mul(*unit_ms).max(-1))
    })
}

fn name_brokers(ids: &[NodeId]) -> String {
    let noun = if ids.len() == 1 { "broker" } else { "brokers" };
    format!("{noun} {}", Vec::from_iter(ids.iter().map(ToString::to_string)).join(", "))
}
