//! Plans and runs leader elections.

use std::sync::Arc;

use ottla_client::admin::{Election, Metadata, PartitionDescription, Results};
use ottla_client::{Admin, ErrorCode, NodeId, TopicPartition};
use schemars::JsonSchema;
use serde::Serialize;

use crate::text::abbreviate;
use crate::{Listing, accepting};

/// The election of one partition's leader.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct LeaderChange {
    /// The topic name.
    pub topic: Arc<str>,
    /// The partition index.
    pub partition: i32,
    /// The current leader, if there is one.
    pub leader: Option<i32>,
    /// Absent in an unclean election, where the controller chooses.
    pub new_leader: Option<i32>,
}

impl LeaderChange {
    /// Returns the partition.
    #[must_use]
    pub fn topic_partition(&self) -> TopicPartition {
        TopicPartition::new(Arc::clone(&self.topic), self.partition)
    }
}

/// Plans the elections that the selected partitions need. A warning names those whose preferred leader cannot lead.
pub fn plan(
    metadata: &Metadata,
    election: Election,
    is_selected: impl Fn(&TopicPartition) -> bool,
) -> Listing<LeaderChange> {
    let is_unclean = election == Election::Unclean;
    let needs_election = |partition: &PartitionDescription| {
        if is_unclean { partition.leader.is_none() } else { partition.leader.as_ref() != partition.replicas.first() }
    };
    let candidates = metadata.partitions().filter(|(name, it)| is_selected(name) && needs_election(it));
    let (planned, skipped): (Vec<_>, Vec<_>) = candidates.partition(|(_, it)| is_unclean || can_elect_preferred(it));
    let items = planned.into_iter().map(|(name, description)| LeaderChange {
        topic: name.topic,
        partition: description.id.get(),
        leader: description.leader.map(NodeId::get),
        new_leader: if is_unclean { None } else { description.replicas.first().map(|node| node.get()) },
    });

    let skipped = Vec::from_iter(skipped.into_iter().map(|(name, _)| name));
    let warning =
        (!skipped.is_empty()).then(|| format!("the preferred leader is out of sync for {}", abbreviate(&skipped)));
    Listing { items: items.collect(), warnings: Vec::from_iter(warning) }
}

/// Runs the elections. A partition that no longer needs one counts as a success.
pub(crate) async fn run(
    admin: &Admin,
    election: Election,
    partitions: Vec<TopicPartition>,
) -> Results<TopicPartition, ()> {
    accepting(ErrorCode::ElectionNotNeeded, admin.elect_leaders(election, partitions).await)
}

/// Returns whether a partition's preferred leader is in sync, but another replica leads.
fn can_elect_preferred(partition: &PartitionDescription) -> bool {
    let preferred = partition.replicas.first();
    partition.leader.zip(preferred).is_some_and(|(leader, first)| leader != *first && partition.isr.contains(first))
}
