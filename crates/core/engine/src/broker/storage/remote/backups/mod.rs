//! Schedules the rounds that keep the backup within `ottla.backup.interval.ms` (ADR 0026).
//!
//! | phase | work | next |
//! |---|---|---|
//! | `Idle` | none until a round is due | `Reading` |
//! | `Reading` | a job reads the catalog | `Scanning` |
//! | `Scanning` | the broker [notes](scan) the offsets of its partitions | `Encoding` or `Copying` |
//! | `Encoding` | the driver encodes the metadata | `Copying` |
//! | `Copying` | jobs upload what is new, as the quota allows | `Sweeping` on one broker, or `Idle` |
//! | `Sweeping` | jobs delete what has expired | `Idle` |
//!
//! A round ends early after a failure, or when the next one is due. The storage keeps its progress.

mod deleted;
mod health;
mod heartbeat;
mod purge;
mod scan;

use alloc::boxed::Box;
use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::{LogId, Uuid};
use ottla_protocol::wire::EncodeError;
use ottla_storage_api::log::StorageError;
use ottla_storage_api::remote::{
    BackupJob, BackupProgress, BackupRequests, BackupRound, BackupStep, MetadataBackup, RemoteJob, RemoteOutcome,
};
use ottla_text::shell::Command;

pub(crate) use self::deleted::DeletedLogs;
use self::health::BackupHealth;
pub use self::health::BackupStatus;
use self::heartbeat::Heartbeat;
use super::ids::Ids;
use super::retries::back_off;
use super::topic::MetadataTopic;
use super::{start, warn};
use crate::context::{Context, RemoteTimer, Timer};
use crate::interface::event::PartitionName;
use crate::primitives::backoff::Backoff;
use crate::primitives::time::Mono;
use crate::replica::{Replicas, Throttle};

/// The groups' offsets are up to two rounds old, and a broker learns that up to one round later.
const ROUNDS_PER_INTERVAL: i64 = 4;
/// The shortest pause between the rounds that follow a request. It grows with the age of the request.
const MIN_PAUSE_MS: i64 = 100;
/// How often a full log directory is checked for deleted logs that have to be given up.
const SPACE_CHECK_INTERVAL_MS: i64 = 500;
const MAX_JITTER_PERCENT: u8 = 16;
/// How often a round looks for objects that have disappeared.
const AUDIT_INTERVAL_MS: i64 = 6 * 3_600_000;
/// One job uploads what the quota allows in this many seconds.
const QUOTA_SECONDS_PER_JOB: u64 = 2;
/// How long the last rounds may delay a shutdown.
const LAST_ROUNDS_TIMEOUT_MS: i64 = 5_000;

/// This broker's rounds. The [module's table](self) has their phases.
///
/// Invariants: at most one job or encoding is in flight, and only its report changes the phase meanwhile. `is_running`
/// holds in the phases `Reading` and `Encoding`, and never in `Idle` and `Scanning`.
#[derive(Debug, Default)]
pub(super) struct Backups {
    phase: Phase,
    /// Whether the phase waits for a job.
    is_running: bool,
    /// When the latest round has started, and when the last one has ended.
    started_at: Mono,
    ended_at: Mono,
    /// Shortens the wait for the next round, so that the brokers do not all append their entries at once.
    jitter_percent: u8,
    next_audit: Mono,
    /// The latest requests, and when they were noticed or backups were turned on.
    requests: BackupRequests,
    requested_at: Mono,
    /// Whether the next round does not wait for its turn.
    is_round_due: bool,
    backoff: Backoff,
    last_rounds: Option<LastRounds>,
    /// The earliest timer that is known to be set.
    timer: Mono,
    heartbeat: Heartbeat,
    pub(super) deleted: DeletedLogs,
    /// When [`Self::on_log_dir_full`] next looks at the kept logs.
    next_space_check: Mono,
    pub(super) health: BackupHealth,
    /// A purge request and the logs that the cleaner has to compact for it, until the broker passes them on.
    pub(super) to_compact: Option<(i64, Vec<LogId>)>,
}

/// The rounds that precede a shutdown.
#[derive(Debug, Clone, Copy)]
struct LastRounds {
    /// How many have yet to start.
    remaining: u8,
    deadline: Mono,
}

