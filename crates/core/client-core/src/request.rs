//! Pairs each request type with its response type.

use ottla_protocol::messages::{self, ApiKey, RequestBody, ResponseBody};

/// A request of the Kafka protocol. All request types in [`messages`] implement it.
pub trait Request: Into<RequestBody> {
    /// The request's API.
    const API_KEY: ApiKey;

    /// The type of the response.
    type Response;

    /// Returns `None` if the response belongs to another API.
    fn response(body: ResponseBody) -> Option<Self::Response>;
}

macro_rules! requests {
    ($($api:ident: $request:ident => $response:ident,)*) => {$(
        impl Request for messages::$request {
            const API_KEY: ApiKey = ApiKey::$api;

            type Response = messages::$response;

            fn response(body: ResponseBody) -> Option<Self::Response> {
                if let ResponseBody::$api(response) = body { Some(response) } else { None }
            }
        }
    )*};
}

requests! {
    Produce: ProduceRequest => ProduceResponse,
    Fetch: FetchRequest => FetchResponse,
    ListOffsets: ListOffsetsRequest => ListOffsetsResponse,
    Metadata: MetadataRequest => MetadataResponse,
    OffsetCommit: OffsetCommitRequest => OffsetCommitResponse,
    OffsetFetch: OffsetFetchRequest => OffsetFetchResponse,
    FindCoordinator: FindCoordinatorRequest => FindCoordinatorResponse,
    JoinGroup: JoinGroupRequest => JoinGroupResponse,
    Heartbeat: HeartbeatRequest => HeartbeatResponse,
    LeaveGroup: LeaveGroupRequest => LeaveGroupResponse,
    SyncGroup: SyncGroupRequest => SyncGroupResponse,
    DescribeGroups: DescribeGroupsRequest => DescribeGroupsResponse,
    ListGroups: ListGroupsRequest => ListGroupsResponse,
    SaslHandshake: SaslHandshakeRequest => SaslHandshakeResponse,
    ApiVersions: ApiVersionsRequest => ApiVersionsResponse,
    CreateTopics: CreateTopicsRequest => CreateTopicsResponse,
    DeleteTopics: DeleteTopicsRequest => DeleteTopicsResponse,
    DeleteRecords: DeleteRecordsRequest => DeleteRecordsResponse,
    InitProducerId: InitProducerIdRequest => InitProducerIdResponse,
    OffsetForLeaderEpoch: OffsetForLeaderEpochRequest => OffsetForLeaderEpochResponse,
    AddPartitionsToTxn: AddPartitionsToTxnRequest => AddPartitionsToTxnResponse,
    AddOffsetsToTxn: AddOffsetsToTxnRequest => AddOffsetsToTxnResponse,
    EndTxn: EndTxnRequest => EndTxnResponse,
    WriteTxnMarkers: WriteTxnMarkersRequest => WriteTxnMarkersResponse,
    TxnOffsetCommit: TxnOffsetCommitRequest => TxnOffsetCommitResponse,
    DescribeAcls: DescribeAclsRequest => DescribeAclsResponse,
    CreateAcls: CreateAclsRequest => CreateAclsResponse,
    DeleteAcls: DeleteAclsRequest => DeleteAclsResponse,
    DescribeConfigs: DescribeConfigsRequest => DescribeConfigsResponse,
    AlterConfigs: AlterConfigsRequest => AlterConfigsResponse,
    AlterReplicaLogDirs: AlterReplicaLogDirsRequest => AlterReplicaLogDirsResponse,
    DescribeLogDirs: DescribeLogDirsRequest => DescribeLogDirsResponse,
    SaslAuthenticate: SaslAuthenticateRequest => SaslAuthenticateResponse,
    CreatePartitions: CreatePartitionsRequest => CreatePartitionsResponse,
    CreateDelegationToken: CreateDelegationTokenRequest => CreateDelegationTokenResponse,
    RenewDelegationToken: RenewDelegationTokenRequest => RenewDelegationTokenResponse,
    ExpireDelegationToken: ExpireDelegationTokenRequest => ExpireDelegationTokenResponse,
    DescribeDelegationToken: DescribeDelegationTokenRequest => DescribeDelegationTokenResponse,
    DeleteGroups: DeleteGroupsRequest => DeleteGroupsResponse,
    ElectLeaders: ElectLeadersRequest => ElectLeadersResponse,
    IncrementalAlterConfigs: IncrementalAlterConfigsRequest => IncrementalAlterConfigsResponse,
    AlterPartitionReassignments: AlterPartitionReassignmentsRequest => AlterPartitionReassignmentsResponse,
    ListPartitionReassignments: ListPartitionReassignmentsRequest => ListPartitionReassignmentsResponse,
    OffsetDelete: OffsetDeleteRequest => OffsetDeleteResponse,
    DescribeClientQuotas: DescribeClientQuotasRequest => DescribeClientQuotasResponse,
    AlterClientQuotas: AlterClientQuotasRequest => AlterClientQuotasResponse,
    DescribeUserScramCredentials: DescribeUserScramCredentialsRequest => DescribeUserScramCredentialsResponse,
    AlterUserScramCredentials: AlterUserScramCredentialsRequest => AlterUserScramCredentialsResponse,
    Vote: VoteRequest => VoteResponse,
    BeginQuorumEpoch: BeginQuorumEpochRequest => BeginQuorumEpochResponse,
    EndQuorumEpoch: EndQuorumEpochRequest => EndQuorumEpochResponse,
    DescribeQuorum: DescribeQuorumRequest => DescribeQuorumResponse,
    AlterPartition: AlterPartitionRequest => AlterPartitionResponse,
    UpdateFeatures: UpdateFeaturesRequest => UpdateFeaturesResponse,
    Envelope: EnvelopeRequest => EnvelopeResponse,
    FetchSnapshot: FetchSnapshotRequest => FetchSnapshotResponse,
    DescribeCluster: DescribeClusterRequest => DescribeClusterResponse,
    DescribeProducers: DescribeProducersRequest => DescribeProducersResponse,
    BrokerRegistration: BrokerRegistrationRequest => BrokerRegistrationResponse,
    BrokerHeartbeat: BrokerHeartbeatRequest => BrokerHeartbeatResponse,
    UnregisterBroker: UnregisterBrokerRequest => UnregisterBrokerResponse,
    DescribeTransactions: DescribeTransactionsRequest => DescribeTransactionsResponse,
    ListTransactions: ListTransactionsRequest => ListTransactionsResponse,
    AllocateProducerIds: AllocateProducerIdsRequest => AllocateProducerIdsResponse,
    ConsumerGroupHeartbeat: ConsumerGroupHeartbeatRequest => ConsumerGroupHeartbeatResponse,
    ConsumerGroupDescribe: ConsumerGroupDescribeRequest => ConsumerGroupDescribeResponse,
    ControllerRegistration: ControllerRegistrationRequest => ControllerRegistrationResponse,
    GetTelemetrySubscriptions: GetTelemetrySubscriptionsRequest => GetTelemetrySubscriptionsResponse,
    PushTelemetry: PushTelemetryRequest => PushTelemetryResponse,
    AssignReplicasToDirs: AssignReplicasToDirsRequest => AssignReplicasToDirsResponse,
    ListConfigResources: ListConfigResourcesRequest => ListConfigResourcesResponse,
    DescribeTopicPartitions: DescribeTopicPartitionsRequest => DescribeTopicPartitionsResponse,
    ShareGroupHeartbeat: ShareGroupHeartbeatRequest => ShareGroupHeartbeatResponse,
    ShareGroupDescribe: ShareGroupDescribeRequest => ShareGroupDescribeResponse,
    ShareFetch: ShareFetchRequest => ShareFetchResponse,
    ShareAcknowledge: ShareAcknowledgeRequest => ShareAcknowledgeResponse,
    AddRaftVoter: AddRaftVoterRequest => AddRaftVoterResponse,
    RemoveRaftVoter: RemoveRaftVoterRequest => RemoveRaftVoterResponse,
    UpdateRaftVoter: UpdateRaftVoterRequest => UpdateRaftVoterResponse,
    InitializeShareGroupState: InitializeShareGroupStateRequest => InitializeShareGroupStateResponse,
    ReadShareGroupState: ReadShareGroupStateRequest => ReadShareGroupStateResponse,
    WriteShareGroupState: WriteShareGroupStateRequest => WriteShareGroupStateResponse,
    DeleteShareGroupState: DeleteShareGroupStateRequest => DeleteShareGroupStateResponse,
    ReadShareGroupStateSummary: ReadShareGroupStateSummaryRequest => ReadShareGroupStateSummaryResponse,
    StreamsGroupHeartbeat: StreamsGroupHeartbeatRequest => StreamsGroupHeartbeatResponse,
    StreamsGroupDescribe: StreamsGroupDescribeRequest => StreamsGroupDescribeResponse,
    DescribeShareGroupOffsets: DescribeShareGroupOffsetsRequest => DescribeShareGroupOffsetsResponse,
    AlterShareGroupOffsets: AlterShareGroupOffsetsRequest => AlterShareGroupOffsetsResponse,
    DeleteShareGroupOffsets: DeleteShareGroupOffsetsRequest => DeleteShareGroupOffsetsResponse,
    StreamsGroupTopologyDescriptionUpdate: StreamsGroupTopologyDescriptionUpdateRequest
        => StreamsGroupTopologyDescriptionUpdateResponse,
    UnregisterController: UnregisterControllerRequest => UnregisterControllerResponse,
}
