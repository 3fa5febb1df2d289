//! Compares a node with what the writer of its fixture has noted.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use super::cluster::{Hold, Loss, Queue};
use super::items::{Item, assert_items};
use super::node::StoredNode;
use crate::testkit::{exit, poll_until};

/// A fixture's `contents.json`. Older fixtures lack the fields that have a default.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Contents {
    topics: BTreeMap<String, Topic>,
    pub(super) deleted_topics: BTreeMap<String, Topic>,
    /// By group.
    offsets: BTreeMap<String, Vec<Item>>,
    schemas: Vec<Item>,
    users: Vec<Item>,
    /// By user.
    passwords: BTreeMap<String, String>,
    acls: Vec<Item>,
    quotas: Vec<Item>,
    /// What the copies of a mirror have before its promotion.
    #[serde(default)]
    pub(super) readable_copies: BTreeMap<String, Topic>,
    #[serde(default)]
    pub(super) holds: Vec<Hold>,
    #[serde(default)]
    pub(super) losses: Vec<Loss>,
    #[serde(default)]
    pub(super) queues: Vec<Queue>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Topic {
    partitions: usize,
    configs: BTreeMap<String, String>,
    committed: Vec<Item>,
    aborted: Vec<Item>,
}

impl Contents {
    pub(super) fn assert_in(&self, node: &StoredNode) {
        for (name, topic) in &self.topics {
            topic.assert_in(node, name);
        }

        for (group, offsets) in &self.offsets {
            let mut partitions = node.run(&format!("group describe {group}"))[0]["partitions"].take();
            let partitions = partitions.as_array_mut().unwrap();
            partitions.retain(|partition| !partition["committed_offset"].is_null());
            assert_items(&format!("offsets of {group}"), partitions, offsets);
        }

        for schema in &self.schemas {
            let version = format!("{}:{}", schema["subject"].as_str().unwrap(), schema["version"]);
            assert_items(&version, &node.run(&format!("schema get {version}")), std::slice::from_ref(schema));
        }

        assert_items("users", &node.run("user list"), &self.users);
        assert_items("quotas", &node.run("quota list"), &self.quotas);
        // A node without an authorizer rejects the request.
        if !self.acls.is_empty() {
            assert_items("ACLs", &node.run("acl list"), &self.acls);
        }
    }

    /// Asserts that a secured node accepts each user's password, and no other.
    pub(super) fn assert_logins(&self, node: &StoredNode) {
        let log_in = |user: &str, password: &str| {
            let module = "org.apache.kafka.common.security.scram.ScramLoginModule";
            let login = format!(r#"sasl.jaas.config={module} required username="{user}" password="{password}";"#);
            node.command("topic list").args(["-X", &login]).output().unwrap().status.code()
        };

        assert!(!self.passwords.is_empty());
        for (user, password) in &self.passwords {
            assert_eq!(log_in(user, password), Some(exit::SUCCESS), "{user}");
            assert_eq!(log_in(user, "wrong"), Some(exit::AUTHENTICATION), "{user}");
        }
    }
}

impl Topic {
    pub(super) fn assert_in(&self, node: &StoredNode, name: &str) {
        // The node first has to abort a transaction that was open at the kill.
        let description = poll_until(|| node.run(&format!("topic describe {name}")).remove(0), is_stable);
        assert_eq!(description["partition_count"], self.partitions, "{name}");
        for (key, value) in &self.configs {
            assert_eq!(description["configs"][key], *value, "{key} of {name}");
        }

        let all = [&self.committed[..], &self.aborted].concat();
        for (isolation, expected) in [("read-committed", &self.committed), ("read-uncommitted", &all)] {
            let mut records = node.records(name, isolation);
            let mut expected = expected.clone();
            if self.is_compacted() {
                records = latest_per_key(records, |record| record["key"].to_string());
                expected = latest_per_key(expected, |record| record["key"].to_string());
            }

            assert_items(&format!("{isolation} records of {name}"), &records, &expected);
        }
    }

    fn is_compacted(&self) -> bool {
        self.configs.get("cleanup.policy").is_some_and(|policy| policy == "compact")
    }
}

fn is_stable(topic: &Value) -> bool {
    let partitions = topic["partitions"].as_array().unwrap();
    partitions.iter().all(|it| it["high_watermark"].is_number() && it["last_stable_offset"] == it["high_watermark"])
}

/// Returns what compaction must keep of a partition's records, which are in offset order.
fn latest_per_key<T>(records: Vec<T>, key_of: impl Fn(&T) -> String) -> Vec<T> {
    let by_key = BTreeMap::from_iter(records.into_iter().map(|record| (key_of(&record), record)));
    by_key.into_values().collect()
}
