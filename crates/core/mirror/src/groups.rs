//! Copies the offsets of groups, but never ahead of the records.
//!
//! It is not enough to clamp a commit to the end of its partition. An application's input offset could then pass its
//! copied output, which a failover would lose. So a [`Snapshot`] reads the commits first, and then the ends of all
//! partitions. It is committed once the copy has everything up to those ends.

use std::sync::Arc;
use std::time::Duration;

use ottla_admin::hidden::Writer;
use ottla_admin::{Commits, Coordinators};
use ottla_client_core::{GroupListing, TopicPartition};
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{Offset, Timestamp, TopicId};
use ottla_text::abbreviate;

use crate::client::{Client, all};
use crate::error::{Error, Result};
use crate::homes::{Resident, Residents};
use crate::listing::{is_idle, kind_of, list_groups, read_positions};
use crate::metadata::{Lookups as _, Metadata, id_of};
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
    pub(crate) groups: OrdMap<String, (GroupListing, Commits)>,
    pub(crate) coordinators: Coordinators,
    /// Those of them that also have offsets in other topics, each with the first of these.
    pub(crate) straddling: OrdMap<String, Arc<str>>,
    /// The groups that had moved before this was read. Any other may have stopped in the source since.
    moved: OrdSet<String>,
    /// The source's metadata, with only the mirror's topics.
    pub(crate) metadata: Arc<Metadata>,
    pub(crate) ends: OrdMap<TopicPartition, Offset>,
}

impl Snapshot {
    /// With `require_stable`, this fails while a transaction is about to change a group's offsets.
    pub(crate) async fn read(source: &Client<'_>, state: &State, require_stable: bool) -> Result<Self> {
        let read_at = source.env.now().wall;
        let earlier = source.metadata().await?;
        let (mut listed, coordinators) = list_groups(source).await?;
        listed.retain(|group| state.settings.selects_group(&group.id));

        let mut groups = OrdMap::new();
        let mut straddling = OrdMap::new();
        for (group, commits) in read_positions(&source.knowing(&coordinators), listed, require_stable).await {
            // The transactions of other applications must not hold up the mirror.
            let wanted = commits.and_then(|mut commits| {
                let is_left_out = |name: &str| earlier.topic(name).is_some_and(|topic| !state.covers(topic));
                if let Some(other) = commits.keys().find(|partition| is_left_out(&partition.topic)) {
                    straddling.insert(group.id.clone(), Arc::clone(&other.topic));
                }

                commits.retain(|partition, _| !is_left_out(&partition.topic));
                ottla_admin::all(commits)
            });
            let commits = wanted.map_err(|error| of_group(error, &group.id))?;
            groups.insert(group.id.clone(), (group, commits));
        }

        // An application may have created its output topic just before it committed.
        let mut metadata = source.metadata().await?;
        state.check_source(&metadata)?;
        Arc::make_mut(&mut metadata).topics.retain(|topic| state.covers(topic));
        let ends = all(source.high_watermarks(&metadata, &metadata.all_partitions()).await)?;

        for (_, commits) in groups.values_mut() {
            commits.retain(|partition, _| ends.contains_key(partition));
            for (partition, commit) in commits {
                commit.offset = commit.offset.min(ends[partition]);
            }
        }

        groups.retain(|_, (_, commits)| !commits.is_empty());
        straddling.retain(|id, _| groups.contains_key(id));
        Ok(Self { read_at, groups, coordinators, straddling, moved: state.moved_groups.clone(), metadata, ends })
    }

    pub(crate) fn topic_ids(&self) -> impl Iterator<Item = (&Arc<str>, TopicId)> {
        self.metadata.topics.iter().map(|topic| (&topic.name, id_of(topic)))
    }
}

/// How far the copies are from a snapshot.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Arrival {
    /// There is no snapshot, or records are missing.
    Pending,
    /// The copies have the records, but not yet the ends of their transactions in these topics.
    OpenTransactions(OrdSet<Arc<str>>),
    Complete,
}

