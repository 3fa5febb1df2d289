//! Finds the groups that have moved to the destination before the promotion.
//!
//! A group has one home. That is the source, until the group has members or commits of its own in a readable copy. Its
//! coordinator enforces the rule, so a mirror that has not noticed a move yet cannot overwrite the group's offsets.

use std::sync::Arc;

use ottla_admin::Commits;
use ottla_admin::hidden::GroupKind;
use ottla_client_core::GroupListing;
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_text::abbreviate;

use crate::client::Client;
use crate::error::{Error, Result};
use crate::listing::{is_idle, kind_of, list_groups, read_positions};
use crate::state::State;

/// The groups whose home is the destination, by id.
pub(crate) type Residents = OrdMap<String, Resident>;

#[derive(Debug, Clone, Default)]
pub(crate) struct Resident {
    /// Its offsets in the copies, once one of them is its own.
    pub(crate) commits: Commits,
    /// The copies that its members subscribe to.
    pub(crate) topics: OrdSet<Arc<str>>,
    pub(crate) has_members: bool,
}

impl Resident {
    /// Returns whether one of the group's offsets in the source is further than its own.
    pub(crate) fn is_behind(&self, in_source: &Commits) -> bool {
        let mut pairs = in_source.iter().filter_map(|(partition, commit)| Some((self.commits.get(partition)?, commit)));
        pairs.any(|(own, other)| own.offset < other.offset)
    }
}

/// `destination` must be an ordinary client. Its coordinators show offsets in copies only if their group has moved.
pub(crate) async fn find_residents(destination: &Client<'_>, state: &State) -> Result<Residents> {
    if !state.topics.values().any(|topic| topic.is_exposed || topic.replaces_exposed) {
        return Ok(Residents::new());
    }

    let (mut groups, coordinators) = list_groups(destination).await?;
    let destination = &destination.knowing(&coordinators);
    groups.retain(|group| kind_of(group) == GroupKind::Committing);
    let mut residents = find_subscribers(destination, state, &groups).await?;

    for (group, commits) in read_positions(destination, groups, false).await {
        let mut commits = match commits {
            Err(error) if is_out_of_sight(&error) => continue,
            commits => commits?,
        };
        commits.retain(|partition, _| state.topics.contains_key(&partition.topic));
        if !commits.is_empty() {
            let resident = residents.entry(group.id.clone()).or_default();
            resident.commits = ottla_admin::all(commits)?;
            resident.has_members = !is_idle(&group);
        }
    }
    Ok(residents)
}

/// Returns the copies that must stay hidden, each with the reason. A running consumer would continue at its position in
/// the earlier copy, and skip records.
pub(crate) fn find_old_readers(state: &State, residents: &Residents) -> OrdMap<Arc<str>, String> {
    let mut reasons = OrdMap::new();
    for (name, _) in state.topics.iter().filter(|(_, topic)| topic.replaces_exposed && !topic.is_exposed) {
        let readers = Vec::from_iter(residents.iter().filter(|(_, it)| it.topics.contains(name)).map(|(id, _)| id));
        if !readers.is_empty() {
            let reason = format!(
                "these groups have read the earlier copy of {name}, so stop their members: {}. They then start again at \
                 their offsets in the source",
                abbreviate(&readers)
            );
            reasons.insert(Arc::clone(name), reason);
        }
    }
    reasons
}

/// Returns whether a listed group is gone, or belongs to somebody else. The mirror's rights on the cluster list all
/// groups, but it needs rights only on those that it copies.
fn is_out_of_sight(error: &Error) -> bool {
    matches!(error.code(), Some(ErrorCode::GroupIdNotFound | ErrorCode::GroupAuthorizationFailed))
}

async fn find_subscribers(destination: &Client<'_>, state: &State, groups: &[GroupListing]) -> Result<Residents> {
    let active = Vec::from_iter(groups.iter().filter(|group| !is_idle(group)).map(|group| group.id.clone()));

    let mut residents = Residents::new();
    for (id, described) in destination.admin.describe_groups(active).await {
        let members = match destination.side.own(described) {
            Err(error) if is_out_of_sight(&error) => continue,
            described => described?.members,
        };

        let mut topics = OrdSet::new();
        for member in &members {
            let assigned = member.assignment.iter().flatten().map(|partition| &partition.topic);
            let used = member.subscription.iter().chain(assigned);
            topics.extend(used.filter(|topic| state.topics.contains_key(*topic)).cloned());
        }

        // A classic group shows no subscriptions while it rebalances.
        let is_unknown = members.iter().any(|member| member.subscription.is_empty() && member.assignment.is_none());
        if topics.is_empty() && is_unknown && state.moved_groups.contains(&id) {
            topics.extend(state.topics.keys().cloned());
        }

        if !topics.is_empty() {
            residents.insert(id, Resident { topics, has_members: true, ..Resident::default() });
        }
    }
    Ok(residents)
}
