//! `produce --schema`: converts JSON input to a schema's format, as Confluent's serializers write it.

use clap::Args;
use ottla_operations::registry::{self, Definition, Normalize, Registry, SubjectVersion, unexpected_response};
use ottla_schema::wire::SchemaKey;

use crate::context::Context;
use crate::error::{Error, Result};
use crate::schema::{Source, read_file, register_or_explain};

#[derive(Debug, Args)]
pub(super) struct EncodingArgs {
    /// Encode each value, given as JSON, with a schema: FILE, latest, SUBJECT, SUBJECT:VERSION or id:N.
    ///
    /// A FILE ends with .avsc, .proto or .json, and is registered under the subject TOPIC-value. `latest` is the latest
    /// version of that subject.
    #[arg(long, value_name = "SCHEMA")]
    schema: Option<Source>,
    /// The Protobuf message of the values [default: the first in the schema].
    #[arg(long, value_name = "NAME", requires = "schema")]
    message: Option<String>,
    /// Like --schema, for the keys and the subject TOPIC-key.
    #[arg(long, value_name = "SCHEMA")]
    key_schema: Option<Source>,
    /// Like --message, for the keys.
    #[arg(long, value_name = "NAME", requires = "key_schema")]
    key_message: Option<String>,
}

/// The encoders that the user chose.
#[derive(Debug)]
pub(super) struct Encoders {
    key: Option<Encoder>,
    value: Option<Encoder>,
}

/// The replacements for a record's key and value. `None` leaves a part as it is.
#[derive(Debug)]
pub(super) struct Encoded {
    pub(super) key: Option<Vec<u8>>,
    pub(super) value: Option<Vec<u8>>,
}

#[derive(Debug)]
struct Encoder {
    id: i32,
    schema: registry::Encoder,
}

impl EncodingArgs {
    /// Fetches or registers the schemas. Without a schema, the registry is not contacted.
    pub(super) async fn load(&self, topic: &str, cx: &Context) -> Result<Encoders> {
        let mut encoders = Encoders { key: None, value: None };
        if let Some(source) = &self.key_schema {
            encoders.key = Some(Encoder::load(source, self.key_message.as_deref(), format!("{topic}-key"), cx).await?);
        }
        if let Some(source) = &self.schema {
            encoders.value = Some(Encoder::load(source, self.message.as_deref(), format!("{topic}-value"), cx).await?);
        }
        Ok(encoders)
    }
}

impl Encoders {
    /// Encodes a record's key and value. A null key or value stays null.
    ///
    /// # Errors
    /// The key or the value does not match its schema. The error names the field.
    pub(super) fn encode(&self, key: Option<&[u8]>, value: Option<&[u8]>) -> Result<Encoded> {
        Ok(Encoded {
            key: self.key.as_ref().zip(key).map(|(encoder, json)| encoder.encode("key", json)).transpose()?,
            value: self.value.as_ref().zip(value).map(|(encoder, json)| encoder.encode("value", json)).transpose()?,
        })
    }
}

impl Encoder {
    /// `subject` is `TOPIC-key` or `TOPIC-value`. It is used if `source` is a file or `latest`.
    async fn load(source: &Source, message: Option<&str>, subject: String, cx: &Context) -> Result<Self> {
        let registry = &mut crate::registry::locate(cx.connection()?, cx.timeout())?;
        let entry = match source {
            Source::File(path) if path.as_os_str() == "-" => {
                return Err(Error::usage("the schema cannot be read from standard input"));
            }
            Source::File(path) => {
                return Self::register(&read_file(path, None)?, message, &subject, registry, cx).await;
            }
            Source::Id(id) => registry.schema(SchemaKey::Id(*id)).await?,
            Source::Subject(name) if name.subject == "latest" && name.version.is_none() => {
                registry.version(&SubjectVersion { subject, version: None }).await?
            }
            Source::Subject(name) => registry.version(name).await?,
        };
        let schema = registry.parse(&entry.definition, entry.subject.as_deref()).await?;
        Ok(Self { id: entry.id.ok_or_else(unexpected_response)?, schema: registry::Encoder::new(schema, message)? })
    }

    /// Builds an encoder and registers its schema. Registration comes last, so that a mistyped Protobuf message name
    /// leaves the registry unchanged.
    async fn register(
        definition: &Definition,
        message: Option<&str>,
        subject: &str,
        registry: &mut Registry,
        cx: &Context,
    ) -> Result<Self> {
        let schema = registry::Encoder::new(registry.parse(definition, Some(subject)).await?, message)?;
        let id = register_or_explain(subject, definition, Normalize::AsConfigured, registry, cx).await?;
        Ok(Self { id, schema })
    }

    fn encode(&self, part: &str, json: &[u8]) -> Result<Vec<u8>> {
        let mismatch = || Error::usage(format!("its {part} does not match the schema with id {}", self.id));
        self.schema.encode(self.id, json).map_err(|why| mismatch().why(why))
    }
}
