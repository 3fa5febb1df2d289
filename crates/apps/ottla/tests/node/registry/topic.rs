//! The `_schemas` topic: durability, migration, other writers and conditional appends.

use std::io::Write as _;

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::frame::{RequestHeader, decode_response, encode_request};
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use ottla_protocol::messages::leave_group_request::MemberIdentity;
use ottla_protocol::messages::{
    ApiKey, CreatePartitionsRequest, DeleteTopicsRequest, JoinGroupRequest, LeaveGroupRequest, SyncGroupRequest,
};
use ottla_protocol::records::{BatchBuilder, NewRecord};
use serde_json::json;

use super::harness::{TOPIC, record, record_text, start, start_process};
use crate::members::{JOIN_VERSION, SYNC_VERSION, expect_join_response, find_coordinator, join, sync};
use crate::testkit::{
    Client, FETCH_VERSION, Node, PRODUCE_VERSION, TempDir, call, command, error_codes, eventually, exit, fetch_request,
    produce_request, wait_until,
};

const REGISTER: &str = "POST /subjects/new/versions";
const GROUP: &str = "schema-registry";

#[test]
fn highest_id_survives_permanent_deletion_and_a_crash() {
    let dir = TempDir::new("highest-id");
    let (node, Some(registry)) = start_process(&dir, &[]) else { panic!("no registry") };
    assert_eq!(registry.register("a", &record("A")), 1);
    assert_eq!(registry.register("b", &record("B")), 2);
    registry.send("DELETE /subjects/b", "");
    registry.send("DELETE /subjects/b?permanent=true", "");
    node.kill();
    let (_node, Some(registry)) = start_process(&dir, &[]) else { panic!("no registry") };
    assert_eq!(registry.get("/subjects?deleted=true"), json!(["a"]));
    assert_eq!(registry.register("c", &record("C")), 3);
}

#[test]
fn log_of_confluents_registry_keeps_its_ids() {
    let (_cluster, mut client, registry) = start();
    write_confluent_log(&mut client);
    assert_eq!(registry.get("/schemas/ids/41")["schema"], record_text("Old"));
    assert_eq!(registry.register("other", &record("Old")), 41);
    assert_eq!(registry.register("new", &record("New")), 42);
}

#[test]
fn writes_are_rejected_while_another_registry_uses_the_topic() {
    let (_cluster, mut client, registry) = start();
    let member_id = join_registry_group(&mut client);
    write_confluent_log(&mut client);

    let (status, error) = registry.send(REGISTER, &record("New"));
    assert_eq!((status, error["error_code"].as_i64()), (422, Some(42205)), "{error}");
    assert!(error["message"].as_str().unwrap().contains(GROUP), "{error}");
    assert_eq!(registry.get("/subjects"), json!(["old"]));

    let members = vec![MemberIdentity { member_id, ..Default::default() }];
    let leave = LeaveGroupRequest { group_id: GROUP.to_owned(), members, ..Default::default() };
    assert!(error_codes(&client.request(5, &leave.into()).unwrap()).is_empty());
    wait_until(|| registry.send(REGISTER, &record("New")).0 == 200);
    assert_eq!(registry.get("/subjects/new/versions/1")["id"], 42);
}

