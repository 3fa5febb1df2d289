//! The cluster's metadata: the image that committed records add up to, and the answers that it gives.

mod answers;
mod change;
mod describe;
mod effective;
mod features;
pub mod image;
mod large;
mod leader_hint;
mod locate;
pub(crate) mod names;
mod publisher;
mod refusal;
mod releases;
mod snapshot_changes;
#[cfg(test)]
pub(crate) mod tests;

pub(crate) use answers::configs::MAX_ENTRIES as MAX_DESCRIBED_CONFIGS;
pub(crate) use answers::coordinator::{asks_for_groups, transactional_ids};
pub(crate) use answers::metadata::{is_invalid, topics_by_name};
pub(crate) use answers::{View, answer, answer_peer};
pub use change::{Cause, Change, HostedPartition, MetadataEvent, MetadataEventKind};
pub(crate) use describe::topic_entries;
pub(crate) use effective::{layers, topic_config};
pub(crate) use features::{ELR_VERSION, FEATURES, Feature, KRAFT_VERSION, METADATA, METADATA_CHANGES};
pub use image::{Broker, ConfigResource, Image, Partition, ReplayError, ResourceType, Topic};
pub(crate) use image::{LOST_DIRECTORY, NO_LEADER, wire};
pub(crate) use large::{refuse_cursor, refuse_invalid, refuse_resource};
pub(crate) use leader_hint::{LeaderHint, push_new};
pub(crate) use locate::{TopicRef, group_log, locate};
pub use names::OFFSETS_TOPIC;
pub(crate) use names::is_internal;
pub(crate) use publisher::Publisher;
pub(crate) use refusal::{Refusal, fit_message};
