//! Tests for the APIs on the controller listener.

use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::api::ApiKey;
use ottla_protocol::frame::{RequestHeader, decode_response, encode_request};
use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::describe_configs_request::{DescribeConfigsRequest, DescribeConfigsResource};
use ottla_protocol::messages::describe_quorum_request::{self, DescribeQuorumRequest};
use ottla_protocol::messages::{
    AddRaftVoterResponse, ApiVersionsRequest, BeginQuorumEpochRequest, DescribeAclsRequest, DescribeClusterRequest,
    DescribeUserScramCredentialsRequest, EndQuorumEpochRequest, EnvelopeRequest, EnvelopeResponse, FetchRequest,
    FetchSnapshotRequest, MetadataRequest, RemoveRaftVoterResponse, RequestBody, ResponseBody, SaslAuthenticateRequest,
    SaslHandshakeRequest, UpdateRaftVoterResponse, VoteRequest, fetch_request,
};

use super::cluster::{CONTROLLER, Cluster, log_dir};
use crate::api::ListenerType;
use crate::interface::effect::Response;
use crate::interface::input::Input;
use crate::metadata::tests::driver::{Disk, Node};
use crate::metadata::{MetadataCause, MetadataEventKind, ResourceType};

fn api_versions() -> ApiVersionsRequest {
    let name = || "apache-kafka-java".into();
    ApiVersionsRequest { client_software_name: name(), client_software_version: "4.4.0".into(), ..Default::default() }
}

#[test]
fn api_versions_lists_controller_apis_and_features_epoch() {
    let mut cluster = Cluster::new(&[2]);
    let ResponseBody::ApiVersions(response) = cluster.request(api_versions()) else { panic!() };
    let keys: Vec<i16> = response.api_keys.iter().map(|api| api.api_key).collect();
    let served = ApiKey::ALL.iter().filter(|api| ListenerType::Controller.supports(**api));
    assert_eq!(keys, served.map(|api| api.code()).collect::<Vec<_>>());
    // The six feature records are at offsets 3 to 8, after the Raft control records.
    assert_eq!((response.error_code, response.finalized_features_epoch), (0, 8));
}

#[test]
fn describe_cluster_lists_only_controllers() {
    let mut cluster = Cluster::new(&[2]);
    let request = DescribeClusterRequest { endpoint_type: 2, ..Default::default() };
    let ResponseBody::DescribeCluster(response) = cluster.request(request.clone()) else { panic!() };
    let [controller] = &response.brokers[..] else { panic!("{response:?}") };
    assert_eq!((response.controller_id, controller.broker_id, controller.port), (1, 1, 9093));
    let ResponseBody::DescribeCluster(response) =
        cluster.request(DescribeClusterRequest { endpoint_type: 1, ..request })
    else {
        panic!()
    };
    assert_eq!(response.error_code, ErrorCode::MismatchedEndpointType.code());
}

#[test]
fn controller_describes_its_own_configs() {
    let mut cluster = Cluster::with(&[2], &[("num.partitions", "7")]);
    let resource = |name: &str| DescribeConfigsResource {
        resource_type: ResourceType::Broker.code(),
        resource_name: name.into(),
        configuration_keys: Some(vec!["num.partitions".into()]),
        ..Default::default()
    };
    let request = DescribeConfigsRequest { resources: vec![resource("1"), resource("2")], ..Default::default() };
    let ResponseBody::DescribeConfigs(response) = cluster.request(request) else { panic!() };
    assert_eq!(response.results[0].configs[0].value.as_deref(), Some("7"));
    assert_eq!(response.results[1].error_code, ErrorCode::InvalidRequest.code());
}

#[test]
fn metadata_reports_the_connected_broker_as_controller() {
    let mut cluster = Cluster::with(&[2], &[("node.id", "5")]);
    let response = cluster.node.call(12, MetadataRequest::default());
    assert_eq!(response.controller_id, 5);
}

fn describe_quorum(topic: &str) -> DescribeQuorumRequest {
    let partitions = vec![describe_quorum_request::PartitionData::default()];
    let topic = describe_quorum_request::TopicData { topic_name: topic.into(), partitions, ..Default::default() };
    DescribeQuorumRequest { topics: vec![topic], ..Default::default() }
}

