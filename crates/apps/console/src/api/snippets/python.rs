//! The snippet for confluent-kafka, which wraps librdkafka.

use ottla_access::SecurityProtocol;
use ottla_sasl::Mechanism;

use super::endpoint::{CA_FILE, Endpoint, IDENTITY_FILE, PASSWORD_VARIABLE, TOKEN_FILE, USER_VARIABLE};
use super::source::{GROUP, TOPIC, indented, literal};

pub(super) fn program(endpoint: &Endpoint) -> String {
    let imports = match endpoint.mechanism {
        None => "",
        Some(Mechanism::Plain | Mechanism::Scram(_)) => "import os\n",
        Some(Mechanism::OAuthBearer) => "import time\nfrom pathlib import Path\n",
    };
    let settings = indented(&settings(endpoint), "    ");

    format!(
        r#"# pip install confluent-kafka
{imports}from confluent_kafka import Consumer, Producer

config = {{
{settings}}}

producer = Producer(config)
producer.produce("{TOPIC}", "Hello from Python", on_delivery=lambda error, _: error and print(error))
producer.flush()

consumer = Consumer(config | {{"group.id": "{GROUP}", "auto.offset.reset": "earliest"}})
consumer.subscribe(["{TOPIC}"])
records = []
while not records:
    records = consumer.consume(100, timeout=1)
for record in records:
    print(record.error() or record.value().decode())
consumer.close()
"#
    )
}

fn settings(endpoint: &Endpoint) -> Vec<String> {
    let entry = |key: &str, value: &str| format!(r#""{key}": {},"#, literal(value));

    let mut lines = vec![entry("bootstrap.servers", &endpoint.bootstrap)];
    if endpoint.protocol != SecurityProtocol::Plaintext {
        lines.push(entry("security.protocol", endpoint.protocol.name()));
    }
    if endpoint.has_private_ca {
        lines.push(entry("ssl.ca.location", CA_FILE));
    }
    if endpoint.needs_certificate {
        lines.extend([entry("ssl.certificate.location", IDENTITY_FILE), entry("ssl.key.location", IDENTITY_FILE)]);
    }

    let Some(mechanism) = endpoint.mechanism else { return lines };
    lines.push(entry("sasl.mechanism", mechanism.name()));
    match mechanism {
        Mechanism::Plain | Mechanism::Scram(_) => {
            lines.push(format!(r#""sasl.username": os.environ["{USER_VARIABLE}"],"#));
            lines.push(format!(r#""sasl.password": os.environ["{PASSWORD_VARIABLE}"],"#));
        }
        Mechanism::OAuthBearer => {
            lines.push(format!(
                r#""oauth_cb": lambda _: (Path("{TOKEN_FILE}").read_text().strip(), time.time() + 60),"#
            ));
        }
    }

    lines
}
