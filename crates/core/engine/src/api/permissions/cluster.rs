//! Permissions of the APIs that act on the cluster as a whole.

use ottla_access::acl::Operation;
use ottla_protocol::messages::{
    ApiVersionsRequest, SaslAuthenticateRequest, SaslHandshakeRequest, WriteTxnMarkersRequest,
};

use super::{Authorize, Check, Verdict};

on_cluster! {
    ClusterAction: AllocateProducerIdsRequest, AlterPartitionRequest, AssignReplicasToDirsRequest,
        BeginQuorumEpochRequest, BrokerHeartbeatRequest, BrokerRegistrationRequest, ControllerRegistrationRequest,
        EndQuorumEpochRequest, EnvelopeRequest, FetchSnapshotRequest, UpdateRaftVoterRequest, VoteRequest,
        InitializeShareGroupStateRequest, ReadShareGroupStateRequest, WriteShareGroupStateRequest,
        DeleteShareGroupStateRequest, ReadShareGroupStateSummaryRequest;
    Alter: AddRaftVoterRequest, AlterPartitionReassignmentsRequest, AlterReplicaLogDirsRequest,
        AlterUserScramCredentialsRequest, CreateAclsRequest, DeleteAclsRequest, ElectLeadersRequest,
        RemoveRaftVoterRequest, UnregisterBrokerRequest, UpdateFeaturesRequest;
    Describe: DescribeAclsRequest, DescribeLogDirsRequest, DescribeQuorumRequest, DescribeUserScramCredentialsRequest,
        ListPartitionReassignmentsRequest;
    AlterConfigs: AlterClientQuotasRequest;
    DescribeConfigs: DescribeClientQuotasRequest, ListConfigResourcesRequest;
}

/// Declares the APIs that a client needs in order to authenticate.
macro_rules! open_to_all {
    ($($request:ident),*) => {
        $(impl Authorize for $request {
            fn authorize(&mut self, _check: &mut Check<'_>) -> Verdict<Self> {
                Ok(None)
            }
        })*
    };
}

open_to_all!(ApiVersionsRequest, SaslAuthenticateRequest, SaslHandshakeRequest);

/// Accepts ALTER on the cluster in place of CLUSTER_ACTION, because administrators also send this request, to abort a
/// hanging transaction (KIP-1037).
impl Authorize for WriteTxnMarkersRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        if !check.guard.access.may_on_cluster(Operation::Alter) {
            check.guard.on_cluster(Operation::ClusterAction)?;
        }
        Ok(None)
    }
}
