//! What a mirror copies, and how.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_text::matches_glob;
use serde::{Deserialize, Serialize};

use crate::metadata::{Metadata, Topic};

const MAX_NAME_CHARS: usize = 64;

/// The operator's choices, which are stored with the mirror. They have no addresses and no credentials.
///
/// In a pattern, `*` stands for any text.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// The patterns of the topics to copy. Without any, all topics are copied whose names do not start with `_`.
    pub topics: Vec<String>,
    /// The patterns of the topics to leave out.
    pub excluded_topics: Vec<String>,
    /// The patterns of the groups whose offsets are left out.
    pub excluded_groups: Vec<String>,
    /// The number of replicas of new copies. `None` is the destination's default.
    pub replication_factor: Option<i16>,
    /// Configs that all copies get, whatever the source has.
    pub configs: BTreeMap<String, String>,
    /// Configs that are left at the destination's default.
    pub excluded_configs: Vec<String>,
    /// The most bytes per second that are fetched.
    pub throttle_bytes_per_second: Option<u64>,
    /// Whether the schemas are copied too.
    pub copies_schemas: bool,
    /// Whether consumers can read the copies before the promotion. A copy that is readable stays so.
    pub is_readable: bool,
}

impl Settings {
    /// Returns why a topic of the source is not copied.
    pub(crate) fn exclusion(&self, topic: &Topic) -> Option<&'static str> {
        let name = &*topic.name;
        if topic.is_internal || name.starts_with("__") {
            return Some("it is internal");
        }
        if matches_any(&self.excluded_topics, name) {
            return Some("it is excluded");
        }

        // Such topics belong to a tool of the source, as `_schemas` does. Only a pattern that says so selects them.
        if name.starts_with('_') {
            let is_named = self.topics.iter().any(|pattern| pattern.starts_with('_') && matches_glob(name, pattern));
            return (!is_named).then_some("its name starts with _, and no --topic does");
        }

        let is_selected = self.topics.is_empty() || matches_any(&self.topics, name);
        (!is_selected).then_some("no --topic matches it")
    }

    pub(crate) fn selected_topics<'a>(&self, source: &'a Metadata) -> impl Iterator<Item = &'a Arc<str>> {
        source.topics.iter().filter(|topic| self.exclusion(topic).is_none()).map(|topic| &topic.name)
    }

    pub(crate) fn selects_group(&self, id: &str) -> bool {
        !matches_any(&self.excluded_groups, id)
    }
}

/// Checks the name of a mirror, which becomes a part of a topic's name and of a client id.
///
/// # Errors
/// Returns the rule that the name violates.
pub fn check_name(name: &str) -> Result<(), String> {
    let is_valid = |character: char| character.is_ascii_alphanumeric() || character == '-';
    if name.is_empty() || name.len() > MAX_NAME_CHARS || !name.chars().all(is_valid) {
        return Err(format!("the name of a mirror has 1 to {MAX_NAME_CHARS} letters, digits and hyphens"));
    }
    Ok(())
}

fn matches_any(patterns: &[String], name: &str) -> bool {
    patterns.iter().any(|pattern| matches_glob(name, pattern))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topics_of_tools_are_copied_only_if_a_pattern_starts_like_them() {
        let topic = |name: &str| Topic { name: name.into(), id: None, is_internal: false, partitions: Vec::new() };
        let selected = |patterns: &[&str]| {
            let topics = patterns.iter().map(ToString::to_string).collect();
            let settings = Settings { topics, excluded_topics: vec!["*.old".into()], ..Settings::default() };
            let names = ["orders", "orders.old", "_schemas", "__consumer_offsets"].into_iter();
            Vec::from_iter(names.filter(|name| settings.exclusion(&topic(name)).is_none()))
        };

        assert_eq!(selected(&[]), ["orders"]);
        assert_eq!(selected(&["*"]), ["orders"]);
        assert_eq!(selected(&["_*"]), ["_schemas"]);
        assert!(selected(&["order"]).is_empty());
    }
}
