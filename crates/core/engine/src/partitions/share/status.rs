//! What a leader reports about its share-partitions.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::Offset;

use crate::interface::event::PartitionName;

/// A share group's progress in a partition. A leader knows it only while the share-partition has sessions or
/// unfinished work.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SharePartitionStatus {
    /// The group id.
    pub group: Arc<str>,
    /// The partition.
    pub partition: PartitionName,
    /// The offset of the first unfinished record (SPSO).
    pub start_offset: Offset,
    /// The number of acquired records.
    pub in_flight: u64,
    /// The number of released records that wait for their backoff to end.
    pub delayed: u64,
    /// The number of records that wait for their dead letter to be written.
    pub archiving: u64,
    /// Whether no further record can be delivered until the one at the start offset is finished.
    pub is_window_full: bool,
    /// The members with acquired records, ordered by their first offset.
    pub holders: Vec<Holder>,
    /// The offset and delivery count of the unfinished record that was delivered most often.
    pub most_delivered: Option<(Offset, i16)>,
    /// `share.delivery.count.limit`.
    pub delivery_count_limit: i16,
    /// Why dead letters cannot be written, if several attempts in a row have failed.
    pub dead_letter_error: Option<String>,
    /// The activity since the share-partition was loaded.
    pub counters: ShareCounters,
}

/// A member that has acquired records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Holder {
    /// The member id.
    pub member_id: Arc<str>,
    /// The number of records.
    pub records: u64,
    /// The lowest offset among them.
    pub first_offset: Offset,
    /// The time until the first of their locks expires.
    pub lock_expires_in_ms: i64,
}

/// Numbers of records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ShareCounters {
    /// All deliveries.
    pub delivered: u64,
    /// The deliveries after a record's first.
    pub redelivered: u64,
    /// Accepted by a member.
    pub accepted: u64,
    /// Released by a member, or because its session ended.
    pub released: u64,
    /// Rejected by a member.
    pub rejected: u64,
    /// Not acknowledged before the lock expired.
    pub lock_expirations: u64,
    /// Given up at the delivery count limit.
    pub exhausted: u64,
    /// Written to the dead-letter topic.
    pub dead_letters: u64,
}
