//! The errors that a rule may inject. A test should not fail because of a response that no broker would send.

use ottla_protocol::ErrorCode::{self, *};
use ottla_protocol::messages::ApiKey;

/// The APIs of a broker listener that rules never see as requests: those of the login, and those that only nodes send.
pub(super) const EXEMPT_APIS: [ApiKey; 8] = [
    ApiKey::SaslHandshake,
    ApiKey::SaslAuthenticate,
    ApiKey::WriteTxnMarkers,
    ApiKey::InitializeShareGroupState,
    ApiKey::ReadShareGroupState,
    ApiKey::WriteShareGroupState,
    ApiKey::DeleteShareGroupState,
    ApiKey::ReadShareGroupStateSummary,
];

const LEADER: &[ErrorCode] =
    &[NotLeaderOrFollower, UnknownTopicOrPartition, KafkaStorageError, TopicAuthorizationFailed];
const LEADER_EPOCH: &[ErrorCode] = &[FencedLeaderEpoch, UnknownLeaderEpoch];
const COORDINATOR: &[ErrorCode] = &[CoordinatorNotAvailable, CoordinatorLoadInProgress, NotCoordinator];
const MEMBER: &[ErrorCode] = &[GroupAuthorizationFailed, UnknownMemberId];
const GENERATION: &[ErrorCode] = &[IllegalGeneration, RebalanceInProgress, FencedInstanceId];
const MEMBER_EPOCH: &[ErrorCode] = &[FencedMemberEpoch, GroupMaxSizeReached, GroupIdNotFound, TopicAuthorizationFailed];
const COMMIT: &[ErrorCode] = &[
    GroupIdNotFound,
    InvalidCommitOffsetSize,
    OffsetMetadataTooLarge,
    RequestTimedOut,
    TopicAuthorizationFailed,
    UnknownTopicOrPartition,
];
const TRANSACTION: &[ErrorCode] = &[
    ConcurrentTransactions,
    InvalidProducerEpoch,
    InvalidProducerIdMapping,
    InvalidTxnState,
    TransactionAbortable,
    TransactionalIdAuthorizationFailed,
];
const APPEND: &[ErrorCode] = &[
    CorruptMessage,
    InvalidRecord,
    InvalidTimestamp,
    InvalidTopicException,
    MessageTooLarge,
    NotEnoughReplicas,
    NotEnoughReplicasAfterAppend,
    OutOfOrderSequenceNumber,
    RecordListTooLarge,
    RequestTimedOut,
    UnknownProducerId,
];
const SHARE_SESSION: &[ErrorCode] = &[GroupAuthorizationFailed, InvalidShareSessionEpoch, ShareSessionNotFound];
const CONTROLLER: &[ErrorCode] = &[NotController, RequestTimedOut, ThrottlingQuotaExceeded, TopicAuthorizationFailed];
const ACL: &[ErrorCode] = &[ClusterAuthorizationFailed, SecurityDisabled];

/// librdkafka's names for the codes that a rule may inject, where they differ from those of the protocol.
pub(super) const LIBRDKAFKA_NAMES: &[(&str, ErrorCode)] = &[
    ("GROUP_COORDINATOR_NOT_AVAILABLE", CoordinatorNotAvailable),
    ("GROUP_LOAD_IN_PROGRESS", CoordinatorLoadInProgress),
    ("INVALID_MSG", CorruptMessage),
    ("MSG_SIZE_TOO_LARGE", MessageTooLarge),
    ("NOT_COORDINATOR_FOR_GROUP", NotCoordinator),
    ("NOT_LEADER_FOR_PARTITION", NotLeaderOrFollower),
    ("TOPIC_EXCEPTION", InvalidTopicException),
    ("UNKNOWN", UnknownServerError),
    ("UNKNOWN_TOPIC_OR_PART", UnknownTopicOrPartition),
];

