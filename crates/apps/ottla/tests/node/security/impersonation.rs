//! Three nodes: forwarded requests keep their principal, and a client cannot pose as a node.

use bytes::Bytes;
use ottla_access::acl::Operation;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use ottla_protocol::messages::metadata_response::MetadataResponseTopic;
use ottla_protocol::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use ottla_protocol::messages::{
    AlterPartitionReassignmentsRequest, EnvelopeRequest, MetadataRequest, ProduceRequest, RequestBody, VoteRequest,
    WriteTxnMarkersRequest,
};

use super::admin::{create_topic_request, succeed};
use super::cluster::{CONTROLLER, MUTUAL, Secured, TlsClient};
use crate::testkit::{
    FETCH_VERSION, PRODUCE_VERSION, batch, call, error_codes, eventually, fetch_request, produce_request, request_frame,
};

const TOPIC_DENIED: i16 = ErrorCode::TopicAuthorizationFailed.code();
const CLUSTER_DENIED: i16 = ErrorCode::ClusterAuthorizationFailed.code();

#[test]
fn a_client_cannot_act_as_a_node_or_as_another_user() {
    // The inter-broker principal has no ACLs. The followers therefore never make progress, and only
    // a forged fetch could move a high watermark or an ISR.
    let cluster = Secured::start(&[
        "--nodes",
        "3",
        "--no-registry",
        "--set=listener.name.mutual.ssl.principal.mapping.rules=RULE:^CN=node$/follower/,RULE:^CN=(.*)$/$1/",
        "--set=replica.lag.time.max.ms=600000",
        "--set=controller.quorum.election.timeout.ms=1000",
    ]);
    cluster.create_user("alice");
    cluster.create_user("mallory");
    cluster.while_healthy(|| {
        forwarded_requests_have_the_principal_of_their_client(&cluster);
        replica_fetch_does_not_move_the_high_watermark(&cluster);
        replica_fetch_does_not_expand_the_isr(&cluster);
        envelopes_and_votes_are_denied(&cluster);
        transaction_markers_are_denied(&cluster);
    });
}

/// Tries all three nodes. At least two of them are not the active controller, and so must forward the requests.
fn forwarded_requests_have_the_principal_of_their_client(cluster: &Secured) {
    for node in 0..3 {
        let name = format!("through-{node}");
        cluster.allow("alice", Operation::Create, &name);
        let create = |user: &str, name: &str| {
            call!(cluster.log_in(node, user), CreateTopics, 5, create_topic_request(name, &[1])).topics[0].error_code
        };
        assert_eq!(create("mallory", &name), TOPIC_DENIED, "{name}");
        assert_eq!(create("alice", "another"), TOPIC_DENIED, "{name}");
        assert_eq!(create("alice", &name), 0, "{name}");
    }
}

fn replica_fetch_does_not_move_the_high_watermark(cluster: &Secured) {
    cluster.create_topic("stalled", &[1, 2]);
    cluster.allow("mallory", Operation::All, "stalled");
    let mut admin = cluster.admin();
    let mut mallory = cluster.log_in(0, "mallory");

    // The write times out, because broker 2 never copies it.
    let RequestBody::Produce(request) = produce_request("stalled", -1, batch(&["unreplicated"])) else { panic!() };
    let response = admin.request(PRODUCE_VERSION, &ProduceRequest { timeout_ms: 100, ..request }.into()).unwrap();
    assert_eq!(error_codes(&response), [ErrorCode::RequestTimedOut.code()]);

    for version in [FETCH_VERSION, 15] {
        for offset in [0, 1] {
            assert_eq!(fetch_as_broker_2(&mut mallory, version, "stalled", offset), [TOPIC_DENIED], "v{version}");
        }
    }
    assert_eq!(admin.fetch("stalled", 0).unwrap(), []);

    // As a control, check that the same request takes effect if its sender is authorized.
    assert!(fetch_as_broker_2(&mut admin, FETCH_VERSION, "stalled", 1).is_empty());
    eventually(|| admin.fetch("stalled", 0).unwrap().pop());
}

