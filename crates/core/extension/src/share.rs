//! What a leader reports about the records that share groups have in flight (KIP-932), and where the progress of their
//! redrives is stored.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A record that is delivered this often has failed at least twice, which one crash of a consumer does not explain.
const FAILING_DELIVERY_COUNT: i16 = 3;

/// Ends the id of every [`progress_group`].
pub const PROGRESS_GROUP_SUFFIX: &str = ".ottla-redrive";

/// Returns the consumer group whose committed offsets record how far the dead letters of `group` have been handled. It
/// starts with the group's id, so that a prefixed ACL covers both.
#[must_use]
pub fn progress_group(group: &str) -> String {
    format!("{group}{PROGRESS_GROUP_SUFFIX}")
}

/// A leader's report on a share-partition. The default describes one that is not loaded, and so has no locks.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Delivery {
    /// The first offset that is not finished; `None` if the share-partition is not loaded.
    pub start_offset: Option<i64>,
    /// The number of records that members have acquired.
    pub in_flight_records: u64,
    /// The number of records that wait for their backoff to end.
    pub delayed_records: u64,
    /// The number of records that wait for their dead letter to be written.
    pub archiving_records: u64,
    /// Whether `share.partition.max.record.locks` keeps further records from being delivered.
    pub is_window_full: bool,
    /// The members that have acquired records.
    pub holders: Vec<Holder>,
    /// The unfinished record with the highest delivery count.
    pub most_delivered: Option<DeliveredRecord>,
    /// The number of deliveries that were not a record's first, since the leader loaded the share-partition. `None` if
    /// it is not loaded.
    pub redeliveries: Option<u64>,
    /// Why the last write to the dead-letter topic failed, until a write succeeds.
    pub dead_letter_error: Option<String>,
}

/// A member that has acquired records of a partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Holder {
    /// The member id. A member that has crashed keeps its locks until they expire, so it may have left the group.
    pub member_id: Arc<str>,
    /// The number of its records.
    pub records: u64,
    /// The offset of its first record.
    pub first_offset: i64,
    /// The time until its next lock expires.
    pub lock_expires_in_ms: u64,
}

/// A record that has been delivered, and is not finished.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeliveredRecord {
    /// The record's offset.
    pub offset: i64,
    /// How often it has been delivered.
    pub delivery_count: i16,
    /// The group's `share.delivery.count.limit`.
    pub delivery_count_limit: i16,
}

/// A share-partition that its leader has loaded.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SharePartitionReport {
    /// The group id.
    pub group: Arc<str>,
    /// The topic name.
    pub topic: Arc<str>,
    /// The partition index.
    pub partition: i32,
    /// The records that are being delivered.
    pub delivery: Delivery,
}

impl Delivery {
    /// Returns the record that keeps failing, if there is one.
    #[must_use]
    pub fn failing_record(&self) -> Option<DeliveredRecord> {
        self.most_delivered.filter(|it| it.delivery_count >= FAILING_DELIVERY_COUNT.min(it.delivery_count_limit))
    }

    /// Returns whether every unfinished record only waits for a member to fetch it.
    #[must_use]
    pub const fn is_idle(&self) -> bool {
        self.in_flight_records == 0 && self.delayed_records == 0 && self.archiving_records == 0
    }
}

/// The start of the names of the headers in which a dead letter describes the failure (KIP-1191).
pub const ERROR_HEADER_PREFIX: &str = "__dlq.errors.";
/// Kafka's headers name the source topic only by name, which does not tell it from a re-created topic.
pub const TOPIC_ID_HEADER: &str = "ottla.source.topic.id";
/// Marks a dead letter that lacks the copy which its group has asked for.
pub const OMITTED_HEADER: &str = "ottla.copy.omitted";

/// Returns whether a dead letter's header is from the broker, and not from the record that has failed.
#[must_use]
pub fn is_broker_header(key: &[u8]) -> bool {
    key.starts_with(ERROR_HEADER_PREFIX.as_bytes())
        || [TOPIC_ID_HEADER, OMITTED_HEADER].map(str::as_bytes).contains(&key)
}
