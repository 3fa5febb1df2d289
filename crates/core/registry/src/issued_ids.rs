//! Keeps a restored or mirrored registry from issuing the schema ids of its source again (ADR 0026 and 0042).
//!
//! Records may have ids that the backup or the copy lacks. They must fail to decode, rather than get another schema.

use ottla_collections::OrdMap;

use crate::record::{Change, Key, LogRecord, Update, Value};
use crate::subject::GLOBAL_CONTEXT;

/// A context may have issued this many more ids than the backup shows.
const SKIPPED_IDS: i32 = 100_000;

/// The highest id of each context in the topics of one or more registries.
#[derive(Debug, Default)]
pub struct IssuedSchemaIds(OrdMap<String, i32>);

impl IssuedSchemaIds {
    /// Adds a record of a registry's topic. The order does not matter.
    pub fn add(&mut self, key: &[u8], value: Option<&[u8]>) {
        let Ok(Change(Some(Update { key, value: Some(value), .. }))) = Change::decode(key, value, 0) else { return };
        let (context, id) = match (key, value) {
            (Key::Schema(subject, _), Value::Schema { id, .. } | Value::Unreadable { id: Some(id), .. }) => {
                (subject.context, id)
            }
            (Key::MaxId(context), Value::Number(id)) => (context, id),
            _ => return,
        };
        self.add_id(context, id);
    }

    /// Adds an id that a context has issued or skipped.
    pub fn add_id(&mut self, context: String, id: i32) {
        let highest = self.0.entry(context).or_default();
        *highest = id.max(*highest);
    }

    /// Returns the last id that a restored registry skips in each context.
    #[must_use]
    pub fn skipped(&self) -> OrdMap<String, i32> {
        let mut ids = self.0.clone();
        ids.entry(GLOBAL_CONTEXT.to_owned()).or_default();

        for id in ids.values_mut() {
            // A client can import any id, which must not leave its context without new ones.
            *id += SKIPPED_IDS.min((i32::MAX - *id) / 2);
        }
        ids
    }

    /// Returns the records after which a registry issues only much higher ids, also in contexts that it does not know.
    #[must_use]
    pub fn into_records(self) -> Vec<LogRecord> {
        self.skipped().iter().map(|(context, id)| LogRecord::max_id(context, *id)).collect()
    }
}
