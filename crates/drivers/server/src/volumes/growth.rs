//! Derives the sustained growth of a volume from successive samples.
//!
//! Growth counts only if it has lasted through three periods in a row. That is checked on several time scales, and a
//! scale looks further ahead the longer its periods are. So a flood is noticed within a minute, and a slow leak days
//! before it matters, while a burst that has ended counts on no scale for more than one and a half periods.

use std::collections::{HashMap, VecDeque};

use ottla_collections::Order as _;
use ottla_protocol::ids::{LogId, TopicId};

const MINUTE: u64 = 60;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;

/// The length of a period on each scale, and how far ahead that scale looks, in seconds.
const SCALES: [(u64, u64); 5] =
    [(10, 15 * MINUTE), (MINUTE, 2 * HOUR), (5 * MINUTE, 12 * HOUR), (HOUR, 2 * DAY), (8 * HOUR, 7 * DAY)];
const PERIODS: usize = 3;
/// In a period up to this long, the files of deleted segments may still be there because of `file.delete.delay.ms`.
const DELETION_DELAY_SECONDS: u64 = 2 * MINUTE;
/// Indexes and the metadata log grow with the records, by less than one part in this many.
const OVERHEAD_SHARE: u64 = 20;

/// A volume at one time.
#[derive(Debug, Clone, Default)]
pub(super) struct Sample {
    /// A reading of a monotonic clock.
    pub(super) at_ms: u64,
    pub(super) total_bytes: u64,
    pub(super) usable_bytes: u64,
    /// Whether a log is being copied here from another log directory. Its copy is not among `logs`.
    pub(super) has_future_logs: bool,
    pub(super) logs: HashMap<LogId, LogSample>,
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct LogSample {
    pub(super) size_bytes: u64,
    /// The first offset on the disk.
    pub(super) start_offset: u64,
    pub(super) end_offset: u64,
    /// Whether the replica is outside the ISR. Its growth then ends once it has caught up.
    pub(super) is_copying: bool,
}

/// The history of one volume.
#[derive(Debug)]
pub(super) struct Growth {
    last: Sample,
    /// When each log was last seen to grow.
    written_at_ms: HashMap<LogId, u64>,
    scales: [Scale; SCALES.len()],
}

/// The growth that has lasted on one scale.
#[derive(Debug)]
pub(super) struct Trend {
    /// How far ahead it may be extended.
    pub(super) horizon_seconds: u64,
    pub(super) topics: HashMap<TopicId, TopicTrend>,
    pub(super) other_bytes_per_second: u64,
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct TopicTrend {
    pub(super) written_bytes_per_second: u64,
    /// That rate, less what retention and compaction keep removing.
    pub(super) net_bytes_per_second: u64,
    /// The number of the replicas that are written to, and their size.
    pub(super) partitions: u64,
    pub(super) size_bytes: u64,
}

#[derive(Debug, Default)]
struct Scale {
    /// The last [`PERIODS`] complete ones, oldest first.
    complete: VecDeque<Period>,
    current: Period,
}

#[derive(Debug, Default)]
struct Period {
    duration_ms: u64,
    /// Only the topics that have changed.
    topics: HashMap<TopicId, Change>,
    /// The change of all logs, including those that are being copied.
    logs: Change,
    /// The change of the space in use.
    used: Change,
}

#[derive(Debug, Clone, Copy, Default)]
struct Change {
    added_bytes: u64,
    removed_bytes: u64,
}

impl Sample {
    pub(super) fn log_bytes(&self) -> u64 {
        self.logs.values().map(|log| log.size_bytes).sum()
    }

    const fn used_bytes(&self) -> u64 {
        self.total_bytes.saturating_sub(self.usable_bytes)
    }
}

impl LogSample {
    pub(super) const fn records(self) -> u64 {
        self.end_offset.saturating_sub(self.start_offset)
    }

    fn change_since(self, before: Self) -> Change {
        let net = Change::between(before.size_bytes, self.size_bytes);
        if self.start_offset <= before.start_offset || self.records() == 0 {
            return net;
        }

        // Retention hides the writes from the size, so estimate them from the offsets.
        let new_records = self.end_offset.saturating_sub(before.end_offset);
        let added_bytes = new_records.saturating_mul(self.size_bytes / self.records()).max(net.added_bytes);
        Change { added_bytes, removed_bytes: added_bytes.saturating_add(before.size_bytes) - self.size_bytes }
    }
}

impl Change {
    const fn between(before_bytes: u64, after_bytes: u64) -> Self {
        Self {
            added_bytes: after_bytes.saturating_sub(before_bytes),
            removed_bytes: before_bytes.saturating_sub(after_bytes),
        }
    }

    const fn add(&mut self, other: Self) {
        self.added_bytes = self.added_bytes.saturating_add(other.added_bytes);
        self.removed_bytes = self.removed_bytes.saturating_add(other.removed_bytes);
    }
}

impl Growth {
    pub(super) fn new(first: Sample) -> Self {
        Self { last: first, written_at_ms: HashMap::new(), scales: Default::default() }
    }

    pub(super) const fn last(&self) -> &Sample {
        &self.last
    }

    pub(super) fn record(&mut self, sample: Sample) {
        let step = self.measure_step(&sample);
        for (scale, (period_seconds, _)) in self.scales.iter_mut().zip(SCALES) {
            scale.add(&step, period_seconds);
        }

        self.written_at_ms.retain(|log, _| sample.logs.contains_key(log));
        self.last = sample;
    }

