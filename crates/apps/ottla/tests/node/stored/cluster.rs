//! Checks the holds, losses and share groups of a stored cluster.

use serde::Deserialize;
use serde_json::{Value, json};

use super::items::{Item, assert_items};
use super::node::StoredNode;
use crate::testkit::{poll_until, wait_until};

/// A topic whose records have all expired, and the group that has not read them.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Hold {
    topic: String,
    group: String,
}

/// The first offset that a partition has lost.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Loss {
    topic: String,
    partition: i32,
    offset: i64,
}

/// A share group. It has accepted the records of its topic that are neither pending nor dead letters.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Queue {
    group: String,
    topic: String,
    pending: Vec<Item>,
    dead_letters: Vec<Item>,
}

impl Hold {
    /// Waits until retention has found the expired records, and has kept them for the group.
    pub(super) fn await_retention(&self, cluster: &StoredNode) {
        let topic = json!({"type": "topic", "topic": self.topic});
        cluster.await_problem("held_records", &[topic, group_subject(&self.group)]);
    }

    /// Asserts that nothing else keeps the records, by moving the group past them.
    pub(super) fn assert_ends_once_read(&self, cluster: &StoredNode) {
        cluster.run(&format!("group seek {} --to @latest --yes", self.group));

        wait_until(|| is_empty(&cluster.run(&format!("topic describe {}", self.topic))[0]));
    }
}

impl Loss {
    pub(super) fn assert_in(&self, cluster: &StoredNode) {
        let partition = json!({"type": "partition", "topic": self.topic, "partition": self.partition});
        let problem = cluster.await_problem("lost_records", &[partition]);

        // Only the sentence has the offset.
        let place = format!("{}-{} from offset {}", self.topic, self.partition, self.offset);
        assert!(problem["sentence"].as_str().unwrap().contains(&place), "{problem}");
    }
}

impl Queue {
    pub(super) fn assert_in(&self, cluster: &StoredNode) {
        assert_eq!(self.backlog(cluster), self.pending.len(), "the backlog of {}", self.group);

        let dead_letters = cluster.run(&format!("group dead-letters list {}", self.group));
        assert_items(&format!("dead letters of {}", self.group), &dead_letters, &self.dead_letters);
        cluster.await_problem("dead_letters", &[group_subject(&self.group)]);
    }

    /// Takes and accepts the pending jobs, and asserts that none is left.
    pub(super) fn assert_delivers_only_pending_jobs(&self, cluster: &StoredNode) {
        let count = self.pending.len();
        let jobs = cluster.consume(&format!("{} --share-group {} --limit {count}", self.topic, self.group));

        assert_items(&format!("pending jobs of {}", self.group), &jobs, &self.pending);
        wait_until(|| self.backlog(cluster) == 0);
    }

    fn backlog(&self, cluster: &StoredNode) -> Value {
        let describe = format!("group describe {}", self.group);
        // It is unknown while leaders move, as they do after the start.
        poll_until(|| cluster.run(&describe)[0]["lag_records"].take(), Value::is_number)
    }
}

fn group_subject(group: &str) -> Value {
    json!({"type": "group", "group": group})
}

fn is_empty(topic: &Value) -> bool {
    let partitions = topic["partitions"].as_array().unwrap();
    partitions.iter().all(|it| it["high_watermark"].is_number() && it["log_start_offset"] == it["high_watermark"])
}
