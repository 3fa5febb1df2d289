//! Which replicas have a record, and which groups have consumed it.

use std::slice;
use std::sync::Arc;

use ottla_client::admin::{GroupType, OffsetSpec};
use ottla_client::{Admin, ErrorCode, IsolationLevel, Offset, Result, TopicPartition};
use ottla_lag::{GroupLag, Verdict};
use schemars::JsonSchema;
use serde::Serialize;

use crate::{DETAIL_TIMEOUT, offsets};

/// Whether one replica has a record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct RecordReplica {
    /// The broker id.
    pub broker: i32,
    /// Whether the broker leads the partition.
    pub is_leader: bool,
    /// What is known about the record.
    pub presence: RecordPresence,
}

/// What is known about a record in one replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RecordPresence {
    /// The replica is in the ISR, so it has every record below the high watermark.
    Stored,
    /// The replica is in the ISR, but the record has moved from the leader's disk to remote storage.
    Remote,
    /// The replica is out of sync or offline.
    Unknown,
}

/// Where a group stands relative to a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Consumption {
    /// The committed offset, or a share group's start offset, is past the record. It was processed or skipped.
    Passed,
    /// The group has not committed past the record.
    NotPassed,
    /// A share group's start offset is not past the record. It may still be finished, because records are acknowledged
    /// in any order.
    Undecided,
    /// The coordinator did not respond, or the group's offset is beyond the end of the log.
    Unknown,
}

/// The position of a group that consumes a record's partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupPosition {
    /// The group id.
    pub group: Arc<str>,
    /// The committed offset or a share group's start offset, if it exists and is known.
    pub offset: Option<Offset>,
    /// What that means for the record.
    pub consumption: Consumption,
}

/// Describes the replicas of the record at `offset`. Returns `None` if the offset is outside the readable log.
///
/// # Errors
/// Fails if the topic cannot be described, or if the leader does not return its offsets.
pub async fn replicas(admin: &Admin, partition: &TopicPartition, offset: Offset) -> Result<Option<Vec<RecordReplica>>> {
    let admin = admin.limited_to(DETAIL_TIMEOUT);
    let only = slice::from_ref(partition);
    let unknown = ErrorCode::UnknownTopicOrPartition;
    let bounds = offsets::bounds(&admin, only).await.remove(partition).ok_or(unknown)??;
    if !(bounds.log_start_offset..bounds.high_watermark).contains(&offset) {
        return Ok(None);
    }

    let mut local_starts =
        offsets::list(&admin, only, OffsetSpec::EarliestLocal, IsolationLevel::ReadUncommitted).await;
    let local_start = match local_starts.remove(partition).ok_or(unknown)? {
        // The broker predates tiered storage (KIP-405).
        Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => None,
        result => result?,
    };
    let in_sync = if Some(offset) < local_start { RecordPresence::Remote } else { RecordPresence::Stored };

    // Read the ISR last: the high watermark may have passed the record only because the ISR shrank.
    let topic = admin.describe_topic(&partition.topic).await?;
    let described = topic.partition(partition.partition).ok_or(unknown)?;
    let replicas = described.replicas.iter().map(|id| RecordReplica {
        broker: id.get(),
        is_leader: described.leader == Some(*id),
        presence: if described.isr.contains(id) { in_sync } else { RecordPresence::Unknown },
    });
    Ok(Some(replicas.collect()))
}

/// Compares a group's position with the record at `record`. Returns `None` if the group has neither an offset nor an
/// assignment for the partition.
#[must_use]
pub fn position(lag: &GroupLag, partition: &TopicPartition, record: Offset) -> Option<GroupPosition> {
    let measured = lag.partitions.iter().find(|it| it.partition == *partition)?;
    let group = Arc::clone(&lag.group.id);
    if !lag.is_current {
        return Some(GroupPosition { group, offset: None, consumption: Consumption::Unknown });
    }

    // The start offset that a share group has stored can trail the one that the leader reports.
    let leader_start = measured.delivery().and_then(|it| it.start_offset).map(Offset::new);
    let offset = measured.committed.max(leader_start);
    let consumption = if measured.verdict == Verdict::OffsetBeyondEnd {
        Consumption::Unknown
    } else if offset > Some(record) {
        Consumption::Passed
    } else if lag.group.group_type == GroupType::Share {
        Consumption::Undecided
    } else {
        Consumption::NotPassed
    };
    Some(GroupPosition { group, offset, consumption })
}

#[cfg(test)]
mod tests {
    use ottla_lag::{Group, PartitionLag};

    use super::*;

    #[test]
    fn only_a_valid_offset_after_the_record_counts_as_passed() {
        let partition = TopicPartition::new("t", 0);
        for (group_type, committed, verdict, is_current, expected) in [
            (GroupType::Classic, Some(8), Verdict::CaughtUp, true, Consumption::Passed),
            (GroupType::Classic, Some(7), Verdict::CatchingUp, true, Consumption::NotPassed),
            (GroupType::Classic, None, Verdict::CatchingUp, true, Consumption::NotPassed),
            (GroupType::Classic, Some(99), Verdict::OffsetBeyondEnd, true, Consumption::Unknown),
            (GroupType::Classic, Some(8), Verdict::Unknown, false, Consumption::Unknown),
            (GroupType::Share, Some(8), Verdict::CaughtUp, true, Consumption::Passed),
            (GroupType::Share, Some(5), Verdict::CatchingUp, true, Consumption::Undecided),
        ] {
            let committed = committed.map(Offset::new);
            let partitions = vec![PartitionLag { committed, verdict, ..PartitionLag::unknown(partition.clone()) }];
            let group = Arc::new(Group { group_type, ..Group::default() });
            let lag = GroupLag { group, is_current, partitions, coordinator: None };
            assert_eq!(position(&lag, &partition, Offset::new(7)).unwrap().consumption, expected, "{lag:?}");
            assert_eq!(position(&lag, &TopicPartition::new("t", 1), Offset::new(7)), None);
        }
    }
}
