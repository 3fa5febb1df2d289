//! The loop that copies, which `run` and `promote` share.
//!
//! It works in rounds. A round sends one Fetch request to each broker of the source, and meanwhile appends what the
//! previous round has fetched. A request that fails affects only its partitions, which try again in a later round.
//!
//! A partition goes through these steps:
//!
//! 1. [`topics`] creates its copy, and keeps that as the source has it.
//! 2. [`positions`] finds the end of the copy, and checks that the source's log still leads up to there. It checks
//!    again after every election or error in the source.
//! 3. [`records`] fetches and appends. [`gaps`] notices if the last offsets have nothing to fetch.
//! 4. [`clients`] makes the copy readable, if the operator wants that.

mod clients;
mod gaps;
mod obstacles;
mod positions;
mod records;
mod topics;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use ottla_client_core::TopicPartition;
use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::hidden::Chunk;
use ottla_extension::mirror::Access;
use ottla_protocol::ids::{Offset, Timestamp, TopicId};

use self::obstacles::{Obstacles, Task};
use crate::client::{Client, RETRY_BACKOFF};
use crate::configs::Defaults;
use crate::error::{Error, Result};
use crate::groups::{Arrival, GroupCopier};
use crate::homes::{self, Residents};
use crate::metadata::{Leader, Metadata};
use crate::state::{Failure, State};
use crate::state_topic::Writer;

/// How often the metadata is read, the groups are copied and the state is saved.
const SYNC_INTERVAL: Duration = Duration::from_secs(5);
/// How soon the metadata is read again after an error.
const ERROR_SYNC_INTERVAL: Duration = Duration::from_millis(250);
const GROUP_RETRY_INTERVAL: Duration = Duration::from_secs(1);
const CONFIG_INTERVAL: Duration = Duration::from_secs(30);

/// A process that copies. After an error, it has to be replaced through a new takeover.
pub(crate) struct Copier<'a> {
    pub(crate) writer: Writer<'a>,
    pub(crate) state: State,
    source: Client<'a>,
    defaults: Defaults,
    /// The source's topics. `None` while its metadata cannot be read.
    source_view: Option<Arc<Metadata>>,
    /// The hidden topics.
    pub(crate) copies: Arc<Metadata>,
    /// The topics that exist on both sides and have not failed.
    active: OrdSet<Arc<str>>,
    /// The topics whose configs this process has copied.
    configured: OrdSet<Arc<str>>,
    /// The ids of deleted copies, which a broker that lags may still list.
    replaced: OrdSet<TopicId>,
    /// What this process has told the brokers about each copy, and about the source's topics.
    accesses: OrdMap<Arc<str>, Access>,
    reserved_names: Option<String>,
    /// Sees the destination as applications do.
    destination: Client<'a>,
    cursors: OrdMap<TopicPartition, Cursor>,
    pub(crate) groups: GroupCopier,
    obstacles: Obstacles,
    due: Schedule,
    round: u64,
    /// The time and the total lag of the last save.
    last_lag: Option<(Duration, u64)>,
}

/// The progress of one partition in this process.
///
/// Invariant: the chunks in `queue` are contiguous, from the end of the copy up to `next`.
#[derive(Debug, Default)]
struct Cursor {
    next: Offset,
    /// A chunk is sent until it is acknowledged, and never replaced. So a late request can only be a duplicate.
    queue: VecDeque<Chunk>,
    /// The source's leader whose log is known to lead up to `next`.
    checked: Option<Leader>,
    /// The source's log start offset, while that is beyond `next`.
    skip_to: Option<Offset>,
    /// A time, and the source's high watermark then. Reaching that offset is catching up with that time.
    mark: Option<(Timestamp, Offset)>,
    /// Since when fetches have returned nothing below this high watermark.
    empty_since: Option<(Duration, Offset)>,
    /// The destination has accepted a trim to this offset.
    trimmed_to: Offset,
    /// Whether the hold of a readable copy has kept records below that, so that the trim has to be repeated.
    is_trim_held: bool,
    /// The last round that has fetched records, so that the other partitions go first.
    served_in: u64,
    /// The last round that has sent a chunk, for the same reason.
    sent_in: u64,
}