    /// Returns what has changed between the last sample and this one.
    fn measure_step(&mut self, sample: &Sample) -> Period {
        let mut step = Period { duration_ms: sample.at_ms - self.last.at_ms, ..Period::default() };
        if !sample.has_future_logs && !self.last.has_future_logs {
            step.used = Change::between(self.last.used_bytes(), sample.used_bytes());
        }

        for (id, log) in &sample.logs {
            let before = self.last.logs.get(id);
            let change = log.change_since(before.copied().unwrap_or_default());
            step.logs.add(change);

            // A log that is new to the samples may only have been opened, or moved here.
            let is_established = before.is_some_and(|before| !before.is_copying && !log.is_copying);
            if is_established && (change.added_bytes > 0 || change.removed_bytes > 0) {
                step.topics.entry(id.topic_id).or_default().add(change);
            }
            if is_established && change.added_bytes > 0 {
                self.written_at_ms.insert(*id, sample.at_ms);
            }
        }

        let deleted = self.last.logs.iter().filter(|(id, _)| !sample.logs.contains_key(id));
        step.logs.add(Change::between(deleted.map(|(_, log)| log.size_bytes).sum(), 0));
        step
    }

    /// Returns the trend on each scale that has enough periods.
    pub(super) fn trends(&self) -> impl Iterator<Item = Trend> {
        self.scales.iter().zip(SCALES).filter_map(|(scale, (period_seconds, horizon_seconds))| {
            Some(self.trend(scale.latest_periods(period_seconds)?, horizon_seconds))
        })
    }

    fn trend(&self, periods: [&Period; PERIODS], horizon_seconds: u64) -> Trend {
        let mut topics = HashMap::new();
        for &topic in periods[0].topics.keys() {
            let written = sustained(periods.map(|period| period.per_second(period.of_topic(topic).added_bytes)));
            // The median leaves out a single deletion, such as a trim.
            let removed = median(periods.map(|period| period.per_second(period.of_topic(topic).removed_bytes)));
            if written > removed {
                let rates = TopicTrend {
                    written_bytes_per_second: written,
                    net_bytes_per_second: written - removed,
                    ..TopicTrend::default()
                };
                topics.insert(topic, rates);
            }
        }

        let since_ms = self.last.at_ms.saturating_sub(periods.iter().map(|period| period.duration_ms).sum());
        for (id, log) in &self.last.logs {
            if let Some(topic) = topics.get_mut(&id.topic_id)
                && self.written_at_ms.get(id).is_some_and(|at_ms| *at_ms >= since_ms)
            {
                topic.partitions += 1;
                topic.size_bytes += log.size_bytes;
            }
        }
        topics.retain(|_, topic| topic.partitions > 0);

        let other_bytes_per_second = sustained(periods.map(|period| period.per_second(period.other_bytes())));
        Trend { horizon_seconds, topics, other_bytes_per_second }
    }
}

impl Scale {
    fn add(&mut self, step: &Period, period_seconds: u64) {
        self.current.duration_ms += step.duration_ms;
        self.current.logs.add(step.logs);
        self.current.used.add(step.used);
        for (topic, change) in &step.topics {
            self.current.topics.entry(*topic).or_default().add(*change);
        }

        if self.current.duration_ms >= period_seconds * 1000 {
            self.complete.push_back(std::mem::take(&mut self.current));
        }
        if self.complete.len() > PERIODS {
            self.complete.pop_front();
        }
    }

    /// Returns the latest periods, newest first. The current one counts once half of it has passed.
    fn latest_periods(&self, period_seconds: u64) -> Option<[&Period; PERIODS]> {
        let mut periods = Vec::from_iter(self.complete.iter().rev());
        if self.current.duration_ms >= period_seconds * 1000 / 2 {
            periods.insert(0, &self.current);
        }
        periods.first_chunk().copied()
    }
}

impl Period {
    fn of_topic(&self, topic: TopicId) -> Change {
        self.topics.get(&topic).copied().unwrap_or_default()
    }

    const fn per_second(&self, bytes: u64) -> u64 {
        bytes.saturating_mul(1000) / self.duration_ms
    }

    /// Returns the growth that the logs do not explain.
    fn other_bytes(&self) -> u64 {
        let is_short = self.duration_ms <= DELETION_DELAY_SECONDS * 1000;
        let freed_bytes = if is_short { 0 } else { self.logs.removed_bytes };

        let explained_bytes = self.logs.added_bytes.saturating_add(self.used.removed_bytes);
        let other_bytes = self.used.added_bytes.saturating_add(freed_bytes).saturating_sub(explained_bytes);
        if other_bytes > self.logs.added_bytes / OVERHEAD_SHARE { other_bytes } else { 0 }
    }
}

/// Returns the mean of the rates, but at most twice the lowest, so that a burst does not count.
fn sustained(mut rates: [u64; PERIODS]) -> u64 {
    rates.order();
    let mean = rates.into_iter().fold(0, u64::saturating_add) / PERIODS as u64;
    mean.min(rates[0].saturating_mul(2))
}

fn median(mut rates: [u64; PERIODS]) -> u64 {
    rates.order();
    rates[PERIODS / 2]
}
