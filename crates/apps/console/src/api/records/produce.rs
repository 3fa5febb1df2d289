//! Produces one record.

use ottla_client::{PartitionId, Record, RecordHeader};
use ottla_operations::registry::{Encoder, Field, SubjectVersion, unexpected_response};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::api::{ApiError, Change, Command, Int64, Mode, Result, User};

/// A record to produce.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ProduceRecord {
    topic: String,
    /// By default, the key determines the partition as it does in the Java client.
    partition: Option<i32>,
    key: Option<String>,
    /// Null produces a tombstone, which needs a key and a confirmation.
    value: Option<String>,
    /// Each header as `KEY=VALUE`.
    #[serde(default)]
    headers: Vec<String>,
    /// Encodes the key, which must be JSON, with the latest schema of the subject `TOPIC-key`.
    #[serde(default)]
    encode_key: bool,
    /// Like `encode_key`, for the value and the subject `TOPIC-value`.
    #[serde(default)]
    encode_value: bool,
}

/// Where a record was stored. Both fields are null after a dry run.
#[derive(Debug, Default, Serialize, JsonSchema)]
pub(super) struct Produced {
    partition: Option<i32>,
    offset: Option<Int64>,
}

impl Change for ProduceRecord {
    type Output = Produced;

    fn examples() -> Vec<Value> {
        vec![
            json!({"topic": "orders", "key": "ann", "value": "{\"total\": 12}", "headers": ["a=b"], "encode_value": true}),
            json!({"topic": "orders", "partition": 0, "key": "-1", "value": "-2"}),
            json!({"topic": "orders", "key": "ann", "value": null}),
        ]
    }

    fn command(&self) -> Command {
        let command = self.without_contents().options("--key", &self.key).options("--header", &self.headers);
        match &self.value {
            Some(value) => command.arg(value),
            None => command,
        }
    }

    fn audited(&self) -> Command {
        self.without_contents()
    }

    fn confirmation(&self) -> Option<&str> {
        self.value.is_none().then_some(&self.topic)
    }

    fn permission(&self) -> String {
        format!("WRITE on topic {}", self.topic)
    }

    async fn run(self, user: &User, mode: Mode) -> Result<Produced> {
        if self.key.is_none() && self.value.is_none() {
            return Err(ApiError::invalid("a tombstone needs a key"));
        }
        let (topic, partition) =
            (user.admin().describe_topic(&self.topic).await?, self.partition.map(PartitionId::new));
        if let Some(unknown) = partition.filter(|id| topic.partition(*id).is_none()) {
            return Err(ApiError::invalid(format!("topic {} has no partition {unknown}", self.topic)));
        }
        let headers = self.headers.iter().map(|text| parse_header(text)).collect::<Result<_>>()?;
        let (key, value) = (self.encode(user, Field::Key).await?, self.encode(user, Field::Value).await?);
        if mode == Mode::DryRun {
            return Ok(Produced::default());
        }
        let record =
            Record { partition, key: key.as_deref(), value: value.as_deref(), headers, ..Record::new(&self.topic) };
        let producer = user.producer().set("allow.auto.create.topics", "false").build()?;
        let stored = producer.send(record).await?.await?;
        Ok(Produced { partition: Some(stored.partition.get()), offset: stored.offset.map(|it| Int64(it.get())) })
    }
}

impl ProduceRecord {
    fn without_contents(&self) -> Command {
        let command = Command::new("produce")
            .arg(&self.topic)
            .options("--partition", self.partition)
            .options("--key-schema", self.encode_key.then_some("latest"))
            .options("--schema", self.encode_value.then_some("latest"));
        if self.value.is_none() { command.flag("--tombstone") } else { command }
    }

    async fn encode(&self, user: &User, field: Field) -> Result<Option<Vec<u8>>> {
        let (text, has_schema) =
            if field == Field::Key { (&self.key, self.encode_key) } else { (&self.value, self.encode_value) };
        let Some(json) = text.as_ref().filter(|_| has_schema) else { return Ok(text.clone().map(String::into_bytes)) };
        let (mut registry, name) = (user.registry()?, field.name());
        let entry =
            registry.version(&SubjectVersion { subject: format!("{}-{name}", self.topic), version: None }).await?;
        let encoder = Encoder::new(registry.parse(&entry.definition, entry.subject.as_deref()).await?, None)?;
        let encoded = encoder.encode(entry.id.ok_or_else(unexpected_response)?, json.as_bytes());
        encoded.map(Some).map_err(|why| ApiError::invalid(format!("the {name} does not match the schema: {why}")))
    }
}

fn parse_header(text: &str) -> Result<RecordHeader<'_>> {
    let parts = text.split_once('=').filter(|(key, _)| !key.is_empty());
    let (key, value) = parts.ok_or_else(|| ApiError::invalid("a header must have the form KEY=VALUE"))?;
    Ok(RecordHeader { key: key.as_bytes(), value: Some(value.as_bytes()) })
}
