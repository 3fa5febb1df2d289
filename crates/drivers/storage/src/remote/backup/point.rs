//! Selects and reads restore points.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use ottla_collections::OrdMap;
use ottla_protocol::ids::{LeaderEpoch, LogId, Timestamp, TopicId};
use ottla_storage_api::log::StorageError;
use ottla_storage_api::remote::{BackupSummary, BackupTime, HistoryId, RemoteSegment};

use super::Backup;
use super::catalog::{Catalog, Point, UsedIds};
use super::change::Change;
use super::entries::{Appender, Body, Head};
use super::manifest::Part;
use super::manifest::Segment;
use super::packer::parse_name;
use crate::remote::bucket::{Outcome, damaged};

/// Restore points that match one time are equivalent if they are this close, as with slightly different clocks.
const SKEW_MS: i64 = 60_000;

/// Selects a restore point.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum At {
    /// The latest one.
    Latest,
    /// The last one up to this wall-clock time, inclusive.
    Time(Timestamp),
    /// The one with this number.
    Point(u64),
}

/// The reason why no restore point was selected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SelectError {
    /// The backup has no such point. Has the earliest time that it can restore, if there is one.
    #[error("the backup has no such restore point")]
    NotFound(Option<Timestamp>),
    /// A clock has shown the time more than once. Has the matching points, oldest first.
    #[error("a broker's clock was wrong, so the time matches the restore points {0:?}")]
    Ambiguous(Vec<u64>),
    /// A request has failed, or the catalog is lost.
    #[error(transparent)]
    Storage(#[from] StorageError),
}

/// The state of a backup at one entry of its catalog.
#[derive(Debug, Clone)]
pub struct RestorePoint {
    /// If this is earlier than the selected point, the lost entry that is the reason.
    pub damage: Option<String>,
    pub(super) catalog: Catalog,
    /// The sizes of the packs and snapshots in the store.
    pub(super) sizes: Arc<OrdMap<String, u64>>,
}

impl RestorePoint {
    /// Returns its number, its times and its size.
    #[must_use]
    pub fn summary(&self) -> BackupSummary {
        self.catalog.summary()
    }

    /// Returns the history that has written it.
    #[must_use]
    pub fn history(&self) -> Option<HistoryId> {
        self.catalog.history()
    }

    /// Returns the id of the cluster from which its own was restored. Unknown for a cluster that started as a drill.
    #[must_use]
    pub fn source(&self) -> Option<&str> {
        self.catalog.source.as_deref()
    }

    /// Returns the topic name of a partition, if it exists.
    #[must_use]
    pub fn topic_of(&self, log: LogId) -> Option<&str> {
        self.catalog.log(log).map(|log| &*log.topic)
    }

    /// Returns the id of the topic that has this name, with its number of offsets and its size in bytes.
    #[must_use]
    pub fn live_topic(&self, name: &str) -> Option<(TopicId, u64, u64)> {
        let logs = self.catalog.logs.iter().filter(|(_, log)| *log.topic == *name);
        let (first, _) = logs.clone().next()?;
        let offsets = logs.clone().map(|(_, log)| log.copy.current.offset_count()).sum();
        let size_bytes = logs.map(|(_, log)| log.copy.current.total_bytes()).sum();
        Some((first.0.topic_id, offsets, size_bytes))
    }

    /// Returns all partitions with their leader epochs. No record has a later one.
    pub fn leader_epochs(&self) -> impl Iterator<Item = (LogId, LeaderEpoch)> {
        self.catalog.logs.iter().map(|(key, log)| {
            let in_records = log.copy.current.header.leader_epochs.last().map_or(0, |(epoch, _)| *epoch);
            (key.0, LeaderEpoch::new(log.leader_epoch.max(in_records)))
        })
    }

    /// Returns how far its cluster's ids had advanced.
    #[must_use]
    pub const fn used_ids(&self) -> &UsedIds {
        &self.catalog.used_ids
    }

    /// Returns [`MetadataBackup::defaults`](ottla_storage_api::remote::MetadataBackup::defaults).
    #[must_use]
    pub fn defaults(&self) -> BTreeMap<String, String> {
        self.catalog.metadata.as_ref().map(|metadata| metadata.defaults.clone()).unwrap_or_default()
    }

