use super::*;
use crate::config::{Settings, resolve};

/// Reads whitespace-separated `NAME=value` pairs.
fn try_read(variables: &str) -> (Result<Settings, Vec<String>>, EnvironmentReport) {
    let pairs = variables.split_whitespace().map(|pair| pair.split_once('=').unwrap());
    let mut sources = Sources::default();
    let report = sources.environment(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())));
    sources.image_defaults();
    (resolve(&sources), report)
}

fn read(variables: &str) -> (Settings, EnvironmentReport) {
    let (settings, report) = try_read(variables);
    (settings.unwrap(), report)
}

#[test]
fn variable_names_map_to_properties_as_in_the_kafka_docker_image() {
    assert_eq!(property_name("KAFKA_A_B__C___D", KAFKA_PREFIX).unwrap(), "a.b_c-d");
    assert_eq!(property_name("KAFKA_KAFKA_A", KAFKA_PREFIX).unwrap(), "kafka.a");
}

#[test]
fn a_single_node_compose_file_applies_without_warnings() {
    let (settings, report) = read(
        "KAFKA_NODE_ID=7 KAFKA_PROCESS_ROLES=broker,controller CLUSTER_ID=4L6g3nShT-eMCtK--X86sw
         KAFKA_LISTENERS=CONTROLLER://:29093,PLAINTEXT_HOST://:9092,PLAINTEXT://:19092
         KAFKA_ADVERTISED_LISTENERS=PLAINTEXT_HOST://localhost:9092,PLAINTEXT://broker:19092
         KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
         KAFKA_CONTROLLER_QUORUM_VOTERS=7@broker:29093 KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER
         KAFKA_INTER_BROKER_LISTENER_NAME=PLAINTEXT KAFKA_LOG_DIRS=/data KAFKA_COMPRESSION_TYPE=lz4
         KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1 KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS=0
         KAFKA_TRANSACTION_STATE_LOG_MIN_ISR=1 KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1
         KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR=1 KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR=1
         KAFKA_HEAP_OPTS=-Xmx1G KAFKA_OPTS=-Da=b KAFKA_LOG4J_ROOT_LOGLEVEL=WARN KAFKA_TOOLS_LOG4J_LOGLEVEL=WARN
         KAFKA_JMX_PORT=9101 KAFKA_VERSION=4.4.0 KAFKA_PORT=tcp://10.0.0.1:9092 PATH=/bin",
    );
    let node = settings.node;
    assert_eq!((node.node_id.get(), &*node.cluster_id), (7, "4L6g3nShT-eMCtK--X86sw"));
    assert_eq!(node.listeners[2].endpoint(), ("broker".to_owned(), 19092));
    assert_eq!(node.properties["compression.type"], "lz4");
    assert_eq!((report.applied.len(), report.ignored.len()), (17, 7), "{report:?}");
    assert_eq!([settings.warnings, report.warnings].concat(), [""; 0]);
}

#[test]
fn cluster_id_and_listeners_default_as_in_the_kafka_docker_image() {
    let voters = "KAFKA_CONTROLLER_QUORUM_VOTERS=1@c1:9093,2@c2:9093,3@c3:9093";
    let (controller, _) = read(&format!(
        "{voters} KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=controller KAFKA_LISTENERS=CONTROLLER://:9093
         KAFKA_ADVERTISED_LISTENERS="
    ));
    let (broker, _) = read(&format!(
        "{voters} KAFKA_NODE_ID=4 KAFKA_PROCESS_ROLES=broker KAFKA_LISTENERS= CLUSTER_ID=
         KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://b4:19092,HOST://[::1]:29092
         KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT"
    ));
    assert_eq!([&controller.node.cluster_id, &broker.node.cluster_id], [IMAGE_CLUSTER_ID; 2]);
    assert_eq!(broker.node.properties["listeners"], "PLAINTEXT://0.0.0.0:19092,HOST://0.0.0.0:29092");
}

#[test]
fn client_and_kubernetes_variables_are_ignored() {
    let variables = "KAFKA_BOOTSTRAP_SERVERS=a:1 KAFKA_BROKERS=a:1 KAFKA_GROUP_ID=g KAFKA_SECURITY_PROTOCOL=SASL_SSL
        KAFKA_COMPRESSION_TYPE=none KAFKA_REQUEST_TIMEOUT_MS=5s KAFKA_SASL_JAAS_CONFIG=secret KAFKA_SSL_KEY_PASSWORD=secret
        KAFKA_PORT=tcp://10.0.0.1:9092 KAFKA_SERVICE_HOST=10.0.0.1 KAFKA_PORT_9092_TCP_ADDR=10.0.0.1
        OTTLA_PORT=tcp://10.0.0.2:9092 OTTLA_SERVICE_HOST=10.0.0.2 OTTLA_SERVICE_PORT_HTTP=9080
        OTTLA_PORT_9092_TCP_PORT=9092 OTTLA_HTTP_PORT=tcp://10.0.0.3:9080 CLUSTER_ID=production-eu";
    let (settings, report) = read(variables);
    assert_eq!(settings.node.properties, BTreeMap::new());
    assert_eq!(report.ignored.len(), variables.split_whitespace().count());
    assert_eq!([settings.warnings, report.warnings, report.applied].concat(), [""; 0]);
}

