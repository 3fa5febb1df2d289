//! The snippet for KafkaJS.

use ottla_sasl::Mechanism;

use super::endpoint::{CA_FILE, Endpoint, IDENTITY_FILE, PASSWORD_VARIABLE, TOKEN_FILE, USER_VARIABLE};
use super::source::{GROUP, TOPIC, indented, server_literals};

pub(super) fn program(endpoint: &Endpoint) -> String {
    let reads_files =
        endpoint.has_private_ca || endpoint.needs_certificate || endpoint.mechanism == Some(Mechanism::OAuthBearer);
    let imports = if reads_files { "import { readFileSync } from \"node:fs\";\n" } else { "" };

    let mut settings = vec![format!("brokers: [{}],", server_literals(&endpoint.bootstrap))];
    if endpoint.protocol.uses_tls() {
        settings.push(tls(endpoint));
    }
    if let Some(mechanism) = endpoint.mechanism {
        settings.extend(sasl(mechanism));
    }
    let settings = indented(&settings, "  ");

    format!(
        r#"// npm install kafkajs
{imports}import {{ Kafka, Partitioners, logLevel }} from "kafkajs";

const kafka = new Kafka({{
{settings}  logLevel: logLevel.WARN,
}});

const producer = kafka.producer({{ createPartitioner: Partitioners.DefaultPartitioner }});
await producer.connect();
await producer.send({{ topic: "{TOPIC}", messages: [{{ value: "Hello from Node.js" }}] }});
await producer.disconnect();

const consumer = kafka.consumer({{ groupId: "{GROUP}" }});
await consumer.connect();
await consumer.subscribe({{ topic: "{TOPIC}", fromBeginning: true }});
await new Promise((done) => {{
  const eachBatch = async ({{ batch }}) => done(batch.messages.forEach(({{ value }}) => console.log(String(value))));
  consumer.run({{ eachBatch }});
}});
await consumer.disconnect();
"#
    )
}

fn tls(endpoint: &Endpoint) -> String {
    let mut files = Vec::new();
    if endpoint.has_private_ca {
        files.push(format!(r#"ca: readFileSync("{CA_FILE}")"#));
    }
    if endpoint.needs_certificate {
        files.push(format!(r#"cert: readFileSync("{IDENTITY_FILE}"), key: readFileSync("{IDENTITY_FILE}")"#));
    }

    if files.is_empty() { "ssl: true,".to_owned() } else { format!("ssl: {{ {} }},", files.join(", ")) }
}

fn sasl(mechanism: Mechanism) -> Vec<String> {
    let mut lines = vec!["sasl: {".to_owned(), format!(r#"  mechanism: "{}","#, mechanism.name().to_lowercase())];
    match mechanism {
        Mechanism::Plain | Mechanism::Scram(_) => {
            lines.push(format!("  username: process.env.{USER_VARIABLE},"));
            lines.push(format!("  password: process.env.{PASSWORD_VARIABLE},"));
        }
        Mechanism::OAuthBearer => {
            let token = format!(r#"readFileSync("{TOKEN_FILE}", "utf8").trim()"#);
            lines.push(format!("  oauthBearerProvider: async () => ({{ value: {token} }}),"));
        }
    }

    lines.push("},".to_owned());
    lines
}
