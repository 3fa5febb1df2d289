//! Tracks which partitions have reached the position in `--to`.
//!
//! Timestamps can be out of order, so the first record after a `--to` time need not be the end of the period. No
//! request finds the last record before a time. So the command reads on, up to the end of the log or a limit, and
//! reports what it has not searched.

use std::collections::HashMap;

use foldhash::fast::RandomState;
use ottla_client::{ConsumerRecord, Offset, TopicPartition};
use ottla_collections::Order as _;

use crate::outcome::abbreviate;
use crate::units::{now_ms, plural};

/// A partition ends after this many bytes of consecutive records that are too late. Otherwise, reading five minutes of
/// last week would read the whole week.
const LATE_BYTES_MAX: usize = 8 << 20;
/// Counted for each such record in addition to its key and value, so that their number is bounded too.
const RECORD_OVERHEAD_BYTES: usize = 64;

/// Where to stop reading each partition. The first bound that a partition reaches applies.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Bounds {
    /// The first offset that is not printed.
    pub(super) offset: Option<Offset>,
    /// Records with this timestamp or a later one are not printed.
    pub(super) time_ms: Option<i64>,
    /// The start of the period that `time_ms` ends. Records with an earlier timestamp are not printed.
    pub(super) since_ms: Option<i64>,
    /// Whether to read past a record at or after `time_ms`. A group must not, because it would commit that record.
    pub(super) reads_on: bool,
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
    /// Before the end, but with a timestamp outside the period.
    Skipped,
    Last,
    Beyond,
}

#[derive(Debug, Default)]
struct Progress {
    /// The end of the log when the partition was first read. It stays fixed, so that a fast producer cannot keep the
    /// command running.
    log_end: Option<Offset>,
    /// The size of the records since the last one before the `--to` time.
    late_bytes: usize,
    /// The offsets after the record at which the search for earlier timestamps has ended.
    unsearched_offsets: u64,
    is_caught_up: bool,
    is_finished: bool,
}

/// The progress of the assigned partitions towards the bounds.
#[derive(Debug)]
pub(super) struct Ends {
    bounds: Bounds,
    partitions: HashMap<TopicPartition, Progress, RandomState>,
}

impl Ends {
    pub(super) fn new(bounds: Bounds) -> Self {
        Self { bounds, partitions: HashMap::default() }
    }

    pub(super) const fn is_bounded(&self) -> bool {
        self.bounds.is_bounded()
    }