/// When each periodic task is due, as an uptime.
#[derive(Debug, Default)]
struct Schedule {
    metadata: Duration,
    configs: Duration,
    groups: Duration,
    trim: Duration,
    save: Duration,
    /// The throttle's.
    fetch: Duration,
}

impl<'a> Copier<'a> {
    pub(crate) fn new(writer: Writer<'a>, state: State, defaults: Defaults) -> Self {
        Self {
            source: Client::source(writer.client().env),
            destination: Client::destination(writer.client().env),
            writer,
            state,
            defaults,
            source_view: None,
            copies: Arc::default(),
            active: OrdSet::new(),
            configured: OrdSet::new(),
            replaced: OrdSet::new(),
            accesses: OrdMap::new(),
            reserved_names: None,
            cursors: OrdMap::new(),
            groups: GroupCopier::default(),
            obstacles: Obstacles::default(),
            due: Schedule::default(),
            round: 0,
            last_lag: None,
        }
    }

    /// Runs one round. Any step may wait for a broker that is down, so the state is saved in between.
    ///
    /// # Errors
    /// The process has been fenced, cannot save its state, or finds that the destination has lost records.
    pub(crate) async fn copy_records(&mut self) -> Result<()> {
        self.round += 1;
        if self.now() >= self.due.metadata {
            self.due.metadata = self.now() + SYNC_INTERVAL;
            self.follow_topics().await;
            self.save_if_due().await?;
        }

        self.find_positions().await;
        self.check_positions().await;
        self.save_if_due().await?;

        let is_busy = self.transfer().await?;
        self.confirm_gaps().await;
        self.save_if_due().await?;

        if self.now() >= self.due.trim {
            self.due.trim = self.now() + SYNC_INTERVAL;
            self.trim().await;
        }
        if !is_busy {
            self.source.sleep(RETRY_BACKOFF).await;
        }

        Ok(())
    }

    /// Copies the groups' offsets, if that is due.
    pub(crate) async fn copy_groups(&mut self) -> Result<()> {
        if self.now() < self.due.groups || self.source_view.is_none() {
            return Ok(());
        }

        let residents = self.find_residents().await;
        let arrival = self.groups.check_arrival(self.writer.client(), &self.copies, &self.state, &self.active).await;
        self.state.open_transactions = match &arrival {
            Arrival::OpenTransactions(topics) => topics.iter().cloned().collect(),
            Arrival::Pending | Arrival::Complete => Vec::new(),
        };

        let mut result = self.groups.check_wait(self.now(), &self.state).and(residents.clone().map(drop));
        if let (Arrival::Complete, Ok(residents)) = (arrival, &residents) {
            // A forced promotion relies on the saved ends to cover all commits.
            self.save().await?;
            let is_first = self.state.groups_read_at.is_none();
            let covered = self.groups.commit(self.writer.client(), &self.copies, &mut self.state, residents).await;
            result = covered.map(|topics| self.expose(topics, residents));
            if is_first {
                self.save_soon();
            }
        }
        let result = result.and(self.groups.read(&self.source, &self.state).await);

        // The first commit in a new cluster has to wait for its coordinator.
        let is_transient = result.as_ref().is_err_and(Error::is_retriable);
        self.due.groups = self.now() + if is_transient { GROUP_RETRY_INTERVAL } else { SYNC_INTERVAL };
        self.note(Task::Groups, result);
        Ok(())
    }

    /// Finds the groups that have moved to the destination.
    pub(crate) async fn find_residents(&mut self) -> Result<Residents> {
        let residents = homes::find_residents(&self.destination, &self.state).await?;
        if !self.state.moved_groups.iter().eq(residents.keys()) {
            self.state.moved_groups = residents.keys().cloned().collect();
            self.state.split_groups.retain(|id| residents.contains_key(id));
            self.save_soon();
        }
        Ok(residents)
    }

