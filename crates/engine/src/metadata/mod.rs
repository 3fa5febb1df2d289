//! Cluster metadata: the image built from committed records, and the read-only requests served from it.

mod change;
mod coordinator_topics;
mod deferred;
mod describe;
mod effective;
mod features;
mod handlers;
pub mod image;
mod leader_hint;
mod locate;
pub(crate) mod names;
mod partition_changes;
mod publisher;
mod releases;
mod security_events;
mod snapshot_changes;
mod snapshot_job;
mod takeover;
#[cfg(test)]
pub(crate) mod tests;

pub use change::{Change, HostedPartition};
pub(crate) use coordinator_topics::CoordinatorTopic;
pub use deferred::DeferredResponse;
pub(crate) use describe::topic_entries;
pub use effective::topic_config;
pub(crate) use effective::{TopicConfigs, layers};
pub(crate) use features::{
    ELR_VERSION, FEATURES, Feature, KRAFT_VERSION, METADATA, METADATA_FORMAT_CHANGES, TRANSACTION_VERSION,
};
pub(crate) use handlers::acls::{acl_filter, require_authorizer};
pub(crate) use handlers::metadata::topics_by_name;
pub(crate) use handlers::{View, handle_controller_read_request, handle_read_request};
pub use image::{Broker, ConfigResource, Image, Partition, PartitionCounts, ReplayError, ResourceType, Topic};
pub(crate) use image::{LOST_DIRECTORY, NO_LEADER, PartitionEntry, node_ids_to_wire};
pub(crate) use leader_hint::LeaderHint;
pub(crate) use locate::{TopicIds, TopicRef, coordinator_log, locate};
pub(crate) use names::is_internal;
pub use names::{OFFSETS_TOPIC, TRANSACTION_TOPIC};
pub use partition_changes::PartitionChanges;
pub(crate) use publisher::Publisher;
pub use snapshot_job::SnapshotJob;
pub use takeover::check_takeover;

pub use crate::event::metadata::{Cause, MetadataEvent, MetadataEventKind};
