//! Produces one record.

use bytes::Bytes;
use ottla_client::PartitionId;
use ottla_operations::changes::{NewRecord, RecordSend};
use ottla_operations::plan::Approved;
use ottla_operations::records::{DataFormat, HeaderFormats};
use ottla_operations::registry::{Encoder, Field, SubjectVersion};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::api::{ApiError, Change, Command, Int64, Result, User, topics};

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
    /// Each header as `KEY=VALUE`, or as `KEY` for a null value.
    #[serde(default)]
    headers: Vec<String>,
    /// How `key` is written, unless it is encoded with a schema. The default is text.
    key_format: Option<DataFormat>,
    value_format: Option<DataFormat>,
    header_formats: Option<HeaderFormats>,
    /// Encodes the key, which must be JSON, with a schema.
    #[serde(default)]
    encode_key: bool,
    /// That schema, as `SUBJECT[:VERSION]`. The default is the latest version of `TOPIC-key`.
    key_schema: Option<String>,
    /// The key's Protobuf message. The default is the first in the schema.
    key_message: Option<String>,
    /// Like `encode_key`, for the value.
    #[serde(default)]
    encode_value: bool,
    /// Like `key_schema`, for the value and the subject `TOPIC-value`.
    schema: Option<String>,
    /// Like `key_message`, for the value.
    message: Option<String>,
}

/// The fields of a [`ProduceRecord`] about either the key or the value.
struct Input<'a> {
    text: Option<&'a str>,
    format: Option<&'a DataFormat>,
    has_schema: bool,
    schema: Option<&'a str>,
    message: Option<&'a str>,
}

/// Where a record was stored. The partition and the offset are null after a dry run.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub(super) struct Produced {
    partition: Option<i32>,
    offset: Option<Int64>,
    /// Set if the record is a tombstone, and the topic is not compacted.
    warning: Option<String>,
}

impl Change for ProduceRecord {
    type Plan = RecordSend;
    type Output = Produced;

    fn examples() -> Vec<Value> {
        vec![
            json!({"topic": "orders", "key": "ann", "value": "{\"total\": 12}", "headers": ["a=b"], "encode_value": true}),
            json!({"topic": "orders", "partition": 0, "key": "-1", "value": "-2"}),
            json!({"topic": "orders", "key": "ann", "value": null}),
            json!({
                "topic": "orders", "key": "7", "key_format": "int64", "value": "ca fe", "value_format": "hex",
                "headers": ["attempt=2", "trace"], "header_formats": "attempt=int32",
            }),
            json!({
                "topic": "orders", "key": "{}", "encode_key": true, "key_schema": "shop.proto", "key_message": "Id",
                "value": "{}", "encode_value": true, "schema": "shop.proto:2", "message": "Order",
            }),
        ]
    }

    fn command(&self) -> Command {
        let mut command = self.without_contents().options("--key", &self.key).options("--header", &self.headers);
        if !self.headers.is_empty() {
            command = command.options("--header-format", &self.header_formats);
        }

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

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        if self.key.is_none() && self.value.is_none() {
            return Err(ApiError::invalid("a tombstone needs a key"));
        }

        let topic = topics::find(user, &self.topic).await?;
        let partition = self.partition.map(PartitionId::new);
        if let Some(unknown) = partition.filter(|id| topic.partition(*id).is_none()) {
            return Err(ApiError::invalid(format!("topic {} has no partition {unknown}", self.topic)));
        }

        let formats = self.header_formats.clone().unwrap_or_default();
        let headers = self.headers.iter().map(|text| formats.encode(text).map_err(ApiError::invalid));
        let headers = headers.collect::<Result<Vec<_>>>()?;
        let key = self.encode(user, Field::Key).await?.map(Bytes::from);
        let value = self.encode(user, Field::Value).await?.map(Bytes::from);

        let record = NewRecord { partition, timestamp: None, key, value, headers };
        let plan = RecordSend::plan(user.admin(), topic, vec![record]).await;
        let preview = Produced { warning: plan.warning.clone(), ..Produced::default() };
        Ok((plan, preview))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        let producer = user.producer().set("allow.auto.create.topics", "false").build()?;
        let stored = plan.apply(&producer).await.pop().expect("the plan has one record")?;
        Ok(Produced {
            partition: Some(stored.partition.get()),
            offset: stored.offset.map(|it| Int64(it.get())),
            ..preview
        })
    }
}

impl ProduceRecord {
    fn input(&self, field: Field) -> Input<'_> {
        let (text, format, has_schema, schema, message) = match field {
            Field::Key => (&self.key, &self.key_format, self.encode_key, &self.key_schema, &self.key_message),
            Field::Value => (&self.value, &self.value_format, self.encode_value, &self.schema, &self.message),
        };

        let text = text.as_deref();
        let schema = schema.as_deref();
        let message = message.as_deref();
        Input { text, format: format.as_ref(), has_schema, schema, message }
    }

    fn without_contents(&self) -> Command {
        let mut command = Command::new("produce").arg(&self.topic).options("--partition", self.partition);
        for (field, prefix) in [(Field::Key, "key-"), (Field::Value, "")] {
            let Input { format, has_schema, schema, message, .. } = self.input(field);

            // Always name a version, so that a subject such as `shop.proto` is not taken for a file.
            let has_version = |name: &str| name.parse().is_ok_and(|it: SubjectVersion| it.version.is_some());
            let schema = schema.map(|it| if has_version(it) { it.to_owned() } else { format!("{it}:latest") });
            command = command
                .options(&format!("--{}-format", field.name()), format)
                .options(&format!("--{prefix}schema"), has_schema.then(|| schema.unwrap_or_else(|| "latest".into())))
                .options(&format!("--{prefix}message"), message);
        }

        if self.value.is_none() { command.flag("--tombstone") } else { command }
    }

    async fn encode(&self, user: &User, field: Field) -> Result<Option<Vec<u8>>> {
        let Input { text, format, has_schema, schema, message } = self.input(field);
        let name = field.name();
        let has_conflict = if has_schema { format.is_some() } else { schema.or(message).is_some() };
        if has_conflict {
            let message = format!("the {name} needs either a format, or encode_{name} with its schema and message");
            return Err(ApiError::invalid(message));
        }

        let Some(text) = text.map(str::as_bytes) else { return Ok(None) };
        if !has_schema {
            let bytes = format.unwrap_or(&DataFormat::Text).encode(text);
            return Ok(Some(
                bytes.map_err(|why| ApiError::invalid(format!("cannot encode the {name}: {why}")))?.into(),
            ));
        }

        let default = SubjectVersion { subject: format!("{}-{name}", self.topic), version: None };
        let subject = schema.map_or(Ok(default), str::parse).map_err(ApiError::invalid)?;
        let (id, schema) = user.registry()?.parse_version(&subject).await?;
        let encoded = Encoder::new(schema, message)?.encode(id, text);
        encoded.map(Some).map_err(|why| ApiError::invalid(format!("the {name} does not match the schema: {why}")))
    }
}
