//! Decodes the keys and values that carry a schema id to JSON.
//!
//! Any data that starts with a zero byte looks as if it had a schema id, a big-endian integer for example. So
//! `--decode auto` bounds the lookups that fail: a few per topic and interval, and none while the registry is down.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use clap::ValueEnum;
use ottla_client::ConsumerRecord;
use ottla_schema::Schema;
use ottla_schema::wire::{Framed, KEY_HEADER, SchemaKey, VALUE_HEADER};

use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::record_json::Decoded;
use crate::registry::Registry;

/// The cache is emptied when it has this many schemas.
const CACHED_SCHEMAS_MAX: usize = 1_000;
/// How many lookups may fail per interval for the keys of a topic, and how many for its values.
const FAILED_LOOKUPS_MAX: usize = 16;
/// How long failed lookups are remembered.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);
/// The longest that `--decode auto` holds up the output for one request.
const AUTO_TIMEOUT_MAX: Duration = Duration::from_secs(5);

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum DecodeMode {
    Auto,
    Always,
    Never,
}

/// A part of a record that can have a schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Field {
    Key,
    Value,
}

pub(super) struct Decoder<'a> {
    cx: &'a Context,
    mode: DecodeMode,
    /// The fields to decode.
    fields: Vec<Field>,
    /// Created on first use, so that its settings do not affect a topic without schemas.
    registry: Option<Registry>,
    schemas: HashMap<SchemaKey, Schema>,
    failures: Option<Failures>,
    has_warned: bool,
}

/// The lookups that have failed in the current interval.
struct Failures {
    since: Instant,
    is_registry_down: bool,
    by_topic: HashMap<(String, Field), Vec<SchemaKey>>,
}

impl<'a> Decoder<'a> {
    /// `printed` are the fields that the output shows as text.
    pub(super) fn new(cx: &'a Context, mode: DecodeMode, printed: Vec<Field>) -> Self {
        let fields = if mode == DecodeMode::Never { Vec::new() } else { printed };
        Self { cx, mode, fields, registry: None, schemas: HashMap::new(), failures: None, has_warned: false }
    }

    /// # Errors
    /// Only with `--decode always`: a value has no schema id, or a field that has one cannot be decoded.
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
        let name = if field == Field::Key { "key" } else { "value" };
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
        let (data, header_key) = match field {
            Field::Key => (&record.key, KEY_HEADER),
            Field::Value => (&record.value, VALUE_HEADER),
        };
        let Some(data) = data.as_deref().filter(|_| self.fields.contains(&field)) else { return Ok(None) };
        let header = record.headers.iter().rfind(|it| it.key[..] == *header_key).and_then(|it| it.value.as_deref());
        let Some(framed) = Framed::parse(header, data) else {
            // Plain keys are common beside values that have a schema.
            let is_required = self.mode == DecodeMode::Always && field == Field::Value;
            return if is_required { Err(Error::new(Exit::Failure, "it has no schema id")) } else { Ok(None) };
        };
        if !self.schemas.contains_key(&framed.key) {
            Box::pin(self.look_up(framed.key, &record.partition.topic, field)).await?;
        }
        let Some(schema) = self.schemas.get(&framed.key) else { return Ok(None) };
        let json = framed.split(schema.format()).and_then(|(indexes, payload)| schema.decode(&indexes, payload));
        json.map(Some).map_err(|error| {
            Error::new(Exit::Failure, format!("it does not match the schema with {}", framed.key)).why(error)
        })
    }

    /// Adds a schema to the cache. Does nothing if recent failures, which have been reported, rule out the lookup.
    async fn look_up(&mut self, key: SchemaKey, topic: &str, field: Field) -> Result<()> {
        self.failures.take_if(|failures| failures.since.elapsed() >= RETRY_INTERVAL);
        let origin = (topic.to_owned(), field);
        if self.failures.as_ref().is_some_and(|failures| failures.rule_out(&origin, key)) {
            return Ok(());
        }
        match self.fetch(key).await {
            Ok(schema) => {
                if self.schemas.len() >= CACHED_SCHEMAS_MAX {
                    self.schemas.clear();
                }
                self.schemas.insert(key, schema);
                Ok(())
            }
            Err(error) => {
                let failures = self.failures.get_or_insert_with(Failures::new);
                failures.is_registry_down = matches!(error.exit(), Exit::CannotConnect | Exit::TimedOut);
                failures.by_topic.entry(origin).or_default().push(key);
                Err(error)
            }
        }
    }

    async fn fetch(&mut self, key: SchemaKey) -> Result<Schema> {
        if self.registry.is_none() {
            let limit = if self.mode == DecodeMode::Auto { AUTO_TIMEOUT_MAX } else { Duration::MAX };
            self.registry = Some(Registry::locate(self.cx, self.cx.timeout().min(limit))?);
        }
        let registry = self.registry.as_mut().expect("the registry was set above");
        let entry = registry.schema(key).await?;
        registry.parse(&entry.definition, entry.subject.as_deref()).await
    }
}

impl Failures {
    fn new() -> Self {
        Self { since: Instant::now(), is_registry_down: false, by_topic: HashMap::new() }
    }

    fn rule_out(&self, origin: &(String, Field), key: SchemaKey) -> bool {
        self.is_registry_down
            || self.by_topic.get(origin).is_some_and(|keys| keys.len() >= FAILED_LOOKUPS_MAX || keys.contains(&key))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_ids_in_keys_stop_only_the_lookups_for_that_topics_keys() {
        let (mut failures, keys) = (Failures::new(), ("a".to_owned(), Field::Key));
        for id in (0..).map(SchemaKey::Id).take(FAILED_LOOKUPS_MAX) {
            assert!(!failures.rule_out(&keys, id));
            failures.by_topic.entry(keys.clone()).or_default().push(id);
            assert!(failures.rule_out(&keys, id));
        }
        let origins = [keys, ("a".to_owned(), Field::Value), ("b".to_owned(), Field::Key)];
        assert_eq!(origins.map(|origin| failures.rule_out(&origin, SchemaKey::Id(99))), [true, false, false]);
    }
}