fn replica_fetch_does_not_expand_the_isr(cluster: &Secured) {
    cluster.create_topic("growing", &[1]);
    let mut admin = cluster.admin();
    let mut mallory = cluster.log_in(0, "mallory");
    let partitions = vec![ReassignablePartition { replicas: Some(vec![1, 2]), ..Default::default() }];
    let topics = vec![ReassignableTopic { name: "growing".to_owned(), partitions, ..Default::default() }];
    succeed(&mut admin, 0, AlterPartitionReassignmentsRequest { topics, ..Default::default() });
    cluster.allow("mallory", Operation::All, "growing");
    assert_eq!(fetch_as_broker_2(&mut mallory, FETCH_VERSION, "growing", 0), [TOPIC_DENIED]);
    // Use a new ACL as a barrier: an ISR change caused by the fetch would precede the ACL in the metadata log.
    cluster.allow("mallory", Operation::Read, "growing");
    let mut isr = || describe(&mut mallory, "growing").unwrap().partitions.remove(0).isr_nodes;
    assert_eq!(isr(), [1]);

    eventually(|| {
        fetch_as_broker_2(&mut admin, FETCH_VERSION, "growing", 0);
        isr().contains(&2).then_some(())
    });
}

fn envelopes_and_votes_are_denied(cluster: &Secured) {
    let envelope = RequestBody::from(EnvelopeRequest {
        request_data: request_frame(1, 5, &create_topic_request("forged", &[1])).slice(4..),
        request_principal: Some(Bytes::from_static(b"\0\0\x05User\x06admin\0\0")),
        client_host_address: Bytes::from_static(&[127, 0, 0, 1]),
        ..Default::default()
    });
    for request in [&envelope, &VoteRequest::default().into()] {
        for node in 0..3 {
            let response = cluster.certified(node, CONTROLLER, "mallory").request(0, request).unwrap();
            assert_eq!(error_codes(&response), [CLUSTER_DENIED], "{response:?}");
        }
        // A broker listener does not serve these APIs to anybody.
        let mut client = cluster.certified(0, MUTUAL, "mallory");
        client.send(0, request).unwrap();
        assert_eq!(client.wait_for_close(), 0);
    }
    cluster.allow("mallory", Operation::Describe, "forged");
    assert!(describe(&mut cluster.admin(), "forged").is_none());

    // As a control, check that the same envelope takes effect if a node sends it to the active controller.
    for node in 0..3 {
        cluster.certified(node, CONTROLLER, "node").request(0, &envelope).unwrap();
    }
    let mut admin = cluster.admin();
    eventually(|| describe(&mut admin, "forged"));
}

fn transaction_markers_are_denied(cluster: &Secured) {
    cluster.create_topic("marked", &[1]);
    cluster.allow("mallory", Operation::All, "marked");
    let topic = WritableTxnMarkerTopic { name: "marked".to_owned(), partition_indexes: vec![0], ..Default::default() };
    let markers = vec![WritableTxnMarker { producer_id: 7, topics: vec![topic], ..Default::default() }];
    let mut mallory = cluster.log_in(0, "mallory");
    let response = mallory.request(1, &WriteTxnMarkersRequest { markers, ..Default::default() }.into()).unwrap();
    assert_eq!(error_codes(&response), [CLUSTER_DENIED]);
    assert_eq!(mallory.produce("marked", batch(&["first"])).unwrap(), Ok(0), "no marker was appended");
}

/// Sends a follower fetch that claims to come from broker 2. Returns the error codes of the response.
fn fetch_as_broker_2(client: &mut TlsClient, version: i16, topic: &str, offset: i64) -> Vec<i16> {
    let RequestBody::Fetch(mut request) = fetch_request(topic, offset, 0) else { panic!("unexpected request type") };
    if version < 15 {
        request.replica_id = 2;
    } else {
        request.replica_state.replica_id = 2;
        request.topics[0].topic.clear();
        request.topics[0].topic_id = describe(client, topic).unwrap().topic_id;
    }
    error_codes(&client.request(version, &request.into()).unwrap())
}

fn describe(client: &mut TlsClient, topic: &str) -> Option<MetadataResponseTopic> {
    let response = call!(client, Metadata, 12, MetadataRequest { topics: None, ..Default::default() });
    response.topics.into_iter().find(|it| it.name.as_deref() == Some(topic))
}
