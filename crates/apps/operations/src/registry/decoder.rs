//! Decodes keys and values to JSON if they carry a schema id.
//!
//! Any data that starts with a zero byte, such as a small big-endian integer, looks as if it had a schema id. So only a
//! few failed lookups are allowed per topic and interval, and lookups pause while the registry is down.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ottla_schema::wire::{Framed, KEY_HEADER, SchemaKey, VALUE_HEADER};
use ottla_schema::{Format, Schema};

use super::encoder::message_indexes;
use super::{Definition, Error, ErrorKind, Registry, Result, SubjectVersion};

/// The cache is emptied when it has this many schemas.
const CACHED_SCHEMAS_MAX: usize = 1_000;
/// The maximum number of failed lookups per topic and interval, counted separately for keys and values.
pub(super) const FAILED_LOOKUPS_MAX: usize = 16;
/// How long failed lookups are remembered.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// A part of a record that can have a schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Field {
    /// The record's key.
    Key,
    /// The record's value.
    Value,
}

impl Field {
    /// Both fields.
    pub const ALL: [Self; 2] = [Self::Key, Self::Value];

    /// Returns `key` or `value`, which is also the suffix of a topic's default subject.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Key => "key",
            Self::Value => "value",
        }
    }

    /// Returns the key of the header that may hold this field's schema id.
    #[must_use]
    pub const fn header_key(self) -> &'static [u8] {
        match self {
            Self::Key => KEY_HEADER,
            Self::Value => VALUE_HEADER,
        }
    }
}

/// Decodes data with schemas that it fetches from a registry and caches.
#[derive(Debug)]
pub struct Decoder {
    registry: Result<Registry>,
    schemas: HashMap<SchemaKey, Cached>,
    /// The outcomes of the lookups for [`Self::decode_as`].
    subjects: Vec<(SubjectVersion, Result<Schema>)>,
    failures: Option<Failures>,
}

#[derive(Debug)]
struct Cached {
    definition: Arc<Definition>,
    schema: Schema,
}

/// The lookups that have failed in the current interval.
#[derive(Debug)]
struct Failures {
    since: Instant,
    outage: Option<Error>,
    by_topic: HashMap<(String, Field), HashMap<SchemaKey, Error>>,
}

impl Decoder {
    /// Creates a decoder for a caller that needs only the bytes of records.
    pub(crate) fn without_registry() -> Self {
        Self::new(Err(Error { kind: ErrorKind::Other, message: "no schema registry is used".into(), why: None }))
    }

    /// Creates a decoder. If `registry` is an error, that error is deferred until a schema lookup, so that wrong
    /// registry settings do not affect a topic without schemas.
    #[must_use]
    pub fn new(registry: Result<Registry>) -> Self {
        Self { registry, schemas: HashMap::new(), subjects: Vec::new(), failures: None }
    }

    /// Returns the schema and the data as JSON, in the forms of [`Schema::decode_for_search`]. `topic` and
    /// `field` say where the data comes from.
    ///
    /// # Errors
    /// Fails if the schema cannot be fetched, or if the data does not match it.
    pub async fn decode(
        &mut self,
        topic: &str,
        field: Field,
        framed: &Framed<'_>,
    ) -> Result<(Arc<Definition>, (String, Option<String>))> {
        let Cached { definition, schema } = match self.schemas.get(&framed.key) {
            Some(cached) => cached,
            None => Box::pin(self.look_up(framed.key, (topic.to_owned(), field))).await?,
        };

        let json = schema.split(framed).and_then(|(indexes, payload)| schema.decode_for_search(&indexes, payload));
        json.map(|json| (Arc::clone(definition), json)).map_err(|error| {
            Error::new(ErrorKind::Mismatch, format!("it does not match the schema with {}", framed.key)).why(error)
        })
    }

