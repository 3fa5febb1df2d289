//! `ottla mirror move`: hands a stopped group over to the other cluster, with exactly its offsets.
//!
//! The mirror's own copy of the offsets is some seconds old, so a group that simply restarted in the destination would
//! repeat records. Nothing else ever writes offsets to the source.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_admin::hidden::{GroupKind, Writer};
use ottla_admin::{Commit, Commits};
use ottla_client_core::{GroupListing, TopicPartition};
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_text::abbreviate;

use crate::client::{Client, all, only};
use crate::continuity::{Checker, Continuity};
use crate::environment::Environment;
use crate::error::{Error, Result, Side};
use crate::groups::in_copy;
use crate::listing::{has_members, kind_of, list_groups, read_positions};
use crate::source_view::read_source_view;
use crate::state::{Failure, Phase, State, TopicState};
use crate::state_topic::Reader;
use crate::status::describe_straddling;

/// The move of one group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupMove {
    /// The name of the mirror.
    pub mirror: String,
    /// The group id.
    pub group: String,
    /// The group's new home.
    pub to: Side,
    /// The offsets that it gets there. There are none if it is there already.
    pub offsets: Commits,
    /// What the operator should know.
    pub warnings: Vec<String>,
}

/// Checks that a group has stopped on both sides, and reads its offsets. This changes nothing. After a promotion, a
/// group can still return to the source if it has read only what was copied.
///
/// # Errors
/// [`Error::Blocked`] if the group has members, or if the other side cannot serve it.
pub async fn plan_move(env: &dyn Environment, name: &str, group: &str, to: Side) -> Result<GroupMove> {
    let reader = Reader::new(env, name);
    let mut state = reader.state().await?;
    if (to, state.phase) != (Side::Source, Phase::Promoted) {
        state.check_is_copying(name)?;
    }

    let source = Client::source(env);
    state.check_source(&*source.retry(async || source.metadata().await).await?)?;
    let listed = find_stopped(&source, group).await?;

    let destination = Client::destination(env);
    let here = match find_stopped(&destination, group).await? {
        Some(listed) => read_settled(&destination, listed).await?,
        None => Commits::new(),
    };
    let (own, others): (Commits, Commits) = here.into_iter().partition(|(it, _)| state.topics.contains_key(&it.topic));

    let mut plan = GroupMove {
        mirror: name.to_owned(),
        group: group.to_owned(),
        to,
        offsets: Commits::new(),
        warnings: Vec::new(),
    };
    match (to, listed) {
        (_, None) if own.is_empty() => {
            return Err(Error::blocked(format!(
                "the source lists no group {group}; check the id, and the user's ACLs"
            )));
        }
        (Side::Destination, None) => {}
        (Side::Destination, Some(listed)) => {
            plan.read_source_offsets(&source, &state, listed).await?;
            notice_failures(&reader, &mut state, &plan.offsets, Side::Source).await?;
            plan.check_copies(&state, &own)?;
        }
        (Side::Source, listed) => {
            check_has_read_only_copies(&state, &own)?;
            notice_failures(&reader, &mut state, &own, Side::Destination).await?;
            plan.take_own_offsets(&state, own, &others)?;
            if let Some(listed) = listed {
                plan.compare_with_source(&state, &read_settled(&source, listed).await?);
            }
        }
    }
    Ok(plan)
}

/// Carries out a move. It can be repeated after an interruption.
///
/// # Errors
/// The copies do not reach the group's offsets in time, the group has got members, or a request keeps failing.
pub async fn apply_move(env: &dyn Environment, plan: &GroupMove) -> Result<()> {
    match plan.to {
        Side::Destination => {
            let destination = Client::destination(env);
            destination.retry(async || check_arrival(&destination, &plan.offsets).await).await?;
            plan.commit(&destination).await
        }
        Side::Source => {
            plan.commit(&Client::source(env)).await?;
            release(env, plan).await
        }
    }
}

impl GroupMove {
    async fn read_source_offsets(&mut self, source: &Client<'_>, state: &State, listed: GroupListing) -> Result<()> {
        let group = &self.group;
        if kind_of(&listed) == GroupKind::Share {
            return Err(Error::blocked(format!("{group} is a share group, which moves only with the promotion")));
        }

        let commits = read_settled(source, listed).await?;
        let read = async || {
            let metadata = source.metadata().await?;
            let existing = commits.clone().into_iter().filter(|(partition, _)| metadata.partition(partition).is_some());
            let (copied, others): (Commits, Commits) =
                existing.partition(|(it, _)| state.topics.contains_key(&it.topic));
            let ends = all(source.high_watermarks(&metadata, &Vec::from_iter(copied.keys().cloned())).await)?;
            Ok((copied, ends, others.into_keys().next()))
        };
        let (mut offsets, ends, left_out) = source.retry(read).await?;
        if offsets.is_empty() {
            return Err(Error::blocked(format!("the group {group} has no offsets in the mirror's topics")));
        }

        for (partition, commit) in &mut offsets {
            commit.offset = in_copy(state, partition, commit.offset.min(ends[partition]));
        }
        self.offsets = offsets;

        let straddling = OrdMap::from_iter(left_out.map(|partition| (group.clone(), partition.topic)));
        self.warnings.extend(describe_straddling(&straddling));
        Ok(())
    }

