//! Converts the keys and values of records to text, in the formats that the user chose or that the data suggests.

use ottla_schema::wire::{Framed, SchemaKey};

use super::format::{DataFormat, Decoding, Formats, Syntax};
use super::internal::InternalTopic;
use super::parts::Parts;
use crate::registry::{self, Error, ErrorKind, Field};

/// The outcome of decoding a key or a value. `None` stands for data that is null, or is shown as it is stored.
pub type Outcome = registry::Result<Option<Decoding>>;

/// The outcomes for a record's key and value.
#[derive(Debug)]
pub struct Decoded {
    /// The key's outcome.
    pub key: Outcome,
    /// The value's outcome.
    pub value: Outcome,
}

/// Decodes records, and caches the schemas that it needs.
#[derive(Debug)]
pub struct RecordDecoder {
    formats: Formats,
    schemas: registry::Decoder,
}

impl Default for Decoded {
    fn default() -> Self {
        Self { key: Ok(None), value: Ok(None) }
    }
}

impl Decoded {
    /// Returns the outcome for the key or the value.
    pub const fn of(&self, field: Field) -> &Outcome {
        match field {
            Field::Key => &self.key,
            Field::Value => &self.value,
        }
    }

    /// Returns the text of the key or the value, unless decoding failed or the format is only a guess.
    #[must_use]
    pub fn certain(&self, field: Field) -> Option<&Decoding> {
        self.of(field).as_ref().ok()?.as_ref().filter(|it| !it.is_guess)
    }

    /// Returns whether a field of `record` seems to have a schema id, whose schema could not be fetched. A GUID does
    /// not count, because it has the same meaning in every registry.
    pub(super) fn has_unknown_id(&self, record: &impl Parts, field: Field) -> bool {
        let framed = || Framed::parse(id_header(record, field), record.field(field)?);
        self.of(field).as_ref().is_err_and(|error| error.kind != ErrorKind::Mismatch)
            && framed().is_some_and(|framed| matches!(framed.key, SchemaKey::Id(1..)))
    }
}

impl RecordDecoder {
    /// Creates a decoder, which contacts the registry only for data that needs a schema.
    #[must_use]
    pub const fn new(formats: Formats, schemas: registry::Decoder) -> Self {
        Self { formats, schemas }
    }

    /// Returns the formats that it applies.
    #[must_use]
    pub const fn formats(&self) -> &Formats {
        &self.formats
    }

    /// Decodes the `fields` of a record of `topic`. Any other field has the outcome `None`.
    pub async fn decode(&mut self, topic: &str, record: &impl Parts, fields: &[Field]) -> Decoded {
        let mut decoded = Decoded::default();
        if fields.contains(&Field::Key) && !self.is_shown_as_stored(topic, record, Field::Key) {
            decoded.key = self.decode_field(topic, record, Field::Key).await;
        }

        if fields.contains(&Field::Value) && !self.is_shown_as_stored(topic, record, Field::Value) {
            decoded.value = self.decode_field(topic, record, Field::Value).await;
        }
        decoded
    }

    /// Recognizes the common case, text without a format, which then needs no future.
    fn is_shown_as_stored(&self, topic: &str, record: &impl Parts, field: Field) -> bool {
        let is_text = matches!(record.field(field), Some([b' '..=b'~', ..]));
        let is_auto = matches!(self.formats.of(field), DataFormat::Auto);
        is_text && is_auto && InternalTopic::named(topic).is_none() && id_header(record, field).is_none()
    }

    async fn decode_field(&mut self, topic: &str, record: &impl Parts, field: Field) -> Outcome {
        let (Some(data), format) = (record.field(field), self.formats.of(field)) else { return Ok(None) };
        let failure = |why| Error::new(ErrorKind::Mismatch, why);
        if let DataFormat::Subject { name, message } = format {
            let (json, unwrapped) = Box::pin(self.schemas.decode_as(name, message.as_deref(), data)).await?;
            return Ok(Some(Decoding { unwrapped, ..Decoding::new(name.subject.clone(), Syntax::Json, json) }));
        }

        if let (DataFormat::Auto, Some(internal)) = (format, InternalTopic::named(topic)) {
            let json = internal.decode(record, field).map_err(failure)?;
            return Ok(Some(Decoding::new("internal", Syntax::Json, json.to_string())));
        }

        let header = id_header(record, field);
        let framed =
            if matches!(format, DataFormat::Auto | DataFormat::Schema) { Framed::parse(header, data) } else { None };
        let Some(framed) = framed else { return format.decode(data).map_err(failure) };

        // A small 64-bit integer starts like a schema id. Registries count their ids from 1.
        let integer = if header.is_none() { format.decode(data).ok().flatten() } else { None };
        if integer.is_some() && framed.key == SchemaKey::Id(0) {
            return Ok(integer);
        }

        match self.schemas.decode(topic, field, &framed).await {
            Ok((definition, (json, unwrapped))) => {
                let label = format!("{}, {}", definition.format.name(), framed.key);
                let schema = Some((framed.key, definition));
                Ok(Some(Decoding { unwrapped, schema, ..Decoding::new(label, Syntax::Json, json) }))
            }
            Err(error) if error.kind == ErrorKind::NotFound && integer.is_some() => Ok(integer),
            Err(error) => Err(error),
        }
    }
}

fn id_header(record: &impl Parts, field: Field) -> Option<&[u8]> {
    record.headers().filter(|it| it.key == field.header_key()).last().and_then(|it| it.value)
}
