//! Group commit: one flush completes many flush requests.

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LogId, Offset, Uuid};

/// The set of logs that one flush makes durable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum FlushGroup {
    /// All logs that use the journal of this log directory.
    Journal(Uuid),
    /// One log.
    Log(LogId),
}

impl FlushGroup {
    /// The metadata log is always a group of its own, so that its flush never waits for those of partitions.
    pub const METADATA: Self = Self::Log(LogId::METADATA);

    /// Returns a log's group. `journal_of` returns the log directory whose journal a log relies on, if any.
    pub fn of(log: LogId, journal_of: impl FnOnce(LogId) -> Option<Uuid>) -> Self {
        (log != LogId::METADATA).then(|| journal_of(log)).flatten().map_or(Self::Log(log), Self::Journal)
    }
}

/// A log, and the offset below which its records must become durable.
pub type FlushRequest = (LogId, Offset);

/// The groups that are queued or being flushed. Different groups are flushed in parallel.
///
/// | state of the group | a new request |
/// |---|---|
/// | absent | makes the caller the group's owner |
/// | queued | joins the pending flush |
/// | being flushed | waits for the next flush |
#[derive(Debug, Default)]
pub struct Flushes {
    groups: OrdMap<FlushGroup, Vec<FlushRequest>>,
}

impl Flushes {
    /// Adds a request. Returns true if the group was absent: the caller then owns it, and must flush and report the
    /// requests from [`next`](Self::next) until that returns `None`.
    #[must_use]
    pub fn add(&mut self, group: FlushGroup, request: FlushRequest) -> bool {
        let was_absent = !self.groups.contains_key(&group);
        self.groups.entry(group).or_default().push(request);
        was_absent
    }

    /// Removes and returns the requests of a group. If there are none, the group is removed.
    pub fn next(&mut self, group: FlushGroup) -> Option<Vec<FlushRequest>> {
        let requests = self.groups.get_mut(&group).map(std::mem::take).filter(|requests| !requests.is_empty());
        if requests.is_none() {
            self.groups.remove(&group);
        }
        requests
    }

    /// Returns the number of groups that are queued or being flushed.
    #[must_use]
    pub fn active_groups(&self) -> usize {
        self.groups.len()
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::PartitionId;

    use super::*;

    #[test]
    fn one_thread_serves_all_requests_for_the_same_flush() {
        let log = |partition| LogId { topic_id: Uuid::from_u128(7), partition: PartitionId::new(partition) };
        let request = |partition| (log(partition), Offset::new(1));
        let mut pending = Flushes::default();
        let shared = FlushGroup::Journal(Uuid::ZERO);
        let own = FlushGroup::Log(log(1));
        assert!(pending.add(shared, request(0)));
        assert!(pending.add(own, request(1)), "different groups flush in parallel");
        assert!(!pending.add(shared, request(2)));
        assert_eq!(pending.next(shared), Some(vec![request(0), request(2)]));
        assert!(!pending.add(shared, request(3)), "the request waits for the running flush to end");
        assert_eq!(pending.next(shared), Some(vec![request(3)]));
        assert_eq!(pending.next(shared), None);
        assert!(pending.add(shared, request(4)));
        assert_eq!(pending.active_groups(), 2);
    }
}