#[derive(Debug, Default)]
pub(crate) struct GroupCopier {
    /// The snapshot that waits for its records.
    pending: Option<Snapshot>,
    /// What this process has committed, and when it began to.
    committed: OrdMap<String, Commits>,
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
        copies: &Arc<Metadata>,
        state: &State,
        active: &OrdSet<Arc<str>>,
    ) -> Arrival {
        let blocked_since = self.blocked_since.take();
        let is_copied = |(name, id): (&Arc<str>, _)| active.contains(name) && state.topics[name].source_id == id;
        self.pending.take_if(|snapshot| !snapshot.topic_ids().all(is_copied));
        let Some(Snapshot { ends, .. }) = &self.pending else { return Arrival::Pending };

        if !ends.iter().all(|(partition, end)| state.partition(partition).is_some_and(|copy| copy.reach() >= *end)) {
            return Arrival::Pending;
        }

        let stable = destination.stable_offsets(copies, &Vec::from_iter(ends.keys().cloned())).await;
        let Ok(stable) = all(stable) else { return Arrival::Pending };

        let open =
            stable.into_iter().filter(|(partition, offset)| *offset < in_copy(state, partition, ends[partition]));
        let topics = OrdSet::from_iter(open.map(|(partition, _)| partition.topic));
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
    /// Returns the topics whose groups all have their offsets now.
    pub(crate) async fn commit(
        &mut self,
        destination: &Client<'_>,
        copies: &Arc<Metadata>,
        state: &mut State,
        residents: &Residents,
    ) -> Result<OrdSet<Arc<str>>> {
        let Some(mut snapshot) = self.pending.take() else { return Ok(OrdSet::new()) };
        state.split_groups.clear();
        state.left_at.retain(|id, _| residents.contains_key(id));

        for (id, (group, commits)) in &mut snapshot.groups {
            for (partition, commit) in &mut *commits {
                commit.offset = in_copy(state, partition, commit.offset);
            }

            if let Some(resident) = residents.get(id) {
                if snapshot.moved.contains(id) && is_split(group, commits, resident, &mut state.left_at) {
                    state.split_groups.insert(id.clone());
                }

                // It cannot have offsets of its own in a hidden copy. After a move back, all must be committed again.
                commits.retain(|partition, _| state.topics.get(&partition.topic).is_some_and(|it| !it.is_exposed));
            }
        }

        if destination.uptime() >= self.committed_since + RECOMMIT_INTERVAL {
            self.committed.clear();
            self.committed_since = destination.uptime();
        }

        let mut changed = OrdMap::new();
        for (id, (group, commits)) in &snapshot.groups {
            if !commits.is_empty() && self.committed.get(id) != Some(commits) {
                changed.insert(id.as_str(), (kind_of(group), commits));
            }
        }

        let mut first_error = None;
        for (id, result) in Writer::new(&destination.admin, copies).commit(&changed).await {
            match destination.side.own(result) {
                Ok(()) => _ = self.committed.insert(id.clone(), changed[&*id].1.clone()),
                Err(error) => _ = first_error.get_or_insert(of_group(error, &id)),
            }
        }
        if let Some(error) = first_error {
            return Err(error);
        }

        self.committed.retain(|id, _| !residents.contains_key(id));
        state.set_groups(snapshot.groups.into_keys().collect());
        state.straddling_groups = snapshot.straddling;
        state.groups_read_at = Some(snapshot.read_at);
        Ok(snapshot.metadata.topics.iter().map(|topic| Arc::clone(&topic.name)).collect())
    }
}

/// Returns whether a group that has moved is active in the source too, where it has `commits`. If those are ahead but
/// have not changed, the group replays records here.
fn is_split(
    in_source: &GroupListing,
    commits: &Commits,
    resident: &Resident,
    left_at: &mut OrdMap<String, i64>,
) -> bool {
    let sum = commits.values().map(|commit| commit.offset.get()).fold(0, i64::wrapping_add);
    let earlier = left_at.entry(in_source.id.clone()).or_insert(sum);
    if !resident.is_behind(commits) {
        *earlier = sum;
    }
    !is_idle(in_source) || *earlier != sum
}

/// Moves an offset in a gap at the end of the source's log back to the end of the copy, which is the same position.
pub(crate) fn in_copy(state: &State, partition: &TopicPartition, offset: Offset) -> Offset {
    state.partition(partition).filter(|copy| offset <= copy.reach()).map_or(offset, |copy| offset.min(copy.end))
}

/// Adds the name of a group to the message of an error.
fn of_group(mut error: Error, id: &str) -> Error {
    if let Error::Request { code, message, .. } = &mut error {
        *message = Some(format!("group {id}: {}", message.as_deref().unwrap_or(code.name())));
    }
    error
}
