//! The groups for which a topic's retention waits (ADR 0048).

use std::borrow::Cow;
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::share::PROGRESS_GROUP_SUFFIX;

/// The item of `ottla.retention.hold.groups` that stands for all groups.
pub const ALL_GROUPS: &str = "*";

/// For how long after its last activity in a topic a group counts as its consumer, unless the topic says otherwise.
pub const ACTIVE_MS: u64 = 30 * 86_400_000;

/// The groups for which a topic's retention waits. It is never empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Hold {
    /// Whether `ottla.retention.hold.groups` has [`ALL_GROUPS`].
    pub is_for_all: bool,
    /// Its other items. Retention waits for these groups even if they have no offset yet.
    pub named: BTreeSet<String>,
    /// `ottla.retention.hold.active.ms`: retention also waits for any group that has been idle for less than this.
    pub max_idle_ms: Option<u64>,
}

/// How much room a replica's disk has for held records. Less room ends more of a hold.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Room {
    /// Retention waits for all groups of the hold.
    #[default]
    Ample,
    /// It waits only for the groups in the list.
    Tight,
    /// It waits only for redrives, because dead letters are the last copies of jobs that have failed.
    NearlyFull,
}

impl Hold {
    /// Combines the items of the list with `ottla.retention.hold.active.ms`. Returns `None` if neither holds anything.
    #[must_use]
    pub fn of(items: impl IntoIterator<Item = String>, active_ms: u64) -> Option<Self> {
        let mut named: BTreeSet<String> = items.into_iter().filter(|item| !item.is_empty()).collect();
        let is_for_all = named.remove(ALL_GROUPS);
        let max_idle_ms = (active_ms > 0).then_some(active_ms);
        Self { is_for_all, named, max_idle_ms }.unless_empty()
    }

    /// Like [`Self::of`], for the text of the list.
    #[must_use]
    pub fn parse(list: &str, active_ms: u64) -> Option<Self> {
        Self::of(list.split(',').map(|item| item.trim().to_owned()), active_ms)
    }

    /// Returns whether the list has any item.
    #[must_use]
    pub fn has_list(&self) -> bool {
        self.is_for_all || !self.named.is_empty()
    }

    /// Returns whether the list includes `group`, which has an offset in the topic.
    #[must_use]
    pub fn lists(&self, group: &str) -> bool {
        self.is_for_all || self.named.contains(group)
    }

    /// Returns whether retention waits for `group`, which was last active in the topic `idle_ms` ago.
    #[must_use]
    pub fn includes(&self, group: &str, idle_ms: u64) -> bool {
        self.lists(group) || self.max_idle_ms.is_some_and(|max_idle_ms| idle_ms < max_idle_ms)
    }

    /// Returns whether it can include groups that it does not name.
    #[must_use]
    pub const fn is_open(&self) -> bool {
        self.is_for_all || self.max_idle_ms.is_some()
    }

    /// Returns whether it waits for every group that `other` waits for.
    #[must_use]
    pub fn covers(&self, other: &Self) -> bool {
        let has_names = other.named.is_subset(&self.named);
        has_names && (self.is_for_all || (!other.is_for_all && self.max_idle_ms >= other.max_idle_ms))
    }

    /// Returns the part of the hold that applies on a disk with this much room, if any does.
    #[must_use]
    pub fn within(&self, room: Room) -> Option<Cow<'_, Self>> {
        let rest = match room {
            Room::Ample => return Some(Cow::Borrowed(self)),
            Room::Tight => Self { max_idle_ms: None, ..self.clone() },
            Room::NearlyFull => {
                let named = self.named.iter().filter(|group| is_redrive(group)).cloned().collect();
                Self { named, ..Self::default() }
            }
        };
        rest.unless_empty().map(Cow::Owned)
    }

    /// Returns whether a nearly full disk ends the wait for any item of the list.
    #[must_use]
    pub fn has_yielding_item(&self) -> bool {
        self.is_for_all || self.named.iter().any(|group| !is_redrive(group))
    }

    fn unless_empty(self) -> Option<Self> {
        (self.has_list() || self.max_idle_ms.is_some()).then_some(self)
    }

    /// Returns the item that makes retention wait for `group`. That is [`ALL_GROUPS`] if a list cannot have its name.
    #[must_use]
    pub fn item_for(group: &str) -> &str {
        let fits_a_list = !group.is_empty() && !group.contains(',') && group.trim() == group;
        if fits_a_list { group } else { ALL_GROUPS }
    }
}

fn is_redrive(group: &str) -> bool {
    group.ends_with(PROGRESS_GROUP_SUFFIX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::share::progress_group;

    #[test]
    fn each_group_yields_to_a_full_disk_by_its_own_rule() {
        let redrive = progress_group("workers");
        let hold = Hold::parse(&format!("billing, {redrive}"), 10).unwrap();

        let waits = |room| {
            let rest = hold.within(room).unwrap();
            ["any", "billing", &redrive].map(|group| rest.includes(group, 9))
        };
        assert_eq!(waits(Room::Ample), [true, true, true]);
        assert_eq!(waits(Room::Tight), [false, true, true]);
        assert_eq!(waits(Room::NearlyFull), [false, false, true]);

        assert!(!hold.includes("any", 10));
        assert_eq!(Hold::parse("*", 10).unwrap().within(Room::NearlyFull), None);
    }
}
