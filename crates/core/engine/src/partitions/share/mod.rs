//! The share-partition leader: delivers the records of this broker's partitions to share groups (KIP-932).
//!
//! A *share-partition* is a group's view of one partition. It is loaded from the share coordinator when a session first
//! fetches it, and unloaded when it has neither sessions nor unfinished work, or when its leadership ends.
//!
//! Inputs only change state, and note which share-partitions and requests that affects. [`Shares::flush`] then does the
//! work at the end of the step, so that all acknowledgements of a step share one write, and older requests are served
//! first.

mod acknowledgements;
mod chunk;
mod dead_letters;
mod fetch;
mod lifecycle;
mod partition;
mod pending;
mod requests;
mod sessions;
mod status;
mod table;
mod window;
mod writer;

use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::problem::{NodeProblem, ShareProblem};
use ottla_protocol::ids::{LogId, Offset};
use ottla_storage_api::log::Ticket;

use crate::calls::persister::{Persister, SharePartitionKey};
use crate::config::NodeConfig;
use crate::config::share_partition::Settings;
use crate::context::Context;
use crate::interface::input::RequestId;
use crate::metadata::Image;
use crate::metadata::share_settings::of as settings;
use crate::primitives::deadlines::Deadlines;
use crate::primitives::id_map::IdMap;
use crate::primitives::random::Random;
use crate::primitives::time::Mono;
use crate::replica::{Replica, Replicas};

pub use status::{Holder, ShareCounters, SharePartitionStatus};

use dead_letters::DeadLetters;
use fetch::Read;
use lifecycle::StateJob;
use pending::Pending;
use sessions::Sessions;
use table::Table;

/// The share sessions, share-partitions and requests of one broker.
#[derive(Debug)]
pub(crate) struct Shares {
    sessions: Sessions,
    table: Table,
    pending: OrdMap<RequestId, Pending>,
    /// The share-partitions that may have records for their waiting requests.
    woken: OrdSet<SharePartitionKey>,
    /// The requests that may be able to complete.
    ready: OrdSet<RequestId>,
    /// The requests that could not open a session. They complete at their deadline, or when a session closes.
    rejected: OrdSet<RequestId>,
    /// The share-partitions that may need a load, a write, a dead letter or another timer.
    changed: OrdSet<SharePartitionKey>,
    /// The share-partitions that have kept a chunk for later requests, the oldest first.
    cached: VecDeque<SharePartitionKey>,
    /// The share-partitions that sessions refer to, and whose last load found no state.
    missing_state: OrdMap<SharePartitionKey, ShareProblem>,
    state_jobs: IdMap<Ticket, StateJob>,
    reads: IdMap<Ticket, Read>,
    dead_letters: DeadLetters,
    deadlines: Deadlines<Deadline>,
    seeds: Random,
    is_stopping: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Deadline {
    Partition(SharePartitionKey),
    Request(RequestId),
}

impl Shares {
    pub(crate) fn new(seed: u128) -> Self {
        Self {
            sessions: Sessions::default(),
            table: Table::default(),
            pending: OrdMap::new(),
            woken: OrdSet::new(),
            ready: OrdSet::new(),
            rejected: OrdSet::new(),
            changed: OrdSet::new(),
            cached: VecDeque::new(),
            missing_state: OrdMap::new(),
            state_jobs: IdMap::default(),
            reads: IdMap::default(),
            dead_letters: DeadLetters::default(),
            deadlines: Deadlines::default(),
            seeds: Random::stream(seed, "share backoff"),
            is_stopping: false,
        }
    }

    /// Returns whether [`Self::flush`] or [`Self::pop_topic_to_create`] has anything to do.
    pub(crate) fn has_queued_work(&self) -> bool {
        !self.woken.is_empty()
            || !self.ready.is_empty()
            || !self.changed.is_empty()
            || self.dead_letters.has_queued_work()
    }

    /// Serves the requests that can complete, and starts the reads and writes that the step has made necessary.
    pub(crate) fn flush(&mut self, replicas: &Replicas, persister: &mut Persister, cx: &mut Context<'_>) {
        loop {
            if let Some(key) = self.woken.pop_first() {
                self.serve_waiting(&key, replicas, cx);
            } else if let Some(id) = self.ready.pop_first() {
                self.serve(id, replicas, cx);
            } else if let Some(key) = self.changed.pop_first() {
                self.maintain(&key, replicas, persister, cx);
            } else if !self.send_dead_letters(cx) {
                return;
            }
        }
    }

    /// Must be called when a partition's high watermark or last stable offset advances.
    pub(crate) fn on_log_advanced(&mut self, log: LogId) {
        self.woken.extend(self.table.of_log(log).filter(|(_, entry)| !entry.waiting.is_empty()).map(|(key, _)| key));
    }

    /// Returns when [`Self::tick`] must be called next.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.deadlines.next()
    }

    pub(crate) fn tick(&mut self, cx: &Context<'_>) {
        while let Some(deadline) = self.deadlines.pop_due(cx.now.mono) {
            match deadline {
                Deadline::Request(id) => _ = self.ready.insert(id),
                Deadline::Partition(key) => {
                    if let Some(partition) = self.table.get_mut(key.log, &key.group).and_then(|it| it.active()) {
                        partition.on_timer(&settings(&key.group, cx.config, cx.image), cx.now.mono);
                    }
                    self.touch(key);
                }
            }
        }
    }

    /// Completes the requests that wait for records, and starts no further work.
    pub(crate) fn stop(&mut self) {
        self.is_stopping = true;
        self.ready.extend(self.pending.keys());
        self.dead_letters.stop();
    }

    /// Describes the loaded share-partitions.
    pub(crate) fn status(
        &self,
        replicas: &Replicas,
        config: &NodeConfig,
        image: &Image,
        now: Mono,
    ) -> Vec<SharePartitionStatus> {
        let describe = |(key, partition): (SharePartitionKey, &partition::SharePartition)| {
            let settings = settings(&key.group, config, image);
            Some(partition.status(&key.group, bound(replicas.get(key.log)?, &settings), &settings, now))
        };
        self.table.loaded().filter_map(describe).collect()
    }

    pub(crate) const fn session_bytes(&self) -> u64 {
        self.sessions.held_bytes()
    }

    /// Lists the problems of the share-partitions, up to `max_per_kind` of each kind.
    pub(crate) fn problems(&self, max_per_kind: usize) -> impl Iterator<Item = NodeProblem> {
        let failing =
            self.dead_letters.problems.values().take(max_per_kind).cloned().map(NodeProblem::DeadLettersFailing);
        failing.chain(self.missing_state.values().take(max_per_kind).cloned().map(NodeProblem::ShareStateMissing))
    }

    /// Notes that the state of a share-partition's records has changed.
    fn touch(&mut self, key: SharePartitionKey) {
        self.woken.insert(key.clone());
        self.changed.insert(key);
    }
}

fn key_of(group: &Arc<str>, log: LogId) -> SharePartitionKey {
    SharePartitionKey { group: group.clone(), log }
}

/// Returns the offset up to which a group may read, exclusive.
const fn bound(replica: &Replica, settings: &Settings<'_>) -> Offset {
    if settings.is_read_committed { replica.last_stable_offset() } else { replica.high_watermark() }
}
