//! The events of a share-partition (KIP-932).

use alloc::string::String;

use ottla_extension::event::names::*;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;

use super::level::Level::Alarm;
use super::table::events;

events! {
    /// Something that keeps records from reaching a share group's members.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum ShareChange;

    /// Records have reached the delivery count limit, and the group has no dead-letter topic.
    Exhausted { first_offset: Offset, records: u64 } => Alarm, SHARE_EXHAUSTED, {
        offset: first_offset,
        records,
        reason: "the group has given up these records; give it a dead-letter topic to keep such records",
    };

    /// Retention or DeleteRecords has removed records that the group had not finished. `records` counts the offsets
    /// that it has missed, and it continues at `log_start_offset`.
    Deleted { log_start_offset: Offset, records: u64 } => Alarm, SHARE_DELETED, {
        log_start_offset,
        records,
        reason: "these records were deleted before the group had processed them; check the topic's retention",
    };

    /// The group has state for the offsets below `end_offset`, but the log ends earlier.
    Ahead { end_offset: Offset, log_end_offset: Offset } => Alarm, SHARE_AHEAD, {
        offset: end_offset,
        log_end_offset,
        reason: "the group is ahead of the log, and may skip new records below this offset; reset its offset in this \
                 partition",
    };

    /// The share coordinator has not read or written the group's state. `code` is the latest error.
    StateFailed { code: ErrorCode } => Alarm, SHARE_STATE_FAILED, {
        code,
        reason: if *code == ErrorCode::InvalidRequest {
            "the group has no state for this partition; stop its members, and reset its offset there"
        } else {
            "no records are delivered until the share coordinator responds; check the partitions of __share_group_state"
        },
    };

    /// Records were too large to copy into their dead letters.
    CopiesOmitted { first_offset: Offset, records: u64 } => Alarm, SHARE_DEAD_LETTERS_TOO_LARGE, {
        offset: first_offset,
        records,
        reason: "the dead letters of these records have no copy; redrive them before their source is deleted, and \
                 raise max.message.bytes of the dead-letter topic",
    };

    /// Dead letters cannot be written. `reason` has the cause, and what to do about it.
    DeadLettersFailed { reason: String } => Alarm, SHARE_DEAD_LETTERS_FAILED, { reason };
}
