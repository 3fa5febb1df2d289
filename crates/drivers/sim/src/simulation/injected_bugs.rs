//! Bugs that are injected into a simulation to verify that the checkers detect them.

use bytes::{Bytes, BytesMut};
use ottla_protocol::ids::{TopicId, Uuid};
use ottla_protocol::messages::alter_partition_request::BrokerState;
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_protocol::messages::delete_topics_response::DeletableTopicResult;
use ottla_protocol::messages::offset_commit_request::OffsetCommitRequestTopic;
use ottla_protocol::messages::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use ottla_protocol::messages::{
    DeleteTopicsResponse, OffsetCommitRequest, OffsetCommitResponse, RequestBody, ResponseBody,
};
use ottla_protocol::records::{Records, batches};

use crate::random::Random;

/// A deliberate bug at the boundary between a node and its environment. Each must be detected by a checker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum InjectedBug {
    /// No bug.
    None,
    /// Flushes are reported as successful but not performed.
    FlushIsSkipped,
    /// Some appends are reported as successful but not performed.
    AppendIsSkipped,
    /// Some fetch responses have a flipped bit.
    ReadIsCorrupted,
    /// A timestamp lookup returns the offset after the correct one.
    SearchOvershoots,
    /// Advancing the log start offset is reported as successful but not performed.
    LogStartIsForgotten,
    /// The storage's housekeeping never runs, so deleted records are not erased.
    ErasureIsSkipped,
    /// Retention runs with a clock that is a month ahead.
    RetentionIsEarly,
    /// Retention does not wait for the groups that a topic names.
    HoldIsIgnored,
    /// Some Produce responses have a base offset that is too high by one.
    OffsetIsOffByOne,
    /// Some fetch responses have a high watermark that is too low.
    WatermarkRegresses,
    /// Recovery drops the last offset of an intact log.
    RecoveryTruncatesTooMuch,
    /// Producer state is lost on restart, so a retried batch is appended a second time.
    ProducersAreForgotten,
    /// A failed flush is reported as successful, so its data may be lost.
    FlushErrorIsIgnored,
    /// A re-created topic opens the log of the deleted topic.
    RecreatedTopicInheritsLog,
    /// DeleteTopics is acknowledged but not performed.
    DeletionIsForgotten,
    /// A read of corrupt data returns no records instead of an error.
    CorruptReadIsEmpty,
    /// A log that lost data to a dropped fsync is treated as empty.
    DroppedFsyncEmptiesLog,
    /// An append to a full disk is reported as successful.
    DiskFullIsIgnored,
    /// After one append hits a full disk, all appends to that log fail until the node restarts.
    FreeSpaceIsNotSeen,
    /// An append to a failed log directory is reported as successful.
    LogDirFailureIsIgnored,
    /// Compaction treats some distinct keys as equal.
    KeysCollide,
    /// A leader does not tell its followers that tombstones and markers have expired.
    OmissionsAreNotSent,
    /// Retention ignores `cleanup.policy`.
    RetentionIgnoresPolicy,
    /// Some fetch responses omit a batch.
    ReadSkips,
    /// Some fetch responses repeat a batch.
    ReadRepeats,
    /// Some offset commits are acknowledged but not stored.
    CommitIsForgotten,
    /// Some OffsetFetch responses have a higher offset than was committed.
    CommittedIsAhead,
    /// OffsetFetch returns no offset for a partition that is new to the group.
    NewPartitionsHaveNoOffset,
    /// Some assignments include a partition that another member may own.
    PartitionIsShared,
    /// Some ConsumerGroupDescribe responses have a group epoch that is too low.
    EpochRegresses,
    /// With flushes off, an acks=all request is acknowledged as soon as the leader has the records.
    FollowersAreNotAwaited,
    /// Followers omit their last fetched epoch, so the leader cannot detect divergence.
    DivergenceIsHidden,
    /// A log is truncated to its high watermark on open, rather than to the point where it diverges from the leader.
    TruncatesToHighWatermark,
    /// AlterPartition adds every broker to the ISR, however far behind it is.
    LaggardsAreInSync,
    /// Replicas outside the ISR can be elected.
    ElectionsAreUnclean,
    /// Followers discard producer state, so a follower that becomes the leader appends a retried batch a second time.
    FollowersForgetProducers,
    /// An offset commit is acknowledged before it is replicated.
    CommitsAreNotAwaited,
    /// Restarted brokers request to stay fenced, so they never lead.
    RestartedBrokersStayFenced,
    /// Another replica's batches are not written over the damaged ones.
    RepairIsSkipped,
    /// Logs are never scanned for damage.
    ScrubIsSkipped,
    /// A transaction's marker is written to a partition again, during the next transaction.
    MarkerIsRepeated,
    /// A coordinator that has taken over from another one writes no markers to other nodes.
    MovedCoordinatorDropsMarkers,
    /// Some transactions are aborted, as if they had timed out, although EndTxn reports that they committed.
    TimeoutOverridesCommit,
    /// A late EndTxn applies to the next transaction, although that transaction has a different producer epoch.
    LateEndTxnIsAccepted,
    /// A leader appends transactional batches without verifying the transaction with its coordinator.
    VerificationIsSkipped,
    /// Open transactions do not hold back the last stable offset.
    LastStableOffsetIsHighWatermark,
    /// Reads find no entries in the index of aborted transactions.
    AbortedIndexIsLost,
    /// Compaction lets records of open and aborted transactions replace committed ones.
    CompactionIgnoresTransactions,
    /// Fetch responses omit markers, as if compaction had removed them before the records of their transactions.
    CompactionDropsMarkers,
    /// TxnOffsetCommit is accepted from a member of an earlier generation.
    ZombieOffsetsAreAccepted,
    /// OffsetFetch does not wait for pending transactional commits.
    PendingOffsetsAreIgnored,
    /// The intruder's requests are attributed to the application's user.
    PrincipalIsMixedUp,
    /// Reports are neither authorized nor redacted.
    ReportsIgnoreAcls,
    /// The schema registry appends its records even if the log has changed since it read it.
    RegistryAppendsUnconditionally,
    /// Records are accepted whatever their schema id.
    SchemasAreNotValidated,
    /// Renewing a lock releases its record.
    RenewalReleases,
    /// Some acceptances are confirmed, but their records are released.
    AcceptanceIsForgotten,
    /// Every delivery has the count 1.
    DeliveryCountIsStuck,
    /// Some released records are archived.
    ReleaseArchives,
    /// Some rejected records are archived without a dead letter.
    DeadLetterIsDropped,
    /// An acknowledgement succeeds although its member no longer holds the record.
    ExpiredLockIsHonored,
    /// Some DescribeShareGroupOffsets responses have start offsets that are too low.
    StartOffsetRegresses,
    /// A `read_committed` share group gets the records of aborted transactions.
    ShareIsolationIsIgnored,
    /// The operator's changes and deletions are acknowledged, but not applied.
    ChangeIsForgotten,
    /// A member of the streams group gets an active task that another member has.
    TaskIsShared,
    /// The replicas of a dead broker are removed, but not replaced.
    HealingDropsReplicas,
    /// Maintenance considers one other in-sync replica enough, whatever `min.insync.replicas` is.
    StopIgnoresMinIsr,
}

