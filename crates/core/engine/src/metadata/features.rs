//! The features that this node supports, and their levels (KIP-584).

use super::image::{Image, METADATA_VERSION};

/// A feature and its inclusive range of supported levels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Feature {
    pub(crate) name: &'static str,
    pub(crate) min: i16,
    pub(crate) max: i16,
}

/// `metadata.version`, from 4.0-IV3 to 4.4-IV2.
pub(crate) const METADATA: Feature = feature(METADATA_VERSION, 25, 33);
/// The `metadata.version` levels that change the metadata record format. A downgrade cannot cross them.
pub(crate) const METADATA_FORMAT_CHANGES: [i16; 3] = [30, 32, 33];
/// The first `metadata.version` level with cordoned log directories (KIP-1066). Older nodes can decode neither the
/// heartbeats nor the records that list them.
const METADATA_WITH_CORDONED_LOG_DIRS: i16 = 30;
/// The feature that enables the consumer group protocol (KIP-848).
pub(crate) const GROUP_VERSION: &str = "group.version";
/// The feature that enables streams groups (KIP-1071).
pub(crate) const STREAMS_VERSION: &str = "streams.version";
/// The KRaft protocol feature. Its level is stored in control records.
pub(crate) const KRAFT_VERSION: &str = "kraft.version";
/// The feature that enables eligible leader replicas (KIP-966).
pub(crate) const ELR_VERSION: &str = "eligible.leader.replicas.version";
/// The feature that enables share groups (KIP-932) at level 1, and their dead-letter topics (KIP-1191) at level 2.
const SHARE_VERSION: &str = "share.version";
/// The feature that selects the transaction protocol and record format (KIP-890).
pub(crate) const TRANSACTION_VERSION: &str = "transaction.version";

/// All features of Apache Kafka 4.4. A new cluster starts at the highest level of each, as with `kafka-storage format`.
///
/// Clients discover supported APIs from the ApiVersions key list. The only feature level that clients read is
/// `transaction.version`, which selects their transaction protocol.
pub(crate) const FEATURES: [Feature; 7] = [
    METADATA,
    feature(ELR_VERSION, 0, 1),
    feature(GROUP_VERSION, 0, 1),
    feature(KRAFT_VERSION, 0, 1),
    feature(SHARE_VERSION, 0, 2),
    feature(STREAMS_VERSION, 0, 1),
    feature(TRANSACTION_VERSION, 0, 2),
];

const fn feature(name: &'static str, min: i16, max: i16) -> Feature {
    Feature { name, min, max }
}

impl Image {
    pub(crate) fn has_share_groups(&self) -> bool {
        self.feature_level(SHARE_VERSION) >= 1
    }

    pub(crate) fn has_dead_letter_topics(&self) -> bool {
        self.feature_level(SHARE_VERSION) >= 2
    }

    /// Returns whether the cluster's `metadata.version` has cordoned log directories.
    pub(crate) fn has_cordoning(&self) -> bool {
        self.feature_level(METADATA.name) >= METADATA_WITH_CORDONED_LOG_DIRS
    }
}
