//! Reads restore points when they are new, and again just before they may expire (`wrong-restore` and
//! `lost-restore-point`).

use ottla_restore::{At, Restore, RestoreError};

use super::super::backup_requests::SeenPoint;
use super::super::executor::at_once;
use super::cluster::KnownPoint;
use super::records::{Contents, Moment, download};
use super::{Anomaly, Checked, Disaster};

impl Disaster {
    /// Checks and remembers the latest restore point of a cluster, once its backup is complete.
    pub(super) fn check_latest_point(&mut self, at: usize) -> Checked {
        let cluster = &self.clusters[at];
        let is_incomplete =
            || at_once(self.backup(at).load(At::Latest)).is_ok_and(|it| it.summary().complete.is_none());
        if !cluster.has_backup || (cluster.points.is_empty() && is_incomplete()) {
            return Ok(());
        }

        let (restore, contents) = self.read_point(at, At::Latest)?;
        self.check_contents(at, &restore, &contents)?;

        let summary = restore.point.summary();
        self.check_deleted_topics(at, &summary)?;

        let segments = restore.partitions.iter().flat_map(|(_, plan)| plan.segments()).map(|it| it.id.to_string());
        self.clusters[at].points.push(KnownPoint {
            seen: SeenPoint::new(&summary, self.now),
            wall: summary.latest.wall,
            contents,
            segments: segments.collect(),
        });

        Ok(())
    }

    /// Compares what a restore returns with the history of its source, the cluster `at`.
    pub(super) fn check_contents(&self, at: usize, restore: &Restore, contents: &Contents) -> Checked {
        let cluster = &self.clusters[at];
        let summary = restore.point.summary();
        let (_, written_at) = self.writers[&self.entry_key(at, summary.entry)];

        let complete = Moment {
            us: cluster.sim.tiering.requests.fulfilled_until(&summary),
            max_wall_ms: restore.complete_at.map_or(0, |time| time.get()),
        };
        cluster.written.check_restore(contents, written_at, complete).map_err(|anomaly| {
            self.locate(
                at,
                Anomaly { detail: format!("restore point {}: {}", summary.entry, anomaly.detail), ..anomaly },
            )
        })
    }

    /// Returns the known points that must be restorable. Those of a lost cluster no longer expire.
    pub(super) fn retained_points(&self, at: usize) -> impl Iterator<Item = &KnownPoint> {
        let cluster = &self.clusters[at];
        let now = cluster.lost_at.unwrap_or(self.now);
        cluster.points.iter().filter(move |point| cluster.has_backup && self.retains(at, point, now))
    }

    fn retains(&self, at: usize, point: &KnownPoint, now: u64) -> bool {
        self.clusters[at].sim.tiering.requests.retains(point.seen, self.settings.retention_ms, now)
    }

    /// Reads those points again that may expire before the next tick.
    pub(super) fn check_expiring_points(&self, at: usize) -> Checked {
        let mut expiring = self.retained_points(at).filter(|point| !self.retains(at, point, self.next_tick));
        expiring.try_for_each(|point| self.check_unchanged(at, point))
    }

    pub(super) fn check_retained_points(&mut self, at: usize) -> Checked {
        self.retained_points(at).try_for_each(|point| self.check_unchanged(at, point))?;
        self.check_latest_point(at)
    }

    fn check_unchanged(&self, at: usize, point: &KnownPoint) -> Checked {
        let selected = At::Point(point.seen.number);
        let (_, contents) = self.read_point(at, selected)?;
        if contents == point.contents { Ok(()) } else { Err(self.lost_point(at, selected, "its records have changed")) }
    }

    fn read_point(&self, at: usize, selected: At) -> Checked<(Restore, Contents)> {
        let read = async {
            let restore = Restore::plan(self.backup(at), self.clusters[at].config.clone(), selected).await?;
            restore.check_complete()?;
            let contents = download(&restore).await?;
            Ok((restore, contents))
        };
        at_once(read).map_err(|error: RestoreError| self.lost_point(at, selected, &error.to_string()))
    }

    fn lost_point(&self, at: usize, selected: At, why: &str) -> Anomaly {
        let detail = format!("{selected:?} cannot be restored: {why}");
        self.locate(at, Anomaly { name: "lost-restore-point", detail })
    }
}
