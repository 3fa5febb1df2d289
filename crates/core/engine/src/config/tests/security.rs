//! Tests of listener protocols and security properties.

use ottla_access::SecurityProtocol::{Plaintext, SaslSsl, Ssl};

use super::*;

/// Parses whitespace-separated `key=value` pairs.
fn parse(text: &str) -> Properties {
    properties(&text.split_whitespace().map(|pair| pair.split_once('=').unwrap()).collect::<Vec<_>>())
}

fn node(text: &str) -> NodeConfig {
    NodeConfig::from_properties(parse(text)).unwrap()
}

const SECURED: &str = "listeners=OPEN://:1,INTERNAL://:2,CONTROLLER://:3 inter.broker.listener.name=internal
    listener.security.protocol.map=OPEN:PLAINTEXT,INTERNAL:SASL_SSL,CONTROLLER:SSL
    ssl.client.auth=required ssl.keystore.password=hunter2 listener.name.controller.ssl.keystore.password=other
    listener.name.internal.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512 sasl.mechanism.inter.broker.protocol=PLAIN
    listener.name.internal.plain.sasl.jaas.config=hunter2 listener.name.internal.scram-sha-512.sasl.jaas.config=scram";

#[test]
fn listener_and_mechanism_prefixes_override_shared_properties() {
    let node = node(SECURED);
    assert_eq!(check_properties(&node.properties), PropertyReport::default());
    assert_eq!(node.listeners.iter().map(|it| it.protocol).collect::<Vec<_>>(), [Plaintext, SaslSsl, Ssl]);
    let shared = "sasl.mechanism.inter.broker.protocol=PLAIN";
    let to_brokers = "security.protocol=SASL_SSL sasl.mechanism=PLAIN sasl.jaas.config=hunter2
        sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512 ssl.keystore.password=hunter2";
    assert_eq!(node.inter_broker_client_properties(), parse(&format!("{shared} {to_brokers}")));
    let to_controllers = "security.protocol=SSL ssl.keystore.password=other ssl.client.auth=required";
    assert_eq!(node.controller_client_properties(), parse(&format!("{shared} {to_controllers}")));
    let internal = node.listener_properties(&["INTERNAL"]);
    assert_eq!(internal["scram-sha-512.sasl.jaas.config"], "scram");
    assert!(!internal.contains_key("ssl.client.auth"), "KIP-684");
    assert!(!format!("{node:?}").contains("hunter2"));
}

#[test]
fn http_mirrors_the_first_listener_that_authenticates() {
    let node = node(&format!("{SECURED} ottla.http.security.protocol=PLAINTEXT"));
    assert_eq!(node.security.registry, HttpSecurity { protocol: SaslSsl, mirrored_listener: Some("INTERNAL".into()) });
    assert_eq!(node.security.http.protocol, Plaintext);
    assert_eq!(self::node("listeners=PLAINTEXT://:1,SSL://:2").security.http.protocol, Ssl);
    assert_eq!(NodeConfig::default().security.http, HttpSecurity { protocol: Plaintext, mirrored_listener: None });
}

#[test]
fn inter_broker_settings_default_to_the_sole_listener_and_mechanism() {
    let node = node("listeners=SASL_SSL://:1 sasl.enabled.mechanisms=SCRAM-SHA-256 sasl.kerberos.service.name=kafka");
    assert_eq!(node.replication.listener, "SASL_SSL");
    assert_eq!(node.inter_broker_client_properties()["sasl.mechanism"], "SCRAM-SHA-256");
}

#[test]
fn an_empty_value_may_name_an_unknown_listener() {
    node("listener.name.internal.ssl.endpoint.identification.algorithm=");
}

#[test]
fn security_settings_that_would_not_take_effect_prevent_startup() {
    let broker = "process.roles=broker controller.quorum.voters=2@a:1 listeners=SSL://:1";
    let sasl = "listeners=SASL_SSL://:1 sasl.enabled.mechanisms";
    // In each case, the error is about the last property.
    for text in [
        "authorizer.class.name=com.example.Authorizer",
        &format!("authorizer.class.name={STANDARD_AUTHORIZER} super.users=admin"),
        "delegation.token.secret.key=hunter2",
        "ssl.keystore.pasword=hunter2",
        "plain.sasl.jaas.config=hunter2",
        "sasl.oauthbearer.assertion.file=/a",
        "early.start.listeners=PLAINTEXT",
        "listener.name.plaintext.ssl.client.auth=always",
        "listener.name.plaintext.principal.builder.class=com.example.Builder",
        "listener.name.plaintext.plian.sasl.jaas.config=hunter2",
        "listener.name.plaintext.plain.ssl.client.auth=required",
        "listener.name.plaintxet.ssl.client.auth=required",
        "listener.name.plaintxet.max.connections=1",
        "max.connections.per.ip.overrides=localhost",
        "security.inter.broker.protocol=SSL",
        "inter.broker.listener.name=PLAINTEXT security.inter.broker.protocol=PLAINTEXT",
        "listeners=SSL://:1 inter.broker.listener.name=OTHER",
        "listeners=SSL://:1,CONTROLLER://:2 listener.security.protocol.map=",
        &format!("{broker} listener.security.protocol.map=SSL:SSL"),
        &format!("{sasl}="),
        &format!("{sasl}=PLAIN,GSSAPI"),
        &format!("{sasl}=PLAIN sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256"),
    ] {
        let errors = NodeConfig::from_properties(parse(text)).unwrap_err();
        let (last, _) = text.rsplit(' ').next().unwrap().split_once('=').unwrap();
        assert_eq!(errors.iter().map(|error| error.key.as_str()).collect::<Vec<_>>(), [last], "{errors:?}");
        assert!(!errors[0].message.contains("hunter2"), "{errors:?}");
    }
}
