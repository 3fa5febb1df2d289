//! The table of supported APIs: the route and the listeners of each. Every stable version of a listed API is supported.

use core::ops::RangeInclusive;

use ottla_protocol::messages::{self, ApiKey, RequestBody, ResponseBody};

use super::{Api, ByteQuota, Descriptor, Request};

/// The role of a listener, which determines the APIs it supports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ListenerType {
    /// Accepts requests from clients and other brokers.
    Broker,
    /// Accepts requests from members of the metadata quorum, and the requests that brokers send to the active
    /// controller.
    Controller,
}

impl ListenerType {
    /// Returns whether this listener type supports any version of `api`.
    #[must_use]
    pub const fn supports(self, api: ApiKey) -> bool {
        Route::of(self, api).is_some()
    }

    /// Returns the versions of `api` that this listener type supports, or `None` if it does not support the API. The
    /// range covers every version that is stable in Apache Kafka 4.4.
    #[must_use]
    pub const fn supported_versions(self, api: ApiKey) -> Option<RangeInclusive<i16>> {
        if self.supports(api) { Some(api.stable_versions()) } else { None }
    }

    /// Returns the versions that the listener advertises in ApiVersions.
    ///
    /// Produce is advertised from version 0 because librdkafka disables compression otherwise (KAFKA-18659). Requests
    /// at versions 0-2 are still rejected.
    #[must_use]
    pub const fn advertised_versions(self, api: ApiKey) -> Option<RangeInclusive<i16>> {
        match self.supported_versions(api) {
            Some(versions) if matches!(api, ApiKey::Produce) => Some(0..=*versions.end()),
            other => other,
        }
    }
}