#[derive(Debug, Default)]
enum Phase {
    #[default]
    Idle,
    Reading,
    /// Has the last replica that was visited.
    Scanning(BackupRound, Option<LogId>),
    Encoding(BackupRound),
    Copying(Arc<BackupRound>),
    Sweeping,
}

/// Returns `None` if this broker backs up nothing.
pub(super) fn interval_ms(cx: &Context<'_>) -> Option<i64> {
    let config = &cx.config.remote_storage;
    if config.is_read_only { None } else { config.backup_interval_ms }
}

fn period_ms(cx: &Context<'_>) -> Option<i64> {
    interval_ms(cx).map(|interval_ms| (interval_ms / ROUNDS_PER_INTERVAL).max(1))
}

/// Returns whether this broker does the work that is needed once per cluster. Two that overlap do no harm.
fn is_first_broker(cx: &Context<'_>) -> bool {
    cx.image.brokers.iter().find(|(_, broker)| !broker.is_fenced).is_some_and(|(id, _)| *id == cx.config.node_id)
}

/// After an unclean election, for example, earlier restore points may have the only copy of some records.
fn warn_of_truncation(log: LogId, point: u64, cx: &mut Context<'_>) {
    let Some(topic) = cx.image.topics.by_id(log.topic_id).map(|topic| Arc::clone(&topic.name)) else { return };
    let restore = Command::new("restore").option("--topic", &topic).option("--as", "NEW").option("--point", point);
    let reason = format!(
        "the partition has lost records that were backed up. Until they expire, you can get them with {restore}"
    );
    warn(Some(PartitionName { topic, partition: log.partition }), reason.into(), cx);
}

impl Backups {
    /// Starts the two rounds that precede a shutdown. The second one moves the commit point past the first.
    pub(super) fn begin_last_rounds(&mut self, cx: &mut Context<'_>) {
        if self.health.is_enabled() {
            let deadline = cx.now.mono.plus_ms(LAST_ROUNDS_TIMEOUT_MS);
            self.last_rounds = Some(LastRounds { remaining: 2, deadline });
            self.backoff.reset();
            cx.timers.set(deadline, Timer::Remote(RemoteTimer::Backup));
        }
    }

    pub(super) const fn has_last_rounds(&self) -> bool {
        self.last_rounds.is_some()
    }

    /// An operator deletes topics to free a full disk, which must work without the store too.
    pub(super) fn on_log_dir_full(&mut self, full: impl Iterator<Item = Uuid>, cx: &mut Context<'_>) {
        if self.next_space_check <= cx.now.mono {
            self.next_space_check = cx.now.mono.plus_ms(SPACE_CHECK_INTERVAL_MS);
            self.deleted.give_up_logs(&Vec::from_iter(full), |topic_id| self.health.can_upload(topic_id), cx);
        }
    }

    pub(super) fn flush(
        &mut self,
        ids: &mut Ids,
        throttle: &Throttle,
        topic: &MetadataTopic,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        let now = cx.now.mono;
        self.heartbeat.flush(ids, cx);

        let requests = cx.config.remote_storage.backup_requests;
        if requests != self.requests || !self.health.is_enabled() {
            self.requests = requests;
            self.requested_at = now;
            self.next_audit = now;
            self.is_round_due = true;
        }

        self.health.update(&self.deleted, cx);
        let Some(period_ms) = period_ms(cx) else {
            self.last_rounds = None;
            if !self.is_running {
                self.phase = Phase::Idle;
            }
            return;
        };

        if self.last_rounds.is_some_and(|last| last.deadline <= now) {
            return self.abandon_last_rounds("it takes too long", cx);
        }

        if !self.is_running && !self.backoff.is_running(now) && ids.history().is_some() {
            self.advance(period_ms, ids, throttle, topic, replicas, cx);
        }

        // The health must also be updated while a job hangs.
        self.wake_at(now.plus_ms(period_ms), cx);
    }

