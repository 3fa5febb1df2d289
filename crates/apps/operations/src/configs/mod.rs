//! Config values, their changes and their documentation.

mod change;
mod entries;
mod layers;

use ottla_client::admin::{ConfigEntry, ConfigResource};
use ottla_client::{Admin, Result};
use ottla_config::{Owner, topic};

pub use self::change::ConfigChange;
pub(crate) use self::change::parse_limit;
pub use self::entries::{find_entry, read_entries};
pub use self::layers::{inherited_value, related_names, scope};
use crate::units::{parse_bytes, parse_duration};

/// The topic config that turns tiered storage on.
pub(crate) const TIERING: &str = topic::REMOTE_STORAGE_ENABLE.name;

/// Returns the configs that are set for a resource itself, and that have this owner.
pub fn overrides<'a>(
    resource: &ConfigResource,
    entries: &'a [ConfigEntry],
    owner: Owner,
) -> impl Iterator<Item = &'a ConfigEntry> + use<'a> {
    let source = resource.source();
    let scope = scope(resource);
    entries.iter().filter(move |entry| entry.source == source && scope.owner(&entry.name) == owner)
}

/// Returns the cluster-wide config that cannot be removed, if there is one. With eligible leader replicas, that is
/// `min.insync.replicas` (KIP-966).
///
/// # Errors
/// Fails if no broker responds in time.
pub async fn required_cluster_config(admin: &Admin) -> Result<Option<&'static str>> {
    let features = admin.describe_features().await?;
    Ok(features.contains_key("eligible.leader.replicas.version").then_some(topic::MIN_INSYNC_REPLICAS.name))
}

/// Converts a value with a unit, such as `7d`, if `key` names a time or a size. Any other value is left unchanged, for
/// the broker to validate.
///
/// # Errors
/// Describes the expected input if the unit does not fit the key.
pub fn parse_value(key: &str, value: &str) -> Result<String, String> {
    let has_unit = value.ends_with(char::is_alphabetic);
    Ok(match key.rsplit('.').next() {
        Some("ms") if has_unit => parse_duration(value)?.as_millis().to_string(),
        Some("bytes") if has_unit => parse_bytes(value)?.to_string(),
        _ => value.to_owned(),
    })
}

/// Removes the HTML tags that Apache Kafka puts in a config's documentation. The result is text, not safe HTML.
#[must_use]
pub fn without_tags(documentation: &str) -> String {
    let mut parts = documentation.split('<');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let tag =
            part.split_once('>').map(|(tag, rest)| (tag.trim_matches('/').split(' ').next().unwrap_or(tag), rest));
        match tag {
            Some(("a" | "b" | "code" | "em" | "i" | "strong", rest)) => text.push_str(rest),
            Some(("br" | "li" | "ol" | "p" | "pre" | "ul", rest)) => text.extend([" ", rest]),
            _ => text.extend(["<", part]),
        }
    }

    text
}