/// Declares the enum of one route's requests, which the route's handler matches on.
macro_rules! route_body {
    ((owned $name:ident) $($api:ident $request:ident)*) => {
        /// A request on the route that this enum is named after.
        #[derive(Debug)]
        pub(crate) enum $name {
            $($api(messages::$request),)*
        }

        impl $name {
            /// Takes a request, and leaves an empty one. Returns `None` if it belongs to another route.
            pub(crate) fn take(body: &mut RequestBody) -> Option<Self> {
                match body {
                    $(RequestBody::$api(request) => Some(Self::$api(core::mem::take(request))),)*
                    _ => None,
                }
            }
        }
    };
    ((borrowed $name:ident) $($api:ident $request:ident)*) => {
        /// A request on the route that this enum is named after.
        #[derive(Debug, Clone, Copy)]
        #[allow(dead_code, reason = "a handler does not have to read the request")]
        pub(crate) enum $name<'a> {
            $($api(&'a messages::$request),)*
        }

        impl<'a> $name<'a> {
            /// Returns `None` if the request belongs to another route.
            pub(crate) const fn of(body: &'a RequestBody) -> Option<Self> {
                match body {
                    $(RequestBody::$api(request) => Some(Self::$api(request)),)*
                    _ => None,
                }
            }
        }
    };
    ((opaque) $($api:ident $request:ident)*) => {};
}

macro_rules! apis {
    ($(
        $(#[$doc:meta])*
        $route:ident $body:tt { $($api:ident($request:ident -> $response:ident) on $($listener:ident),+;)* }
    )*) => {
        /// The component that serves an API.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub(crate) enum Route {
            $($(#[$doc])* $route,)*
        }

        impl Route {
            /// Returns the route of an API, or `None` if the listener does not support the API.
            pub(crate) const fn of(listener: ListenerType, api: ApiKey) -> Option<Self> {
                match (api, listener) {
                    $($((ApiKey::$api, $(ListenerType::$listener)|+) => Some(Self::$route),)*)*
                    _ => None,
                }
            }
        }

        $(route_body!($body $($api $request)*);)*

        $($(impl Request for messages::$request {
            type Response = messages::$response;

            fn downcast_response(body: ResponseBody) -> Option<Self::Response> {
                if let ResponseBody::$api(response) = body { Some(response) } else { None }
            }

            fn response_mut(body: &mut ResponseBody) -> Option<&mut Self::Response> {
                if let ResponseBody::$api(response) = body { Some(response) } else { None }
            }
        })*)*

        pub(super) const fn descriptor(body: &RequestBody) -> Option<&dyn Descriptor> {
            match body {
                $($(RequestBody::$api(request) => Some(request),)*)*
                _ => None,
            }
        }

        pub(super) const fn descriptor_mut(body: &mut RequestBody) -> Option<&mut dyn Descriptor> {
            match body {
                $($(RequestBody::$api(request) => Some(request),)*)*
                _ => None,
            }
        }

        /// Returns the byte rate quota that applies to a request, if any.
        pub fn byte_quota(body: &mut RequestBody) -> Option<ByteQuota<'_>> {
            match body {
                $($(RequestBody::$api(request) => request.byte_quota(),)*)*
                _ => None,
            }
        }

        /// Returns the bytes of a response that count against `consumer_byte_rate`, if that quota applies.
        #[must_use]
        pub fn consumed_bytes(body: &ResponseBody) -> Option<usize> {
            match body {
                $($(ResponseBody::$api(response) => messages::$request::consumed_bytes(response),)*)*
                _ => None,
            }
        }

        #[cfg(test)]
        pub(super) fn default_requests() -> alloc::vec::Vec<RequestBody> {
            alloc::vec![$($(RequestBody::$api(Default::default()),)*)*]
        }
    };
}

apis! {
    /// Served from this broker's replicas. On a controller listener, Fetch reads the metadata log instead.
    Replicas(owned ReplicaBody) {
        Produce(ProduceRequest -> ProduceResponse) on Broker;
        Fetch(FetchRequest -> FetchResponse) on Broker, Controller;
        ListOffsets(ListOffsetsRequest -> ListOffsetsResponse) on Broker;
        OffsetForLeaderEpoch(OffsetForLeaderEpochRequest -> OffsetForLeaderEpochResponse) on Broker;
        DeleteRecords(DeleteRecordsRequest -> DeleteRecordsResponse) on Broker;
        DescribeProducers(DescribeProducersRequest -> DescribeProducersResponse) on Broker;
        DescribeLogDirs(DescribeLogDirsRequest -> DescribeLogDirsResponse) on Broker;
        AlterReplicaLogDirs(AlterReplicaLogDirsRequest -> AlterReplicaLogDirsResponse) on Broker;
        WriteTxnMarkers(WriteTxnMarkersRequest -> WriteTxnMarkersResponse) on Broker;
        ShareFetch(ShareFetchRequest -> ShareFetchResponse) on Broker;
        ShareAcknowledge(ShareAcknowledgeRequest -> ShareAcknowledgeResponse) on Broker;
    }
    /// Served from the committed metadata image.
    Metadata(borrowed MetadataBody) {
        ApiVersions(ApiVersionsRequest -> ApiVersionsResponse) on Broker, Controller;
        DescribeCluster(DescribeClusterRequest -> DescribeClusterResponse) on Broker, Controller;
        Metadata(MetadataRequest -> MetadataResponse) on Broker;
        DescribeTopicPartitions(DescribeTopicPartitionsRequest -> DescribeTopicPartitionsResponse) on Broker;
        DescribeConfigs(DescribeConfigsRequest -> DescribeConfigsResponse) on Broker, Controller;
        ListConfigResources(ListConfigResourcesRequest -> ListConfigResourcesResponse) on Broker;
        FindCoordinator(FindCoordinatorRequest -> FindCoordinatorResponse) on Broker;
        DescribeAcls(DescribeAclsRequest -> DescribeAclsResponse) on Broker, Controller;
        DescribeUserScramCredentials(DescribeUserScramCredentialsRequest -> DescribeUserScramCredentialsResponse)
            on Broker, Controller;
        DescribeClientQuotas(DescribeClientQuotasRequest -> DescribeClientQuotasResponse) on Broker;
    }
    /// Served by the group coordinator.
    Groups(owned GroupBody) {
        JoinGroup(JoinGroupRequest -> JoinGroupResponse) on Broker;
        SyncGroup(SyncGroupRequest -> SyncGroupResponse) on Broker;
        Heartbeat(HeartbeatRequest -> HeartbeatResponse) on Broker;
        LeaveGroup(LeaveGroupRequest -> LeaveGroupResponse) on Broker;
        ConsumerGroupHeartbeat(ConsumerGroupHeartbeatRequest -> ConsumerGroupHeartbeatResponse) on Broker;
        OffsetCommit(OffsetCommitRequest -> OffsetCommitResponse) on Broker;
        TxnOffsetCommit(TxnOffsetCommitRequest -> TxnOffsetCommitResponse) on Broker;
        OffsetFetch(OffsetFetchRequest -> OffsetFetchResponse) on Broker;
        OffsetDelete(OffsetDeleteRequest -> OffsetDeleteResponse) on Broker;
        DescribeGroups(DescribeGroupsRequest -> DescribeGroupsResponse) on Broker;
        ConsumerGroupDescribe(ConsumerGroupDescribeRequest -> ConsumerGroupDescribeResponse) on Broker;
        StreamsGroupHeartbeat(StreamsGroupHeartbeatRequest -> StreamsGroupHeartbeatResponse) on Broker;
        StreamsGroupDescribe(StreamsGroupDescribeRequest -> StreamsGroupDescribeResponse) on Broker;
        StreamsGroupTopologyDescriptionUpdate(
            StreamsGroupTopologyDescriptionUpdateRequest -> StreamsGroupTopologyDescriptionUpdateResponse
        ) on Broker;
        ListGroups(ListGroupsRequest -> ListGroupsResponse) on Broker;
        DeleteGroups(DeleteGroupsRequest -> DeleteGroupsResponse) on Broker;
        ShareGroupHeartbeat(ShareGroupHeartbeatRequest -> ShareGroupHeartbeatResponse) on Broker;
        ShareGroupDescribe(ShareGroupDescribeRequest -> ShareGroupDescribeResponse) on Broker;
        DescribeShareGroupOffsets(DescribeShareGroupOffsetsRequest -> DescribeShareGroupOffsetsResponse) on Broker;
        AlterShareGroupOffsets(AlterShareGroupOffsetsRequest -> AlterShareGroupOffsetsResponse) on Broker;
        DeleteShareGroupOffsets(DeleteShareGroupOffsetsRequest -> DeleteShareGroupOffsetsResponse) on Broker;
    }
    /// Served by the transaction coordinator.
    Transactions(owned TransactionBody) {
        InitProducerId(InitProducerIdRequest -> InitProducerIdResponse) on Broker;
        AddPartitionsToTxn(AddPartitionsToTxnRequest -> AddPartitionsToTxnResponse) on Broker;
        AddOffsetsToTxn(AddOffsetsToTxnRequest -> AddOffsetsToTxnResponse) on Broker;
        EndTxn(EndTxnRequest -> EndTxnResponse) on Broker;
        DescribeTransactions(DescribeTransactionsRequest -> DescribeTransactionsResponse) on Broker;
        ListTransactions(ListTransactionsRequest -> ListTransactionsResponse) on Broker;
    }
    /// Served by the share coordinator.
    ShareState(owned ShareStateBody) {
        InitializeShareGroupState(InitializeShareGroupStateRequest -> InitializeShareGroupStateResponse)
            on Broker;
        ReadShareGroupState(ReadShareGroupStateRequest -> ReadShareGroupStateResponse) on Broker;
        WriteShareGroupState(WriteShareGroupStateRequest -> WriteShareGroupStateResponse) on Broker;
        DeleteShareGroupState(DeleteShareGroupStateRequest -> DeleteShareGroupStateResponse) on Broker;
        ReadShareGroupStateSummary(ReadShareGroupStateSummaryRequest -> ReadShareGroupStateSummaryResponse)
            on Broker;
    }
    /// Served by the active controller. A broker forwards these requests to it (KIP-590).
    Controller(borrowed ControllerBody) {
        CreateTopics(CreateTopicsRequest -> CreateTopicsResponse) on Broker, Controller;
        DeleteTopics(DeleteTopicsRequest -> DeleteTopicsResponse) on Broker, Controller;
        CreatePartitions(CreatePartitionsRequest -> CreatePartitionsResponse) on Broker, Controller;
        AlterConfigs(AlterConfigsRequest -> AlterConfigsResponse) on Broker, Controller;
        IncrementalAlterConfigs(IncrementalAlterConfigsRequest -> IncrementalAlterConfigsResponse)
            on Broker, Controller;
        ElectLeaders(ElectLeadersRequest -> ElectLeadersResponse) on Broker, Controller;
        AlterPartitionReassignments(AlterPartitionReassignmentsRequest -> AlterPartitionReassignmentsResponse)
            on Broker, Controller;
        ListPartitionReassignments(ListPartitionReassignmentsRequest -> ListPartitionReassignmentsResponse)
            on Broker, Controller;
        UnregisterBroker(UnregisterBrokerRequest -> UnregisterBrokerResponse) on Broker, Controller;
        UpdateFeatures(UpdateFeaturesRequest -> UpdateFeaturesResponse) on Broker, Controller;
        DescribeQuorum(DescribeQuorumRequest -> DescribeQuorumResponse) on Broker, Controller;
        AddRaftVoter(AddRaftVoterRequest -> AddRaftVoterResponse) on Broker, Controller;
        RemoveRaftVoter(RemoveRaftVoterRequest -> RemoveRaftVoterResponse) on Broker, Controller;
        CreateAcls(CreateAclsRequest -> CreateAclsResponse) on Broker, Controller;
        DeleteAcls(DeleteAclsRequest -> DeleteAclsResponse) on Broker, Controller;
        AlterUserScramCredentials(AlterUserScramCredentialsRequest -> AlterUserScramCredentialsResponse)
            on Broker, Controller;
        AlterClientQuotas(AlterClientQuotasRequest -> AlterClientQuotasResponse) on Broker, Controller;
        UpdateRaftVoter(UpdateRaftVoterRequest -> UpdateRaftVoterResponse) on Controller;
        BrokerRegistration(BrokerRegistrationRequest -> BrokerRegistrationResponse) on Controller;
        BrokerHeartbeat(BrokerHeartbeatRequest -> BrokerHeartbeatResponse) on Controller;
        ControllerRegistration(ControllerRegistrationRequest -> ControllerRegistrationResponse) on Controller;
        AlterPartition(AlterPartitionRequest -> AlterPartitionResponse) on Controller;
        AssignReplicasToDirs(AssignReplicasToDirsRequest -> AssignReplicasToDirsResponse) on Controller;
        AllocateProducerIds(AllocateProducerIdsRequest -> AllocateProducerIdsResponse) on Controller;
    }
    /// Served by this node's member of the metadata quorum.
    Quorum(borrowed QuorumBody) {
        Vote(VoteRequest -> VoteResponse) on Controller;
        BeginQuorumEpoch(BeginQuorumEpochRequest -> BeginQuorumEpochResponse) on Controller;
        EndQuorumEpoch(EndQuorumEpochRequest -> EndQuorumEpochResponse) on Controller;
        FetchSnapshot(FetchSnapshotRequest -> FetchSnapshotResponse) on Controller;
    }
    /// Served by the driver while a connection authenticates. At any other time, these requests are an error.
    Authentication(opaque) {
        SaslHandshake(SaslHandshakeRequest -> SaslHandshakeResponse) on Broker, Controller;
        SaslAuthenticate(SaslAuthenticateRequest -> SaslAuthenticateResponse) on Broker, Controller;
    }
    /// Unwrapped, and then routed like the request inside.
    Envelope(opaque) {
        Envelope(EnvelopeRequest -> EnvelopeResponse) on Controller;
    }
}
