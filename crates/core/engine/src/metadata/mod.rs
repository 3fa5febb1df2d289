//! Cluster metadata: the image built from committed records.

mod change;
mod coordinator_topics;
mod deletion;
mod effective;
mod features;
pub mod image;
mod internal_topic;
mod leader_hint;
mod locate;
pub(crate) mod names;
mod partition_changes;
mod share_partition_key;
pub(crate) mod share_settings;
#[cfg(test)]
pub(crate) mod tests;
mod viewer;

pub use change::{Change, HostedPartition};
pub(crate) use coordinator_topics::{CoordinatorTopic, has_backup};
pub(crate) use deletion::describe_deletion;
pub(crate) use effective::{TopicConfigs, layers};
pub use effective::{cleanup_configs, topic_config};
pub(crate) use features::{
    ELR_VERSION, FEATURES, Feature, GROUP_VERSION, KRAFT_VERSION, METADATA, METADATA_FORMAT_CHANGES, STREAMS_VERSION,
    TRANSACTION_VERSION,
};
pub use image::{Broker, ConfigResource, Image, Partition, PartitionCounts, ReplayError, ResourceType, Topic};
pub(crate) use image::{NO_LEADER, PartitionEntry, has_chosen_factor, mark_chosen_factor, node_ids_to_wire};
pub(crate) use image::{OTTLA_BROKER, memory_level};
pub(crate) use internal_topic::InternalTopic;
pub(crate) use leader_hint::LeaderHint;
pub(crate) use locate::{TopicIds, TopicRef, coordinator_log, locate, locate_for};
pub(crate) use names::is_internal;
pub use names::{METADATA_TOPIC, OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_TOPIC};
pub(crate) use ottla_storage_api::log::LOST_DIRECTORY;
pub use partition_changes::PartitionChanges;
pub(crate) use share_partition_key::SharePartitionKey;
pub(crate) use viewer::READ_ONLY_COPY;
pub use viewer::Viewer;

pub use crate::interface::event::metadata::{MetadataCause, MetadataEvent, MetadataEventKind};

/// The number of producer ids that a broker gets from the controller at once, as in Apache Kafka (KIP-730).
pub(crate) const PRODUCER_ID_BLOCK_SIZE: i32 = 1000;