#[test]
fn describe_quorum_is_served_to_clients_and_peers() {
    let mut cluster = Cluster::new(&[]);
    let from_peer = cluster.request(describe_quorum("__cluster_metadata"));
    assert_eq!(cluster.node.request(2, describe_quorum("__cluster_metadata")).api_key(), ApiKey::DescribeQuorum);
    let ResponseBody::DescribeQuorum(response) = from_peer else { panic!() };
    let partition = &response.topics[0].partitions[0];
    let end_offset = cluster.node.image().end_offset.get();
    assert_eq!((partition.error_code, partition.leader_id, partition.high_watermark), (0, 1, end_offset));
    let [voter] = &partition.current_voters[..] else { panic!("{partition:?}") };
    assert_eq!((voter.replica_id, voter.log_end_offset), (1, end_offset));
    assert_eq!(response.nodes[0].listeners[0].port, 9093);
    let ResponseBody::DescribeQuorum(response) = cluster.request(describe_quorum("orders")) else { panic!() };
    assert_eq!(response.topics[0].partitions[0].error_code, ErrorCode::UnknownTopicOrPartition.code());
}

/// Builds a metadata fetch from broker 2 at the log end offset.
fn fetch(cluster: &Cluster, max_wait_ms: i32) -> FetchRequest {
    let end_offset = cluster.node.image().end_offset.get();
    let partition = fetch_request::FetchPartition {
        current_leader_epoch: 1,
        fetch_offset: end_offset,
        last_fetched_epoch: 1,
        replica_directory_id: log_dir(2),
        high_watermark: end_offset,
        ..Default::default()
    };
    let topic =
        fetch_request::FetchTopic { topic_id: Uuid::METADATA_TOPIC, partitions: vec![partition], ..Default::default() };
    FetchRequest {
        cluster_id: Some("cluster".into()),
        replica_state: fetch_request::ReplicaState { replica_id: 2, ..Default::default() },
        max_wait_ms,
        topics: vec![topic],
        ..Default::default()
    }
}

#[test]
fn fetching_brokers_are_listed_as_observers() {
    let mut cluster = Cluster::new(&[2]);
    let fetch = fetch(&cluster, 0);
    cluster.request(fetch.clone());
    let mut observers = || {
        let ResponseBody::DescribeQuorum(response) = cluster.request(describe_quorum("__cluster_metadata")) else {
            panic!()
        };
        cluster.node.advance_with_ticks(299_000);
        response.topics[0].partitions[0].observers.clone()
    };
    let [observer] = &observers()[..] else { panic!() };
    assert_eq!((observer.replica_id, observer.replica_directory_id), (2, log_dir(2)));
    assert_eq!(observer.log_end_offset, fetch.topics[0].partitions[0].fetch_offset);
    assert!(observer.last_fetch_timestamp > 0 && observer.last_caught_up_timestamp == observer.last_fetch_timestamp);
    assert_eq!(observers().len(), 1);
    assert_eq!(observers().len(), 0, "the observer expires after five minutes");
}

#[test]
fn shutdown_closes_parked_metadata_fetches() {
    let mut cluster = Cluster::new(&[]);
    let request = fetch(&cluster, 500);
    let id = cluster.node.send_to(CONTROLLER, 18, request);
    cluster.node.step(Input::Stop);
    let [(replied, Response::Close(_))] = &cluster.node.responses[..] else { panic!("{:?}", cluster.node.responses) };
    assert_eq!(*replied, id);
}

/// Wraps a client request as a forwarding broker does.
fn envelope(api_key: ApiKey, version: i16, body: impl Into<RequestBody>) -> EnvelopeRequest {
    let header = RequestHeader { api_key, version, correlation_id: 77, client_id: Some("admin-client".into()) };
    let request_data = encode_request(&header, &body.into()).unwrap().to_bytes().slice(4..);
    let request_principal = Some(Bytes::from_static(b"\0\0\x05User\x04ann\0\0"));
    let client_host_address = Bytes::from_static(&[10, 0, 0, 7]);
    EnvelopeRequest { request_data, request_principal, client_host_address, ..Default::default() }
}

fn send_envelope(cluster: &mut Cluster, envelope: EnvelopeRequest) -> EnvelopeResponse {
    let ResponseBody::Envelope(response) = cluster.request(envelope) else { panic!() };
    response
}