    /// Returns data that has no schema id as JSON. `message` names a Protobuf message; the default is the first. Each
    /// subject is looked up only once, even if that fails.
    ///
    /// # Errors
    /// Fails if the schema cannot be fetched, or if the data does not match it.
    pub async fn decode_as(
        &mut self,
        name: &SubjectVersion,
        message: Option<&str>,
        data: &[u8],
    ) -> Result<(String, Option<String>)> {
        let position = self.subjects.iter().position(|(known, _)| known == name).unwrap_or(self.subjects.len());
        if position == self.subjects.len() {
            let registry = self.registry.as_mut().map_err(|error| error.clone())?;
            self.subjects.push((name.clone(), registry.parse_version(name).await.map(|(_, schema)| schema)));
        }

        let schema = self.subjects[position].1.as_ref().map_err(Error::clone)?;

        // A named message also overrides the indexes of data that has a schema id. No Protobuf message starts like such
        // an id, because there is no field 0.
        let names_message = schema.format() == Format::Protobuf && message.is_some();
        let framed = if names_message { Framed::parse(None, data) } else { None };
        let data = framed.and_then(|framed| framed.split(Format::Protobuf).ok()).map_or(data, |(_, payload)| payload);

        schema.decode_for_search(&message_indexes(schema, message)?, data).map_err(|error| {
            Error::new(ErrorKind::Mismatch, format!("it does not match the schema of \"{}\"", name.subject)).why(error)
        })
    }

    /// Adds a schema to the cache, unless recent failures rule out the lookup.
    async fn look_up(&mut self, key: SchemaKey, origin: (String, Field)) -> Result<&Cached> {
        self.failures.take_if(|failures| failures.since.elapsed() >= RETRY_INTERVAL);
        if let Some(error) = self.failures.as_ref().and_then(|failures| failures.rule_out(&origin, key)) {
            return Err(error);
        }

        let schema = self.fetch(key).await;
        let schema = schema.inspect_err(|it| self.failures.get_or_insert_with(Failures::new).add(origin, key, it))?;
        if self.schemas.len() >= CACHED_SCHEMAS_MAX {
            self.schemas.clear();
        }

        Ok(self.schemas.entry(key).or_insert(schema))
    }

    async fn fetch(&mut self, key: SchemaKey) -> Result<Cached> {
        let registry = self.registry.as_mut().map_err(|error| error.clone())?;
        let entry = registry.schema(key).await?;
        let schema = registry.parse(&entry.definition, entry.subject.as_deref()).await?;
        Ok(Cached { definition: Arc::new(entry.definition), schema })
    }
}

impl Failures {
    fn new() -> Self {
        Self { since: Instant::now(), outage: None, by_topic: HashMap::new() }
    }

    fn add(&mut self, origin: (String, Field), key: SchemaKey, error: &Error) {
        self.outage = matches!(error.kind, ErrorKind::Unreachable | ErrorKind::TimedOut).then(|| error.clone());
        self.by_topic.entry(origin).or_default().insert(key, error.clone());
    }

    /// Returns the reason for not looking up `key`, if there is one.
    fn rule_out(&self, origin: &(String, Field), key: SchemaKey) -> Option<Error> {
        self.outage.clone().or_else(|| {
            let failed = self.by_topic.get(origin)?;
            let skipped = || Error::new(ErrorKind::NotFound, "too many schema ids in this topic are unknown");
            failed.get(&key).cloned().or_else(|| (failed.len() >= FAILED_LOOKUPS_MAX).then(skipped))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_lookups_are_limited_per_topic_and_field() {
        let mut failures = Failures::new();
        let keys = ("a".to_owned(), Field::Key);
        let error = Error::new(ErrorKind::NotFound, "unknown");
        for id in (0..).map(SchemaKey::Id).take(FAILED_LOOKUPS_MAX) {
            assert_eq!(failures.rule_out(&keys, id), None);
            failures.add(keys.clone(), id, &error);
            assert_eq!(failures.rule_out(&keys, id).as_ref(), Some(&error));
        }
        let origins = [keys, ("a".to_owned(), Field::Value), ("b".to_owned(), Field::Key)];
        assert_eq!(origins.map(|it| failures.rule_out(&it, SchemaKey::Id(99)).is_some()), [true, false, false]);
    }
}
