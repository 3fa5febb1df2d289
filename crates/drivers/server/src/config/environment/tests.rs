use std::collections::BTreeMap;

use super::*;
use crate::config::{NodeConfig, Settings, resolve};

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";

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
fn a_mistyped_variable_gets_a_warning_unless_it_could_cost_records() {
    let (_, report) = read("KAFKA_NODE_ID=1 KAFKA_NUM_PARTITONS=5");
    let expected =
        "Ignoring KAFKA_NUM_PARTITONS: num.partitons is not a broker property (did you mean num.partitions?)";
    assert_eq!(report.warnings, [expected]);
    assert_eq!(read("KAFKA_NODE_ID=1 KAFKA_REPLICATION_FACTOR=1").1.warnings.len(), 1);

    let errors = try_read("KAFKA_NODE_ID=1 KAFKA_LOG_RETENSION_MS=5").0.unwrap_err();
    assert!(errors[0].contains("KAFKA_LOG_RETENSION_MS") && errors[0].contains("log.retention.ms"), "{errors:?}");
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
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("credentials");
    std::fs::write(&file, "\u{feff}from-file\r\n").unwrap();
    let (settings, report) = read(&format!(
        "KAFKA_LISTENERS=MY_NET://:9092 KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=MY_NET:SASL_SSL
         KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-512 KAFKA_SUPER_USERS=User:admin
         KAFKA_LISTENER_NAME_MY__NET_SCRAM___SHA___512_SASL_JAAS_CONFIG=login
         KAFKA_SSL_KEYSTORE_FILENAME=node.p12 KAFKA_SSL_KEYSTORE_CREDENTIALS={}",
        file.display()
    ));
    let client = settings.node.inter_broker_client_properties();
    let values = ["sasl.jaas.config", "ssl.keystore.location", "ssl.keystore.password"].map(|key| client[key].as_str());
    assert_eq!(values, ["login", "/etc/kafka/secrets/node.p12", "from-file"]);
    assert_eq!(settings.node.properties["super.users"], "User:admin");
    assert_eq!([settings.warnings, report.warnings, report.ignored].concat(), [""; 0]);
}

#[test]
fn unusable_security_variables_are_errors_only_if_a_listener_needs_them() {
    let errors = |variable: &str| {
        let read = |it| try_read(&format!("{variable} KAFKA_SASL_ENABLED_MECHANISMS=PLAIN KAFKA_LISTENERS={it}://:1"));
        ["PLAINTEXT", "SSL", "SASL_PLAINTEXT"].map(|protocol| read(protocol).0.is_err())
    };
    assert_eq!(errors("KAFKA_OPTS=-Djava.security.auth.login.config=/no-such-file"), [false, false, true]);
    assert_eq!(errors("KAFKA_SSL_KEY_CREDENTIALS=no-such-file"), [false, true, false]);
    assert_eq!(errors("JAVA_TOOL_OPTIONS=-Dcom.sun.net.ssl.checkRevocation=true"), [false, true, false]);
}

#[test]
fn a_variable_that_restricts_access_applies_on_its_own() {
    for (variable, key, value) in [
        ("KAFKA_SSL_CLIENT_AUTH", "ssl.client.auth", "required"),
        ("KAFKA_SASL_ENABLED_MECHANISMS", "sasl.enabled.mechanisms", "PLAIN"),
        ("KAFKA_LISTENER_NAME_PLAINTEXT_MAX_CONNECTIONS", "listener.name.plaintext.max.connections", "5"),
        ("KAFKA_CFG_SSL_ENABLED_PROTOCOLS", "ssl.enabled.protocols", "TLSv1.3"),
    ] {
        assert_eq!(read(&format!("{variable}={value}")).0.node.properties[key], value);
    }
}

#[test]
fn a_jaas_file_supplies_the_login_modules_that_no_property_sets() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("jaas.conf");
    std::fs::write(&path, format!("KafkaServer {{ {PLAIN} required username=a password=b user_a=\"${{pw}}\"; }};"))
        .unwrap();
    let mut sources = Sources::default();
    let options = format!("-Xmx1G -Dpw=secret '-Djava.security.auth.login.config={}'", path.display());
    sources.environment([("KAFKA_OPTS".to_owned(), options)]);
    for (key, value) in [
        ("process.roles", "broker"),
        ("controller.quorum.voters", "2@a:1"),
        ("listeners", "A://:1,B://:2"),
        ("listener.security.protocol.map", "A:SASL_PLAINTEXT,B:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT"),
        ("inter.broker.listener.name", "A"),
        ("sasl.enabled.mechanisms", "PLAIN"),
        ("listener.name.b.plain.sasl.jaas.config", "own"),
    ] {
        sources.put(key, value, Origin::Set);
    }
    let node = resolve(&sources).unwrap().node;
    let expected = format!(r#"{PLAIN} required "password"="b" "user_a"="secret" "username"="a";"#);
    assert_eq!(["a", "b", "controller"].map(|listener| plain_jaas(&node, listener)), [&expected, "own", &expected]);
}

