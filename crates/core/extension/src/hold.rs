//! The groups for which a topic's retention waits (ADR 0048).

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::share::PROGRESS_GROUP_SUFFIX;

/// The item of `ottla.retention.hold.groups` that stands for all groups.
pub const ALL_GROUPS: &str = "*";

/// The value of `ottla.retention.hold.groups`, unless it is empty.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hold {
    /// Whether the list has [`ALL_GROUPS`].
    pub is_for_all: bool,
    /// The other items. Retention waits for these groups even if they have no offset yet.
    pub named: BTreeSet<String>,
}

impl Hold {
    /// Returns `None` if the list has no items.
    #[must_use]
    pub fn of(items: impl IntoIterator<Item = String>) -> Option<Self> {
        let mut named: BTreeSet<String> = items.into_iter().filter(|item| !item.is_empty()).collect();
        let is_for_all = named.remove(ALL_GROUPS);
        (is_for_all || !named.is_empty()).then_some(Self { is_for_all, named })
    }

    /// Returns whether retention waits for `group`, which has an offset in the topic.
    #[must_use]
    pub fn includes(&self, group: &str) -> bool {
        self.is_for_all || self.named.contains(group)
    }

    /// Returns whether it waits only for redrives. The records are then the last copies of jobs that have failed.
    #[must_use]
    pub fn is_for_redrives(&self) -> bool {
        !self.is_for_all && self.named.iter().all(|group| group.ends_with(PROGRESS_GROUP_SUFFIX))
    }

    /// Returns the item that makes retention wait for `group`. That is [`ALL_GROUPS`] if a list cannot have its name.
    #[must_use]
    pub fn item_for(group: &str) -> &str {
        let fits_a_list = !group.is_empty() && !group.contains(',') && group.trim() == group;
        if fits_a_list { group } else { ALL_GROUPS }
    }
}
