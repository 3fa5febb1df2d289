//! The records of one history, and their comparison with what a restore or a reader returns (`wrong-restore` and
//! `commit-ahead`).

use std::ops::Range;

use bytes::Bytes;
use futures_util::TryStreamExt as _;
use ottla_collections::OrdMap;
use ottla_engine::metadata::OFFSETS_TOPIC;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{LogId, Offset, Timestamp, TopicId};
use ottla_protocol::records::batches;
use ottla_restore::{Restore, RestoreError};

use super::{Anomaly, Checked};

pub(super) const PLAIN: &str = "plain";
pub(super) const TIERED: &str = "tiered";
pub(super) const COMPACTED: &str = "compacted";

/// What some partitions contain.
pub(super) type Contents = OrdMap<LogId, Content>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Content {
    pub(super) topic: &'static str,
    pub(super) offsets: Range<Offset>,
    pub(super) records: OrdMap<Offset, Record>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Record {
    key: Bytes,
    pub(super) value: Option<Bytes>,
    timestamp: Timestamp,
}

/// A time in the life of a cluster. The default precedes its start.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Moment {
    pub(super) us: u64,
    /// The highest time that any of its wall clocks has shown. Any higher time is later, even if clocks are wrong.
    pub(super) max_wall_ms: i64,
}

/// All that a cluster has inherited or committed, and all that it was asked to delete.
#[derive(Debug, Default)]
pub(super) struct Written {
    logs: OrdMap<LogId, WrittenLog>,
    /// Each requested log start offset, with the time of the request in µs.
    pub(super) trims: Vec<(LogId, Offset, u64)>,
    /// When the deletion of each topic was first requested, in µs.
    pub(super) deletions: OrdMap<TopicId, u64>,
}

#[derive(Debug, Default)]
struct WrittenLog {
    topic: &'static str,
    records: OrdMap<Offset, (Record, Moment)>,
    end: Offset,
}

/// Returns a topic's name if the checks cover it.
pub(super) fn checked_topic(name: &str) -> Option<&'static str> {
    [PLAIN, TIERED, COMPACTED, OFFSETS_TOPIC].into_iter().find(|topic| *topic == name)
}

/// Decodes uncompressed batches.
pub(super) fn decode(bytes: &Bytes) -> impl Iterator<Item = (Offset, Record)> {
    batches(bytes).flatten().filter_map(|batch| batch.records()).flatten().flatten().map(|record| {
        let key = bytes.slice_ref(record.key.unwrap_or_default());
        let value = record.value.map(|value| bytes.slice_ref(value));
        (record.offset, Record { key, value, timestamp: record.timestamp })
    })
}

/// Reads the checked topics of a restore point.
pub(super) async fn download(restore: &Restore) -> Result<Contents, RestoreError> {
    let mut contents = Contents::new();
    for (topic, plan) in &restore.partitions {
        let Some(topic) = checked_topic(&topic.name) else { continue };
        let mut records = OrdMap::new();
        let mut batches = restore.backup.batches(plan);
        while let Some(bytes) = batches.try_next().await? {
            records.extend(decode(&bytes).filter(|(offset, _)| *offset >= plan.offsets.start));
        }

        contents.insert(plan.log, Content { topic, offsets: plan.offsets.clone(), records });
    }

    Ok(contents)
}

impl Written {
    /// Starts the history of a cluster that has been restored with these contents.
    pub(super) fn inherit(contents: &Contents) -> Self {
        let mut written = Self::default();
        for (log, Content { topic, offsets, records }) in contents {
            let records = records.iter().map(|(offset, it)| (*offset, (it.clone(), Moment::default()))).collect();
            written.logs.insert(*log, WrittenLog { topic, records, end: offsets.end });
            written.trims.push((*log, offsets.start, 0));
        }
        written
    }

    /// Adds a committed record, unless another replica has reported it.
    pub(super) fn add(&mut self, log: LogId, topic: &'static str, offset: Offset, record: Record, now: Moment) {
        let written = self.logs.entry(log).or_insert_with(|| WrittenLog { topic, ..WrittenLog::default() });
        if offset >= written.end {
            written.records.insert(offset, (record, now));
            written.end = offset.next();
        }
    }

    /// Returns what a log with these offsets must contain.
    pub(super) fn slice(&self, log: LogId, topic: &'static str, offsets: Range<Offset>) -> Content {
        let written = self.logs.get(&log).into_iter().flat_map(|written| written.records.range(offsets.clone()));
        let records = written.map(|(offset, (record, _))| (*offset, record.clone())).collect();
        Content { topic, offsets, records }
    }

    /// Returns the highest start offset that had been requested at `as_of_us`.
    pub(super) fn start(&self, log: LogId, as_of_us: u64) -> Offset {
        let trims = self.trims.iter().filter(|(other, _, at)| *other == log && *at <= as_of_us);
        trims.map(|(_, start, _)| *start).max().unwrap_or_default()
    }