    /// Returns the offset in `--to`.
    pub(super) const fn offset(&self) -> Option<Offset> {
        self.bounds.offset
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
    pub(super) fn place(&mut self, record: &ConsumerRecord, log_end: impl Fn() -> Option<Offset>) -> Place {
        let bounds = self.bounds;
        let progress = bounds.is_bounded().then(|| self.partitions.get_mut(&record.partition));
        let Some(progress) = progress.flatten() else { return Place::Inside };

        let is_late = bounds.time_ms.is_some_and(|ms| record.timestamp.get() >= ms);
        let is_early = bounds.since_ms.is_some_and(|ms| record.timestamp.get() < ms);
        // While the period is still running, such a timestamp only means that a producer's clock is ahead.
        let follows_period = is_late && bounds.has_passed(now_ms());
        if (bounds.log_end || follows_period) && progress.log_end.is_none() {
            progress.log_end = log_end();
        }

        progress.late_bytes = if follows_period { progress.late_bytes + weight_bytes(record) } else { 0 };
        let ends_search = is_late && (!bounds.reads_on || progress.late_bytes > LATE_BYTES_MAX);
        if ends_search && let Some(end) = progress.log_end.or_else(log_end) {
            progress.unsearched_offsets = end.distance_from(record.offset.next());
        }

        let is_reached = |offset| [bounds.offset, progress.log_end].into_iter().flatten().any(|end| offset >= end);
        let is_last = is_reached(record.offset.next());
        let place = if is_reached(record.offset) || ends_search {
            Place::Beyond
        } else if is_late || is_early {
            if is_last { Place::Beyond } else { Place::Skipped }
        } else if is_last {
            Place::Last
        } else {
            Place::Inside
        };

        progress.is_caught_up = false;
        progress.is_finished = matches!(place, Place::Last | Place::Beyond);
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

    /// Returns a warning if a partition has ended at the `--to` time with records left, which may belong to the period.
    pub(super) fn omissions(&self) -> Option<String> {
        let mut cut_short = Vec::from_iter(self.partitions.iter().filter(|(_, it)| it.unsearched_offsets > 0));
        if cut_short.is_empty() {
            return None;
        }

        cut_short.order_by_key(|(partition, _)| *partition);
        let offsets: u128 = cut_short.iter().map(|(_, it)| u128::from(it.unsearched_offsets)).sum();
        let names = abbreviate(&Vec::from_iter(cut_short.iter().map(|(partition, _)| partition)));
        Some(format!(
            "if timestamps are out of order, more records from before --to can be in the last {} of {names}; \
             --to @latest reads those too",
            plural(offsets, "offset")
        ))
    }

    fn all(&self, condition: impl Fn(&Progress) -> bool) -> bool {
        !self.partitions.is_empty() && self.partitions.values().all(condition)
    }
}

fn weight_bytes(record: &ConsumerRecord) -> usize {
    let data_bytes: usize = [&record.key, &record.value].into_iter().flatten().map(|data| data.len()).sum();
    data_bytes + RECORD_OVERHEAD_BYTES
}

#[cfg(test)]
mod tests {
    use ottla_client::Timestamp;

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

    /// Places records with these timestamps, and a value of `value_bytes`, in a log of `log_end` offsets.
    fn places(ends: &mut Ends, timestamps: &[i64], value_bytes: usize, log_end: i64) -> Vec<Place> {
        let value = Some(vec![0; value_bytes].into());
        let place = |(offset, ms): (i64, &i64)| {
            let timestamp = Timestamp::new(*ms);
            let record = ConsumerRecord { offset: Offset::new(offset), timestamp, value: value.clone(), ..record() };
            ends.place(&record, || Some(Offset::new(log_end)))
        };
        (0..).zip(timestamps).map(place).collect()
    }

    const PERIOD: Bounds =
        Bounds { offset: None, time_ms: Some(200), since_ms: Some(100), reads_on: true, log_end: false };

    #[test]
    fn a_period_has_exactly_its_records_whatever_their_order() {
        let mut ends = ends(PERIOD);
        let places = places(&mut ends, &[100, 900, 150, 99, 200, 199], 1, 6);
        assert_eq!(places, [Place::Inside, Place::Skipped, Place::Inside, Place::Skipped, Place::Skipped, Place::Last]);
        assert_eq!((ends.is_finished(), ends.omissions()), (true, None));
    }

    #[test]
    fn a_search_that_ends_before_the_log_does_says_so() {
        let mut limited = ends(PERIOD);
        let late = places(&mut limited, &[300, 150, 300, 300], LATE_BYTES_MAX / 2, 10);
        assert_eq!(late, [Place::Skipped, Place::Inside, Place::Skipped, Place::Beyond]);
        assert!(limited.omissions().unwrap().contains("the last 6 offsets of orders-2"));

        let mut of_group = ends(Bounds { reads_on: false, ..PERIOD });
        assert_eq!(places(&mut of_group, &[150, 300], 1, 10), [Place::Inside, Place::Beyond]);
        assert!(of_group.omissions().unwrap().contains("the last 8 offsets"));
    }

    #[test]
    fn a_timestamp_in_the_future_does_not_end_a_period_that_is_still_running() {
        let mut ends = ends(Bounds { time_ms: Some(i64::MAX), ..PERIOD });
        assert_eq!(places(&mut ends, &[i64::MAX], LATE_BYTES_MAX, 1), [Place::Skipped]);
        assert!(!ends.is_finished());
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
