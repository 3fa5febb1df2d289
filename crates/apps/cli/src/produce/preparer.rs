//! Takes an entry of the input through all the steps that can reject it.

use ottla_client::{Record, RecordHeader};

use super::destination::Destination;
use super::encoding::Encoders;
use super::input::Location;
use super::layout::{Layout, Parsed};
use super::schema_ids::Pass;
use crate::context::Context;
use crate::error::{Error, Result};

pub(super) struct Preparer<'a> {
    topic: &'a str,
    destination: Destination,
    layout: &'a Layout,
    encoders: Encoders<'a>,
    /// Whether a line has come from `ottla consume`.
    pub(super) has_consumed_input: bool,
}

impl<'a> Preparer<'a> {
    pub(super) fn new(topic: &'a str, destination: Destination, layout: &'a Layout, encoders: Encoders<'a>) -> Self {
        Self { topic, destination, layout, encoders, has_consumed_input: false }
    }

    /// Registers the schema files and creates a missing topic, which [`Pass::Send`] needs. The schemas come first,
    /// because the topic's creation has been validated, and their registration has not.
    pub(super) async fn set_up(&mut self, cx: &Context) -> Result<()> {
        if let Some(partition) = self.layout.partition {
            self.require_partition(partition)?;
        }

        self.encoders.register(cx).await?;
        self.destination.create(self.topic, cx).await
    }

    fn require_partition(&mut self, partition: i32) -> Result<()> {
        match &mut self.destination {
            Destination::Existing { partition_count } => {
                self.layout.check_partition(self.topic, *partition_count, partition)
            }
            Destination::Missing { .. } if partition < 0 => {
                Err(Error::usage(format!("no topic has a partition {partition}")))
            }
            Destination::Missing { last_partition, .. } => {
                *last_partition = partition.max(*last_partition);
                Ok(())
            }
        }
    }

    /// Parses, checks and encodes an entry. Returns `None` if it holds no record.
    pub(super) async fn prepare<'e>(
        &mut self,
        entry: &'e [u8],
        location: &Location,
        pass: Pass,
    ) -> Result<Option<Parsed<'e>>>
    where
        'a: 'e,
    {
        let invalid = |error: Error| error.context(format!("{location} is invalid"));
        let refused = |error: Error| error.context(format!("cannot produce {location}"));

        let Some(mut parsed) = self.layout.parse(entry).map_err(invalid)? else { return Ok(None) };
        self.has_consumed_input |= matches!(&parsed, Parsed::Json(line) if line.is_consumed);

        if let Some(partition) = self.layout.partition(&parsed) {
            self.require_partition(partition)?;
        }

        match &mut parsed {
            Parsed::Text { key, value } => self.encoders.encode_text(key, value).map_err(invalid)?,
            Parsed::Json(line) => self.encoders.encode_line(line, pass).await.map_err(refused)?,
        }
        Ok(Some(parsed))
    }

    /// Returns the record for a result of [`Self::prepare`].
    pub(super) fn record<'r>(&'r self, parsed: &'r Parsed<'_>) -> Record<'r> {
        let mut record = Record::new(self.topic);
        let own_headers = match parsed {
            Parsed::Text { key, value } => {
                record.key = key.as_deref();
                record.value = value.as_deref();
                &[][..]
            }
            Parsed::Json(line) => {
                record.key = line.record.key.as_deref();
                record.value = line.record.value.as_deref();
                &line.record.headers[..]
            }
        };

        let headers = own_headers.iter().chain(&self.encoders.headers);
        record.headers.extend(headers.map(|it| RecordHeader { key: &it.key, value: it.value.as_deref() }));

        if let Some(partition) = self.layout.partition(parsed) {
            record = record.partition(partition);
        }
        if let Some(timestamp_ms) = self.layout.timestamp(parsed) {
            record = record.timestamp(timestamp_ms);
        }
        record
    }
}
