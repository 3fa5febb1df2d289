//! `--decode`: which keys and values are decoded to JSON, and what happens if that fails.

use std::time::Duration;

use clap::ValueEnum;
use ottla_client::ConsumerRecord;
use ottla_operations::records::json::Decoded;
use ottla_operations::registry;
pub(super) use ottla_operations::registry::Field;

use crate::context::Context;
use crate::error::{Error, Exit, Result};

/// Maximum time for which `--decode auto` delays the output to wait for one schema registry request.
const AUTO_TIMEOUT_MAX: Duration = Duration::from_secs(5);

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum DecodeMode {
    Auto,
    Always,
    Never,
}

pub(super) struct Decoder<'a> {
    cx: &'a Context,
    mode: DecodeMode,
    /// The fields to decode.
    fields: Vec<Field>,
    /// Created on first use, so that invalid registry settings do not affect reading a topic without schemas.
    schemas: Option<registry::Decoder>,
    has_warned: bool,
}

impl<'a> Decoder<'a> {
    /// `printed` are the fields that the output shows as text.
    pub(super) fn new(cx: &'a Context, mode: DecodeMode, printed: Vec<Field>) -> Self {
        let fields = if mode == DecodeMode::Never { Vec::new() } else { printed };
        Self { cx, mode, fields, schemas: None, has_warned: false }
    }

    /// # Errors
    /// Fails only with `--decode always`, if a value has no schema id or a field with a schema id cannot be decoded.
    pub(super) async fn decode(&mut self, record: &ConsumerRecord) -> Result<Decoded> {
        let key = self.decode_or_report(record, Field::Key).await?;
        Ok(Decoded { key, value: self.decode_or_report(record, Field::Value).await? })
    }

    async fn decode_or_report(&mut self, record: &ConsumerRecord, field: Field) -> Result<Option<String>> {
        let error = match self.decode_field(record, field).await {
            Ok(json) => return Ok(json),
            Err(_) if self.has_warned => return Ok(None),
            Err(error) => error,
        };
        let name = field.name();
        let place = format!("offset {} of partition {}", record.offset, record.partition);
        let error = error.context(format!("cannot decode the {name} at {place}"));
        if self.mode == DecodeMode::Always {
            return Err(error);
        }
        self.has_warned = true;
        self.cx.warn(format!("{error}\nSuch data is printed as it is. `--decode never` turns decoding off."));
        Ok(None)
    }

    async fn decode_field(&mut self, record: &ConsumerRecord, field: Field) -> Result<Option<String>> {
        if !self.fields.contains(&field) {
            return Ok(None);
        }
        let Some(framed) = field.framed(record) else {
            // Require a schema id only for values, because topics often combine plain keys with schema-encoded values.
            let is_required = self.mode == DecodeMode::Always && field == Field::Value && record.value.is_some();
            return if is_required { Err(Error::new(Exit::Failure, "it has no schema id")) } else { Ok(None) };
        };
        let connection = self.cx.connection()?;
        let schemas = self.schemas.get_or_insert_with(|| {
            let limit = if self.mode == DecodeMode::Auto { AUTO_TIMEOUT_MAX } else { Duration::MAX };
            registry::Decoder::new(crate::registry::locate(connection, self.cx.timeout().min(limit)))
        });
        let (_, json) = schemas.decode(&record.partition.topic, field, &framed).await?;
        Ok(Some(json))
    }
}
