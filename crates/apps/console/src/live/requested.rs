//! The topics that viewers have requested. All viewers share one snapshot, which includes these topics first.

use std::time::{Duration, Instant};

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::topic_name;

const MAX_TOPICS: usize = 100;
const MAX_TOPICS_PER_REQUEST: usize = 20;
/// Several poll intervals, so that a topic stays in the snapshots that other viewers trigger.
const RETENTION: Duration = Duration::from_secs(10);

/// The time of the latest request for each topic.
#[derive(Debug, Default)]
pub(super) struct RequestedTopics(OrdMap<String, Instant>);

impl RequestedTopics {
    /// Adds comma-separated names as far as the limits allow, and removes the expired ones.
    pub(super) fn update(&mut self, names: &str, now: Instant) {
        self.0.retain(|_, requested_at| now.duration_since(*requested_at) < RETENTION);
        for name in names.split(',').take(MAX_TOPICS_PER_REQUEST) {
            let has_capacity = self.0.len() < MAX_TOPICS || self.0.contains_key(name);
            if has_capacity && (1..=topic_name::MAX_BYTES).contains(&name.len()) {
                self.0.insert(name.to_owned(), now);
            }
        }
    }

    pub(super) fn names(&self) -> OrdSet<&str> {
        self.0.keys().map(String::as_str).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requested_topics_are_bounded_and_expire_unless_requested_again() {
        let start = Instant::now();
        let mut requested = RequestedTopics::default();
        for index in 0..MAX_TOPICS {
            requested.update(&format!("a{index},b{index}"), start);
        }
        assert_eq!(requested.names().len(), MAX_TOPICS);
        requested.update("b0", start + RETENTION / 2);
        requested.update("", start + RETENTION);
        assert_eq!(requested.names(), OrdSet::from(["b0"]));
    }
}
