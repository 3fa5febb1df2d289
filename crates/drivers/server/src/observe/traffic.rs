//! Counts the records that flow into and out of a node, in total and by topic.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;

/// Totals since startup. Sizes are those of whole record batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Traffic {
    /// Records appended as the leader.
    pub(crate) records_in: u64,
    /// Bytes appended as the leader.
    pub(crate) bytes_in: u64,
    /// Bytes returned to consumers.
    pub(crate) bytes_out: u64,
    /// Records appended as a follower.
    pub(crate) replication_records_in: u64,
    /// Bytes appended as a follower.
    pub(crate) replication_bytes_in: u64,
}

/// A node's traffic. The observer takes this mutex while holding the core lock, so readers must release it quickly:
/// they read only one topic at a time.
#[derive(Debug, Default)]
pub(crate) struct TrafficCounters(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    total: Traffic,
    by_topic: HashMap<Arc<str>, Traffic, foldhash::fast::RandomState>,
}

impl TrafficCounters {
    /// Returns the traffic of all topics, including deleted ones.
    pub(crate) fn total(&self) -> Traffic {
        self.0.lock().total
    }

    pub(crate) fn of_topic(&self, topic: &str) -> Traffic {
        self.0.lock().by_topic.get(topic).copied().unwrap_or_default()
    }

    /// Applies `count` to the total and to the topic. Allocates only the first time that a topic is counted.
    pub(super) fn add(&self, topic: &Arc<str>, count: impl Fn(&mut Traffic)) {
        let mut state = self.0.lock();
        count(&mut state.total);

        match state.by_topic.get_mut(topic) {
            Some(traffic) => count(traffic),
            None => count(state.by_topic.entry(Arc::clone(topic)).or_default()),
        }
    }

    pub(super) fn remove_topic(&self, topic: &str) {
        self.0.lock().by_topic.remove(topic);
    }
}