    /// Checks that the copies can serve the group, and keeps those of its `own` offsets in them that are further.
    fn check_copies(&mut self, state: &State, own: &Commits) -> Result<()> {
        let failed = topics_where(state, &self.offsets, |topic| topic.failure.is_some());
        if !failed.is_empty() {
            let failed = abbreviate(&failed);
            return Err(Error::blocked(format!(
                "the copy of {failed} no longer matches the source; run the mirror, and see `ottla mirror status`"
            )));
        }

        let hidden = topics_where(state, &self.offsets, |topic| !topic.is_exposed);
        if !hidden.is_empty() {
            let start = if state.settings.is_readable { "" } else { "run the mirror with --readable, and " };
            return Err(Error::blocked(format!(
                "clients cannot read the copy of {}; {start}wait until `ottla mirror status` shows that they can",
                abbreviate(&hidden)
            )));
        }

        // A second move must not undo what the group has done since the first.
        self.offsets.retain(|partition, commit| own.get(partition).is_none_or(|own| own.offset < commit.offset));
        if self.offsets.keys().any(|partition| own.contains_key(partition)) {
            self.warnings.push("the group skips from its offsets in this cluster to the source's later ones".into());
        }
        Ok(())
    }

    /// `others` are the group's offsets in the destination's other topics.
    fn take_own_offsets(&mut self, state: &State, own: Commits, others: &Commits) -> Result<()> {
        if let Some(other) = others.keys().next() {
            let text = format!("the group also reads {} in this cluster, where those offsets stay", other.topic);
            if own.is_empty() {
                return Err(Error::blocked(format!("{text}. It has none in the mirror's topics")));
            }
            self.warnings.push(text);
        }

        let failed = topics_where(state, &own, |topic| topic.failure.is_some());
        if !failed.is_empty() {
            self.warnings.push(format!(
                "the copy of {} has failed, so the group continues there as if it had never moved",
                abbreviate(&failed)
            ));
        }

        self.offsets = own;
        self.offsets.retain(|partition, _| !failed.contains(&partition.topic));
        Ok(())
    }

    /// Handles the offsets of a move back that would rewind the group. After a promotion, the destination no longer
    /// follows the source, so they are what an earlier move back has left behind.
    fn compare_with_source(&mut self, state: &State, in_source: &Commits) {
        let rewinds = |partition: &TopicPartition, own: &Commit| {
            in_source.get(partition).is_some_and(|other| own.offset < in_copy(state, partition, other.offset))
        };
        if !self.offsets.iter().any(|(partition, own)| rewinds(partition, own)) {
            return;
        }

        if state.phase == Phase::Promoted {
            self.offsets.retain(|partition, own| !rewinds(partition, own));
            self.warnings.push("the group keeps its later offsets in the source".into());
        } else {
            self.warnings.push("the group had later offsets in the source, and so repeats records there".into());
        }
    }

    /// Commits as an ordinary client. In the destination, that makes it the group's home.
    async fn commit(&self, client: &Client<'_>) -> Result<()> {
        if self.offsets.is_empty() {
            return Ok(());
        }

        let groups = BTreeMap::from([(self.group.clone(), self.offsets.clone())]);
        let commit = async || {
            let results = client.admin.commit_offsets(&groups).await.into_values().flatten();
            client.side.own(ottla_admin::all(results.collect()))
        };
        match client.retry(commit).await {
            Err(error) if error.code() == Some(ErrorCode::UnknownMemberId) => {
                Err(still_running(&self.group, client.side))
            }
            result => result.map(drop),
        }
    }
}

/// Returns a group, if the client's cluster has it. Fails if it has members.
async fn find_stopped(client: &Client<'_>, group: &str) -> Result<Option<GroupListing>> {
    let find = async || match list_groups(client).await?.0.into_iter().find(|listed| listed.id == group) {
        Some(listed) if has_members(client, &listed).await? => Err(still_running(group, client.side)),
        listed => Ok(listed),
    };
    client.retry(find).await
}