impl InjectedBug {
    /// The bugs that are detectable on a single node without transactional clients.
    pub const ALL: &'static [Self] = &[
        Self::FlushIsSkipped,
        Self::AppendIsSkipped,
        Self::ReadIsCorrupted,
        Self::SearchOvershoots,
        Self::LogStartIsForgotten,
        Self::ErasureIsSkipped,
        Self::RetentionIsEarly,
        Self::HoldIsIgnored,
        Self::OffsetIsOffByOne,
        Self::WatermarkRegresses,
        Self::RecoveryTruncatesTooMuch,
        Self::ProducersAreForgotten,
        Self::FlushErrorIsIgnored,
        Self::RecreatedTopicInheritsLog,
        Self::DeletionIsForgotten,
        Self::CorruptReadIsEmpty,
        Self::DroppedFsyncEmptiesLog,
        Self::DiskFullIsIgnored,
        Self::FreeSpaceIsNotSeen,
        Self::LogDirFailureIsIgnored,
        Self::KeysCollide,
        Self::RetentionIgnoresPolicy,
        Self::ReadSkips,
        Self::ReadRepeats,
        Self::CommitIsForgotten,
        Self::CommittedIsAhead,
        Self::NewPartitionsHaveNoOffset,
        Self::PartitionIsShared,
        Self::EpochRegresses,
    ];

    /// The bugs that are detectable only in a cluster.
    pub const CLUSTER_ONLY: &'static [Self] = &[
        Self::FollowersAreNotAwaited,
        Self::DivergenceIsHidden,
        Self::TruncatesToHighWatermark,
        Self::LaggardsAreInSync,
        Self::ElectionsAreUnclean,
        Self::FollowersForgetProducers,
        Self::CommitsAreNotAwaited,
        Self::RestartedBrokersStayFenced,
    ];

    /// The bugs that are detectable only if logs are damaged.
    pub const WITH_DAMAGE: &'static [Self] = &[Self::RepairIsSkipped, Self::ScrubIsSkipped];

    /// The bugs that are detectable only with ACLs or schema validation.
    pub const WITH_PROBES: &'static [Self] = &[
        Self::PrincipalIsMixedUp,
        Self::ReportsIgnoreAcls,
        Self::RegistryAppendsUnconditionally,
        Self::SchemasAreNotValidated,
    ];

    /// The bugs that are detectable only with transactional clients.
    pub const TRANSACTIONAL: &'static [Self] = &[
        Self::MarkerIsRepeated,
        Self::MovedCoordinatorDropsMarkers,
        Self::TimeoutOverridesCommit,
        Self::LateEndTxnIsAccepted,
        Self::VerificationIsSkipped,
        Self::LastStableOffsetIsHighWatermark,
        Self::AbortedIndexIsLost,
        Self::CompactionIgnoresTransactions,
        Self::CompactionDropsMarkers,
        Self::ZombieOffsetsAreAccepted,
        Self::PendingOffsetsAreIgnored,
    ];

    /// The bugs that are detectable only with a share group.
    pub const WITH_SHARE_GROUP: &'static [Self] = &[
        Self::RenewalReleases,
        Self::AcceptanceIsForgotten,
        Self::DeliveryCountIsStuck,
        Self::ReleaseArchives,
        Self::DeadLetterIsDropped,
        Self::ExpiredLockIsHonored,
        Self::StartOffsetRegresses,
        Self::ShareIsolationIsIgnored,
    ];

    /// Applies the bug to the configs of the topics being created.
    pub(super) fn tamper_with_topics(self, topics: &mut [CreatableTopic]) {
        if self == Self::ElectionsAreUnclean {
            for topic in topics {
                topic.configs.push(CreatableTopicConfig {
                    name: "unclean.leader.election.enable".to_owned(),
                    value: Some("true".to_owned()),
                    ..Default::default()
                });
            }
        }
    }

    /// Applies the bug to a client's request.
    pub(super) fn tamper_with_request(self, body: &mut RequestBody, random: &mut Random) {
        self.tamper_with_transactional_request(body, random);
        self.tamper_with_share_request(body);
        if let (Self::FollowersAreNotAwaited, RequestBody::Produce(request)) = (self, body) {
            request.acks = request.acks.abs();
        }
    }

    /// Applies the bug to a request between nodes. `is_first_incarnation` is true if the sender has never restarted.
    pub(super) fn tamper_with_call(self, body: &mut RequestBody, nodes: i32, is_first_incarnation: bool) {
        match (self, body) {
            (Self::RestartedBrokersStayFenced, RequestBody::BrokerHeartbeat(request)) => {
                request.want_fence |= !is_first_incarnation
            }
            (Self::DivergenceIsHidden, RequestBody::Fetch(request)) => {
                let topics = request.topics.iter_mut().filter(|topic| topic.topic_id != Uuid::METADATA_TOPIC);
                for partition in topics.flat_map(|topic| &mut topic.partitions) {
                    partition.last_fetched_epoch = -1;
                }
            }
            (Self::RegistryAppendsUnconditionally, RequestBody::Produce(request)) => {
                let records = &mut request.topic_data[0].partition_data[0].records;
                let batch = records.as_ref().and_then(Records::in_memory).expect("the registry sends a batch");
                // The condition is in the base offset.
                *records = Some(Records::Memory([&[0; 8], &batch[8..]].concat().into()));
            }
            (Self::LaggardsAreInSync, RequestBody::AlterPartition(request)) => {
                for partition in request.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
                    let all = (1..=nodes).map(|broker_id| BrokerState { broker_id, ..Default::default() });
                    partition.new_isr_with_epochs = all.collect();
                }
            }
            _ => {}
        }
    }

    /// Returns a response to send before the node handles the request, if the bug calls for one.
    pub(super) fn early_response(self, body: &RequestBody) -> Option<ResponseBody> {
        match (self, body) {
            (Self::CommitsAreNotAwaited, RequestBody::OffsetCommit(request)) => Some(committed(request).into()),
            _ => None,
        }
    }

    /// Returns a response to send instead of passing the request to the node, if the bug calls for one.
    pub(super) fn fake_response(self, body: &RequestBody) -> Option<ResponseBody> {
        match (self, body) {
            (Self::DeletionIsForgotten, RequestBody::DeleteTopics(request)) => {
                let by_name = request.topic_names.iter().map(|name| (Some(name.clone()), TopicId::ZERO));
                let either = request.topics.iter().map(|topic| (topic.name.clone(), topic.topic_id));
                let done = |(name, topic_id)| DeletableTopicResult { name, topic_id, ..Default::default() };
                let responses = by_name.chain(either).map(done).collect();
                Some(ResponseBody::DeleteTopics(DeleteTopicsResponse { responses, ..Default::default() }))
            }
            (Self::CommitIsForgotten, RequestBody::OffsetCommit(request)) => {
                let first = request.topics.first()?.partitions.first()?;
                (first.committed_offset % 4 == 0).then(|| committed(request).into())
            }
            _ => None,
        }
    }

    /// Like [`Self::fake_response`], for a request of the operator.
    pub(super) fn fake_admin_response(self, body: &RequestBody) -> Option<ResponseBody> {
        match body {
            _ if self != Self::ChangeIsForgotten => None,
            RequestBody::CreatePartitions(_) => Some(ResponseBody::CreatePartitions(Default::default())),
            RequestBody::IncrementalAlterConfigs(_) => Some(ResponseBody::IncrementalAlterConfigs(Default::default())),
            RequestBody::RemoveRaftVoter(_) => Some(ResponseBody::RemoveRaftVoter(Default::default())),
            RequestBody::DeleteGroups(_) => Some(ResponseBody::DeleteGroups(Default::default())),
            _ => None,
        }
    }

    /// Applies the bug to a response to a client.
    pub(super) fn tamper_with_response(self, body: &mut ResponseBody, random: &mut Random) {
        self.tamper_with_transactional_response(body);
        match (self, body) {
            (Self::OffsetIsOffByOne, ResponseBody::Produce(response)) => {
                for partition in response.responses.iter_mut().flat_map(|topic| &mut topic.partition_responses) {
                    if partition.base_offset >= 0 && random.chance(1, 20) {
                        partition.base_offset += 1;
                    }
                }
            }
            (Self::WatermarkRegresses, ResponseBody::Fetch(response)) => {
                for partition in response.responses.iter_mut().flat_map(|topic| &mut topic.partitions) {
                    if partition.high_watermark > 3 && random.chance(1, 20) {
                        partition.high_watermark -= 3;
                    }
                }
            }
            (Self::ReadIsCorrupted, ResponseBody::Fetch(response)) => {
                for partition in response.responses.iter_mut().flat_map(|topic| &mut topic.partitions) {
                    let Some(Records::Memory(bytes)) = &partition.records else { continue };
                    if bytes.len() > 80 && random.chance(1, 20) {
                        partition.records = Some(Records::Memory(flipped(bytes)));
                    }
                }
            }
            (Self::ReadSkips | Self::ReadRepeats, ResponseBody::Fetch(response)) => {
                for partition in response.responses.iter_mut().flat_map(|topic| &mut topic.partitions) {
                    let Some(Records::Memory(bytes)) = &partition.records else { continue };
                    let first =
                        batches(bytes).next().and_then(Result::ok).map(|view| view.header().size_bytes as usize);
                    let Some((first, rest)) = first.and_then(|len| bytes.split_at_checked(len)) else { continue };
                    if !rest.is_empty() && random.chance(1, 10) {
                        let tampered = if self == Self::ReadSkips { rest.to_vec() } else { [first, bytes].concat() };
                        partition.records = Some(Records::Memory(tampered.into()));
                    }
                }
            }
            (Self::CommittedIsAhead, ResponseBody::OffsetFetch(response)) => {
                for partition in
                    response.groups.iter_mut().flat_map(|group| &mut group.topics).flat_map(|t| &mut t.partitions)
                {
                    if partition.committed_offset > 0 && random.chance(1, 5) {
                        partition.committed_offset += 3;
                    }
                }
            }
            (Self::NewPartitionsHaveNoOffset, ResponseBody::OffsetFetch(response)) => {
                let topics = response.groups.iter_mut().flat_map(|group| &mut group.topics);
                for partition in topics.flat_map(|topic| &mut topic.partitions).filter(|it| it.committed_offset == 0) {
                    partition.committed_offset = -1;
                }
            }
            (Self::PartitionIsShared, ResponseBody::ConsumerGroupHeartbeat(response)) => {
                for topic in response.assignment.iter_mut().flat_map(|assignment| &mut assignment.topic_partitions) {
                    if !topic.partitions.contains(&0) && random.chance(1, 2) {
                        topic.partitions.push(0);
                    }
                }
            }
            (Self::TaskIsShared, ResponseBody::StreamsGroupHeartbeat(response)) if random.chance(1, 2) => {
                response.active_tasks.iter_mut().flatten().for_each(|tasks| tasks.partitions.push(0));
            }
            (Self::EpochRegresses, ResponseBody::ConsumerGroupDescribe(response)) => {
                for group in &mut response.groups {
                    group.group_epoch -= i32::from(group.group_epoch > 0 && random.chance(1, 3));
                }
            }
            _ => {}
        }
    }
}

/// Builds a successful response to an offset commit.
fn committed(request: &OffsetCommitRequest) -> OffsetCommitResponse {
    let topic = |topic: &OffsetCommitRequestTopic| OffsetCommitResponseTopic {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        partitions: topic
            .partitions
            .iter()
            .map(|p| OffsetCommitResponsePartition { partition_index: p.partition_index, ..Default::default() })
            .collect(),
        ..Default::default()
    };
    OffsetCommitResponse { topics: request.topics.iter().map(topic).collect(), ..Default::default() }
}

fn flipped(bytes: &Bytes) -> Bytes {
    let mut bytes = BytesMut::from(bytes.as_ref());
    if let Some(byte) = bytes.get_mut(70) {
        *byte ^= 4;
    }
    bytes.freeze()
}