    pub(crate) async fn save(&mut self) -> Result<()> {
        let now = self.now();
        self.measure_rate(now);
        self.state.obstacles = self.obstacles.lasting(now);
        self.state.obstacles.extend(self.source.env.schema_problem());

        self.writer.save(&mut self.state).await?;
        self.due.save = self.now() + SYNC_INTERVAL;
        self.apply_access().await;
        Ok(())
    }

    /// Returns whether a partition's copy ends at `end`, and is known to match the source.
    pub(crate) fn is_complete(&self, partition: &TopicPartition, end: Offset) -> bool {
        let Some((cursor, state)) = self.cursors.get(partition).zip(self.state.partition(partition)) else {
            return false;
        };
        let is_checked = self.is_active(partition) && cursor.checked.is_some() && state.source_end == Some(end);
        is_checked && state.end == end && cursor.trimmed_to >= state.source_start
    }

    /// Makes the next round delete what the source has deleted.
    pub(crate) fn trim_soon(&mut self) {
        self.due.trim = Duration::ZERO;
    }

    /// Returns everything that is failing now, even if it has only just begun to.
    pub(crate) fn obstacles(&self) -> Vec<String> {
        self.obstacles.all()
    }

    async fn save_if_due(&mut self) -> Result<()> {
        if self.now() >= self.due.save { self.save().await } else { Ok(()) }
    }

    /// Makes the state durable before the next append.
    const fn save_soon(&mut self) {
        self.due.save = Duration::ZERO;
    }

    fn now(&self) -> Duration {
        self.source.uptime()
    }

    fn is_active(&self, partition: &TopicPartition) -> bool {
        self.active.contains(&partition.topic) && self.configured.contains(&partition.topic)
    }

    /// Records the outcome of a task, and returns its value. An error may mean that a leader has moved.
    fn note<T>(&mut self, task: Task, result: Result<T>) -> Option<T> {
        match result {
            Ok(value) => {
                self.obstacles.clear(&task);
                Some(value)
            }
            Err(error) => {
                if error.is_retriable() {
                    self.sync_soon();
                }
                self.obstacles.add(task, error, self.now());
                None
            }
        }
    }

    fn sync_soon(&mut self) {
        self.due.metadata = self.due.metadata.min(self.now() + ERROR_SYNC_INTERVAL);
    }

    /// Stops copying a topic for good.
    fn fail(&mut self, topic: &Arc<str>, failure: Failure) {
        if let Some(state) = self.state.topics.get_mut(topic) {
            state.failure.get_or_insert(failure);
        }

        self.forget(topic);
        self.save_soon();
    }

    /// Drops what this process knows about a topic.
    fn forget(&mut self, topic: &Arc<str>) {
        self.active.remove(topic);
        self.configured.remove(topic);
        self.accesses.remove(topic);
        self.cursors.retain(|partition, _| partition.topic != *topic);
        self.obstacles.clear_topic(topic);
    }

    /// Updates the average of how fast the lag shrinks, from which the remaining time is estimated.
    fn measure_rate(&mut self, now: Duration) {
        let Some(lag) = self.state.partitions().map(|(_, partition)| partition.lag()).sum::<Option<u64>>() else {
            return;
        };
        let (then, earlier_lag) = *self.last_lag.get_or_insert((now, lag));

        let elapsed_ms = u64::try_from(now.saturating_sub(then).as_millis()).unwrap_or(u64::MAX);
        if elapsed_ms >= 1_000 {
            let rate = earlier_lag.saturating_sub(lag).saturating_mul(1_000) / elapsed_ms;
            let previous = self.state.catch_up_rate;
            self.state.catch_up_rate = if previous == 0 { rate } else { u64::midpoint(previous, rate) };
            self.last_lag = Some((now, lag));
        }
    }
}
