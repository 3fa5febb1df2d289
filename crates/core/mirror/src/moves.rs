//! `ottla mirror move`: hands a stopped group over to the other cluster, with exactly its offsets.
//!
//! The mirror's own copy of the offsets is some seconds old, so a group that simply restarted in the destination would
//! repeat records. Nothing else ever writes offsets to the source.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_admin::hidden::{GroupKind, Writer};
use ottla_admin::{Commit, Commits};
use ottla_client_core::GroupListing;
use ottla_common::extension::mirror::Access;
use ottla_protocol::ErrorCode;
use ottla_text::abbreviate;

use crate::client::{Client, all, only};
use crate::environment::Environment;
use crate::error::{Error, Result, Side};
use crate::groups::in_copy;
use crate::homes::{Resident, find_residents};
use crate::listing::{has_members, kind_of, list_groups, read_positions};
use crate::state::State;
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

/// Checks that a group has stopped on both sides, and reads its offsets. This changes nothing.
///
/// # Errors
/// [`Error::Blocked`] if the group has members, or if the copies cannot serve it.
pub async fn plan_move(env: &dyn Environment, name: &str, group: &str, to: Side) -> Result<GroupMove> {
    let state = Reader::new(env, name).state().await?;
    state.check_is_copying(name)?;
    let source = Client::source(env);
    let destination = Client::destination(env);
    state.check_source(&*source.retry(async || source.metadata().await).await?)?;

    let listed = source.retry(async || list_groups(&source).await).await?.0.into_iter().find(|it| it.id == group);
    if let Some(listed) = &listed
        && source.retry(async || has_members(&source, listed).await).await?
    {
        return Err(still_running(group, Side::Source));
    }

    let resident = destination.retry(async || find_residents(&destination, &state).await).await?.remove(group);
    if resident.as_ref().is_some_and(|resident| resident.has_members) {
        return Err(still_running(group, Side::Destination));
    }

    let mut plan = GroupMove {
        mirror: name.to_owned(),
        group: group.to_owned(),
        to,
        offsets: Commits::new(),
        warnings: Vec::new(),
    };
    match (to, listed, resident) {
        (Side::Source, _, Some(resident)) => plan.take_own_offsets(&state, resident),
        (Side::Destination, Some(listed), resident) => {
            plan.take_source_offsets(&source, &state, listed, resident.unwrap_or_default()).await?;
        }
        (Side::Source, Some(_), None) | (Side::Destination, None, Some(_)) => {}
        (_, None, None) => {
            let group = &plan.group;
            return Err(Error::blocked(format!(
                "the source lists no group {group}; check the id, and the user's ACLs"
            )));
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
    async fn take_source_offsets(
        &mut self,
        source: &Client<'_>,
        state: &State,
        listed: GroupListing,
        resident: Resident,
    ) -> Result<()> {
        let group = &self.group;
        if kind_of(&listed) == GroupKind::Share {
            return Err(Error::blocked(format!("{group} is a share group, which moves only with the promotion")));
        }

        let read = async || {
            let (_, commits) = read_positions(source, vec![listed.clone()], true).await.remove(0);
            let (mut copied, others): (Commits, Commits) =
                all(commits?)?.into_iter().partition(|(partition, _)| state.topics.contains_key(&partition.topic));

            let metadata = source.metadata().await?;
            copied.retain(|partition, _| metadata.partition(partition).is_some());
            let ends = all(source.high_watermarks(&metadata, &Vec::from_iter(copied.keys().cloned())).await)?;
            for (partition, commit) in &mut copied {
                commit.offset = in_copy(state, partition, commit.offset.min(ends[partition]));
            }
            Ok((copied, others.into_keys().find(|partition| metadata.partition(partition).is_some())))
        };
        let (mut offsets, left_out) = source.retry(read).await?;

        if offsets.is_empty() {
            return Err(Error::blocked(format!("the group {group} has no offsets in the mirror's topics")));
        }
        let unreadable = topics_where(state, &offsets, |access| access != Access::Readable);
        if !unreadable.is_empty() {
            return Err(Error::blocked(format!(
                "clients cannot read the copy of {}; run the mirror with --readable, and wait until `ottla mirror \
                 status` shows that they can",
                abbreviate(&unreadable)
            )));
        }

        // A second move must not undo what the group has done since the first.
        offsets
            .retain(|partition, commit| resident.commits.get(partition).is_none_or(|own| own.offset < commit.offset));
        self.offsets = offsets;

        let straddling = BTreeMap::from_iter(left_out.map(|partition| (group.clone(), partition.topic)));
        self.warnings.extend(describe_straddling(&straddling));
        Ok(())
    }

    fn take_own_offsets(&mut self, state: &State, resident: Resident) {
        let failed = topics_where(state, &resident.commits, |access| access != Access::Readable);
        if !failed.is_empty() {
            self.warnings.push(format!(
                "the copy of {} has failed, so the group continues there at its earlier offsets in the source",
                abbreviate(&failed)
            ));
        }

        self.offsets = resident.commits;
        self.offsets.retain(|partition, _| !failed.contains(&partition.topic));
    }

    /// Commits as an ordinary client. In the destination, that makes it the group's home.
    async fn commit(&self, client: &Client<'_>) -> Result<()> {
        if self.offsets.is_empty() {
            return Ok(());
        }

        let groups = BTreeMap::from([(self.group.clone(), self.offsets.clone())]);
        let commit = async || {
            let results = client.admin.commit_offsets(&groups).await.into_values().flatten();
            client.side.own(all(results.collect()))
        };
        match client.retry(commit).await {
            Err(error) if error.code() == Some(ErrorCode::UnknownMemberId) => {
                Err(still_running(&self.group, client.side))
            }
            result => result.map(drop),
        }
    }
}

/// Fails with a retriable error until the copies have the records before the offsets. A consumer would reset an offset
/// that is out of range.
async fn check_arrival(destination: &Client<'_>, offsets: &Commits) -> Result<()> {
    let partitions = Vec::from_iter(offsets.keys().cloned());
    let metadata = destination.metadata_of_partitions(&partitions).await?;
    let ends = all(destination.high_watermarks(&metadata, &partitions).await)?;

    let is_ahead = |(partition, commit): &(_, &Commit)| commit.offset > ends[*partition];
    let Some((partition, _)) = offsets.iter().find(is_ahead) else { return Ok(()) };
    let message =
        Some(format!("the copy of {partition} has not reached the group's offset; see `ottla mirror status`"));
    Err(Error::Request { side: Side::Destination, code: ErrorCode::OffsetNotAvailable, message })
}

/// Commits the group's offsets in the copies again as those of the mirror, which then follows the source again.
async fn release(env: &dyn Environment, plan: &GroupMove) -> Result<()> {
    let reader = Reader::new(env, &plan.mirror);
    let destination = Client::destination(env);
    let attempt = async || {
        let copies = reader.copies().await?;
        let commits = only(destination.admin.list_commits(vec![plan.group.clone()], false).await).and_then(all);
        let mut commits = destination.side.own(commits)?;
        commits.retain(|partition, _| copies.partition(partition).is_some());
        if commits.is_empty() {
            return Ok(());
        }

        let groups = BTreeMap::from([(plan.group.as_str(), (GroupKind::Committing, &commits))]);
        destination.side.own(only(Writer::new(&reader.client.admin, &copies).commit(&groups).await))
    };
    destination.retry(attempt).await
}

fn topics_where(state: &State, offsets: &Commits, matches: impl Fn(Access) -> bool) -> Vec<Arc<str>> {
    let topics = BTreeSet::from_iter(offsets.keys().map(|partition| &partition.topic));
    topics.into_iter().filter(|topic| matches(state.topics[*topic].access())).cloned().collect()
}

fn still_running(group: &str, side: Side) -> Error {
    Error::blocked(format!("the group {group} has members in {side}; stop them, or wait until their sessions time out"))
}
