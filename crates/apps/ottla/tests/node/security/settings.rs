//! Security settings are never ignored, and their secrets are never revealed.

use std::fs;
use std::net::SocketAddr;

use ottla_protocol::messages::DescribeConfigsRequest;
use ottla_protocol::messages::describe_configs_request::DescribeConfigsResource;

use super::cluster::{KEY_STORE, READY_FILE, Secured};
use super::credentials::{SigningKey, basic, password};
use super::login::{Failure, PLAIN, REJECTED, SCRAM};
use crate::testkit::{Client, TempDir, call, eventually, exit, free_port};

const BROKER_RESOURCE: i8 = 4;

#[test]
fn unsupported_settings_stop_startup() {
    let dir = TempDir::new("jks");
    fs::write(dir.join("node.jks"), b"\xfe\xed\xfe\xed\0\0\0\x02\0\0\0\0").unwrap();
    let cases = [
        ("sasl.enabled.mechanisms", "GSSAPI"),
        ("authorizer.class.name", "com.example.Authorizer"),
        ("principal.builder.class", "com.example.Builder"),
        ("listener.name.client.plain.sasl.server.callback.handler.class", "com.example.Handler"),
        ("delegation.token.secret.key", "secret"),
        ("ssl.enabled.protocols", "TLSv1.1"),
        ("ssl.keystore.location", &dir.join("node.jks")),
        ("ssl.client.authentication", "required"),
        ("listener.name.misspelled.ssl.client.auth", "required"),
        ("sasl.oauthbearer.expected.audience", ""),
        ("ssl.key.password", "${env:PASSWORD}"),
        ("ottla.jaas.file", &dir.join("absent.conf")),
    ];
    for (key, value) in cases {
        let cluster = Secured::spawn(&[&format!("--set={key}={value}")]);
        assert_eq!(cluster.process.lines.find("Node is ready"), None, "{key}");
        assert!(matches!(cluster.process.wait().code(), Some(exit::FAILURE | exit::USAGE)), "{key}");
        let error = cluster.process.lines.all().into_iter().find(|line| line["level"] == "ERROR").unwrap().to_string();
        assert!(error.contains(key.trim_start_matches("listener.name.client.plain.")), "{key}: {error}");
    }
}

#[test]
fn secrets_appear_in_no_output() {
    let module = "org.apache.kafka.common.security.plain.PlainLoginModule";
    let cluster = Secured::start(&[
        "--log-level=trace",
        &format!(r#"--set=listener.name.client.plain.sasl.jaas.config={module} required user_a="{}";"#, password("a")),
        &format!("--set=ssl.key.password={}", password("the-key")),
        &format!("--set=sasl.oauthbearer.token.endpoint.url=https://node:{0}@a.example/?key={0}", password("a-url")),
    ]);
    let mut secrets = use_secrets(&cluster);
    secrets.extend(fs::read_to_string(cluster.dir.join(KEY_STORE)).unwrap().lines().nth(2).map(str::to_owned));

    let resource_type = BROKER_RESOURCE;
    let resource_name = "1".to_owned();
    let resources =
        vec![DescribeConfigsResource { resource_type, resource_name, configuration_keys: None, ..Default::default() }];
    let request = DescribeConfigsRequest { resources, include_synonyms: true, ..Default::default() };
    let configs = format!("{:?}", call!(cluster.admin(), DescribeConfigs, 4, request));
    assert!(configs.contains("ssl.key.password"), "{configs}");
    let metrics = cluster.metrics();
    let ready_file = fs::read_to_string(cluster.dir.join(READY_FILE)).unwrap();
    assert_eq!(cluster.process.stop().code(), Some(exit::SUCCESS));
    // Wait for the end of the log by searching for a line that does not exist.
    assert_eq!(cluster.process.lines.find("no line contains this"), None);
    let log: String = cluster.process.lines.all().iter().map(|line| format!("{line}\n")).collect();
    assert!(log.contains("authenticated") && log.contains("authentication failed"));

    for (name, output) in [("log", log), ("metrics", metrics), ("ready file", ready_file), ("configs", configs)] {
        for secret in &secrets {
            assert_eq!(output.lines().find(|line| line.contains(secret)), None, "{secret} is in the {name}");
        }
    }
}

#[test]
fn bootstrap_password_is_not_verified_before_the_users_are_loaded() {
    let controller = format!("127.0.0.1:{}", free_port()).parse::<SocketAddr>().unwrap();
    let broker_port = free_port();
    let module = "org.apache.kafka.common.security.scram.ScramLoginModule";
    let login = r#"username="node" password="shared""#;
    let cluster = Secured::spawn(&[
        &format!("--set=listeners=MUTUAL://127.0.0.1:{broker_port},CONTROLLER://{controller}"),
        "--set=listener.security.protocol.map=MUTUAL:SSL,CONTROLLER:SASL_PLAINTEXT",
        // The other voters do not exist, so the node never catches up.
        &format!("--set=controller.quorum.voters=1@{controller},2@127.0.0.1:1,3@127.0.0.1:2"),
        "--set=ottla.cluster.id=q1Sh-9_ISia_zwGINzRvyQ",
        "--set=sasl.mechanism.controller.protocol=SCRAM-SHA-256",
        &format!("--set=listener.name.controller.scram-sha-256.sasl.jaas.config={module} required {login};"),
        "--set=ottla.authentication.timeout.ms=1000",
    ]);
    let log_in = |user, password: &str| {
        eventually(|| Client::try_connect(controller).ok()).log_in(SCRAM, user, password).map(drop)
    };
    eventually(|| log_in("node", "shared").ok());
    assert_eq!(log_in("admin", &password("admin")), Err(Failure::Disconnected));
    cluster.wait_for_lines(1, "has not loaded its users");
}

/// Presents valid and invalid credentials over SASL and HTTP. Returns the secret strings that must not leak.
fn use_secrets(cluster: &Secured) -> Vec<String> {
    cluster.create_user("alice");
    cluster.log_in(0, "alice");
    let proof = cluster.connect().log_in(SCRAM, "admin", &password("admin")).unwrap().messages.remove(1);
    let proof = String::from_utf8(proof).unwrap().rsplit_once(",p=").unwrap().1.to_owned();
    cluster.connect().log_in(PLAIN, "a", &password("a")).unwrap();
    assert_eq!(cluster.connect().log_in(PLAIN, "alice", &password("another-user")), Err(REJECTED));
    let mut malformed = cluster.connect();
    malformed.sasl_handshake(PLAIN).unwrap();
    assert_eq!(malformed.sasl_message(password("alice").as_bytes()).err(), Some(REJECTED));

    let tokens = [SigningKey::FIRST.token("alice"), SigningKey::FIRST.token_with("alice", "aud", "another-service")];
    eventually(|| cluster.connect().present(&tokens[0]).ok());
    assert_eq!(cluster.connect().present(&tokens[1]), Err(REJECTED));

    let mut values = vec![basic("alice", &password("alice")), basic("alice", &password("another-user"))];
    values.extend(tokens.map(|token| format!("Bearer {token}")));
    for value in &values {
        cluster.https("http", "GET /api/v1/groups", &[format!("Authorization: {value}")], "");
        cluster.https("registry", "GET /subjects", &[format!("Authorization: {value}")], "");
    }
    // The last part of each header value is the encoded password or the token's signature. `password("")` is the prefix
    // that all passwords share.
    let last_parts = values.iter().map(|value| value.rsplit([' ', '.']).next().unwrap().to_owned());
    last_parts.chain([proof, password("")]).collect()
}