#[test]
fn ottla_variables_override_kafka_variables_and_need_not_repeat_the_ottla_prefix() {
    let (settings, _) =
        read("OTTLA_NODE_ID=2 KAFKA_NODE_ID=1 OTTLA_CLUSTER_ID=own CLUSTER_ID=image OTTLA_HTTP_LISTENER=:1");
    assert_eq!((settings.node.node_id.get(), &*settings.node.cluster_id), (2, "own"));
    assert_eq!(settings.node.http_listener, Some((String::new(), 1)));
    assert_eq!(read("OTTLA_OTTLA_CLUSTER_ID=long").0.node.cluster_id, "long");
    assert_eq!(read("CLUSTER_ID=4L6g3nShT-eMCtK--X86sw").0.node.cluster_id, "4L6g3nShT-eMCtK--X86sw");
}

#[test]
fn a_mistyped_variable_gets_a_warning() {
    let (_, report) = read("KAFKA_NODE_ID=1 KAFKA_LOG_RETENSION_MS=5");
    let expected =
        "Ignoring KAFKA_LOG_RETENSION_MS: log.retension.ms is not a broker property (did you mean log.retention.ms?)";
    assert_eq!(report.warnings, [expected]);
}

#[test]
fn no_message_contains_a_secret() {
    let passwords = broker::keys().filter(|key| key.is_sensitive()).map(|key| key.name);
    let others = ["sasl.password", "listener.name.a.plain.sasl.jaas.config", "opts"];
    let variables =
        passwords.chain(others).map(|key| format!("KAFKA_{}=hunter2", key.to_uppercase().replace('.', "_")));
    let (settings, report) = try_read(&format!("KAFKA_NODE_ID=1 {}", variables.collect::<Vec<_>>().join(" ")));
    let messages = format!("{:?} {report:?}", settings.unwrap_err());
    assert!(messages.contains("KAFKA_SSL_KEY_PASSWORD") && !messages.contains("hunter2"), "{messages}");
}

#[test]
fn security_variables_of_the_kafka_docker_image_apply() {
    let file = std::env::temp_dir().join(format!("ottla-credentials-{}", std::process::id()));
    std::fs::write(&file, "from-file\n").unwrap();
    let (settings, report) = read(&format!(
        "KAFKA_LISTENERS=MY_NET://:9092 KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=MY_NET:SASL_SSL
         KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-512 KAFKA_SUPER_USERS=User:admin
         KAFKA_LISTENER_NAME_MY__NET_SCRAM___SHA___512_SASL_JAAS_CONFIG=login
         KAFKA_SSL_KEYSTORE_FILENAME=node.p12 KAFKA_SSL_KEYSTORE_CREDENTIALS={}",
        file.display()
    ));
    std::fs::remove_file(file).unwrap();
    let client = settings.node.inter_broker_client_properties();
    let values = ["sasl.jaas.config", "ssl.keystore.location", "ssl.keystore.password"].map(|key| client[key].as_str());
    assert_eq!(values, ["login", "/etc/kafka/secrets/node.p12", "from-file"]);
    assert_eq!(settings.node.properties["super.users"], "User:admin");
    assert_eq!([settings.warnings, report.warnings, report.ignored].concat(), [""; 0]);
}

#[test]
fn unusable_security_variables_are_errors_only_if_a_listener_needs_them() {
    let variables = "KAFKA_OPTS=-Djava.security.auth.login.config=/jaas.conf KAFKA_SSL_KEY_CREDENTIALS=no-such-file
        KAFKA_SASL_ENABLED_MECHANISMS=PLAIN";
    let errors =
        |protocol| try_read(&format!("{variables} KAFKA_LISTENERS={protocol}://:1")).0.err().map(|it| it.len());
    assert_eq!(["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"].map(errors), [None, Some(1), Some(1), Some(2)]);
}

#[test]
fn command_line_variables_are_not_broker_properties() {
    let (settings, report) =
        read("OTTLA_BOOTSTRAP=kafka:9092 OTTLA_CONNECT=http://connect OTTLA_REGISTRY=http://registry");
    assert_eq!(settings.node.properties, BTreeMap::new());
    assert_eq!([settings.warnings, report.warnings, report.applied].concat(), [""; 0]);
}