#[test]
fn a_trimmed_topic_with_retention_is_loaded_but_not_written_until_it_is_fixed() {
    let run = |node: &Node, line: &str| {
        let output = command(&[]).args(line.split(' ')).args(["-b", &node.kafka.to_string()]).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    };
    let dir = TempDir::new("foreign-topic");
    let (node, _) = start_process(&dir, &["--no-registry"]);
    let mut client = Client::connect(node.kafka);
    client.create_topic(TOPIC, &[("cleanup.policy", "compact,delete"), ("retention.ms", "-1")]);
    // With one batch, the log starts in the middle of it.
    let mut batch = BatchBuilder::new();
    for (id, subject) in [(1, "trimmed"), (2, "kept")] {
        let key = json!({"keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1}).to_string();
        let value = json!({"subject": subject, "version": 1, "id": id, "schema": record_text("Old")}).to_string();
        let timestamp = Timestamp::new(1_700_000_000_000);
        batch.push(&NewRecord { timestamp, key: Some(key.as_bytes()), value: Some(value.as_bytes()), headers: &[] });
    }
    client.produce(TOPIC, batch.build()).unwrap().unwrap();
    run(&node, "topic trim _schemas --before 1 --yes");
    assert_eq!(node.stop().code(), Some(exit::SUCCESS));

    let (node, Some(registry)) = start_process(&dir, &[]) else { panic!("no registry") };
    let (status, error) = registry.send(REGISTER, &record("New"));
    assert_eq!((status, error["error_code"].as_i64()), (422, Some(42205)), "{error}");
    assert!(error["message"].as_str().unwrap().contains("compact"), "{error}");
    run(&node, "config set --topic _schemas cleanup.policy=compact --yes");
    wait_until(|| registry.send(REGISTER, &record("New")).0 == 200);
    assert_eq!(registry.get("/subjects"), json!(["kept", "new"]));
}

#[test]
fn topic_cannot_be_deleted_or_given_more_partitions() {
    let (_cluster, mut client, registry) = start();
    registry.register("s", &record("A"));
    let request = DeleteTopicsRequest { topic_names: vec![TOPIC.to_owned()], ..Default::default() };
    let response = client.request(5, &request.into()).unwrap();
    assert_eq!(error_codes(&response), [ErrorCode::TopicDeletionDisabled.code()]);
    let topic = CreatePartitionsTopic { name: TOPIC.to_owned(), count: 2, assignments: None, ..Default::default() };
    let request = CreatePartitionsRequest { topics: vec![topic], timeout_ms: 30_000, ..Default::default() };
    let response = client.request(3, &request.into()).unwrap();
    assert_eq!(error_codes(&response), [ErrorCode::InvalidPartitions.code()]);
    assert_eq!(registry.get("/subjects"), json!(["s"]));
}

#[test]
fn conditional_append_succeeds_only_at_the_log_end_offset() {
    let (_cluster, mut client, registry) = start();
    registry.register("s", &record("A"));
    let end = high_watermark(&mut client);
    for offset in [0, end - 1, end + 1] {
        assert_eq!(append_at(&mut client, offset), [ErrorCode::OffsetOutOfRange.code()], "{offset}");
    }
    assert!(append_at(&mut client, end).is_empty());
    assert_eq!(high_watermark(&mut client), end + 1, "a rejected append must write nothing");
}

fn keyed_batch(mut builder: BatchBuilder, key: &str, value: Option<&str>) -> Bytes {
    let key = Some(key.as_bytes());
    let value = value.map(str::as_bytes);
    builder.push(&NewRecord { timestamp: Timestamp::new(1_700_000_000_000), key, value, headers: &[] });
    builder.build()
}

/// Creates the topic with one schema, which has id 41.
fn write_confluent_log(client: &mut Client) {
    client.create_topic(TOPIC, &[("cleanup.policy", "compact")]);
    let key = r#"{"keytype":"SCHEMA","subject":"old","version":1,"magic":1}"#;
    let value = json!({"subject": "old", "version": 1, "id": 41, "schema": record_text("Old"), "deleted": false});
    let batch = keyed_batch(BatchBuilder::new(), key, Some(&value.to_string()));
    eventually(|| client.produce(TOPIC, batch.clone()).unwrap().ok());
}

/// Joins the group in which Confluent's registry elects its leader, and returns the member id.
fn join_registry_group(client: &mut Client) -> String {
    find_coordinator(client, GROUP);
    let mut send_join = |member_id: &str| {
        let request =
            JoinGroupRequest { protocol_type: "sr".to_owned(), session_timeout_ms: 600_000, ..join(GROUP, member_id) };
        expect_join_response(client.request(JOIN_VERSION, &request.into()).unwrap())
    };
    let member_id = send_join("").member_id;
    let generation_id = send_join(&member_id).generation_id;
    let request =
        SyncGroupRequest { protocol_type: Some("sr".to_owned()), ..sync(GROUP, &member_id, generation_id, &[]) };
    assert!(error_codes(&client.request(SYNC_VERSION, &request.into()).unwrap()).is_empty());
    member_id
}

/// Appends a record on the condition that it gets `offset`. Returns the error codes.
fn append_at(client: &mut Client, offset: i64) -> Vec<i16> {
    let builder = BatchBuilder::new().base_offset(Offset::new(offset + 1));
    let body = produce_request(TOPIC, -1, keyed_batch(builder, r#"{"keytype":"NOOP","magic":0}"#, None));
    let client_id = Some("ottla-registry".to_owned());
    let header = RequestHeader { api_key: ApiKey::Produce, version: PRODUCE_VERSION, correlation_id: 0, client_id };
    client.stream.write_all(&encode_request(&header, &body).unwrap().to_bytes()).unwrap();
    error_codes(&decode_response(ApiKey::Produce, PRODUCE_VERSION, client.read_frame().unwrap()).unwrap().1)
}

fn high_watermark(client: &mut Client) -> i64 {
    let response = call!(client, Fetch, FETCH_VERSION, fetch_request(TOPIC, 0, 0));
    response.responses[0].partitions[0].high_watermark
}
