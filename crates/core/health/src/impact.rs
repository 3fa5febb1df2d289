//! What applications cannot do because of the cluster's problems.

use ottla_client_core::TopicPartition;
use ottla_collections::{OrdSet, Order as _};
use ottla_protocol::topic_name::{OFFSETS_TOPIC, SHARE_STATE_TOPIC};

use crate::subject::name_partitions;

const TRANSACTION_TOPIC: &str = "__transaction_state";

/// The topics that applications use only through a coordinator, and what fails with one of their partitions.
const COORDINATOR_TOPICS: [(&str, &str); 3] = [
    (OFFSETS_TOPIC, "Some groups cannot rebalance or commit offsets."),
    (TRANSACTION_TOPIC, "Some producers cannot begin or commit transactions."),
    (SHARE_STATE_TOPIC, "Some share groups cannot acknowledge records."),
];

/// What one problem keeps applications from doing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Impact {
    /// Everything, unless they are super users.
    Access,
    /// Reading and writing these partitions.
    ReadsAndWrites(Vec<TopicPartition>),
    /// Committing writes to these partitions.
    AcknowledgedWrites(Vec<TopicPartition>),
    /// Changing the metadata.
    AdminChanges,
}

/// Combines the impacts of all problems into sentences, the most serious first.
pub(crate) fn describe<'a>(impacts: impl Iterator<Item = &'a Impact>) -> Vec<String> {
    let mut has_access = true;
    let mut has_admin_changes = true;
    let mut unusable = OrdSet::new();
    let mut unwritable = OrdSet::new();
    for impact in impacts {
        match impact {
            Impact::Access => has_access = false,
            Impact::ReadsAndWrites(partitions) => unusable.extend(partitions),
            Impact::AcknowledgedWrites(partitions) => unwritable.extend(partitions),
            Impact::AdminChanges => has_admin_changes = false,
        }
    }
    unwritable.retain(|partition| !unusable.contains(partition));

    let mut sentences = Vec::new();
    if !has_access {
        sentences.push("Applications cannot use the cluster, unless they are super users.".to_owned());
    }
    sentences.extend(describe_records(&unusable, &unwritable));

    for (topic, sentence) in COORDINATOR_TOPICS {
        if unusable.iter().chain(&unwritable).any(|partition| *partition.topic == *topic) {
            sentences.push(sentence.to_owned());
        }
    }

    if !has_admin_changes {
        sentences.push("Topics, configs, users and ACLs cannot be changed.".to_owned());
    }
    sentences
}

fn describe_records(unusable: &OrdSet<&TopicPartition>, unwritable: &OrdSet<&TopicPartition>) -> Option<String> {
    Some(match (name_for_applications(unusable), name_for_applications(unwritable)) {
        (Some(unusable), Some(unwritable)) => {
            format!("Applications cannot read or write {unusable}, and cannot write to {unwritable}.")
        }
        (Some(unusable), None) => format!("Applications cannot read or write {unusable}."),
        (None, Some(unwritable)) => format!("Applications cannot write to {unwritable}."),
        (None, None) => return None,
    })
}

/// Names the partitions that applications use directly. Returns `None` if there are none.
fn name_for_applications(partitions: &OrdSet<&TopicPartition>) -> Option<String> {
    let mut named = Vec::from_iter(partitions.iter().copied().cloned());
    named.retain(|partition| COORDINATOR_TOPICS.iter().all(|(topic, _)| *partition.topic != **topic));
    if named.is_empty() {
        return None;
    }

    // Only the first few topics are named, which should be the user's own.
    named.order_by_key(|partition| partition.topic.starts_with('_'));
    Some(name_partitions(&named))
}
