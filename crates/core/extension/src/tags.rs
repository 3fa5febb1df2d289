//! The tagged fields (KIP-482) that Ottla adds to Kafka's messages and records.
//!
//! Apache Kafka numbers the tags of each struct from 0, and ignores those that it does not know. Ottla's start at
//! 20,300. Integers in the fields are big-endian.

use std::marker::PhantomData;

use bytes::Bytes;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, Timestamp, TopicId};
use ottla_protocol::messages;
use ottla_protocol::wire::UnknownTags;

use super::balancer::BalancerStatus;
use super::loss::{History, Loss};
use super::mirror::MirrorReport;
use super::positions::{PositionQuery, Positions};
use super::quorum::MemberStatus;
use super::rebalance::Restarts;
use super::value::Value;
use crate::forecast::Forecast;
use crate::omissions::Omissions;

/// A tagged field that holds a `T`. With `Bytes`, its reader parses it without a copy.
#[derive(Debug)]
pub struct Tag<T> {
    /// The number on the wire. It is unique within each carrier.
    pub number: u32,
    value: PhantomData<fn() -> T>,
}

/// A tagged field does not hold a value of its type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Malformed;

impl<T> Tag<T> {
    /// Returns whether the field is present, whatever it holds.
    #[must_use]
    pub fn is_in(&self, fields: &UnknownTags) -> bool {
        fields.get(self.number).is_some()
    }
}

impl<T: Value> Tag<T> {
    /// Returns the value, unless the field is absent or malformed.
    #[must_use]
    pub fn read(&self, fields: &UnknownTags) -> Option<T> {
        T::decode(fields.get(self.number)?)
    }

    /// Returns the value, unless the field is absent.
    ///
    /// # Errors
    /// The field is malformed.
    pub fn try_read(&self, fields: &UnknownTags) -> Result<Option<T>, Malformed> {
        fields.get(self.number).map(|data| T::decode(data).ok_or(Malformed)).transpose()
    }

    /// Adds the field, which `fields` must not have yet.
    pub fn write(&self, value: &T, fields: &mut UnknownTags) {
        fields.push(self.number, value.encode());
    }
}

impl Tag<()> {
    /// Adds the empty field.
    pub fn mark(&self, fields: &mut UnknownTags) {
        self.write(&(), fields);
    }
}

/// One row of [`TAGS`].
#[derive(Debug, Clone, Copy)]
pub struct TagDefinition {
    /// The number on the wire.
    pub number: u32,
    /// The structs that may have the field, as paths within [`messages`].
    pub carriers: &'static [&'static str],
    /// What the field holds and means, in Markdown. Each line starts with a space.
    pub meaning: &'static str,
}