    pub(super) fn end(&self, log: LogId) -> Offset {
        self.logs.get(&log).map_or(Offset::ZERO, |written| written.end)
    }

    /// Checks a restore point that was written at `as_of_us`, and claims to have all records from before `complete`.
    pub(super) fn check_restore(&self, contents: &Contents, as_of_us: u64, complete: Moment) -> Checked {
        if let Some(detail) = self.find_difference(contents, as_of_us, complete) {
            return Err(Anomaly { name: "wrong-restore", detail });
        }

        let commits = contents.values().filter(|it| it.topic == OFFSETS_TOPIC).flat_map(|it| it.records.values());
        let us = commits.filter_map(time_of_commit).max().unwrap_or(0);
        if let Some(missing) = self.find_missing(contents, as_of_us, Moment { us, max_wall_ms: 0 }) {
            let detail = format!("it has an offset commit that was sent at {us} us, but {missing}");
            return Err(Anomaly { name: "commit-ahead", detail });
        }

        Ok(())
    }

    /// Describes how `contents` depart from this history. Only the deletions up to `as_of_us` count.
    pub(super) fn find_difference(&self, contents: &Contents, as_of_us: u64, complete: Moment) -> Option<String> {
        for (log, content) in contents {
            if let Some(why) = self.compare(*log, content, as_of_us) {
                return Some(format!("{:?} of {} ({log}) {why}", content.offsets, content.topic));
            }
        }
        self.find_missing(contents, as_of_us, complete)
    }

    /// Describes a committed record that the backup of a deleted topic lacks. It may also have the records that were in
    /// flight at the deletion.
    pub(super) fn find_loss_of_deleted(&self, contents: &Contents) -> Option<String> {
        for (log, content) in contents {
            let end = self.end(*log);
            let mut committed = content.clone();
            committed.offsets.end = end;
            committed.records.retain(|offset, _| *offset < end);

            let why = if content.offsets.end < end {
                Some(format!("ends before the committed records, which end at {end}"))
            } else {
                self.compare(*log, &committed, u64::MAX)
            };
            if let Some(why) = why {
                return Some(format!("{:?} of {} ({log}) {why}", content.offsets, content.topic));
            }
        }

        None
    }

    fn compare(&self, log: LogId, content: &Content, as_of_us: u64) -> Option<String> {
        if content.offsets.start > self.start(log, as_of_us) {
            return Some("starts after records that no request had deleted".to_owned());
        }
        if content.offsets.end > self.end(log) {
            return Some(format!("ends after the committed records, which end at {}", self.end(log)));
        }

        let written = &self.logs.get(&log)?.records;
        for (offset, record) in &content.records {
            let expected = written.get(offset).map(|(record, _)| record);
            if expected != Some(record) {
                return Some(format!("has {record:?} at {offset} instead of {expected:?}"));
            }
        }

        let mut expected = written.range(content.offsets.clone()).map(|(offset, (record, _))| (offset, record));
        if [PLAIN, TIERED].contains(&content.topic) {
            let (offset, _) = expected.find(|(offset, _)| !content.records.contains_key(offset))?;
            return Some(format!("lacks offset {offset}"));
        }

        let expected = latest_offsets(expected);
        let found = latest_offsets(content.records.iter());
        (found != expected).then(|| format!("has the latest values of its keys at {found:?} instead of {expected:?}"))
    }

    /// Describes a record after the end of `contents` that was committed before either time of `complete`.
    fn find_missing(&self, contents: &Contents, as_of_us: u64, complete: Moment) -> Option<String> {
        for (log, written) in &self.logs {
            let end = match contents.get(log) {
                Some(content) => content.offsets.end,
                None if self.deletions.get(&log.topic_id).is_some_and(|at| *at <= as_of_us) => continue,
                None => Offset::ZERO,
            };

            if let Some((offset, (_, at))) = written.records.range(end..).next()
                && (at.us < complete.us || at.max_wall_ms < complete.max_wall_ms)
            {
                return Some(format!(
                    "{} ({log}) lacks offset {offset} from {at:?}, before {complete:?}",
                    written.topic
                ));
            }
        }

        None
    }
}

/// Returns the offset of each key's value, as a reader of a compacted log finds it.
fn latest_offsets<'a>(records: impl Iterator<Item = (&'a Offset, &'a Record)>) -> OrdMap<&'a Bytes, i64> {
    let mut offsets = OrdMap::new();
    for (offset, record) in records {
        match record.value {
            Some(_) => offsets.insert(&record.key, offset.get()),
            None => offsets.remove(&record.key),
        };
    }
    offsets
}

/// Returns when an offset commit was sent, in µs. The workload puts that in its metadata.
fn time_of_commit(record: &Record) -> Option<u64> {
    match GroupRecord::from_key_value(record.key.clone(), record.value.clone()).ok()?? {
        GroupRecord::OffsetCommit(_, value) => value?.metadata.parse().ok(),
        _ => None,
    }
}