    /// Does the next piece of work of the current phase, and starts its job if it needs one. No job is running.
    fn advance(
        &mut self,
        period_ms: i64,
        ids: &mut Ids,
        throttle: &Throttle,
        topic: &MetadataTopic,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        let now = cx.now.mono;
        if let Phase::Scanning(round, after) = &mut self.phase {
            // The round identifies its metadata by a batch on disk, and a discarded one would look like a rollback.
            if cx.is_truncating_metadata {
                return;
            }

            *after = scan::add_logs(round, *after, replicas);
            if after.is_some() {
                return self.wake_at(now.plus_ms(1), cx);
            }

            let is_purging = self.health.summary().completed.purge < round.requests.purge;
            self.health.purge_obstacle = None;
            if is_purging {
                let uncompacted = purge::find_uncompacted(round.requests.purge, replicas);
                self.health.purge_obstacle = purge::find_obstacle(&uncompacted, topic, replicas, cx);
                self.to_compact = Some((round.requests.purge, uncompacted));
            }
            round.delays_purge = self.health.purge_obstacle.is_some();
            self.end_scan(cx);
        }

        let step = match &self.phase {
            Phase::Idle if self.next_round(period_ms) > now => return self.wake_at(self.next_round(period_ms), cx),
            Phase::Idle => self.start_round(ids, now),
            Phase::Copying(_) if throttle.is_exceeded(now) => return self.wake_at(throttle.available_at(now), cx),
            Phase::Copying(round) => {
                let max_bytes = cx.config.remote_storage.copy_rate.unsigned_abs().saturating_mul(QUOTA_SECONDS_PER_JOB);
                BackupStep::Copy { round: Arc::clone(round), max_bytes }
            }
            Phase::Sweeping => BackupStep::Sweep,
            Phase::Reading | Phase::Scanning(..) | Phase::Encoding(_) => return,
        };

        let history = ids.history().expect("the caller has checked that");
        self.is_running = true;
        start(RemoteJob::BackUp(BackupJob { history, id: ids.next(), now: self.health.time(cx), step }), cx);
    }

    /// Until a request is fulfilled or a deleted topic is uploaded, rounds are more frequent, because that takes a few
    /// of them on each broker.
    fn next_round(&self, period_ms: i64) -> Mono {
        if self.is_round_due || self.last_rounds.is_some() {
            return self.ended_at;
        }

        let mut next = self.started_at.plus_ms(self.with_jitter(period_ms));
        if !self.health.has_fulfilled(self.requests) {
            next = next.min(self.end_of_pause(self.requested_at, MIN_PAUSE_MS));
        }
        if !self.deleted.is_empty() || self.health.summary().has_open_deletion {
            let since = self.deleted.changed_at().max(self.requested_at);
            next = next.min(self.end_of_pause(since, self.deleted.min_pause_ms()));
        }
        next
    }

    /// Returns the end of the pause after the last round, for work that has waited `since` then.
    fn end_of_pause(&self, since: Mono, min_pause_ms: i64) -> Mono {
        let waited_ms = self.ended_at.since_us(since).cast_signed() / 1000;
        self.ended_at.plus_ms(self.with_jitter(min_pause_ms.max(waited_ms / 4)))
    }

    fn with_jitter(&self, ms: i64) -> i64 {
        ms - ms / 100 * i64::from(self.jitter_percent)
    }

    fn start_round(&mut self, ids: &mut Ids, now: Mono) -> BackupStep {
        self.phase = Phase::Reading;
        self.started_at = now;
        self.jitter_percent = ids.next().to_bytes()[15] % MAX_JITTER_PERCENT;
        self.is_round_due = false;

        if let Some(last) = &mut self.last_rounds {
            last.remaining = last.remaining.saturating_sub(1);
        }

        // The storage remembers an audit that has failed.
        let audits = self.next_audit <= now;
        if audits {
            self.next_audit = now.plus_ms(AUDIT_INTERVAL_MS);
        }

        BackupStep::Read { audits }
    }

    fn end_scan(&mut self, cx: &mut Context<'_>) {
        let Phase::Scanning(mut round, _) = core::mem::take(&mut self.phase) else { unreachable!("a scan has ended") };
        round.metadata_end = cx.image.end_offset;
        self.deleted.add_to(&mut round);

        if self.health.summary().metadata_end.is_none_or(|end| end < round.metadata_end) {
            scan::encode_metadata(cx);
            self.is_running = true;
            self.phase = Phase::Encoding(round);
        } else {
            self.phase = Phase::Copying(Arc::new(round));
        }
    }