/// Declares a constant for each tag, and lists them all. A carrier that is not a struct with tagged fields does not
/// compile.
macro_rules! tags {
    ($($(#[doc = $line:literal])+ $name:ident: $value:ty = $number:literal in $($first:ident $(:: $nested:ident)?),+;)+) => {
        $(
            $(#[doc = $line])+
            pub const $name: Tag<$value> = Tag { number: $number, value: PhantomData };
            $(const _: fn(&messages::$first $(:: $nested)?) -> &UnknownTags = |it| &it.unknown_tagged_fields;)+
        )+

        /// All of Ottla's tagged fields.
        pub const TAGS: &[TagDefinition] = &[$(TagDefinition {
            number: $number,
            carriers: &[$(concat!(stringify!($first) $(, "::", stringify!($nested))?)),+],
            meaning: concat!($($line),+),
        }),+];
    };
}

tags! {
    /// The report `Denials`: the actions that the broker has recently denied, newest first.
    DENIALS_TAG: Bytes = 20_300 in DescribeClusterRequest, DescribeClusterResponse;
    /// The report `Rebalances`: the recent rebalances of a group, oldest first, from its coordinator.
    REBALANCES_TAG: Bytes = 20_301 in DescribeClusterRequest, DescribeClusterResponse;
    /// The report `Problems`: the broker's current problems, such as damaged records.
    PROBLEMS_TAG: Bytes = 20_302 in DescribeClusterRequest, DescribeClusterResponse;
    /// The report `Traffic`: the broker's rates of writes and reads during the last hour, oldest first.
    TRAFFIC_TAG: Bytes = 20_303 in DescribeClusterRequest, DescribeClusterResponse;
    /// The report `SharePartitions`: the share-partitions that the broker has loaded.
    SHARE_PARTITIONS_TAG: Bytes = 20_304 in DescribeClusterRequest, DescribeClusterResponse;
    /// The report `TieredSizes`: the sizes of the tiered partitions that the broker leads.
    TIERED_SIZES_TAG: Bytes = 20_305 in DescribeClusterRequest, DescribeClusterResponse;
    /// The report `Backup`: the backup of the whole cluster as the broker last saw it, as one entry. It is empty while
    /// backups are off.
    BACKUP_TAG: Bytes = 20_306 in DescribeClusterRequest, DescribeClusterResponse;
    /// The report `Clients`: the broker's clients, as one entry (ADR 0035).
    CLIENTS_TAG: Bytes = 20_307 in DescribeClusterRequest, DescribeClusterResponse;
    /// The report `Events`: the events in the broker's history (ADR 0035).
    EVENTS_TAG: Bytes = 20_308 in DescribeClusterRequest, DescribeClusterResponse;
    /// The report `StoreEvents`: adds another node's events to the broker's history, and is empty (ADR 0035).
    STORE_EVENTS_TAG: Bytes = 20_309 in DescribeClusterRequest, DescribeClusterResponse;
    /// The report `Caller`: the connection's own principal and address, as one entry.
    CALLER_TAG: Bytes = 20_312 in DescribeClusterRequest, DescribeClusterResponse;

    /// Empty. Requests the state of the balancer (ADR 0034).
    WANTS_BALANCER_STATUS_TAG: () = 20_300 in ListPartitionReassignmentsRequest;
    /// That state, as the JSON of a `BalancerStatus`.
    BALANCER_STATUS_TAG: BalancerStatus = 20_300 in ListPartitionReassignmentsResponse;
    /// The broker's own condition, unless it is `up`: `suspect`, `full` or `stalled`, in UTF-8 (ADR 0040).
    CONDITION_TAG: String = 20_300 in BrokerHeartbeatRequest;
    /// Empty. Sent while an in-sync follower has not fetched from this broker since the maintenance of another one
    /// began (ADR 0040).
    AWAITS_FOLLOWERS_TAG: () = 20_301 in BrokerHeartbeatRequest;
    /// The bytes in the broker's memory pool, without those of partitions and configs, as a `uint64` (ADR 0033).
    STATE_BYTES_TAG: u64 = 20_302 in BrokerHeartbeatRequest;
    /// In a request, the broker's wall clock. In a response, the time on which most nodes agree. Both are in ms since
    /// the Unix epoch, as an `int64` (ADR 0053).
    CLOCK_TAG: Timestamp = 20_303 in BrokerHeartbeatRequest, BrokerHeartbeatResponse;
    /// Empty. Requests the write rates of the replicas (ADR 0034).
    WANTS_WRITE_RATES_TAG: () = 20_300 in DescribeLogDirsRequest;
    /// The bytes per second that producers have recently written to the replica, as a `uint64`.
    WRITE_RATE_TAG: u64 = 20_300 in describe_log_dirs_response::DescribeLogDirsPartition;
    /// Selects the groups that the coordinator monitors. It is empty, or a `uint32` that lowers the limit on groups
    /// without members (ADR 0012).
    MONITORED_GROUPS_TAG: Option<u32> = 20_300 in ListGroupsRequest;
    /// The number of other groups, as a `uint64`.
    UNMONITORED_GROUPS_TAG: u64 = 20_300 in ListGroupsResponse;
    /// Empty. To a group whose offsets are all requested, the response adds an entry without partitions for each topic
    /// that the group consumes, but has no offset in (ADR 0012).
    LIST_UNCOMMITTED_TAG: () = 20_300 in OffsetFetchRequest;
    /// Empty. Requests a small response. Once that has about 1 MiB, the other groups fail with MESSAGE_TOO_LARGE, and
    /// can be requested again. A group whose offsets are all requested gets them without their metadata. An OffsetFetch
    /// response repeats the tag, to show that it reports restarts (ADR 0012).
    BRIEF_RESPONSE_TAG: () = 20_550 in DescribeGroupsRequest, OffsetFetchRequest, OffsetFetchResponse;
    /// In a brief response: the JSON of `Restarts`, if the group's consumers of this topic keep restarting. The entry
    /// has no partitions if the group has no offset in the topic (ADR 0012).
    RESTARTS_TAG: Restarts = 20_551 in offset_fetch_response::OffsetFetchResponseTopics;
    /// In a brief response, and for a share group: the ms since the group was last active in this topic, as a `uint64`.
    /// It is left out while the group is active (ADR 0048).
    IDLE_TAG: u64 = 20_552 in offset_fetch_response::OffsetFetchResponseTopics,
        describe_share_group_offsets_response::DescribeShareGroupOffsetsResponseTopic;
    /// Empty. Marks the fetch of a tool that only looks at records, which does not count as a use of their topic
    /// (ADR 0035).
    INSPECTION_TAG: () = 20_300 in FetchRequest;
    /// Whether to count bytes (`int8`), and then positions, each an offset (`int64`) and a group id (`string`)
    /// (ADR 0050).
    WANTS_FORECASTS_TAG: Bytes = 20_530 in list_offsets_request::ListOffsetsPartition;
    /// When retention deletes each of those positions, as a JSON array of `Forecast`.
    FORECASTS_TAG: Vec<Forecast> = 20_530 in list_offsets_response::ListOffsetsPartitionResponse;
    /// From a member of the quorum whose metadata log hangs, so that its requests have no replica id: its node id, as
    /// an `int32` (ADR 0032).
    HUNG_NODE_TAG: NodeId = 20_300 in fetch_request::ReplicaState;
    /// Empty. Marks such a member.
    HUNG_DISK_TAG: () = 20_300 in describe_quorum_response::ReplicaState;
    /// Empty. Marks an observer that keeps asking to become a voter, and has to wait for another voter.
    WAITING_VOTER_TAG: () = 20_301 in describe_quorum_response::ReplicaState;
    /// Empty. From a node that nobody has made a controller: it joins only a quorum of fewer than three (ADR 0045).
    IF_NEEDED_TAG: () = 20_300 in AddRaftVoterRequest;
    /// Empty. A request for the metadata log then returns the state of the controller's own log, and no records
    /// (ADR 0041).
    WANTS_MEMBER_STATUS_TAG: () = 20_301 in FetchRequest;
    /// That state, as the JSON of a `MemberStatus`.
    MEMBER_STATUS_TAG: MemberStatus = 20_301 in FetchResponse;
    /// To a follower, with the records of a compacted log: the offset below which tombstones and transaction markers
    /// have expired (`int64`), and a fingerprint of their offsets (`uint64`) (ADR 0046).
    OMISSIONS_TAG: Omissions = 20_300 in fetch_response::PartitionData;
    /// To a follower that has yet to apply the log start offset: the offset below which deleted records must be erased,
    /// as an `int64`. Retention has deleted those from there on (ADR 0049).
    ERASED_BELOW_TAG: Offset = 20_301 in fetch_response::PartitionData;
    /// To a follower, with records that are not new: a time by which they had arrived, as an `int64` (ADR 0053).
    /// In `__remote_log_metadata`: the same for a segment.
    ARRIVAL_TAG: Timestamp = 20_302 in fetch_response::PartitionData, RemoteLogSegmentMetadataRecord;
    /// From a replica that unclean recovery inspects: the leader epoch of its last committed record (`int32`, -1 if
    /// unknown), and its high watermark (`int64`) (ADR 0009).
    COMMITTED_END_TAG: (Option<LeaderEpoch>, Offset) = 20_300 in offset_for_leader_epoch_response::EpochEndOffset;
    /// Makes the withdrawal of a replica conditional. It holds the number of live in-sync replicas that must remain, as
    /// a `uint32` (ADR 0032).
    MIN_REMAINING_ISR_TAG: u32 = 20_301 in assign_replicas_to_dirs_request::PartitionData;
    /// From the leader of partitions with held retention, in a request without topics: the JSON of a `PositionQuery`
    /// (ADR 0048).
    POSITION_QUERY_TAG: PositionQuery = 20_500 in ReadShareGroupStateSummaryRequest;
    /// Its answer, as the JSON of the `Positions`.
    POSITIONS_TAG: Positions = 20_500 in ReadShareGroupStateSummaryResponse;
    /// From a new leader whose log may lack committed records: the JSON of that `Loss` (ADR 0044).
    LOSS_REPORT_TAG: Loss = 20_300 in alter_partition_request::PartitionData;
    /// From a topic restore: the first leader epoch of the partitions, as an `int32` (ADR 0028).
    FIRST_EPOCH_TAG: LeaderEpoch = 20_400 in create_topics_request::CreatableTopic;
    /// From a topic restore that undoes a deletion: the id of the deleted topic, as a `uuid` (ADR 0037).
    DELETED_TOPIC_ID_TAG: TopicId = 20_520 in create_topics_request::CreatableTopic;
    /// Empty. A broker creates the topic because a client has named it (ADR 0052).
    AUTO_CREATED_TAG: () = 20_300 in create_topics_request::CreatableTopic, TopicRecord;
    /// From a topic restore or a mirror: the end offset of the previous batch, or 0, as an `int64` (ADR 0028).
    PREVIOUS_END_TAG: Offset = 20_400 in produce_request::PartitionProduceData;
    /// From a mirror that writes its state: the JSON of a `MirrorReport` (ADR 0042).
    MIRROR_REPORT_TAG: MirrorReport = 20_400 in ProduceRequest;
    /// Empty. A request for all topics then includes those that a restore or a mirror hides (ADR 0042).
    HIDDEN_TOPICS_TAG: () = 20_400 in MetadataRequest;

    /// In `__consumer_offsets`: the topics that the committer also consumes, but in which the group has no offset, as
    /// names with commas between them (ADR 0012).
    UNCOMMITTED_TOPICS_TAG: String = 20_300 in OffsetCommitValue;
    /// In `__consumer_offsets` and `__share_group_state`: the leader epoch of the partition's latest loss when the
    /// position was stored, as an `int32`. Only later losses limit the position (ADR 0044).
    KNOWN_LOSS_TAG: LeaderEpoch = 20_301 in OffsetCommitValue, ShareSnapshotValue;
    /// Empty. In `__consumer_offsets`: a client has committed the offset in a mirror's readable copy, so the mirror no
    /// longer overwrites the group's offsets (ADR 0042).
    OWN_COMMIT_TAG: () = 20_302 in OffsetCommitValue;
    /// In `__consumer_offsets`: the number of partitions that the topic had when the group began to consume it, as a
    /// `uint32`. It is left out if the topic was created with that number (ADR 0052).
    KNOWN_PARTITIONS_TAG: u32 = 20_303 in OffsetCommitValue;
    /// In `__consumer_offsets`, with the last offset of a commit: a regular expression for all the patterns to which
    /// the group's members subscribe, in UTF-8 (ADR 0048).
    PATTERN_TAG: String = 20_304 in OffsetCommitValue;
    /// Empty. In the metadata log: the partition was added to an existing topic (ADR 0052).
    ADDED_PARTITION_TAG: () = 20_302 in PartitionRecord;
    /// In the metadata log: the time of a topic's deletion (`int64`), and then its name in UTF-8, which is not created
    /// automatically for an hour. A snapshot has one NoOpRecord for each such name (ADR 0052).
    DELETED_NAME_TAG: (Timestamp, String) = 20_300 in RemoveTopicRecord, NoOpRecord;
    /// In the metadata log: the JSON of the partition's losses, as `reported` and `pending` (ADR 0044).
    LOSSES_TAG: History = 20_300 in PartitionRecord, PartitionChangeRecord;
    /// Empty. In the metadata log: someone has chosen the partition's replication factor, so it does not gain replicas
    /// as brokers join (ADR 0045).
    CHOSEN_FACTOR_TAG: () = 20_301 in PartitionRecord, PartitionChangeRecord;
    /// In `__transaction_state`: the ids of the transaction's topics, of 16 bytes each.
    TOPIC_IDS_TAG: Vec<TopicId> = 20_300 in TransactionLogValue;
    /// In `__remote_log_metadata`: an end offset of the metadata log at which the segment's topic existed, as an
    /// `int64` (ADR 0025).
    METADATA_OFFSET_TAG: Offset = 20_300 in RemoteLogSegmentMetadataRecord;
    /// In `__remote_log_metadata`: an empty field that marks a segment whose topic has been deleted (ADR 0025).
    TOPIC_DELETED_TAG: () = 20_300 in RemoteLogSegmentMetadataUpdateRecord;
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn no_carrier_has_a_number_twice() {
        let mut seen = BTreeSet::new();
        for tag in TAGS {
            for carrier in tag.carriers {
                assert!(seen.insert((carrier, tag.number)), "{carrier} has the tag {} twice", tag.number);
            }
        }
    }
}
