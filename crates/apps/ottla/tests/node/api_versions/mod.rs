//! Checks that every advertised version of every API gets a response that decodes at that version.
//!
//! The APIs come from ApiVersions and the requests from the schemas, so a new API is covered without a change here.
//! Node 1 leads the quorum and the partitions. Depending on the API, node 2 forwards a request to node 1, redirects the
//! client, or rejects the request.

mod requests;
#[path = "../../../../../core/protocol/tests/messages/schema/mod.rs"]
mod schema;

use ottla_engine::api::ListenerType;
use ottla_protocol::messages::{ApiKey, ApiVersionsRequest, ResponseBody};

use super::cluster::{create_topic, wait_for_isr};
use super::members::{COMMIT_VERSION, commit, find_coordinator};
use super::producer::Producer;
use crate::testkit::{Client, Node, TempDir, error_codes, socket_address};
use requests::{Names, Resources, Sample};

/// Returns whether a request built from the schema alone can succeed. For other requests, only the error paths are
/// tested here.
#[allow(clippy::wildcard_enum_match_arm, reason = "a new API must succeed unless it is listed")]
fn can_succeed(listener: ListenerType, api: ApiKey, version: i16) -> bool {
    match api {
        // These need a group member from an earlier request. The `hostile::groups` tests cover them.
        ApiKey::SyncGroup | ApiKey::Heartbeat | ApiKey::LeaveGroup | ApiKey::ConsumerGroupDescribe => false,
        // These need a share group, or an initialized share-partition. The engine's tests cover them.
        ApiKey::ShareGroupDescribe | ApiKey::AlterShareGroupOffsets | ApiKey::DeleteShareGroupOffsets => false,
        ApiKey::InitializeShareGroupState | ApiKey::ReadShareGroupState | ApiKey::WriteShareGroupState => false,
        ApiKey::DeleteShareGroupState | ApiKey::ReadShareGroupStateSummary => false,
        // These need a consistent topology. The engine's tests cover them.
        ApiKey::StreamsGroupHeartbeat | ApiKey::StreamsGroupDescribe => false,
        // As in Kafka without a plugin, topology descriptions are rejected.
        ApiKey::StreamsGroupTopologyDescriptionUpdate => false,
        // These need the id of a member with a share session.
        ApiKey::ShareFetch | ApiKey::ShareAcknowledge => false,
        // From v4, a join without a member id succeeds only with a group instance id, which needs v5 (KIP-394).
        ApiKey::JoinGroup => version != 4,
        // These need the epoch of a registered broker.
        ApiKey::BrokerHeartbeat | ApiKey::AlterPartition => false,
        ApiKey::AssignReplicasToDirs | ApiKey::AllocateProducerIds => false,
        // These would modify the cluster while the test is running.
        ApiKey::BrokerRegistration | ApiKey::UnregisterBroker | ApiKey::UpdateFeatures => false,
        ApiKey::AddRaftVoter | ApiKey::RemoveRaftVoter | ApiKey::UpdateRaftVoter => false,
        // The listeners do not use SASL.
        ApiKey::SaslHandshake | ApiKey::SaslAuthenticate => false,
        // These need valid enum codes and quota keys, so the conformance cases `security/admin/*` cover them instead.
        ApiKey::CreateAcls | ApiKey::DeleteAcls | ApiKey::DescribeAcls => false,
        ApiKey::AlterClientQuotas | ApiKey::DescribeClientQuotas => false,
        ApiKey::AlterUserScramCredentials | ApiKey::DescribeUserScramCredentials => false,
        // There is no snapshot, and the preferred replica is already the leader.
        ApiKey::FetchSnapshot | ApiKey::ElectLeaders => false,
        // As in Kafka, fetching the metadata log needs a topic id (Fetch v13 or later), and DescribeCluster v0 can
        // describe only brokers.
        ApiKey::Fetch => listener == ListenerType::Broker || version >= 13,
        ApiKey::DescribeCluster => listener == ListenerType::Broker || version >= 1,
        _ => true,
    }
}

/// Returns whether a valid request refers to an open transaction.
const fn needs_transaction(api: ApiKey) -> bool {
    matches!(
        api,
        ApiKey::AddPartitionsToTxn
            | ApiKey::AddOffsetsToTxn
            | ApiKey::TxnOffsetCommit
            | ApiKey::EndTxn
            | ApiKey::WriteTxnMarkers
            | ApiKey::DescribeTransactions
    )
}