/// Returns a group's offsets, once no transaction is about to change them.
async fn read_settled(client: &Client<'_>, group: GroupListing) -> Result<Commits> {
    let read = async || ottla_admin::all(read_positions(client, vec![group.clone()], true).await.remove(0).1?);
    match client.retry(read).await {
        Err(error) if error.code() == Some(ErrorCode::UnstableOffsetCommit) => Err(Error::blocked(format!(
            "an open transaction in {} has offsets of the group; wait until it ends or times out",
            client.side
        ))),
        result => result,
    }
}

/// Fails if a group has read what was written after the promotion.
fn check_has_read_only_copies(state: &State, own: &Commits) -> Result<()> {
    let is_new = |(partition, commit): &(&TopicPartition, &Commit)| {
        state.partition(partition).map_or(Offset::ZERO, |copy| copy.end) < commit.offset
    };
    match own.iter().find(is_new) {
        Some((partition, _)) if state.phase == Phase::Promoted => {
            Err(Error::blocked(format!("the group has read records of {partition} that the source lacks")))
        }
        _ => Ok(()),
    }
}

/// Marks the copies as failed in which one of the `offsets` means another record than in the source. The offsets
/// are those of the side `from`. The mirror's process may be down, or may not have noticed yet.
async fn notice_failures(reader: &Reader<'_>, state: &mut State, offsets: &Commits, from: Side) -> Result<()> {
    let source = Client::source(reader.client.env);
    let copies = if state.phase == Phase::Promoted { Client::destination(source.env) } else { reader.client.clone() };
    let find = async || {
        let view = read_source_view(&source, state).await?;
        let mut failures = OrdMap::new();
        let mut ends = OrdMap::new();
        for (partition, commit) in offsets {
            let topic = &state.topics[&partition.topic];
            if view.topic(&partition.topic).is_none() || topic.has_other_source(view.topic_id(&partition.topic)) {
                failures.insert(Arc::clone(&partition.topic), Failure::Recreated);
            } else if let (None, Some(copy)) = (&topic.failure, state.partition(partition)) {
                // The saved end lags, so the group may have read further.
                let end = if from == Side::Source { copy.end } else { copy.end.max(commit.offset) };
                ends.insert(partition.clone(), end);
            }
        }

        let checker = Checker { source: &source, copies: &copies, state };
        for (partition, outcome) in checker.check(&view, &ends).await {
            if let Continuity::Broken(failure) = outcome? {
                failures.insert(partition.topic, failure);
            }
        }
        Ok(failures)
    };

    for (name, failure) in source.retry(find).await? {
        state.topics.entry(name).or_default().failure.get_or_insert(failure);
    }
    Ok(())
}

/// Fails with a retriable error until the copies have the records before the offsets. A consumer would reset an offset
/// that is out of range.
async fn check_arrival(destination: &Client<'_>, offsets: &Commits) -> Result<()> {
    let partitions = Vec::from_iter(offsets.keys().cloned());
    let metadata = destination.metadata_of_partitions(&partitions).await?;
    let ends = all(destination.high_watermarks(&metadata, &partitions).await)?;

    let is_ahead = |(partition, commit): &(_, &Commit)| commit.offset > ends[*partition];
    let Some((partition, _)) = offsets.iter().find(is_ahead) else { return Ok(()) };
    let message = Some(format!(
        "the copy of {partition} has not reached the group's offset; check that `ottla mirror run` is running"
    ));
    Err(Error::Request { side: Side::Destination, code: ErrorCode::OffsetNotAvailable, message })
}

/// Commits the group's offsets in the copies again as those of the mirror, which then follows the source again.
async fn release(env: &dyn Environment, plan: &GroupMove) -> Result<()> {
    let reader = Reader::new(env, &plan.mirror);
    let destination = Client::destination(env);
    let attempt = async || {
        let copies = reader.copies().await?;
        let commits =
            only(destination.admin.list_commits(vec![plan.group.clone()], false).await).and_then(ottla_admin::all);
        let mut commits = destination.side.own(commits)?;
        commits.retain(|partition, _| copies.partition(partition).is_some());
        if commits.is_empty() {
            return Ok(());
        }

        let groups = OrdMap::from([(plan.group.as_str(), (GroupKind::Committing, &commits))]);
        destination.side.own(only(Writer::new(&reader.client.admin, &copies).commit(&groups).await))
    };
    destination.retry(attempt).await
}

fn topics_where(state: &State, offsets: &Commits, matches: impl Fn(&TopicState) -> bool) -> Vec<Arc<str>> {
    let topics = OrdSet::from_iter(offsets.keys().map(|partition| &partition.topic));
    topics.into_iter().filter(|topic| matches(&state.topics[*topic])).cloned().collect()
}

fn still_running(group: &str, side: Side) -> Error {
    Error::blocked(format!("the group {group} has members in {side}; stop them, or wait until their sessions time out"))
}
