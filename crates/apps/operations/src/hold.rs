//! What a topic's `ottla.retention.hold.groups` keeps (ADR 0048).

use std::collections::BTreeMap;

use ottla_client::{Admin, ErrorCode, Offset, TopicPartition};
use ottla_config::topic::hold::Hold;
use ottla_extension::share::PROGRESS_GROUP_SUFFIX;

use crate::groups::{self, Offsets};
use crate::suggestion::with_suggestion;
use crate::{DETAIL_TIMEOUT, Listing};

/// Returns the groups that the list `after` names, but `before` does not.
#[must_use]
pub fn added_groups(before: Option<&str>, after: Option<&str>) -> Vec<String> {
    let named = |list: Option<&str>| list.and_then(parse).map(|hold| hold.named).unwrap_or_default();
    named(after).difference(&named(before)).cloned().collect()
}

/// Returns a warning for each of the `held` groups that does not exist, as far as the user may know that.
pub async fn warn_of_missing_groups(admin: &Admin, mut held: Vec<String>) -> Vec<String> {
    // The first redrive creates such a group.
    held.retain(|id| !id.ends_with(PROGRESS_GROUP_SUFFIX));
    if held.is_empty() {
        return Vec::new();
    }

    let admin = &admin.limited_to(DETAIL_TIMEOUT);
    let mut missing = admin.describe_groups(held).await;
    missing.retain(|_, group| group.as_ref().is_err_and(is_missing));
    if missing.is_empty() {
        return Vec::new();
    }

    let existing = groups::list(admin).await.map(|listing| listing.items).unwrap_or_default();
    let warn = |id: String| {
        let warning = format!("group \"{id}\" does not exist, so the hold keeps all records until it reads them");
        with_suggestion(warning, &id, existing.iter().map(|it| &it.group))
    };
    missing.into_keys().map(warn).collect()
}

/// Returns `None` if `list` holds nothing.
pub(crate) fn parse(list: &str) -> Option<Hold> {
    Hold::of(list.split(',').map(|item| item.trim().to_owned()))
}

/// The offsets of the groups for which a hold waits.
#[derive(Default)]
pub(crate) struct Holders {
    named: Vec<Offsets>,
    /// The groups that `*` stands for in the topics that they consume.
    others: Vec<Offsets>,
}

impl Holders {
    /// Leaves out the groups that the user may not describe, with a warning if the hold names them.
    pub(crate) async fn read(admin: &Admin, hold: &Hold, warnings: &mut Vec<String>) -> Self {
        let mut ids = hold.named.clone();
        if hold.is_for_all {
            match groups::list(admin).await {
                Ok(Listing { items, .. }) => {
                    ids.extend(items.into_iter().filter(|it| it.has_consumer_lag()).map(|it| it.group));
                }
                Err(error) => warnings.push(format!("cannot tell what the hold keeps: {error}")),
            }
        }

        let mut types = Vec::new();
        let mut offsets = BTreeMap::new();
        for (id, group) in admin.describe_groups(ids).await {
            match group {
                Ok(group) => types.push((id, group.group_type)),
                Err(error) if is_missing(&error) => _ = offsets.insert(id, Ok(Offsets::default())),
                Err(error) => _ = offsets.insert(id, Err(error)),
            }
        }
        offsets.extend(groups::offsets_of_each(admin, types).await);

        let mut holders = Self::default();
        for (id, offsets) in offsets {
            match offsets {
                Ok(offsets) if hold.named.contains(&id) => holders.named.push(offsets),
                Ok(offsets) => holders.others.push(offsets),
                Err(error) => warnings.push(format!("cannot tell what the hold keeps for group {id}: {error}")),
            }
        }
        holders
    }

    /// Returns the first offset that is kept, unless no group is waited for.
    pub(crate) fn first_held(&self, partition: &TopicPartition) -> Option<Offset> {
        let consumers = self.others.iter().filter(|offsets| offsets.partitions().any(|it| it.topic == partition.topic));
        self.named.iter().chain(consumers).map(|offsets| offsets.get(partition).unwrap_or(Offset::ZERO)).min()
    }
}

fn is_missing(error: &ottla_client::Error) -> bool {
    error.code() == Some(ErrorCode::GroupIdNotFound)
}