#[test]
fn every_advertised_version_gets_a_response() {
    let dir = TempDir::new("api-versions");
    let ready_files = [dir.join("1.json"), dir.join("2.json")];
    let settings = [
        // Every request passes through authorization, and is allowed.
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
        "group.initial.rebalance.delay.ms=0",
        "offsets.topic.num.partitions=1",
        "transaction.state.log.num.partitions=1",
        "ottla.transaction.state.log.auto.replication.enable=false",
        // Self-healing would give node 2 its share of the replicas, and so perhaps a coordinator.
        "ottla.balancer.mode=off",
    ]
    .map(|it| ["--set", it]);
    let args =
        |at: usize| [&["--controller-port", "0", "--ready-file", &ready_files[at]], settings.as_flattened()].concat();
    let first = Node::start_on(&dir.join("1"), &args(0));
    let mut admin = Client::connect(first.kafka);
    // Create the internal topics before node 2 joins, so that node 1 is the coordinator.
    find_coordinator(&mut admin, "group");
    Producer::init(&mut admin, "producer", Producer::LONG_TIMEOUT_MS);
    // Start node 2 without `--join`, so that it stays an observer and there is never an election.
    let controller = first.ready_file(&ready_files[0])["listeners"]["CONTROLLER"].as_str().unwrap().to_owned();
    let bootstrap = format!("--set=controller.quorum.bootstrap.servers={controller}");
    let second = Node::start_on(&dir.join("2"), &[&args(1)[..], &["--set=node.id=2", &bootstrap]].concat());
    let ready = [first.ready_file(&ready_files[0]), second.ready_file(&ready_files[1])];
    let cluster_id = ready[0]["cluster_id"].as_str().unwrap();
    create_topic(&mut admin, "target", &[1]);
    let mut number = 0;
    let mut failures = Vec::new();
    for (listener, name) in [(ListenerType::Broker, "PLAINTEXT"), (ListenerType::Controller, "CONTROLLER")] {
        let addresses = ready.each_ref().map(|it| socket_address(&it["listeners"][name]));
        let mut clients = addresses.map(Client::connect);
        let shared = create_resources(&mut admin, &format!("shared-{name}"), cluster_id, &dir);
        for (api, version) in advertised(&mut clients[0]) {
            let is_consumed = matches!(api, ApiKey::DeleteTopics | ApiKey::DeleteGroups | ApiKey::CreatePartitions);
            let own = (is_consumed || needs_transaction(api)).then(|| {
                let resources = create_resources(&mut admin, &format!("own-{number}"), cluster_id, &dir);
                let producer = needs_transaction(api).then(|| begin_transaction(&mut admin, &resources));
                Resources { producer, ..resources }
            });
            let mut errors = Vec::new();
            let mut has_succeeded = false;
            for (names, flags, node) in variants() {
                number += 1;
                let resources = own.as_ref().unwrap_or(&shared).clone();
                let request = Sample { listener, api, version, names, flags, number, resources }.build();
                match clients[node].request(version, &request) {
                    Ok(response) if names == Names::Existing => {
                        let codes = error_codes(&response);
                        has_succeeded |= codes.is_empty();
                        errors.extend(codes);
                    }
                    Ok(_) => {}
                    Err(error) => {
                        failures
                            .push(format!("{name} {api:?} v{version} {names:?} {flags} node {}: {error}", node + 1));
                        clients[node] = Client::connect(addresses[node]);
                    }
                }
            }
            if !has_succeeded && can_succeed(listener, api, version) {
                failures.push(format!("{name} {api:?} v{version} never succeeded: error codes {errors:?}"));
            }
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
}

/// Returns every combination of a `Names` variant, a value for the request's boolean fields, and the index of the node
/// that receives the request.
fn variants() -> impl Iterator<Item = (Names, bool, usize)> {
    let names = [Names::Existing, Names::Unknown, Names::Oversized, Names::Empty];
    names.into_iter().flat_map(|names| [(names, false, 1), (names, false, 0), (names, true, 1), (names, true, 0)])
}

fn advertised(client: &mut Client) -> Vec<(ApiKey, i16)> {
    let Ok(ResponseBody::ApiVersions(response)) = client.request(0, &ApiVersionsRequest::default().into()) else {
        panic!("no ApiVersions response")
    };
    let mut all = Vec::new();
    for entry in response.api_keys {
        let api = ApiKey::from_code(entry.api_key).unwrap();
        // Produce v0 to v2 are advertised but not served, as in Kafka (KAFKA-18659).
        let first = if api == ApiKey::Produce { 3 } else { entry.min_version };
        all.extend((first..=entry.max_version).map(|version| (api, version)));
    }
    assert!(!all.is_empty());
    all
}

/// Creates a topic that node 1 leads, and a group with a committed offset.
fn create_resources(admin: &mut Client, name: &str, cluster_id: &str, dir: &TempDir) -> Resources {
    create_topic(admin, name, &[1]);
    wait_for_isr(admin, name, 1);
    find_coordinator(admin, name);
    admin.request(COMMIT_VERSION, &commit(name, "", -1, 0).into()).unwrap();
    let request = ottla_protocol::messages::MetadataRequest { topics: None, ..Default::default() };
    let Ok(ResponseBody::Metadata(metadata)) = admin.request(12, &request.into()) else {
        panic!("no Metadata response")
    };
    let topic_id = metadata.topics.iter().find(|topic| topic.name.as_deref() == Some(name)).unwrap().topic_id;
    let topic = name.to_owned();
    let group = name.to_owned();
    Resources { cluster_id: cluster_id.to_owned(), topic, topic_id, group, log_dir: dir.join("1"), producer: None }
}

/// Begins a transaction that includes the topic and the group. The transactional id is the topic's name.
fn begin_transaction(admin: &mut Client, resources: &Resources) -> Producer {
    let producer = Producer::init(admin, &resources.topic, Producer::LONG_TIMEOUT_MS);
    producer.add_partition(admin, &resources.topic);
    producer.add_offsets(admin, &resources.group);
    producer
}
