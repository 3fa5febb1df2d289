//! Copies the offsets of groups, but never ahead of the records.
//!
//! It is not enough to clamp a commit to the end of its partition. An application's input offset could then pass its
//! copied output, which a failover would lose. So a [`Snapshot`] reads the commits first, and then the ends of all
//! partitions. It is committed once the copy has everything up to those ends.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use ottla_admin::hidden::{GroupKind, Writer};
use ottla_admin::{Commit, Commits};
use ottla_client_core::{GroupListing, TopicPartition};
use ottla_protocol::ids::{Offset, Timestamp, TopicId};
use ottla_text::abbreviate;

use crate::client::{Client, Results, all, only};
use crate::error::{Error, Result};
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
    pub(crate) groups: BTreeMap<String, (GroupListing, Commits)>,
    /// The source's metadata, with only the mirror's topics.
    pub(crate) metadata: Arc<Metadata>,
    pub(crate) ends: BTreeMap<TopicPartition, Offset>,
}

impl Snapshot {
    /// With `require_stable`, this fails while a transaction is about to change a group's offsets.
    pub(crate) async fn read(source: &Client<'_>, state: &State, require_stable: bool) -> Result<Self> {
        let read_at = source.env.now().wall;
        let earlier = source.metadata().await?;
        let mut listed = list_groups(source).await?;
        listed.retain(|group| state.settings.selects_group(&group.id));

        let mut groups = BTreeMap::new();
        for (group, commits) in read_positions(source, listed, require_stable).await {
            // The transactions of other applications must not hold up the mirror.
            let wanted = commits.and_then(|mut commits| {
                commits.retain(|partition, _| earlier.topic(&partition.topic).is_none_or(|topic| state.covers(topic)));
                all(commits)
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
        Ok(Self { read_at, groups, metadata, ends })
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
        copies: &Arc<Metadata>,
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
        copies: &Arc<Metadata>,
        state: &mut State,
    ) -> Result<()> {
        let Some(snapshot) = self.pending.take() else { return Ok(()) };
        if destination.uptime() >= self.committed_since + RECOMMIT_INTERVAL {
            self.committed.clear();
            self.committed_since = destination.uptime();
        }

        let mut changed = BTreeMap::new();
        for (id, (group, commits)) in &snapshot.groups {
            if self.committed.get(id) != Some(commits) {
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

        state.set_groups(snapshot.groups.into_keys().collect());
        state.groups_read_at = Some(snapshot.read_at);
        Ok(())
    }
}

/// Lists the groups that the client may describe. Fails unless every broker responds.
pub(crate) async fn list_groups(client: &Client<'_>) -> Result<Vec<GroupListing>> {
    let by_broker = client.side.own(client.admin.list_groups().await.and_then(all))?;
    Ok(by_broker.into_values().flatten().collect())
}

pub(crate) async fn has_members(client: &Client<'_>, group: &GroupListing) -> Result<bool> {
    if let Some(state) = &group.state {
        return Ok(!["Empty", "Dead"].iter().any(|idle| state.eq_ignore_ascii_case(idle)));
    }

    let described = client.side.own(only(client.admin.describe_groups([group.id.clone()]).await))?;
    Ok(!described.members.is_empty())
}

fn kind_of(group: &GroupListing) -> GroupKind {
    if group.group_type.eq_ignore_ascii_case("share") { GroupKind::Share } else { GroupKind::Committing }
}

/// Returns the committed offsets of each group, or the start offsets of a share group.
pub(crate) async fn read_positions(
    client: &Client<'_>,
    groups: Vec<GroupListing>,
    require_stable: bool,
) -> Vec<(GroupListing, Result<Results<Commit>>)> {
    let ids = |kind| Vec::from_iter(groups.iter().filter(|group| kind_of(group) == kind).map(|group| group.id.clone()));
    let mut positions = client.admin.list_commits(ids(GroupKind::Committing), require_stable).await;

    for (id, offsets) in client.admin.list_share_group_offsets(ids(GroupKind::Share)).await {
        let starts = offsets.map(|offsets| {
            let starts = offsets.into_iter().filter_map(|(partition, offset)| {
                let start = offset.map(|offset| offset.start_offset).transpose()?;
                Some((partition, start.map(Commit::from).map_err(ottla_admin::Error::from)))
            });
            starts.collect()
        });
        positions.insert(id, starts);
    }

    // Two brokers may list a group whose coordinator is moving.
    let listed = groups.into_iter().filter_map(|group| Some((positions.remove(&group.id)?, group)));
    listed.map(|(commits, group)| (group, client.side.own(commits).map(|each| client.side.own_each(each)))).collect()
}

/// Adds the name of a group to the message of an error.
fn of_group(mut error: Error, id: &str) -> Error {
    if let Error::Request { code, message, .. } = &mut error {
        *message = Some(format!("group {id}: {}", message.as_deref().unwrap_or(code.name())));
    }
    error
}
