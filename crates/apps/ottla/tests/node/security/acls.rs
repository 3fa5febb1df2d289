//! ACLs on one node: the audit log, split requests, and restarts.

use std::collections::BTreeSet;
use std::fs;

use ottla_access::acl::{Operation, Permission, ResourceType};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{FetchRequest, ProduceRequest};
use ottla_protocol::records::Records;

use super::admin::set_quota;
use super::cluster::{MUTUAL, Secured};
use super::credentials::{issue, password};
use super::login::{REJECTED, SCRAM};
use crate::testkit::{FETCH_VERSION, PRODUCE_VERSION, batch, call, eventually, produce_request};

const DENIED: i16 = ErrorCode::TopicAuthorizationFailed.code();
/// Large enough that the node splits a request into three parts, with two topics crossing a part boundary.
const PARTITIONS: i32 = 700;
const TOPICS: [&str; 3] = ["closed", "open", "absent"];

#[test]
fn denials_are_audited_and_apply_to_every_part_of_a_split_request() {
    let cluster = Secured::start(&[]);
    cluster.create_user("alice");
    cluster.create_topic("open", &[1]);
    cluster.create_topic("closed", &[1]);
    cluster.allow("alice", Operation::All, "open");
    audit_log_names_the_deciding_rule(&cluster);
    split_produce(&cluster);
    split_fetch(&cluster);
}

fn audit_log_names_the_deciding_rule(cluster: &Secured) {
    cluster.create_acl(Permission::Deny, "alice", Operation::Write, (ResourceType::Topic, "payroll"));
    let mut alice = cluster.log_in(0, "alice");
    for (topic, rule) in [("payroll", "DENY User:alice from * to WRITE TOPIC:LITERAL:payroll"), ("other", "no ACL")] {
        assert_eq!(alice.produce(topic, batch(&["a"])).unwrap(), Err(DENIED));
        let is_denial = |line: &serde_json::Value| line["rule"].as_str().is_some_and(|it| it.contains(rule));
        let line = eventually(|| cluster.process.lines.all().into_iter().find(is_denial));
        let fields = [
            ("message", "access denied"),
            ("principal", "User:alice"),
            ("host", "127.0.0.1"),
            ("api", "Produce"),
            ("operation", "WRITE"),
            ("resource_type", "TOPIC"),
            ("resource", topic),
        ];
        for (field, value) in fields {
            assert_eq!(line[field].as_str(), Some(value), "{line}");
        }
    }
    assert!(cluster.metric("ottla_authorization_denials_total") >= 2.0);
}

fn split_produce(cluster: &Secured) {
    let records = Some(Records::Memory(batch(&["split"])));
    let partition = |index| PartitionProduceData { index, records: records.clone(), ..Default::default() };
    let topic = |name: &str| TopicProduceData {
        name: name.to_owned(),
        partition_data: (0..PARTITIONS).map(partition).collect(),
        ..Default::default()
    };
    let topic_data = TOPICS.map(topic).into();
    let request = ProduceRequest { acks: -1, timeout_ms: 30_000, topic_data, ..Default::default() };
    let response = call!(cluster.log_in(0, "alice"), Produce, PRODUCE_VERSION, request);
    assert_only_open_is_served(
        response.responses.iter().flat_map(|topic| {
            topic.partition_responses.iter().map(|it| (topic.name.as_str(), it.index, it.error_code))
        }),
    );
    assert_eq!(cluster.admin().produce("closed", batch(&["classified"])).unwrap(), Ok(0));
}

fn split_fetch(cluster: &Secured) {
    let partition = |partition| FetchPartition { partition, partition_max_bytes: 1024, ..Default::default() };
    let topic = |name: &str| FetchTopic {
        topic: name.to_owned(),
        partitions: (0..PARTITIONS).map(partition).collect(),
        ..Default::default()
    };
    let request = FetchRequest { topics: TOPICS.map(topic).into(), ..Default::default() };
    let response = call!(cluster.log_in(0, "alice"), Fetch, FETCH_VERSION, request);
    let partitions =
        || response.responses.iter().flat_map(|topic| topic.partitions.iter().map(|it| (&topic.topic, it)));
    assert_only_open_is_served(partitions().map(|(topic, it)| (topic.as_str(), it.partition_index, it.error_code)));
    let with_records = partitions().filter(|(_, it)| it.records.as_ref().is_some_and(|it| it.size_bytes() > 0));
    assert_eq!(with_records.map(|(topic, _)| topic).collect::<Vec<_>>(), ["open"]);
}

/// Checks each topic, partition and error code. A denied topic must look the same whether or not it exists.
fn assert_only_open_is_served<'a>(results: impl Iterator<Item = (&'a str, i32, i16)>) {
    let mut missing: BTreeSet<_> = TOPICS.iter().flat_map(|topic| (0..PARTITIONS).map(|it| (*topic, it))).collect();
    for (topic, partition, error_code) in results {
        let expected = match (topic, partition) {
            ("open", 0) => 0,
            ("open", _) => ErrorCode::UnknownTopicOrPartition.code(),
            _ => DENIED,
        };
        assert_eq!(error_code, expected, "{topic}-{partition}");
        assert!(missing.remove(&(topic, partition)), "{topic}-{partition} is reported twice");
    }
    assert_eq!(missing.first(), None);
}

#[test]
fn acls_users_and_quotas_survive_a_restart_and_a_snapshot() {
    // With this setting, a node that served requests before loading its ACLs would allow everything and fail the test.
    let mut cluster = Secured::start(&["--set=allow.everyone.if.no.acl.found=true"]);
    cluster.create_topic("payroll", &[1]);
    cluster.create_user("alice");
    cluster.create_user("leaver");
    cluster.delete_user("leaver");
    set_quota(&mut cluster.admin(), ("user", "alice"), "producer_byte_rate", Some(1.0));
    cluster.allow("alice", Operation::Write, "payroll");

    restart_and_check(&mut cluster, &["--set=metadata.log.max.record.bytes.between.snapshots=1"]);
    let before = newest_snapshot(&cluster);
    let mut number = 0;
    eventually(|| {
        number += 1;
        cluster.allow("stranger", Operation::Read, &format!("filler-{number}"));
        (newest_snapshot(&cluster) > before).then_some(())
    });
    restart_and_check(&mut cluster, &[]);
}

fn restart_and_check(cluster: &mut Secured, args: &[&str]) {
    let mallory = issue(&cluster.authority, "mallory");
    cluster.respawn(args);
    let first_response = eventually(|| {
        let mut client = cluster.try_connect(cluster.address(0, MUTUAL), Some(&mallory)).ok()?;
        client.produce("payroll", batch(&["early"])).ok()
    });
    assert_eq!(first_response, Err(DENIED));

    cluster.wait_until_ready();
    assert_eq!(cluster.connect().log_in(SCRAM, "leaver", &password("leaver")), Err(REJECTED));
    let request = produce_request("payroll", -1, batch(&[[0; 1000]]));
    let response = call!(cluster.log_in(0, "alice"), Produce, PRODUCE_VERSION, request);
    assert_ne!(response.responses[0].partition_responses[0].error_code, DENIED);
    assert!(response.throttle_time_ms > 0, "{response:?}");
}

/// Returns the newest snapshot's file name. Names start with the zero-padded end offset, so the newest sorts last.
fn newest_snapshot(cluster: &Secured) -> Option<String> {
    let entries = fs::read_dir(cluster.dir.join("data/__cluster_metadata-0")).unwrap();
    let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    names.filter(|name| name.ends_with(".checkpoint")).max()
}
