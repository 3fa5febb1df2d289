//! Copies the offsets of groups, but never ahead of the records.
//!
//! It is not enough to clamp a commit to the end of its partition. An application's input offset could then pass its
//! copied output, which a failover would lose. So a [`Snapshot`] reads the commits first, and then the ends of all
//! partitions. It is committed once the copy has everything up to those ends.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_client_core::TopicPartition;
use ottla_protocol::ids::{Offset, Timestamp, TopicId};
use ottla_text::abbreviate;

use crate::client::{CONCURRENT_REQUESTS, Client, Commits, ListedGroup, all};
use crate::error::{Error, Result};
use crate::metadata::Metadata;
use crate::state::State;

/// Unchanged offsets are committed again this often. A group without members expires, and looks unused to an operator.
const RECOMMIT_INTERVAL: Duration = Duration::from_secs(30);
/// The default `transaction.max.timeout.ms`. A transaction that stays open for longer probably hangs.
const MAX_TRANSACTION_TIME: Duration = Duration::from_secs(900);

/// The groups of the source, and the ends of its partitions a moment later.
#[derive(Debug, Clone)]
pub(crate) struct Snapshot {
    pub(crate) read_at: Timestamp,
    /// The groups that have offsets in the mirror's topics, with only those offsets.
    pub(crate) groups: BTreeMap<String, (ListedGroup, Commits)>,
    /// The source's metadata, with only the mirror's topics.
    pub(crate) metadata: Metadata,
    pub(crate) ends: BTreeMap<TopicPartition, Offset>,
}

impl Snapshot {
    /// With `require_stable`, this fails while a transaction is about to change a group's offsets.
    pub(crate) async fn read(source: &Client<'_>, state: &State, require_stable: bool) -> Result<Self> {
        let read_at = source.env.now().wall;
        let earlier = source.metadata().await?;
        let mut listed = source.list_groups(&earlier).await?;
        listed.retain(|group| state.settings.selects_group(&group.id));

        // The transactions of other applications must not hold up the mirror.
        let is_wanted = |name: &str| earlier.topics.get(name).is_none_or(|topic| state.covers(name, topic));
        let reads = stream::iter(listed).map(async |group| {
            let commits =
                source.commits(&group, require_stable, is_wanted).await.map_err(|error| of_group(error, &group.id))?;
            Ok((group.id.clone(), (group, commits)))
        });
        let mut groups: BTreeMap<_, _> = reads.buffered(CONCURRENT_REQUESTS).try_collect().await?;

        // An application may have created its output topic just before it committed.
        let mut metadata = source.metadata().await?;
        state.check_source(&metadata)?;
        metadata.topics.retain(|name, topic| state.covers(name, topic));
        let ends = all(source.high_watermarks(&metadata, &metadata.all_partitions()).await)?;

        for (_, commits) in groups.values_mut() {
            commits.retain(|partition, _| ends.contains_key(partition));
            for (partition, commit) in commits {
                commit.offset = commit.offset.min(ends[partition]);
            }
        }

        groups.retain(|_, (_, commits)| !commits.is_empty());
        Ok(Self { read_at, groups, metadata, ends })
    }

    pub(crate) fn topic_ids(&self) -> impl Iterator<Item = (&Arc<str>, TopicId)> {
        self.metadata.topics.iter().map(|(name, topic)| (name, topic.id))
    }
}

/// How far the copies are from a snapshot.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Arrival {
    /// There is no snapshot, or records are missing.
    Pending,
    /// The copies have the records, but not yet the ends of their transactions in these topics.
    OpenTransactions(BTreeSet<Arc<str>>),
    Complete,
}

#[derive(Debug, Default)]
pub(crate) struct GroupCopier {
    /// The snapshot that waits for its records.
    pending: Option<Snapshot>,
    /// What this process has committed, and when it began to.
    committed: BTreeMap<String, Commits>,
    committed_since: Duration,
    /// Since when the snapshot has waited only for open transactions.
    blocked_since: Option<Duration>,
}