#[test]
fn forwarded_request_gets_its_response_inside_the_envelope() {
    let mut cluster = Cluster::new(&[2]);
    let create = crate::metadata::tests::create("orders", 3);
    let response = send_envelope(&mut cluster, envelope(ApiKey::CreateTopics, 7, create));
    let data = response.response_data.expect("an inner response");
    let (correlation_id, body) = decode_response(ApiKey::CreateTopics, 7, data).unwrap();
    let ResponseBody::CreateTopics(body) = body else { panic!() };
    assert_eq!((response.error_code, correlation_id, body.topics[0].error_code), (0, 77, 0));
    let created =
        |event: &&crate::metadata::MetadataEvent| matches!(event.kind, MetadataEventKind::TopicCreated { .. });
    let event = cluster.node.events.iter().find(created).unwrap();
    let MetadataCause::Request(caller) = &event.cause else { panic!("{event:?}") };
    assert_eq!((caller.client_id.as_deref(), &*caller.peer), (Some("admin-client"), "10.0.0.7"));
    let quorum = envelope(ApiKey::DescribeQuorum, 2, describe_quorum("__cluster_metadata"));
    assert!(send_envelope(&mut cluster, quorum).response_data.is_some());
}

#[test]
fn envelope_with_non_forwardable_request_is_rejected() {
    let mut cluster = Cluster::new(&[]);
    let corrupt = EnvelopeRequest { request_data: Bytes::from_static(b"no request"), ..Default::default() };
    for envelope in [envelope(ApiKey::Metadata, 12, MetadataRequest::default()), corrupt] {
        let expected = EnvelopeResponse { error_code: ErrorCode::UnsupportedVersion.code(), ..Default::default() };
        assert_eq!(send_envelope(&mut cluster, envelope), expected);
    }
}

/// Extracts the error code with which an inactive controller rejects a request.
fn error_code_of(response: &ResponseBody) -> i16 {
    match response {
        ResponseBody::Envelope(r) => r.error_code,
        ResponseBody::BrokerRegistration(r) => r.error_code,
        ResponseBody::BrokerHeartbeat(r) => r.error_code,
        ResponseBody::ControllerRegistration(r) => r.error_code,
        ResponseBody::AlterPartition(r) => r.error_code,
        ResponseBody::AssignReplicasToDirs(r) => r.error_code,
        ResponseBody::AllocateProducerIds(r) => r.error_code,
        ResponseBody::CreateTopics(r) => r.topics[0].error_code,
        ResponseBody::DeleteTopics(r) => r.responses[0].error_code,
        ResponseBody::CreatePartitions(r) => r.results[0].error_code,
        ResponseBody::IncrementalAlterConfigs(r) => r.responses[0].error_code,
        ResponseBody::AlterConfigs(r) => r.responses[0].error_code,
        ResponseBody::ElectLeaders(r) => r.error_code,
        ResponseBody::AlterPartitionReassignments(r) => r.error_code,
        ResponseBody::ListPartitionReassignments(r) => r.error_code,
        ResponseBody::UnregisterBroker(r) => r.error_code,
        ResponseBody::UpdateFeatures(r) => r.error_code,
        ResponseBody::CreateAcls(r) => r.results[0].error_code,
        ResponseBody::DeleteAcls(r) => r.filter_results[0].error_code,
        ResponseBody::AlterUserScramCredentials(r) => r.results[0].error_code,
        ResponseBody::AlterClientQuotas(r) => r.entries[0].error_code,
        // The quorum APIs use `NOT_LEADER_OR_FOLLOWER` instead of `NOT_CONTROLLER`.
        ResponseBody::AddRaftVoter(AddRaftVoterResponse { error_code, .. })
        | ResponseBody::RemoveRaftVoter(RemoveRaftVoterResponse { error_code, .. })
        | ResponseBody::UpdateRaftVoter(UpdateRaftVoterResponse { error_code, .. }) => {
            assert_eq!(*error_code, ErrorCode::NotLeaderOrFollower.code());
            ErrorCode::NotController.code()
        }
        other => panic!("{other:?}"),
    }
}

