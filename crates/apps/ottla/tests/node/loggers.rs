//! Log levels as the configs of a `BROKER_LOGGER` resource (KIP-412).

use ottla_protocol::ErrorCode::{self, ClusterAuthorizationFailed, InvalidConfig, InvalidRequest};
use ottla_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_protocol::messages::{
    AlterConfigsRequest, IncrementalAlterConfigsRequest, ResponseBody, alter_configs_request,
};

use crate::testkit::{Client, Node, batch, error_codes, exit, free_port, run_json};

const TOPIC: i8 = 2;
const LOGGER: i8 = 8;
const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;
const OK: ErrorCode = ErrorCode::None;

fn resource(resource_type: i8, name: &str, changes: &[(i8, &str, &str)]) -> AlterConfigsResource {
    let configs = changes.iter().map(|&(config_operation, name, value)| AlterableConfig {
        name: name.into(),
        config_operation,
        value: Some(value.into()),
        ..Default::default()
    });
    AlterConfigsResource { resource_type, resource_name: name.into(), configs: configs.collect(), ..Default::default() }
}

fn alter(client: &mut Client, resources: &[AlterConfigsResource], validate_only: bool) -> Vec<ErrorCode> {
    let request = IncrementalAlterConfigsRequest { resources: resources.to_vec(), validate_only, ..Default::default() };
    let ResponseBody::IncrementalAlterConfigs(response) = client.request(1, &request.into()).unwrap() else { panic!() };
    response.responses.iter().map(|it| ErrorCode::from_wire(it.error_code)).collect()
}

/// Runs a client command, which must succeed, and returns its output.
fn run(node: &Node, command: &str) -> String {
    let command = format!("{command} --bootstrap {}", node.kafka);
    let (code, output) = run_json(&Vec::from_iter(command.split(' ')));
    assert_eq!(code, exit::SUCCESS, "{output}");
    output.to_string()
}

#[test]
fn a_changed_level_takes_effect_until_it_is_removed() {
    let node = Node::start_empty(&[]);
    let mut client = Client::connect(node.kafka);
    client.create_topic("t", &[]);
    let mut produce = || client.produce("t", batch(&["a"])).unwrap().unwrap();
    produce();
    run(&node, "config set --broker-logger 1 kafka.server.ReplicaManager=TRACE");
    assert!(run(&node, "config get --broker-logger 1 ottla::event::replica").contains("TRACE"));
    produce();
    run(&node, "config unset --broker-logger 1 kafka.server.ReplicaManager");
    produce();
    run(&node, "config set --broker-logger 1 root=FATAL kafka.request.logger=DEBUG");
    produce();

    assert_eq!(node.lines.expect(r#""api":"Produce""#)["target"], "ottla::request");
    let counts = ["producer.acked", "log.appended", "log level changed"].map(|text| node.lines.count(text));
    assert_eq!(counts, [1, 0, 4]);
}

#[test]
fn an_invalid_or_validated_request_changes_no_level() {
    let node = Node::start_empty(&[]);
    let mut client = Client::connect(node.kafka);
    let valid = (SET, "kafka", "TRACE");
    for (change, error) in [
        ((SET, "kafka.server.DelayedFetch", "INFO"), InvalidConfig),
        ((DELETE, "ottla::nothing", ""), InvalidConfig),
        ((SET, "root", "OFF"), InvalidConfig),
        ((SET, "root", "debug"), InvalidConfig),
        ((SET, "org.apache.kafka", "INFO"), InvalidConfig),
        ((DELETE, "root", ""), InvalidRequest),
        ((APPEND, "root", "INFO"), InvalidRequest),
        ((SUBTRACT, "root", "INFO"), InvalidRequest),
        (valid, InvalidRequest),
    ] {
        assert_eq!(alter(&mut client, &[resource(LOGGER, "1", &[valid, change])], false), [error], "{change:?}");
    }
    let resources = ["1", "1", "2", ""].map(|name| resource(LOGGER, name, &[valid]));
    assert_eq!(alter(&mut client, &resources, false), [InvalidRequest; 4]);
    assert_eq!(alter(&mut client, &resources[..1], true), [OK]);
    let legacy = alter_configs_request::AlterConfigsResource {
        resource_type: LOGGER,
        resource_name: "1".into(),
        ..Default::default()
    };
    let legacy = AlterConfigsRequest { resources: vec![legacy], ..Default::default() };
    assert_eq!(error_codes(&client.request(2, &legacy.into()).unwrap()), [InvalidRequest.code()]);
    assert!(!run(&node, "config get --broker-logger 1").contains("TRACE"));
}

#[test]
fn results_keep_their_order_and_a_controller_listener_requires_cluster_action() {
    let port = free_port();
    let node = Node::start_empty(&[
        &format!("--controller-port={port}"),
        "--set=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "--set=allow.everyone.if.no.acl.found=true",
    ]);
    let controller = format!("127.0.0.1:{port}").parse().unwrap();
    let [mut broker, mut controller] = [node.kafka, controller].map(Client::connect);
    let logger = resource(LOGGER, "1", &[(SET, "kafka", "INFO")]);
    let mixed = [resource(LOGGER, "2", &[]), resource(TOPIC, "missing", &[]), logger];
    let results = |last| [InvalidRequest, ErrorCode::UnknownTopicOrPartition, last];
    assert_eq!(alter(&mut controller, &mixed, false), results(OK));

    run(&node, "acl add --principal User:ANONYMOUS --cluster --operation alter,alter-configs");
    assert_eq!(alter(&mut broker, &mixed, false), results(OK));
    assert_eq!(alter(&mut controller, &mixed[1..], false), results(ClusterAuthorizationFailed)[1..]);
}
