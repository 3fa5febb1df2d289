//! Contexts, their subjects and versions, and the indexes on them.

use std::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_schema::wire::{Guid, SchemaKey};

use crate::stored_schema::StoredSchema;
use crate::subject::SubjectName;

/// Which versions a request sees.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Visibility {
    Live,
    /// Live and soft-deleted versions.
    All,
}

/// A version of a subject.
#[derive(Debug, Clone)]
pub(crate) struct Version {
    pub(crate) subject: SubjectName,
    pub(crate) number: i32,
    pub(crate) id: i32,
    pub(crate) schema: Arc<StoredSchema>,
    pub(crate) is_deleted: bool,
    pub(crate) timestamp_ms: i64,
    /// The position of its record among the applied records.
    pub(super) sequence: u64,
}

impl Version {
    pub(crate) fn is_visible(&self, visibility: Visibility) -> bool {
        !self.is_deleted || visibility == Visibility::All
    }
}

/// A namespace of subjects and ids. Its indexes hold the live and soft-deleted versions.
#[derive(Debug, Default)]
pub(crate) struct Context {
    pub(crate) subjects: OrdMap<String, Subject>,
    /// Keyed by id and sequence number.
    by_id: OrdMap<(i32, u64), Arc<Version>>,
    /// Keyed by GUID, id and sequence number.
    by_guid: OrdMap<(Guid, i32, u64), Arc<Version>>,
    /// The highest id in any applied record.
    pub(super) max_id: i32,
    /// The id in the context's marker record, or 0 if there is none. The marker preserves `max_id` across compaction.
    pub(crate) marked_max_id: i32,
}

impl Context {
    /// Returns whether the context has neither live nor soft-deleted versions.
    pub(crate) fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Returns one of the versions that have this schema.
    pub(crate) fn find(&self, key: SchemaKey) -> Option<&Version> {
        match key {
            SchemaKey::Id(id) => self.versions_with_id(id).next_back(),
            SchemaKey::Guid(guid) => self.versions_with_guid(guid).next(),
        }
    }

    /// Returns the versions with this id, in the order of their records.
    pub(crate) fn versions_with_id(&self, id: i32) -> impl DoubleEndedIterator<Item = &Version> {
        self.by_id.range((id, 0)..=(id, u64::MAX)).map(|(_, version)| &**version)
    }

    /// Returns the versions with this GUID, ordered by id.
    pub(crate) fn versions_with_guid(&self, guid: Guid) -> impl Iterator<Item = &Version> {
        self.by_guid.range((guid, i32::MIN, 0)..=(guid, i32::MAX, u64::MAX)).map(|(_, version)| &**version)
    }

    /// Returns whether the highest id can be recovered from the compacted log.
    pub(super) fn is_max_id_recorded(&self) -> bool {
        self.marked_max_id >= self.max_id || self.find(SchemaKey::Id(self.max_id)).is_some()
    }

    /// Adds a version to the indexes. Its subject must not already have a version with the same number.
    pub(super) fn show(&mut self, version: &Arc<Version>) {
        self.by_id.insert((version.id, version.sequence), Arc::clone(version));
        self.by_guid.insert((version.schema.guid, version.id, version.sequence), Arc::clone(version));

        let subject = self.subjects.entry(version.subject.name.clone()).or_default();
        subject.versions.insert(version.number, Arc::clone(version));
        subject.by_key.extend(index_entries(version));

        if !version.is_deleted {
            subject.live.insert(version.number);
        }
    }

    /// Removes a version from the indexes, and returns it.
    pub(super) fn hide(&mut self, subject: &str, number: i32) -> Option<Arc<Version>> {
        let subject = self.subjects.get_mut(subject)?;
        let version = subject.versions.remove(&number)?;
        subject.live.remove(&number);

        for entry in index_entries(&version) {
            subject.by_key.remove(&entry);
        }

        self.by_id.remove(&(version.id, version.sequence));
        self.by_guid.remove(&(version.schema.guid, version.id, version.sequence));
        Some(version)
    }
}

fn index_entries(version: &Version) -> [(SchemaKey, i32); 2] {
    [(SchemaKey::Id(version.id), version.number), (SchemaKey::Guid(version.schema.guid), version.number)]
}

/// The history of one subject.
#[derive(Debug, Default)]
pub(crate) struct Subject {
    /// The `SCHEMA` records as they were written, including those that `CLEAR_SUBJECT` has purged.
    pub(crate) records: OrdMap<i32, Arc<Version>>,
    /// The version numbers of the `SCHEMA` records that cannot be decoded. They must not be overwritten.
    pub(crate) unreadable: OrdSet<i32>,
    /// The sequence number and the version of the `DELETE_SUBJECT` record.
    pub(super) deletion: Option<(u64, i32)>,
    /// The live and soft-deleted versions, derived from the fields above.
    versions: OrdMap<i32, Arc<Version>>,
    live: OrdSet<i32>,
    /// The version numbers of each id and GUID.
    by_key: OrdSet<(SchemaKey, i32)>,
}

impl Subject {
    /// Returns whether the log still has a record for this subject's versions.
    pub(super) fn has_records(&self) -> bool {
        !self.records.is_empty() || !self.unreadable.is_empty() || self.deletion.is_some()
    }

    pub(crate) fn version(&self, number: i32) -> Option<&Version> {
        self.versions.get(&number).map(|version| &**version)
    }

    /// Returns the versions in ascending order.
    pub(crate) fn versions(&self, visibility: Visibility) -> impl DoubleEndedIterator<Item = &Version> {
        self.versions.values().map(|version| &**version).filter(move |version| version.is_visible(visibility))
    }

    pub(crate) fn latest(&self, visibility: Visibility) -> Option<&Version> {
        match visibility {
            Visibility::Live => self.version(*self.live.last()?),
            Visibility::All => self.versions(visibility).next_back(),
        }
    }

    /// Returns the live and soft-deleted versions that have this schema, latest first.
    pub(crate) fn versions_with(&self, key: SchemaKey) -> impl Iterator<Item = &Version> {
        self.by_key.range((key, i32::MIN)..=(key, i32::MAX)).rev().filter_map(|&(_, number)| self.version(number))
    }
}
