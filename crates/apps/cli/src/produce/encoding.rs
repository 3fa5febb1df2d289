//! Converts input to the bytes to produce: with a format, or with a schema as Confluent's serializers do.

use std::borrow::Cow;

use clap::Args;
use ottla_client::Header;
use ottla_operations::records::DataFormat;
use ottla_operations::registry::{
    self, Definition, Normalize, Registry, SubjectVersion, read_schema_file, unexpected_response,
};
use ottla_schema::wire::SchemaKey;

use crate::context::Context;
use crate::error::{Error, Result};
use crate::schema::{Source, register_or_explain};

#[derive(Debug, Args)]
pub(super) struct EncodingArgs {
    /// How the values are written in the input: text, json, hex, base64, int16, int32, int64, float, double or uuid.
    #[arg(long, value_name = "FORMAT", default_value = "text", conflicts_with_all = ["schema", "json"])]
    value_format: DataFormat,
    /// Like --value-format, for the keys.
    #[arg(long, value_name = "FORMAT", default_value = "text", conflicts_with_all = ["key_schema", "json"])]
    key_format: DataFormat,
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
    key: Encoder,
    value: Encoder,
    /// The encoded headers to add to every record.
    pub(super) headers: Vec<Header>,
}

/// A key or a value, unless it is null.
type Data<'a> = Option<Cow<'a, [u8]>>;

#[derive(Debug)]
enum Encoder {
    Format(DataFormat),
    Schema { id: i32, schema: registry::Encoder },
}

impl EncodingArgs {
    /// Fetches or registers the schemas. Without a schema, the registry is not contacted.
    pub(super) async fn load(&self, topic: &str, headers: Vec<Header>, cx: &Context) -> Result<Encoders> {
        let key = match &self.key_schema {
            Some(source) => Encoder::load(source, self.key_message.as_deref(), format!("{topic}-key"), cx).await?,
            None => Encoder::Format(self.key_format.clone()),
        };

        let value = match &self.schema {
            Some(source) => Encoder::load(source, self.message.as_deref(), format!("{topic}-value"), cx).await?,
            None => Encoder::Format(self.value_format.clone()),
        };
        Ok(Encoders { key, value, headers })
    }
}

impl Encoders {
    /// Encodes a record's key and value. A null key or value stays null.
    ///
    /// # Errors
    /// The key or the value does not match its format or schema. The error names the field.
    pub(super) fn encode<'a>(&self, key: Option<&'a [u8]>, value: Option<&'a [u8]>) -> Result<(Data<'a>, Data<'a>)> {
        let key = key.map(|text| self.key.encode("key", text)).transpose()?;
        Ok((key, value.map(|text| self.value.encode("value", text)).transpose()?))
    }
}

impl Encoder {
    /// `subject` is `TOPIC-key` or `TOPIC-value`. It is used if `source` is a file or `latest`.
    async fn load(source: &Source, message: Option<&str>, subject: String, cx: &Context) -> Result<Self> {
        let registry = &mut crate::registry::locate(cx.connection()?, cx.timeout())?;
        cx.begin_wait();

        let entry = match source {
            Source::File(path) if path.as_os_str() == "-" => {
                return Err(Error::usage("the schema cannot be read from standard input"));
            }
            Source::File(path) => {
                return Self::register(&read_schema_file(path, None)?, message, &subject, registry, cx).await;
            }
            Source::Id(id) => registry.schema(SchemaKey::Id(*id)).await?,
            Source::Subject(name) if name.subject == "latest" && name.version.is_none() => {
                registry.version(&SubjectVersion { subject, version: None }).await?
            }
            Source::Subject(name) => registry.version(name).await?,
        };

        let schema = registry.parse(&entry.definition, entry.subject.as_deref()).await?;
        let id = entry.id.ok_or_else(unexpected_response)?;
        Ok(Self::Schema { id, schema: registry::Encoder::new(schema, message)? })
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
        Ok(Self::Schema { id, schema })
    }

    fn encode<'a>(&self, part: &str, text: &'a [u8]) -> Result<Cow<'a, [u8]>> {
        match self {
            Self::Format(format) => {
                format.encode(text).map_err(|why| Error::usage(format!("its {part} cannot be encoded")).why(why))
            }
            Self::Schema { id, schema } => schema
                .encode(*id, text)
                .map(Cow::Owned)
                .map_err(|why| Error::usage(format!("its {part} does not match the schema with id {id}")).why(why)),
        }
    }
}
