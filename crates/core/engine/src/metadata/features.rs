//! The features that this node supports, and their levels (KIP-584).

use super::image::METADATA_VERSION;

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
/// The KRaft protocol feature. Its level is stored in control records.
pub(crate) const KRAFT_VERSION: &str = "kraft.version";
/// The feature that enables eligible leader replicas (KIP-966).
pub(crate) const ELR_VERSION: &str = "eligible.leader.replicas.version";
/// The feature that selects the transaction protocol and record format (KIP-890).
pub(crate) const TRANSACTION_VERSION: &str = "transaction.version";

/// All features of Apache Kafka 4.4. A new cluster starts at the highest level of each, as with `kafka-storage format`.
///
/// In Ottla, a level determines the data format, not which APIs a node serves. Apache Kafka, however, rejects the APIs
/// of a feature at level 0, including the consumer group protocol. Ottla therefore finalizes all features, so that
/// Kafka serves those APIs if it takes over the log directories.
///
/// Clients discover supported APIs from the ApiVersions key list. The only feature level that clients read is
/// `transaction.version`, which selects their transaction protocol.
pub(crate) const FEATURES: [Feature; 7] = [
    METADATA,
    feature(ELR_VERSION, 0, 1),
    feature("group.version", 0, 1),
    feature(KRAFT_VERSION, 0, 1),
    feature("share.version", 0, 2),
    feature("streams.version", 0, 1),
    feature(TRANSACTION_VERSION, 0, 2),
];

const fn feature(name: &'static str, min: i16, max: i16) -> Feature {
    Feature { name, min, max }
}