    /// Returns whether the store has the pack of `part`, with at least the part's bytes.
    pub(super) fn has_part(&self, part: &Part) -> bool {
        self.sizes.get(&*part.pack).is_some_and(|size_bytes| *size_bytes >= part.range().end)
    }

    /// Returns whether this point's cluster, or a restore point that has not expired by now, needs a segment.
    #[must_use]
    pub fn holds(&self, segment: &RemoteSegment) -> bool {
        self.catalog.segments.get(&Segment::of(segment).stem).is_some_and(|held| self.catalog.holds(held))
    }
}

impl Backup {
    /// Reads a restore point. Only [`At::Latest`] may return one at which the backup was incomplete.
    ///
    /// # Errors
    /// [`SelectError`].
    pub async fn load(&self, at: At) -> Result<RestorePoint, SelectError> {
        let listed = self.list_entries(0).await?;
        let last = *listed.last().ok_or(SelectError::NotFound(None))?;
        let latest = self.read_point(&listed, last, Arc::new(self.list_objects().await?)).await?;
        let not_found = SelectError::NotFound(latest.summary().oldest_at);

        let number = match at {
            At::Latest => return Ok(latest),
            At::Point(number) => Some(number),
            At::Time(time) => self.find_time(&latest.catalog, last, time).await?,
        };

        let floor = latest.catalog.floor;
        let Some(number) = number else { return Err(not_found) };
        if number < floor.max(1) || number > last {
            return Err(not_found);
        }

        let point = self.read_point(&listed, number, latest.sizes).await?;
        let is_restorable = point.catalog.commit_point().is_some_and(|commit_point| commit_point >= floor);
        if is_restorable { Ok(point) } else { Err(not_found) }
    }

    /// Reads the point that has the groups' offsets for `point`. That is `point` itself if the backup was incomplete.
    ///
    /// # Errors
    /// A request has failed, or the catalog is lost.
    pub async fn load_commit_point(&self, point: &RestorePoint) -> Outcome<RestorePoint> {
        let Some(stamp) = point.catalog.latest_confirmed() else { return Ok(point.clone()) };
        self.read_point(&self.list_entries(0).await?, stamp.entry, Arc::clone(&point.sizes)).await
    }

    /// Reads the entry `number`, which must not follow `point`, whether or not the backup was complete there. Returns
    /// `None` if it has expired.
    ///
    /// # Errors
    /// A request has failed, or the catalog is lost.
    pub async fn load_earlier(&self, point: &RestorePoint, number: u64) -> Outcome<Option<RestorePoint>> {
        if number < point.catalog.floor {
            return Ok(None);
        }
        self.read_point(&self.list_entries(0).await?, number, Arc::clone(&point.sizes)).await.map(Some)
    }

    /// Returns the metadata snapshot of a point, or `None` if the cluster had not uploaded one.
    ///
    /// # Errors
    /// A request has failed, or the snapshot is lost.
    pub async fn read_metadata(&self, point: &RestorePoint) -> Outcome<Option<Bytes>> {
        let Some(metadata) = &point.catalog.metadata else { return Ok(None) };
        let key = self.key(&metadata.snapshot);
        let object = point.catalog.objects.get(&metadata.snapshot);
        let bytes = self.bucket.get_intact(&key, None, &|bytes| object.is_some_and(|it| it.matches(bytes))).await?;
        let earlier = parse_name(&metadata.snapshot).map_or(0, |(entry, _)| entry);
        let reason = format!("it is missing or has a wrong checksum. The last --point without it is {earlier}");
        bytes.map(Some).ok_or_else(|| damaged(&key, reason))
    }

    /// Creates the backup of a cluster that is being restored from `source`, which then holds the `segments`, and
    /// shows the ids at which the cluster starts.
    ///
    /// # Errors
    /// A request has failed, or the backup exists and belongs to another history. The call can be repeated.
    pub async fn register(
        &self,
        history: HistoryId,
        source: &Self,
        segments: &[Arc<RemoteSegment>],
        used_ids: UsedIds,
        now: Timestamp,
    ) -> Outcome<()> {
        let new = Catalog { source: Some(source.cluster_id.clone()), ..Catalog::new(history) };
        let mut appender = Appender::default();
        appender.open(self, new, BackupTime { clock_ms: 0, wall: now }).await?;
        let inherit = Change::Inherit(segments.iter().map(|segment| Segment::of(segment)).collect(), used_ids);
        appender.append(self, None, &|_| Some(Body::Changes(vec![inherit.clone()]))).await
    }

