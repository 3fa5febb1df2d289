//! The snippet for Apache Kafka's Java client.

use ottla_access::SecurityProtocol;
use ottla_sasl::Mechanism;

use super::endpoint::{CA_FILE, Endpoint, IDENTITY_FILE, PASSWORD_VARIABLE, TOKEN_FILE, USER_VARIABLE};
use super::source::{GROUP, TOPIC, indented, literal};

const SECURITY_PACKAGE: &str = "org.apache.kafka.common.security";

pub(super) fn program(endpoint: &Endpoint) -> String {
    let settings = indented(&settings(endpoint), "        ");

    format!(
        r#"// Needs the Maven artifact org.apache.kafka:kafka-clients.
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

public class Hello {{
    public static void main(String[] args) throws Exception {{
        var config = new Properties();
{settings}
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {{
            producer.send(new ProducerRecord<>("{TOPIC}", "Hello from Java")).get();
        }}

        config.put("group.id", "{GROUP}");
        config.put("auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {{
            consumer.subscribe(List.of("{TOPIC}"));
            var records = ConsumerRecords.<String, String>empty();
            while (records.isEmpty()) {{
                records = consumer.poll(Duration.ofSeconds(1));
            }}
            records.forEach(record -> System.out.println(record.value()));
        }}
    }}
}}
"#
    )
}

fn settings(endpoint: &Endpoint) -> Vec<String> {
    let mut lines = vec![put("bootstrap.servers", &endpoint.bootstrap)];
    if endpoint.protocol != SecurityProtocol::Plaintext {
        lines.push(put("security.protocol", endpoint.protocol.name()));
    }
    if endpoint.has_private_ca {
        lines.extend([put("ssl.truststore.type", "PEM"), put("ssl.truststore.location", CA_FILE)]);
    }
    if endpoint.needs_certificate {
        lines.extend([put("ssl.keystore.type", "PEM"), put("ssl.keystore.location", IDENTITY_FILE)]);
    }

    if let Some(mechanism) = endpoint.mechanism {
        lines.push(put("sasl.mechanism", mechanism.name()));
        lines.extend(match mechanism {
            Mechanism::Plain => password_login("plain.PlainLoginModule"),
            Mechanism::Scram(_) => password_login("scram.ScramLoginModule"),
            Mechanism::OAuthBearer => token_login(),
        });
    }

    lines
}

fn password_login(module: &str) -> Vec<String> {
    vec![
        r#"config.put("sasl.jaas.config", String.format("#.to_owned(),
        format!(r#"    "{SECURITY_PACKAGE}.{module} required username='%s' password='%s';","#),
        format!(r#"    System.getenv("{USER_VARIABLE}"), System.getenv("{PASSWORD_VARIABLE}")));"#),
    ]
}

fn token_login() -> Vec<String> {
    let package = format!("{SECURITY_PACKAGE}.oauthbearer");
    vec![
        put("sasl.jaas.config", &format!("{package}.OAuthBearerLoginModule required;")),
        put("sasl.login.callback.handler.class", &format!("{package}.OAuthBearerLoginCallbackHandler")),
        format!(r#"var token = new java.io.File("{TOKEN_FILE}").toURI().toString();"#),
        r#"System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", token);"#.to_owned(),
        r#"config.put("sasl.oauthbearer.token.endpoint.url", token);"#.to_owned(),
    ]
}

fn put(key: &str, value: &str) -> String {
    format!(r#"config.put("{key}", {});"#, literal(value))
}
