//! Tracks which partitions have reached the position in `--to`.

use std::collections::HashMap;

use ottla_client::{ConsumerRecord, Offset, TopicPartition};

/// Where to stop reading each partition. The first bound that a partition reaches applies.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Bounds {
    /// The first offset that is not printed.
    pub(super) offset: Option<Offset>,
    /// A record with this timestamp or a later one ends its partition, and is not printed.
    pub(super) time_ms: Option<i64>,
    /// Whether to stop where the log ended when the partition was first read.
    pub(super) log_end: bool,
}

impl Bounds {
    pub(super) const fn is_bounded(&self) -> bool {
        self.offset.is_some() || self.time_ms.is_some() || self.log_end
    }

    fn has_passed(&self, now_ms: i64) -> bool {
        self.time_ms.is_some_and(|ms| now_ms >= ms)
    }
}

/// Where a record lies relative to the end of its partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    Inside,
    Last,
    Beyond,
}

#[derive(Debug, Default)]
struct Progress {
    /// The end of the log when the partition was first read. It stays fixed, so that a fast producer cannot keep the
    /// command running.
    log_end: Option<Offset>,
    is_caught_up: bool,
    is_finished: bool,
}

/// The progress of the assigned partitions towards the bounds.
#[derive(Debug)]
pub(super) struct Ends {
    bounds: Bounds,
    partitions: HashMap<TopicPartition, Progress>,
}

impl Ends {
    pub(super) fn new(bounds: Bounds) -> Self {
        Self { bounds, partitions: HashMap::new() }
    }

    pub(super) const fn is_bounded(&self) -> bool {
        self.bounds.is_bounded()
    }

    pub(super) fn add(&mut self, partitions: &[TopicPartition]) {
        self.partitions.extend(partitions.iter().map(|partition| (partition.clone(), Progress::default())));
    }

    pub(super) fn remove(&mut self, partitions: &[TopicPartition]) {
        for partition in partitions {
            self.partitions.remove(partition);
        }
    }

    /// Returns where a record lies relative to the bounds. `log_end` returns the current end of the record's log.
    pub(super) fn place(&mut self, record: &ConsumerRecord, log_end: impl FnOnce() -> Option<Offset>) -> Place {
        let progress = self.bounds.is_bounded().then(|| self.partitions.get_mut(&record.partition));
        let Some(progress) = progress.flatten() else { return Place::Inside };
        if self.bounds.log_end && progress.log_end.is_none() {
            progress.log_end = log_end();
        }

        let is_reached = |offset| [self.bounds.offset, progress.log_end].into_iter().flatten().any(|end| offset >= end);
        let place = if is_reached(record.offset) || self.bounds.time_ms.is_some_and(|ms| record.timestamp.get() >= ms) {
            Place::Beyond
        } else if is_reached(record.offset.next()) {
            Place::Last
        } else {
            Place::Inside
        };

        progress.is_caught_up = false;
        progress.is_finished = place != Place::Inside;
        place
    }

    /// Marks a partition as caught up, because it has no record at `offset` yet. Returns whether the partition is now
    /// finished.
    pub(super) fn catch_up(&mut self, partition: &TopicPartition, offset: Offset, now_ms: i64) -> bool {
        let Some(progress) = self.partitions.get_mut(partition) else { return false };
        progress.is_caught_up = true;
        progress.is_finished |= self.bounds.log_end
            || self.bounds.offset.is_some_and(|end| offset >= end)
            || self.bounds.has_passed(now_ms);
        progress.is_finished
    }

    /// Once the clock reaches the `--to` time, marks every caught-up partition as finished. A partition may have grown
    /// since it caught up, so call this only after the consumer has waited for records and received none.
    pub(super) fn expire(&mut self, now_ms: i64) {
        if self.bounds.has_passed(now_ms) {
            self.partitions.values_mut().for_each(|it| it.is_finished |= it.is_caught_up);
        }
    }

    /// Returns a partition that must still be read before a bounded command can end.
    pub(super) fn first_unread(&self) -> Option<&TopicPartition> {
        if !self.bounds.is_bounded() {
            return None;
        }
        let unread = self.partitions.iter().filter(|(_, it)| !it.is_caught_up && !it.is_finished);
        unread.map(|(partition, _)| partition).min()
    }

    /// Returns whether every partition is caught up or finished. Returns false if no partition is assigned.
    pub(super) fn is_caught_up(&self) -> bool {
        self.all(|it| it.is_caught_up || it.is_finished)
    }

    /// Returns whether every partition has reached a bound. Returns false if no partition is assigned.
    pub(super) fn is_finished(&self) -> bool {
        self.all(|it| it.is_finished)
    }

    fn all(&self, condition: impl Fn(&Progress) -> bool) -> bool {
        !self.partitions.is_empty() && self.partitions.values().all(condition)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::consume::fixture::record;

    fn ends(bounds: Bounds) -> Ends {
        let mut ends = Ends::new(bounds);
        assert!(!ends.is_finished(), "a member without partitions keeps waiting");
        ends.add(&[record().partition]);
        ends
    }

    #[test]
    fn log_end_is_captured_when_the_first_record_arrives() {
        let mut ends = ends(Bounds { log_end: true, ..Bounds::default() });
        let mut place = |offset, log_end| {
            ends.place(&ConsumerRecord { offset: Offset::new(offset), ..record() }, || Some(Offset::new(log_end)))
        };
        assert_eq!([place(0, 3), place(2, 9), place(3, 9)], [Place::Inside, Place::Last, Place::Beyond]);
    }

    #[test]
    fn idle_partition_finishes_only_when_no_new_record_can_be_in_range() {
        let mut by_time = ends(Bounds { time_ms: Some(100), ..Bounds::default() });
        by_time.expire(100);
        assert_eq!(by_time.first_unread(), Some(&record().partition));
        assert!(!by_time.catch_up(&record().partition, Offset::ZERO, 99));
        by_time.expire(99);
        assert!(!by_time.is_finished());
        by_time.expire(100);
        assert!(by_time.is_finished());

        let mut by_offset = ends(Bounds { offset: Some(Offset::new(2)), ..Bounds::default() });
        assert_eq!([1, 2].map(|offset| by_offset.catch_up(&record().partition, Offset::new(offset), 0)), [false, true]);
    }
}