    async fn require_catalog(&self, listed: &[u64], number: u64) -> Outcome<Head> {
        self.read_catalog(listed, number).await?.ok_or_else(|| self.catalog_damage(None))
    }

    async fn read_point(&self, listed: &[u64], number: u64, sizes: Arc<OrdMap<String, u64>>) -> Outcome<RestorePoint> {
        let head = self.require_catalog(listed, number).await?;
        let damage = (head.number() != number).then(|| self.catalog_damage(Some(&head)).detail);
        Ok(RestorePoint { damage, catalog: head.catalog, sizes })
    }

    /// Reads the entries between those checkpoints that enclose `time`.
    async fn find_time(&self, latest: &Catalog, last: u64, time: Timestamp) -> Result<Option<u64>, SelectError> {
        let checkpoints: Vec<Point> = latest.checkpoints.iter().map(|it| it.point).collect();
        let mut points = Vec::new();
        for (index, checkpoint) in checkpoints.iter().enumerate() {
            let next = checkpoints.get(index + 1);
            points.push(*checkpoint);

            if next.is_none_or(|next| may_enclose(*checkpoint, *next, time)) {
                let end = next.map_or(last.saturating_add(1), |next| next.number);
                let numbers: Vec<u64> = (checkpoint.number + 1..end).collect();
                let mut point = *checkpoint;
                for entry in self.read_entries(numbers).await? {
                    // A lost entry may be the right one, which the caller then reports.
                    point = entry.map_or(Point { number: point.number + 1, ..point }, |entry| entry.point);
                    points.push(point);
                }
            }
        }

        select(&points, time.get())
    }
}

/// Returns whether an entry between two consecutive checkpoints may have the wall-clock time `time`.
fn may_enclose(first: Point, next: Point, time: Timestamp) -> bool {
    // Without a clock step, the wall clock has advanced by as much as the catalog clock.
    let elapsed_ms = next.clock_ms.saturating_sub(first.clock_ms).saturating_add(SKEW_MS);
    let earliest_ms = first.wall_ms.min(next.wall_ms.saturating_sub(elapsed_ms));
    let latest_ms = next.wall_ms.max(first.wall_ms.saturating_add(elapsed_ms));
    (earliest_ms..=latest_ms).contains(&time.get())
}

/// Returns the point after which the wall clock has passed `time_ms`.
fn select(points: &[Point], time_ms: i64) -> Result<Option<u64>, SelectError> {
    let mut matches = Vec::new();
    for (index, point) in points.iter().enumerate() {
        if point.wall_ms <= time_ms && points.get(index + 1).is_none_or(|next| next.wall_ms > time_ms) {
            matches.push(*point);
        }
    }

    match matches.as_slice() {
        [first, .., last] if last.clock_ms.saturating_sub(first.clock_ms) > SKEW_MS => {
            Err(SelectError::Ambiguous(matches.iter().map(|point| point.number).collect()))
        }
        _ => Ok(matches.first().map(|point| point.number)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns points that are really `step_ms` apart.
    fn points(step_ms: i64, wall_ms: &[i64]) -> Vec<Point> {
        let point = |(number, wall_ms): (i64, &i64)| Point {
            number: number.unsigned_abs(),
            clock_ms: number * step_ms,
            wall_ms: *wall_ms,
        };
        (1..).zip(wall_ms).map(point).collect()
    }

    #[test]
    fn a_time_selects_no_point_after_a_later_one() {
        let skewed = points(10, &[10, 30, 20, 40]);
        for (time_ms, number) in [(9, None), (10, Some(1)), (25, Some(1)), (30, Some(3)), (99, Some(4))] {
            assert_eq!(select(&skewed, time_ms), Ok(number));
        }
    }

    #[test]
    fn a_time_that_a_clock_has_shown_twice_is_rejected() {
        let stepped = points(SKEW_MS, &[10, 20, 30, 10, 20, 30, 40]);
        assert_eq!(select(&stepped, 25), Err(SelectError::Ambiguous(vec![2, 5])));
        assert_eq!(select(&stepped, 35), Ok(Some(6)));
    }
}