/// Returns one request for each API that only the active controller handles.
fn controller_requests() -> Vec<RequestBody> {
    use ottla_protocol::messages as m;
    let name = || "orders".into();
    let create = crate::metadata::tests::create("orders", 3);
    let resource = m::alter_configs_request::AlterConfigsResource::default();
    let partitions = m::create_partitions_request::CreatePartitionsTopic { name: name(), ..Default::default() };
    let incremental = m::incremental_alter_configs_request::AlterConfigsResource::default();
    let delete = m::delete_topics_request::DeleteTopicState { name: Some(name()), ..Default::default() };
    vec![
        envelope(ApiKey::CreateTopics, 7, create.clone()).into(),
        m::BrokerRegistrationRequest::default().into(),
        m::BrokerHeartbeatRequest::default().into(),
        m::ControllerRegistrationRequest::default().into(),
        m::AlterPartitionRequest::default().into(),
        m::AssignReplicasToDirsRequest::default().into(),
        m::AllocateProducerIdsRequest::default().into(),
        create.into(),
        m::DeleteTopicsRequest { topics: vec![delete], ..Default::default() }.into(),
        m::CreatePartitionsRequest { topics: vec![partitions], ..Default::default() }.into(),
        m::IncrementalAlterConfigsRequest { resources: vec![incremental], ..Default::default() }.into(),
        m::AlterConfigsRequest { resources: vec![resource], ..Default::default() }.into(),
        m::ElectLeadersRequest::default().into(),
        m::AlterPartitionReassignmentsRequest::default().into(),
        m::ListPartitionReassignmentsRequest::default().into(),
        m::UnregisterBrokerRequest::default().into(),
        m::UpdateFeaturesRequest::default().into(),
        m::CreateAclsRequest { creations: vec![Default::default()], ..Default::default() }.into(),
        m::DeleteAclsRequest { filters: vec![Default::default()], ..Default::default() }.into(),
        m::AlterUserScramCredentialsRequest { deletions: vec![Default::default()], ..Default::default() }.into(),
        m::AlterClientQuotasRequest { entries: vec![Default::default()], ..Default::default() }.into(),
        m::AddRaftVoterRequest::default().into(),
        m::RemoveRaftVoterRequest::default().into(),
        m::UpdateRaftVoterRequest::default().into(),
    ]
}

#[test]
fn inactive_controller_responds_to_every_api() {
    let others: Vec<RequestBody> = vec![
        api_versions().into(),
        DescribeClusterRequest::default().into(),
        describe_quorum("__cluster_metadata").into(),
        FetchRequest::default().into(),
        DescribeAclsRequest::default().into(),
        DescribeConfigsRequest::default().into(),
        DescribeUserScramCredentialsRequest::default().into(),
        SaslHandshakeRequest::default().into(),
        SaslAuthenticateRequest::default().into(),
    ];
    let quorum_requests: Vec<RequestBody> = vec![
        VoteRequest::default().into(),
        BeginQuorumEpochRequest::default().into(),
        EndQuorumEpochRequest::default().into(),
        FetchSnapshotRequest::default().into(),
    ];
    // This node has not been started, so it is not the active controller.
    let mut node =
        Node::on(Disk::default(), &[("listeners", "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093")]);
    let mut cluster = Cluster::new(&[]);
    let mut tried: Vec<ApiKey> = Vec::new();
    for body in others.into_iter().chain(controller_requests()) {
        let api = body.api_key();
        tried.push(api);
        let version = *api.stable_versions().end();
        let id = node.send_to(CONTROLLER, version, body.clone());
        let response = node.take_response(id).unwrap_or_else(|| panic!("no response to {api:?}"));
        assert_eq!(response.api_key(), api);
        match response {
            ResponseBody::DescribeQuorum(r) => {
                assert_eq!(r.error_code, ErrorCode::NotLeaderOrFollower.code());
            }
            ResponseBody::ApiVersions(_) | ResponseBody::DescribeCluster(_) | ResponseBody::Fetch(_) => {}
            ResponseBody::DescribeAcls(_) | ResponseBody::SaslHandshake(_) | ResponseBody::SaslAuthenticate(_) => {}
            ResponseBody::DescribeConfigs(_) | ResponseBody::DescribeUserScramCredentials(_) => {}
            response => assert_eq!(error_code_of(&response), ErrorCode::NotController.code(), "{api:?}"),
        }
        cluster.request(body);
    }
    for body in quorum_requests {
        tried.push(body.api_key());
        cluster.request(body);
    }
    for api in ApiKey::ALL.iter().filter(|api| ListenerType::Controller.supports(**api)) {
        assert!(tried.contains(api), "{api:?} was not tried");
    }
}
