//! The names of recently deleted topics, which are not created automatically (ADR 0052).

use alloc::borrow::Cow;
use alloc::string::ToString as _;
use alloc::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::tags::DELETED_NAME_TAG;
use ottla_protocol::ids::Timestamp;
use ottla_protocol::messages::NoOpRecord;
use ottla_protocol::wire::UnknownTags;

use super::topics::normalize;

/// How long a name is not created automatically.
const RESERVED_MS: u64 = 3_600_000;
/// Bounds the memory, which no budget covers. The oldest names are forgotten first.
const MAX_NAMES: usize = 10_000;

/// Each name with the time of its deletion. Only a later deletion removes an expired name, because the image has no
/// clock.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct DeletedNames(Arc<Names>);

#[derive(Debug, Clone, PartialEq, Eq, Default)]
struct Names {
    /// The entries of `by_time`, by the [key](key_of) of their names.
    by_name: OrdMap<Arc<str>, (Timestamp, Arc<str>)>,
    by_time: OrdSet<(Timestamp, Arc<str>)>,
}

/// A time in the future counts too, because the controller's clock may be a little ahead.
fn is_recent(deleted_at: Timestamp, now: Timestamp) -> bool {
    deleted_at.get().abs_diff(now.get()) < RESERVED_MS
}

/// Returns what the names that collide with each other have in common.
fn key_of(name: &str) -> Cow<'_, str> {
    normalize(name).map_or(Cow::Borrowed(name), Cow::Owned)
}

impl DeletedNames {
    /// Returns whether a topic with this name must not be created automatically. That includes a name which collides
    /// with a deleted one, because such a topic would prevent the restore.
    pub(crate) fn is_reserved(&self, name: &str, now: Timestamp) -> bool {
        self.0.by_name.get(&*key_of(name)).is_some_and(|(deleted_at, _)| is_recent(*deleted_at, now))
    }

    /// Returns whether the name is reserved, or has been until recently.
    pub(crate) fn contains(&self, name: &str) -> bool {
        self.0.by_name.contains_key(&*key_of(name))
    }

    /// Adds the name in the tagged fields of a record, if they have one.
    pub(super) fn replay(&mut self, fields: &UnknownTags) {
        let Some((deleted_at, name)) = DELETED_NAME_TAG.read(fields) else { return };
        self.remove(&name);

        let names = Arc::make_mut(&mut self.0);
        let name = Arc::<str>::from(name);
        names.by_name.insert(key_of(&name).into(), (deleted_at, Arc::clone(&name)));
        names.by_time.insert((deleted_at, name));

        // Comparing with the latest deletion gives the same names in whatever order they are replayed.
        while let Some(((oldest, name), (latest, _))) = self.0.by_time.first().zip(self.0.by_time.last())
            && (self.0.by_time.len() > MAX_NAMES || !is_recent(*oldest, *latest))
        {
            let name = Arc::clone(name);
            self.remove(&name);
        }
    }

    pub(super) fn remove(&mut self, name: &str) {
        let key = key_of(name);
        if let Some(entry) = self.0.by_name.get(&*key).cloned() {
            let names = Arc::make_mut(&mut self.0);
            names.by_name.remove(&*key);
            names.by_time.remove(&entry);
        }
    }

    /// Returns the records of a snapshot. Apache Kafka skips them.
    pub(super) fn to_records(&self) -> impl Iterator<Item = NoOpRecord> {
        self.0.by_time.iter().map(|(deleted_at, name)| {
            let mut record = NoOpRecord::default();
            DELETED_NAME_TAG.write(&(*deleted_at, name.to_string()), &mut record.unknown_tagged_fields);
            record
        })
    }
}
