//! The versions of a mirror's state. The tests write to the state topic as another release of `ottla mirror` would.

use std::io::Write as _;

use ottla_extension::hidden::{Chunk, append_request};
use ottla_protocol::frame::{RequestHeader, decode_response, encode_request};
use ottla_protocol::ids::{LogId, Offset, PartitionId, TopicId};
use ottla_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_protocol::messages::{IncrementalAlterConfigsRequest, RequestBody};
use ottla_protocol::records::{BatchBuilder, NewRecord};
use serde_json::{Value, json};

use crate::harness::Running;
use crate::mirror::{Move, run};
use crate::testkit::{Cluster, error_codes, exit, retry};

const STATE_TOPIC: &str = "__ottla_mirror_shop";
/// Higher than that of any process in a test.
const GENERATION: i64 = 1 << 40;
const TOPIC_RESOURCE: i8 = 2;
/// Makes the hidden topics visible to a command.
const AS_MIRROR: &str = "-X client.id=ottla-restore:mirror:shop";

fn start_mirror() -> (Move, Running) {
    let it = Move::to(Cluster::own(1));
    let process = it.destination.spawn(&Vec::from_iter(it.line("run shop").split(' ')));
    it.await_copy();
    (it, process)
}

/// Returns an error if the response has one.
fn send_as_mirror(cluster: &Cluster, version: i16, request: &RequestBody) -> Result<(), String> {
    let client_id = Some(format!("ottla-restore:mirror:shop:{GENERATION}"));
    let header = RequestHeader { api_key: request.api_key(), version, correlation_id: 1, client_id };
    let mut client = cluster.connect(0);
    client.stream.write_all(&encode_request(&header, request).unwrap().to_bytes()).unwrap();

    let (_, response) = decode_response(request.api_key(), version, client.read_frame().unwrap()).unwrap();
    if error_codes(&response).is_empty() { Ok(()) } else { Err(format!("{response:?}")) }
}

/// Fences the mirror's process.
fn take_over(cluster: &Cluster) {
    let name = "ottla.mirror.generation".to_owned();
    let configs = vec![AlterableConfig { name, value: Some(GENERATION.to_string()), ..Default::default() }];
    let resource_name = STATE_TOPIC.to_owned();
    let resource = AlterConfigsResource { resource_type: TOPIC_RESOURCE, resource_name, configs, ..Default::default() };

    let request = IncrementalAlterConfigsRequest { resources: vec![resource], ..Default::default() };
    send_as_mirror(cluster, 1, &request.into()).unwrap();
}

fn last_state(cluster: &Cluster) -> String {
    let states = run(cluster, &format!("consume {STATE_TOPIC} --exit-at-end {AS_MIRROR}")).success();
    states.lines().last().unwrap().to_owned()
}

fn save_state(cluster: &Cluster, state: &str) {
    // The broker may not have applied the takeover yet, or may still append a write of the fenced process.
    retry(|| {
        let topic =
            run(cluster, &format!("topic describe {STATE_TOPIC} -o json {AS_MIRROR}")).json()["items"][0].take();
        let topic_id = TopicId::parse(topic["id"].as_str().unwrap()).unwrap();
        let end = Offset::new(topic["partitions"][0]["high_watermark"].as_i64().unwrap());

        let mut batch = BatchBuilder::new().base_offset(end);
        batch.push(&NewRecord {
            timestamp: Default::default(),
            key: None,
            value: Some(state.as_bytes()),
            headers: &[],
        });
        let chunk = Chunk { offsets: end..end.next(), batches: batch.build() };
        let log = LogId { topic_id, partition: PartitionId::new(0) };
        send_as_mirror(cluster, 13, &append_request([(log, &chunk)], 30_000).into())?;

        if last_state(cluster) == state { Ok(()) } else { Err("the append counted as a duplicate".to_owned()) }
    });
}

/// Saves a state, and asserts that every command rejects it with `message` and changes nothing.
#[track_caller]
fn assert_rejected(it: &Move, waiting: Running, state: &str, message: &str) {
    save_state(&it.destination, state);

    let commands = [
        "mirror status shop".to_owned(),
        it.line("verify shop"),
        it.line("run shop"),
        it.line("promote shop"),
        "mirror promote shop --force --yes".to_owned(),
        "mirror delete shop --yes".to_owned(),
    ];
    for command in commands {
        let error = run(&it.destination, &command).failure(exit::FAILURE);
        assert!(error.contains(message), "{command}: {error}");
    }
    assert!(waiting.wait().failure(exit::FAILURE).contains(message));

    assert_eq!(last_state(&it.destination), state);
    let copy = run(&it.destination, &format!("consume orders --exit-at-end {AS_MIRROR}")).success();
    assert_eq!(copy.lines().count(), 30);
}

#[test]
fn a_state_has_a_version() {
    let (it, _process) = start_mirror();
    let state: Value = serde_json::from_str(&last_state(&it.destination)).unwrap();
    assert_eq!(state["version"], 2);
}

#[test]
fn a_newer_state_is_neither_used_nor_replaced() {
    let (it, process) = start_mirror();
    take_over(&it.destination);

    let mut state: Value = serde_json::from_str(&last_state(&it.destination)).unwrap();
    state["version"] = json!(3);
    state["added_field"] = json!(true);

    assert_rejected(&it, process, &state.to_string(), "has version 3, which this release cannot read; use the release");
}

#[test]
fn a_damaged_state_is_kept_until_the_operator_deletes_the_topics() {
    let (it, process) = start_mirror();
    take_over(&it.destination);

    assert_rejected(&it, process, r#"{"version":1,"phase":"#, &format!("`ottla topic delete {STATE_TOPIC}`"));

    run(&it.destination, &format!("topic delete {STATE_TOPIC} orders --yes")).success();
    let _process = it.destination.spawn(&Vec::from_iter(it.line("run shop").split(' ')));
    it.await_copy();
    run(&it.destination, &it.line("verify shop")).success();
}