#[test]
fn bitnami_variables_configure_users_and_certificates() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::create_dir(dir.path().join("certs")).unwrap();
    for name in ["certs/kafka.keystore.jks", "passwords"] {
        std::fs::write(dir.path().join(name), "one;two\n").unwrap();
    }
    let dir = dir.path().display();
    let variables = format!(
        "KAFKA_CFG_LISTENERS=SASL_SSL://:1,INTERNAL://:2,CONTROLLER://:3 KAFKA_CFG_INTER_BROKER_LISTENER_NAME=INTERNAL
         KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=SASL_SSL:SASL_SSL,INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT
         KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL=SCRAM-SHA-512 KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL=PLAIN
         KAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_PROTOCOL=TLSv1.2 KAFKA_TLS_SASL_SSL_CLIENT_AUTH=requested
         KAFKA_CLIENT_USERS=a,b KAFKA_CLIENT_PASSWORDS_FILE={dir}/passwords KAFKA_MOUNTED_CONF_DIR={dir}
         KAFKA_INTER_BROKER_USER=node KAFKA_INTER_BROKER_PASSWORD=three KAFKA_KRAFT_CLUSTER_ID=id
         KAFKA_OPTS=-Djava.security.auth.login.config=/opt/bitnami/kafka/config/kafka_jaas.conf"
    );
    let (settings, report) = read(&format!("{variables} KAFKA_CONTROLLER_PASSWORD=four"));
    assert_eq!([settings.warnings, report.warnings, report.ignored].concat(), [""; 0]);
    let node = settings.node;
    assert!(plain_jaas(&node, "sasl_ssl").ends_with(r#"required "user_a"="one" "user_b"="two";"#));
    assert!(plain_jaas(&node, "internal").ends_with(r#""user_b"="two" "user_node"="three";"#));
    assert!(plain_jaas(&node, "controller").ends_with(r#""password"="four" "user_controller_user"="four";"#));
    let tls = node.listener_properties(&["SASL_SSL"]);
    let values = ["ssl.client.auth", "ssl.protocol", "ssl.keystore.location"].map(|key| tls[key].as_str());
    assert_eq!(values, ["requested", "TLSv1.2", &format!("{dir}/certs/kafka.keystore.jks")]);
    assert_eq!((&*node.properties["ssl.client.auth"], &*node.cluster_id), ("required", "id"));
    let users = ottla_sasl::jaas::bootstrap_credentials(&node.properties["ottla.sasl.scram.bootstrap.credentials"]);
    assert_eq!(Vec::from_iter(users.unwrap().into_iter().map(|(name, _)| name)), ["a", "b", "a", "b", "node"]);

    for (more, expected) in [
        ("", "KAFKA_CONTROLLER_PASSWORD"),
        ("KAFKA_CLIENT_USERS=a", "one password for each user"),
        ("KAFKA_CONTROLLER_PASSWORD=four KAFKA_LISTENERS=PLAINTEXT://:1", "different values"),
    ] {
        let errors = try_read(&format!("{variables} {more}")).0.unwrap_err();
        assert!(errors[0].contains(expected), "{errors:?}");
    }
    std::fs::write(format!("{dir}/server.properties"), "").unwrap();
    assert!(try_read(&variables).0.unwrap_err()[0].contains("--config"));
}

#[test]
fn a_cluster_id_alone_does_not_select_the_defaults_of_bitnami() {
    let (settings, report) = read("KAFKA_LISTENERS=SSL://:1 KAFKA_CLUSTER_ID=id");
    assert!(!settings.node.properties.contains_key("ssl.client.auth") && report.ignored == ["KAFKA_CLUSTER_ID"]);
}

fn plain_jaas<'a>(node: &'a NodeConfig, listener: &str) -> &'a str {
    &node.properties[&format!("listener.name.{listener}.plain.sasl.jaas.config")]
}

#[test]
fn command_line_variables_are_not_broker_properties() {
    let (settings, report) =
        read("OTTLA_BOOTSTRAP=kafka:9092 OTTLA_CONNECT=http://connect OTTLA_REGISTRY=http://registry");
    assert_eq!(settings.node.properties, BTreeMap::new());
    assert_eq!([settings.warnings, report.warnings, report.applied].concat(), [""; 0]);
}
