//! The coordinator's state for one group.

use alloc::string::String;

use ottla_protocol::ids::Timestamp;

use super::activity::{Activity, Cohort};
use super::members::{Listing, Members};
use crate::context::Context;
use crate::coordinators::group::consumer::Consumer;
use crate::coordinators::group::history::{History, Owners};
use crate::coordinators::group::offsets::{Offsets, Retention};
use crate::primitives::time::{Mono, Now};

/// A group's members and committed offsets.
#[derive(Debug)]
pub(super) struct Group {
    pub(super) members: Members,
    pub(super) offsets: Offsets,
    /// The number of the group's offset records that are not yet committed to the log.
    pub(super) pending_commits: u32,
    /// The number of records that the modern group has applied, but that are not yet committed to the log.
    pub(super) uncommitted_changes: u32,
    /// The ListGroups entry for the group's last committed state. ListGroups returns this entry while the group has
    /// uncommitted changes. `None` if the group's creation is not committed yet.
    pub(super) committed_listing: Option<Listing>,
    /// The owner of each partition after the last classic rebalance, used to count the partitions that the next
    /// rebalance moves.
    pub(super) owners: Owners,
    pub(super) history: History,
    /// The bytes charged to the coordinator's [`memory`](super::memory) budget for members.
    pub(super) held_bytes: usize,
    /// The bytes charged to the budget for offsets.
    pub(super) offset_bytes: usize,
    /// When a member last showed that it [may be a schema registry](super::registries).
    pub(super) registry_seen_at: Option<Mono>,
    /// The time of the last offset commit; 0 if there has been none.
    pub(super) last_commit_at: Timestamp,
    /// The group's place in the shard's [activity index](super::activity).
    pub(super) indexed: Option<Activity>,
}

impl Group {
    pub(super) fn new(id: &str, now: Now) -> Self {
        Self {
            members: Members::empty(id, now),
            offsets: Offsets::default(),
            pending_commits: 0,
            uncommitted_changes: 0,
            committed_listing: None,
            owners: Owners::new(),
            history: History::default(),
            held_bytes: 0,
            offset_bytes: 0,
            registry_seen_at: Some(now.mono),
            last_commit_at: Timestamp::new(0),
            indexed: None,
        }
    }

    /// Returns the members, or `None` for a deleted group that is kept only until its tombstones are committed.
    pub(super) fn existing_members(&self) -> Option<&Members> {
        if self.members.is_dead() { None } else { Some(&self.members) }
    }

    /// Returns how ListGroups shows the group, or `None` if its creation is not committed yet.
    pub(super) fn listing(&self) -> Option<Listing> {
        if self.uncommitted_changes > 0 { self.committed_listing.clone() } else { Some(self.members.listing()) }
    }

    /// Updates `committed_listing` unless the group has uncommitted changes. Must be called before changing the group.
    pub(super) fn remember_listing(&mut self) {
        if self.uncommitted_changes == 0 {
            self.committed_listing = (!self.is_unused()).then(|| self.members.listing());
        }
    }

    /// Returns the place in the activity index that the group should have.
    pub(super) fn activity(&self, id: &str) -> Activity {
        if !self.members.is_empty() || self.uncommitted_changes > 0 {
            return Activity::Active;
        }

        // Not every record says when the last member left. The history is lost when the coordinator moves.
        let emptied_at = match self.members.retention() {
            Retention::SinceEmpty(since) => Some(since),
            Retention::SinceCommit | Retention::Forever => self.history.last_began_at(),
        };
        Activity::Empty {
            cohort: Cohort::of(id, self.offsets.iter().map(|(topic, _)| &**topic)),
            since: emptied_at.map_or(self.last_commit_at, |at| at.max(self.last_commit_at)),
        }
    }

    /// Returns a function for the ms since the group was last active in a topic: it had a member that subscribes to
    /// the topic, or it committed there. That is 0 if it is unknown.
    ///
    /// A stopped group does not know what its last members subscribed to, so their time counts in all its topics.
    pub(super) fn idle_ms<'a>(&'a self, cx: &Context<'_>) -> impl Fn(&str) -> u64 + use<'a> {
        let now = cx.checked_now();
        let is_subscribed = self.members.subscription_filter();
        let stopped_at = match self.members.retention() {
            Retention::SinceEmpty(since) => Some(since),
            Retention::SinceCommit | Retention::Forever => None,
        };

        move |topic| {
            let Some(now) = now else { return 0 };
            if is_subscribed(topic) {
                return 0;
            }

            let committed_at = match self.offsets.of_topic(topic) {
                Some(partitions) => partitions.values().map(|committed| committed.committed_at).max(),
                None => (!self.offsets.is_empty()).then_some(self.last_commit_at),
            };
            let Some(active_at) = committed_at.max(stopped_at) else { return 0 };
            now.wall.get().saturating_sub(active_at.get()).try_into().unwrap_or(0)
        }
    }

    /// Returns a regular expression for the patterns to which the members subscribe, or else the last members did. Only
    /// the consumer protocol sends patterns to the coordinator.
    pub(super) fn pattern(&self) -> Option<String> {
        if self.members.is_empty() {
            return self.offsets.pattern().map(String::from);
        }
        self.members.get::<Consumer>()?.combined_pattern()
    }

    /// Returns whether the group has no members, offsets or records, and can therefore be dropped.
    pub(super) fn is_unused(&self) -> bool {
        self.members.is_unused()
            && self.offsets.is_empty()
            && self.pending_commits == 0
            && self.uncommitted_changes == 0
    }
}
