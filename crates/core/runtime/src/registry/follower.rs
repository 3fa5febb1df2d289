//! Follows the registry's topic, and has its committed records applied to the replica.

use ottla_engine::Mono;
use ottla_protocol::ErrorCode;
use ottla_protocol::fetch::OffsetSpec;
use ottla_protocol::ids::{Offset, TopicId};
use ottla_protocol::records::Records;

use super::calls::{self, Component, Reply};
use super::effect::{Context, Effect, Notice};
use super::replica::{Applied, Job, Position, Task};

/// How long fetches must keep failing before a warning is logged. The value is longer than a normal failover.
const WARN_AFTER_MS: u64 = 15_000;
/// An interruption shorter than this never causes a reload.
const MIN_STALE_AFTER_MS: u64 = 60_000;

/// How far the replica has followed the topic.
#[derive(Debug, Default)]
pub(super) struct Progress {
    /// `None` if there is no topic.
    pub(super) position: Option<Position>,
    /// Whether the replica has reached the high watermark since it was last reset.
    pub(super) is_loaded: bool,
    /// The number of applied records that no Ottla registry wrote.
    pub(super) foreign_records: u64,
    /// Why the last fetch failed, if it did.
    pub(super) error: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct Follower {
    pub(super) progress: Progress,
    activity: Activity,
    /// Whether the state must be discarded, and the topic read again from its start.
    must_reload: bool,
    retry_at: Option<Mono>,
    /// `None` while nothing needs the follower.
    last_success: Option<Mono>,
    has_warned: bool,
}

#[derive(Debug, Default, Clone, Copy)]
enum Activity {
    #[default]
    Idle,
    FindingStart(TopicId),
    Fetching(Position),
    RunningJob,
}

impl Follower {
    /// Starts the next fetch. Once the follower `is_needed`, it continues for as long as the topic exists.
    pub(super) fn poll(&mut self, is_needed: bool, cx: &mut Context<'_>) {
        self.last_success = self.last_success.or(is_needed.then_some(cx.now.mono));
        if cx.must_wait(&mut self.retry_at) || self.last_success.is_none() || !matches!(self.activity, Activity::Idle) {
            return;
        }

        let (name, Some(topic)) = (&cx.metadata.name, &cx.metadata.topic) else {
            self.last_success = None;
            if self.progress.position.is_some() {
                self.run(Task::Reset(None), cx);
            }
            return;
        };

        let (activity, call) = match self.progress.position.filter(|it| it.topic_id == topic.id && !self.must_reload) {
            Some(at) => (Activity::Fetching(at), calls::fetch(name, topic, at, self.progress.is_loaded)),
            None => (
                Activity::FindingStart(topic.id),
                calls::list_offset(Component::Follower, name, topic, OffsetSpec::Earliest),
            ),
        };

        match call {
            Ok(call) => {
                self.activity = activity;
                cx.send(call);
            }
            Err(error) => self.fail(error, cx),
        }
    }

    pub(super) const fn next_deadline(&self) -> Option<Mono> {
        self.retry_at
    }

    pub(super) fn on_response(&mut self, reply: Reply, cx: &mut Context<'_>) {
        let result = match std::mem::take(&mut self.activity) {
            Activity::Fetching(position) => self.on_fetched(position, reply, cx),
            Activity::FindingStart(topic_id) => calls::listed_offset(reply).map(|next_offset| {
                self.run(Task::Reset(Some(Position { topic_id, next_offset, last_epoch: None })), cx);
            }),
            Activity::Idle | Activity::RunningJob => unreachable!("the follower has no call in flight"),
        };
        result.unwrap_or_else(|error| self.fail(error, cx));
    }

    fn on_fetched(&mut self, start: Position, reply: Reply, cx: &mut Context<'_>) -> Result<(), String> {
        let (code, data) = calls::fetched(reply)?;
        if code == ErrorCode::OffsetOutOfRange || data.diverging_epoch.end_offset >= 0 {
            cx.notify(Notice::LostRecords);
            self.must_reload = true;
            return Ok(());
        }

        if code != ErrorCode::None {
            return Err(format!("Fetch at offset {} failed with {code}", start.next_offset));
        }

        let records = data.records.as_ref().and_then(Records::in_memory).cloned().unwrap_or_default();
        if self.may_have_missed_tombstones(cx) {
            self.must_reload = true;
        } else if records.is_empty() && self.progress.is_loaded {
            self.succeed(cx);
        } else {
            self.run(Task::Apply { records, start, high_watermark: Offset::new(data.high_watermark) }, cx);
        }

        Ok(())
    }

    /// Returns whether compaction may have removed a tombstone since the last successful fetch.
    fn may_have_missed_tombstones(&self, cx: &Context<'_>) -> bool {
        let retention_ms = cx.metadata.topic.as_ref().map_or(0, |topic| topic.delete_retention_ms);
        self.last_success.is_some_and(|at| cx.elapsed_ms(at) > MIN_STALE_AFTER_MS.max(retention_ms / 2))
    }

    pub(super) fn on_reset(&mut self, position: Option<Position>, cx: &Context<'_>) {
        self.progress = Progress { position, ..Progress::default() };
        self.must_reload = false;
        self.succeed(cx);
    }

    pub(super) fn on_applied(&mut self, applied: Result<Applied, String>, cx: &mut Context<'_>) {
        let Applied { end, is_loaded, foreign_records, invalid_records, .. } = match applied {
            Ok(applied) => applied,
            Err(error) => return self.fail(error, cx),
        };
        self.progress.position = Some(end);

        self.progress.is_loaded = is_loaded;
        self.progress.foreign_records += foreign_records;
        invalid_records.into_iter().for_each(|(offset, error)| cx.notify(Notice::InvalidRecord(offset, error)));
        self.succeed(cx);
    }

    fn run(&mut self, task: Task, cx: &mut Context<'_>) {
        self.activity = Activity::RunningJob;
        cx.effects.push(Effect::Run(Job(task)));
    }

    fn succeed(&mut self, cx: &Context<'_>) {
        self.activity = Activity::Idle;
        self.progress.error = None;
        self.has_warned = false;
        self.last_success = self.last_success.map(|_| cx.now.mono);
    }

    fn fail(&mut self, error: String, cx: &mut Context<'_>) {
        let is_lasting = self.last_success.is_some_and(|at| cx.elapsed_ms(at) >= WARN_AFTER_MS);
        if is_lasting && !std::mem::replace(&mut self.has_warned, true) {
            cx.notify(Notice::Unreadable(error.clone()));
        }

        self.activity = Activity::Idle;
        self.progress.error = Some(error);
        self.retry_at = cx.retry_at();
    }
}