impl GroupCopier {
    /// Reads the next snapshot, unless one is waiting. Replacing that could keep a busy mirror from ever reaching one.
    pub(crate) async fn read(&mut self, source: &Client<'_>, state: &State) -> Result<()> {
        if self.pending.is_none() {
            self.pending = Some(Snapshot::read(source, state, false).await?);
        }
        Ok(())
    }

    /// Replaces the waiting snapshot with one whose records have all arrived.
    pub(crate) fn set_final(&mut self, snapshot: Snapshot) {
        self.pending = Some(snapshot);
    }

    /// Forgets all progress. A new copy of a topic has none of its predecessor's commits.
    pub(crate) fn start_over(&mut self) {
        *self = Self::default();
    }

    /// Compares the copies with the waiting snapshot.
    pub(crate) async fn check_arrival(
        &mut self,
        destination: &Client<'_>,
        copies: &Metadata,
        state: &State,
        active: &BTreeSet<Arc<str>>,
    ) -> Arrival {
        let blocked_since = self.blocked_since.take();
        let is_copied = |(name, id): (&Arc<str>, _)| active.contains(name) && state.topics[name].source_id == id;
        self.pending.take_if(|snapshot| !snapshot.topic_ids().all(is_copied));
        let Some(Snapshot { ends, .. }) = &self.pending else { return Arrival::Pending };

        if !ends.iter().all(|(partition, end)| state.partition(partition).is_some_and(|copy| copy.end >= *end)) {
            return Arrival::Pending;
        }

        let stable = destination.stable_offsets(copies, &Vec::from_iter(ends.keys().cloned())).await;
        let Ok(stable) = all(stable) else { return Arrival::Pending };

        let open = stable.into_iter().filter(|(partition, offset)| *offset < ends[partition]);
        let topics = BTreeSet::from_iter(open.map(|(partition, _)| partition.topic));
        if topics.is_empty() {
            return Arrival::Complete;
        }

        self.blocked_since = blocked_since.or(Some(destination.uptime()));
        Arrival::OpenTransactions(topics)
    }

    /// Fails if the snapshot has waited for transactions for longer than they may take.
    pub(crate) fn check_wait(&self, now: Duration, state: &State) -> Result<()> {
        if self.blocked_since.is_none_or(|since| now < since + MAX_TRANSACTION_TIME) {
            return Ok(());
        }

        let topics = abbreviate(&state.open_transactions);
        Err(Error::blocked(format!("a transaction hangs in {topics}; run `ottla txn list --hanging` for the source")))
    }

    /// Commits the waiting snapshot, whose records must have arrived. One group's error does not stop the others.
    pub(crate) async fn commit(
        &mut self,
        destination: &Client<'_>,
        copies: &Metadata,
        state: &mut State,
    ) -> Result<()> {
        let Some(snapshot) = self.pending.take() else { return Ok(()) };
        if destination.uptime() >= self.committed_since + RECOMMIT_INTERVAL {
            self.committed.clear();
            self.committed_since = destination.uptime();
        }

        let changed = snapshot.groups.iter().filter(|(id, (_, commits))| self.committed.get(*id) != Some(commits));
        let commits = stream::iter(changed).map(async |(id, (group, commits))| {
            (id, commits, destination.commit(copies, id, group.kind, commits).await)
        });
        let results: Vec<_> = commits.buffered(CONCURRENT_REQUESTS).collect().await;

        let mut outcome = Ok(());
        for (id, commits, result) in results {
            match result {
                Ok(()) => _ = self.committed.insert(id.clone(), commits.clone()),
                Err(error) => outcome = outcome.and(Err(of_group(error, id))),
            }
        }
        outcome?;

        state.set_groups(snapshot.groups.into_keys().collect());
        state.groups_read_at = Some(snapshot.read_at);
        Ok(())
    }
}

/// Adds the name of a group to the message of an error.
fn of_group(mut error: Error, id: &str) -> Error {
    if let Error::Request { code, message, .. } = &mut error {
        *message = Some(format!("group {id}: {}", message.as_deref().unwrap_or(code.name())));
    }
    error
}