    pub(super) fn on_encoded(&mut self, result: Result<Box<MetadataBackup>, EncodeError>, cx: &mut Context<'_>) {
        let Phase::Encoding(round) = core::mem::take(&mut self.phase) else { unreachable!("the phase has waited") };
        self.is_running = false;

        match result {
            Ok(metadata) => self.phase = Phase::Copying(Arc::new(BackupRound { metadata: Some(*metadata), ..round })),
            Err(error) => self.fail(&format!("cannot encode the metadata: {error}"), cx),
        }
    }

    pub(super) fn on_report(
        &mut self,
        job: &RemoteJob,
        result: &Result<RemoteOutcome, StorageError>,
        throttle: &mut Throttle,
        cx: &mut Context<'_>,
    ) {
        self.heartbeat.on_report(job, result);
        let RemoteJob::BackUp(job) = job else { return };

        assert!(self.is_running, "a backup job has ended, although none runs");
        self.is_running = false;

        match result {
            Ok(RemoteOutcome::BackedUp(progress)) => {
                throttle.record(cx.now.mono, progress.uploaded_bytes);
                self.health.on_progress(&job.step, progress, cx);
                self.on_progress(&job.step, progress, cx);
            }
            Ok(_) => unreachable!("each kind of job has one kind of outcome"),
            // Deletions that fail must not delay uploads.
            Err(error) if job.step == BackupStep::Sweep => {
                self.health.on_sweep_failed(&error.detail, cx);
                self.end_round(cx);
            }
            Err(error) => self.fail(&error.detail, cx),
        }
    }

    fn on_progress(&mut self, step: &BackupStep, progress: &BackupProgress, cx: &mut Context<'_>) {
        let is_stopping = self.last_rounds.is_some();
        let has_time = period_ms(cx).is_some_and(|period_ms| cx.now.mono < self.started_at.plus_ms(period_ms));
        match step {
            // This broker may be deposed, or the whole cluster may run on outdated disks.
            BackupStep::Read { .. } if progress.summary.metadata_end.is_some_and(|end| end > cx.image.end_offset) => {
                let reason = "the backup has newer metadata than this broker. If the cluster runs on old copies of its \
                    disks, stop it and run ottla restore, or keep its state with ottla backup reset";
                self.fail(reason, cx);
            }
            BackupStep::Read { .. } => {
                let round = scan::new_round(progress.summary.entry, self.health.time(cx), self.requests, cx);
                self.phase = Phase::Scanning(round, None);
            }
            BackupStep::Copy { .. } => {
                for (log, point) in &progress.truncated {
                    warn_of_truncation(*log, *point, cx);
                }

                self.deleted.on_progress(progress, cx);
                self.backoff.reset();

                if progress.has_more && (has_time || is_stopping) {
                    return;
                }

                if is_first_broker(cx) && !is_stopping {
                    self.phase = Phase::Sweeping;
                } else {
                    self.end_round(cx);
                }
            }
            BackupStep::Sweep if progress.has_more && has_time && !is_stopping => {}
            BackupStep::Sweep => self.end_round(cx),
        }
    }

    fn end_round(&mut self, cx: &Context<'_>) {
        self.phase = Phase::Idle;
        self.ended_at = cx.now.mono;
        self.last_rounds.take_if(|last| last.remaining == 0);
    }

    fn fail(&mut self, reason: &str, cx: &mut Context<'_>) {
        self.health.on_failed(reason);
        back_off(&mut self.backoff, RemoteTimer::Backup, cx);
        self.is_round_due = true;
        self.abandon_last_rounds(reason, cx);
        self.end_round(cx);
    }

    fn abandon_last_rounds(&mut self, reason: &str, cx: &mut Context<'_>) {
        if self.last_rounds.take().is_some() {
            warn(None, format!("shutting down without a last backup: {reason}").into(), cx);
        }
    }

    /// Makes sure of a step no later than `at`, without a new timer in each step.
    fn wake_at(&mut self, at: Mono, cx: &mut Context<'_>) {
        if self.timer <= cx.now.mono || at < self.timer {
            self.timer = at;
            cx.timers.set(at, Timer::Remote(RemoteTimer::Backup));
        }
    }
}
