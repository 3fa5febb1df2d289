//! Decides when a checkpoint is written, and which restore points and objects expire with it.
//!
//! The floor never passes the commit point. So no round of an unfenced broker has started below it.

use ottla_collections::OrdSet;

use super::catalog::{Catalog, Checkpoint, HeldSegment, Point};

/// The number of entries after which a checkpoint is due. It bounds the reads for one restore point.
pub(super) const CHECKPOINT_ENTRIES: u64 = 64;
/// Objects expire only at checkpoints, so there are at least this many per retention period.
const CHECKPOINTS_PER_RETENTION: i64 = 16;
/// The largest margin on the retention. A broker sets its catalog clock from entries that were dated before their
/// upload, so the catalog's clock jumps ahead when a broker that has a later one is unfenced.
const MAX_CLOCK_LAG_MS: i64 = 60_000;

impl Catalog {
    /// Returns whether the next entry should be a checkpoint.
    pub(super) fn is_checkpoint_due(&self, retention_ms: i64) -> bool {
        let Some(last) = self.checkpoints.last() else { return true };
        let has_many_entries = self.point.number.saturating_sub(last.point.number) >= CHECKPOINT_ENTRIES;

        let age_ms = self.point.clock_ms.saturating_sub(last.point.clock_ms);
        let is_old = age_ms >= retention_ms / CHECKPOINTS_PER_RETENTION;
        let has_advanced = self.commit_point() > last.commit_point;
        let needs_restorable_checkpoint = has_advanced && (is_old || self.oldest_restorable().is_none());

        // A purge takes two checkpoints: one after all logs have followed it, and one that raises the floor to that.
        let advances_purge =
            self.followed_purge() > last.purge || self.purge_floor().is_some_and(|floor| floor > self.floor);

        has_many_entries || needs_restorable_checkpoint || advances_purge
    }

    /// Expires the restore points that are purged, or are not needed for any time in the last `retention_ms`.
    pub(super) fn raise_floor(&mut self, retention_ms: i64) {
        let margin_ms = MAX_CLOCK_LAG_MS.min(retention_ms / 4);
        let horizon_ms = self.point.clock_ms.saturating_sub(retention_ms).saturating_sub(margin_ms);
        if let Some(commit_point) = self.commit_point() {
            let by_age = self.checkpoint_written_by(horizon_ms).and_then(|it| it.commit_point).unwrap_or(0);
            let by_purge = self.purge_floor().unwrap_or(0);
            let floor = by_age.max(by_purge).min(commit_point);
            self.floor = self.floor.max(floor);
        }

        let below = self.checkpoints.partition_point(|it| it.point.number <= self.floor);
        self.checkpoints.drain(..below.saturating_sub(1));
        self.expire_deleted();
    }

    /// Returns the latest checkpoint that is known to have been in the store at `clock_ms`.
    ///
    /// An entry is dated before its upload, which can hang for any time, so its own date proves nothing. But its commit
    /// point had been read by every unfenced broker before that date.
    fn checkpoint_written_by(&self, clock_ms: i64) -> Option<&Checkpoint> {
        let dated = self.checkpoints.iter().rfind(|it| it.point.clock_ms <= clock_ms)?;
        let last_read = dated.commit_point?;
        self.checkpoints.iter().rfind(|it| it.point.number <= last_read)
    }

    /// Makes this the content of a checkpoint at `point`, and notes which objects it no longer uses.
    pub(super) fn mark_checkpoint(&mut self, point: Point) {
        self.point = point;
        self.checkpoints.push(Checkpoint { point, commit_point: self.commit_point(), purge: self.followed_purge() });

        let mut used: OrdSet<&str> = self.metadata.iter().map(|metadata| &*metadata.snapshot).collect();
        for manifest in self.logs.values().flat_map(|log| log.copy.manifests()) {
            used.extend(manifest.parts.iter().map(|part| &*part.pack));
            used.extend(manifest.segments.iter().map(|segment| &*segment.stem));
        }

        for (name, object) in &mut self.objects {
            if !used.contains(&**name) {
                object.unused_since.get_or_insert(point.number);
            }
        }
        for (stem, segment) in &mut self.segments {
            if !used.contains(&**stem) {
                segment.unused_since.get_or_insert(point.number);
            }
        }

        self.renew_unfinished_deletions();
    }

    /// Returns whether a restore point that has not expired may use an object.
    pub(super) fn is_retained(&self, unused_since: Option<u64>) -> bool {
        unused_since.is_none_or(|number| number > self.floor)
    }

    /// Returns whether the cluster or one of its restore points may need a segment.
    pub(super) fn holds(&self, segment: &HeldSegment) -> bool {
        !segment.is_released || self.is_retained(segment.unused_since)
    }

    /// Returns the first entry that is needed to read those from the floor on.
    pub(super) fn first_entry(&self) -> u64 {
        self.checkpoints.first().map_or(0, |first| first.point.number)
    }

    /// Returns the latest purge request that no remaining restore point precedes.
    pub(super) fn purge_at_floor(&self) -> i64 {
        self.checkpoints.iter().rfind(|it| it.point.number <= self.floor).map_or(0, |it| it.purge)
    }

    /// Returns the latest purge request that all brokers and logs have followed.
    pub(super) fn followed_purge(&self) -> i64 {
        self.latest_confirmed().map_or(0, |stamp| stamp.purge)
    }

    /// Returns the first checkpoint after an unfulfilled purge request, once the commit point has reached it.
    fn purge_floor(&self) -> Option<u64> {
        let fulfilled = self.purge_at_floor();
        let number = self.checkpoints.iter().find(|it| it.purge > fulfilled)?.point.number;
        (number <= self.commit_point()?).then_some(number)
    }
}