/// Returns the codes with which Apache Kafka can fail a valid request, or `None` if rules cannot fail the API.
#[expect(clippy::wildcard_enum_match_arm, reason = "applications rarely depend on the other APIs")]
pub(super) fn possible(api: ApiKey) -> Option<Vec<ErrorCode>> {
    let classes: &[&[ErrorCode]] = match api {
        ApiKey::Produce => &[LEADER, APPEND, TRANSACTION],
        ApiKey::Fetch => &[LEADER, LEADER_EPOCH, &[OffsetOutOfRange, OffsetNotAvailable, CorruptMessage]],
        ApiKey::ListOffsets => &[LEADER, LEADER_EPOCH, &[OffsetNotAvailable, LeaderNotAvailable, RequestTimedOut]],
        ApiKey::OffsetForLeaderEpoch => &[LEADER, LEADER_EPOCH],
        ApiKey::DeleteRecords => &[LEADER, &[OffsetOutOfRange, PolicyViolation, RequestTimedOut]],
        ApiKey::Metadata => &[&[LeaderNotAvailable, UnknownTopicOrPartition, TopicAuthorizationFailed]],
        ApiKey::FindCoordinator => {
            &[&[CoordinatorNotAvailable, GroupAuthorizationFailed, TransactionalIdAuthorizationFailed]]
        }
        ApiKey::JoinGroup => &[
            COORDINATOR,
            MEMBER,
            &[RebalanceInProgress, FencedInstanceId, GroupMaxSizeReached, InconsistentGroupProtocol],
        ],
        ApiKey::SyncGroup | ApiKey::Heartbeat => &[COORDINATOR, MEMBER, GENERATION],
        ApiKey::LeaveGroup => &[COORDINATOR, MEMBER],
        ApiKey::ConsumerGroupHeartbeat | ApiKey::ShareGroupHeartbeat | ApiKey::StreamsGroupHeartbeat => {
            &[COORDINATOR, MEMBER, MEMBER_EPOCH]
        }
        ApiKey::OffsetCommit => &[COORDINATOR, MEMBER, GENERATION, COMMIT, &[StaleMemberEpoch]],
        ApiKey::TxnOffsetCommit => &[COORDINATOR, MEMBER, GENERATION, COMMIT, TRANSACTION],
        ApiKey::OffsetFetch => &[COORDINATOR, MEMBER, &[StaleMemberEpoch]],
        ApiKey::InitProducerId => {
            &[COORDINATOR, TRANSACTION, &[ProducerFenced, ClusterAuthorizationFailed, InvalidTransactionTimeout]]
        }
        ApiKey::AddPartitionsToTxn => &[COORDINATOR, TRANSACTION, &[ProducerFenced, TopicAuthorizationFailed]],
        ApiKey::AddOffsetsToTxn => &[COORDINATOR, TRANSACTION, &[ProducerFenced, GroupAuthorizationFailed]],
        ApiKey::EndTxn => &[COORDINATOR, TRANSACTION, &[ProducerFenced]],
        ApiKey::ShareFetch => &[SHARE_SESSION, &[ShareSessionLimitReached]],
        ApiKey::ShareAcknowledge => &[SHARE_SESSION],
        ApiKey::CreateTopics => &[CONTROLLER, &[TopicAlreadyExists, InvalidReplicationFactor, PolicyViolation]],
        ApiKey::DeleteTopics => &[CONTROLLER, &[UnknownTopicOrPartition, TopicDeletionDisabled]],
        ApiKey::DescribeAcls => &[ACL],
        ApiKey::CreateAcls | ApiKey::DeleteAcls => &[ACL, &[NotController, RequestTimedOut]],
        ApiKey::SaslAuthenticate => return Some(vec![SaslAuthenticationFailed]),
        _ => return Option::None,
    };
    Some(classes.concat().into_iter().chain([UnknownServerError]).collect())
}

/// Returns whether a broker can return `code` although it has applied the request.
pub(super) const fn may_follow_effect(code: ErrorCode) -> bool {
    matches!(
        code,
        CoordinatorNotAvailable
            | KafkaStorageError
            | NotController
            | NotCoordinator
            | NotEnoughReplicasAfterAppend
            | NotLeaderOrFollower
            | RequestTimedOut
            | UnknownServerError
    )
}

/// Returns the code that stands for `code` in a response of this version (KIP-588).
pub(super) fn at_version(code: ErrorCode, api: ApiKey, version: i16) -> ErrorCode {
    let first_version = if api == ApiKey::InitProducerId { 4 } else { 2 };
    if code == ProducerFenced && version < first_version { InvalidProducerEpoch } else { code }
}
