//! The registry's state, and the queries on it.
//!
//! The state depends only on the last record of each key and on the order of those records, so compaction cannot change
//! it. There are two exceptions: the highest schema id, and keys that were serialized in several ways ("spellings").
//! [`crate::batch`] writes extra records to make both safe to compact.

mod allowance;
mod apply;
mod cache;
mod context;
mod references;
mod stored;

use std::sync::{Arc, LazyLock, Mutex};

use ottla_collections::{OrdMap, OrdSet};
use ottla_schema::Schema;
use ottla_schema::wire::SchemaKey;

pub(crate) use self::allowance::Allowance;
pub(crate) use self::context::{Context, Subject, Version, Visibility};
use crate::config::{Config, Mode};
use crate::record::{Key, Spelling};
use crate::subject::{DEFAULT_CONTEXT, GLOBAL_CONTEXT, SubjectName};

/// Everything that the registry knows: the result of applying the records of its topic in order.
#[derive(Debug, Default)]
pub struct State {
    contexts: OrdMap<String, Context>,
    configs: OrdMap<SubjectName, Config>,
    modes: OrdMap<SubjectName, Mode>,
    /// The sequence number of each scope's `CLEAR_SUBJECT` record.
    clears: OrdMap<SubjectName, u64>,
    /// For each subject and version, the versions that reference it, by sequence number. The target need not exist.
    referrers: OrdMap<(SubjectName, i32), OrdMap<u64, Arc<Version>>>,
    /// For each key, the serializations ("spellings") that still have a value in the compacted log.
    spellings: OrdMap<Key, Vec<Spelling>>,
    /// The keys that a tombstone removed, but which still have a value under another spelling.
    orphans: OrdSet<Key>,
    /// The contexts whose highest id would be lost by compaction.
    unrecorded_max_ids: OrdSet<String>,
    /// No context issues an id up to this one. A restore writes it as the marker of the global context.
    reserved_id: i32,
    /// The number of records applied. It orders records, but differs between nodes and must not be exposed.
    sequence: u64,
    counts: Counts,
    cache: Mutex<cache::Cache>,
}

/// The size of the registry, over all contexts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    /// The number of subjects with a live version.
    pub subjects: usize,
    /// The number of ids that resolve to a schema.
    pub schemas: usize,
    /// The approximate memory of the state in bytes, without the cache of parsed schemas.
    pub held_bytes: usize,
}

impl State {
    /// Returns whether a live or soft-deleted version of `subject`, in the default context, has this schema.
    ///
    /// Follows the subject's alias. Returns false if the alias points to another context, because ids are per context.
    #[must_use]
    pub fn is_registered(&self, key: SchemaKey, subject: &str) -> bool {
        let named = SubjectName { context: DEFAULT_CONTEXT.to_owned(), name: subject.to_owned() };
        let target = self.alias(&named).map_or(named, |alias| SubjectName::parse(alias, DEFAULT_CONTEXT));
        target.context == DEFAULT_CONTEXT
            && self.subject(&target).is_some_and(|subject| subject.versions_with(key).next().is_some())
    }

    /// Returns a schema of the default context, or `None` if there is none. The schema is parsed on first use, and
    /// cached. Returns `Some(Err(reason))` if its text or one of its references is unusable.
    #[must_use]
    pub fn schema(&self, key: SchemaKey) -> Option<Result<Arc<Schema>, String>> {
        self.context(DEFAULT_CONTEXT)?.find(key).map(|version| version.parse_and_cache(self))
    }

    /// Returns the size of the registry, in constant time.
    #[must_use]
    pub const fn counts(&self) -> Counts {
        self.counts
    }

    pub(crate) fn context(&self, name: &str) -> Option<&Context> {
        self.contexts.get(name)
    }

    /// Returns all contexts in order, including empty contexts that retain only their highest id.
    pub(crate) fn contexts(&self) -> impl Iterator<Item = (&str, &Context)> {
        self.contexts.iter().map(|(name, context)| (name.as_str(), context))
    }

    /// Returns whether a context has a `CONTEXT` record.
    pub(crate) fn is_declared(&self, context: &str) -> bool {
        let key = Key::Context(context.to_owned());
        self.spellings.contains_key(&key) && !self.orphans.contains(&key)
    }

    /// Returns a subject, which may have no versions.
    pub(crate) fn subject(&self, name: &SubjectName) -> Option<&Subject> {
        self.context(&name.context)?.subjects.get(&name.name)
    }

    /// Returns a live or soft-deleted version.
    pub(crate) fn version(&self, subject: &SubjectName, number: i32) -> Option<&Version> {
        self.subject(subject)?.version(number)
    }

    /// Returns the versions of a subject in ascending order.
    pub(crate) fn versions(&self, subject: &SubjectName, visibility: Visibility) -> Vec<&Version> {
        self.subject(subject).map(|subject| subject.versions(visibility).collect()).unwrap_or_default()
    }

    pub(crate) fn latest(&self, subject: &SubjectName, visibility: Visibility) -> Option<&Version> {
        self.subject(subject)?.latest(visibility)
    }

    /// Returns the live and soft-deleted versions that reference `target` directly.
    pub(crate) fn referrers<'a>(&'a self, target: &Version) -> impl Iterator<Item = &'a Version> + use<'a> {
        let referrers = self.referrers.get(&(target.subject.clone(), target.number));
        referrers.into_iter().flat_map(OrdMap::values).map(|version| &**version)
    }

    /// Returns whether a `CLEAR_SUBJECT` record follows the version's record and covers its subject.
    pub(crate) fn precedes_clear(&self, version: &Version) -> bool {
        let follows = |scope: &SubjectName| self.clears.get(scope).is_some_and(|&clear| clear > version.sequence);
        !self.clears.is_empty()
            && (follows(&version.subject) || follows(&SubjectName::of_context(&version.subject.context)))
    }

    pub(crate) fn own_config(&self, scope: &SubjectName) -> Option<&Config> {
        self.configs.get(scope)
    }

    /// Returns the name to which a subject is redirected, which is relative to the subject's context.
    pub(crate) fn alias(&self, subject: &SubjectName) -> Option<&str> {
        self.own_config(subject)?.alias.as_deref().filter(|alias| !alias.is_empty() && !subject.is_context())
    }

    /// Returns each subject that is an alias, with the subject to which it is redirected.
    pub(crate) fn aliases(&self) -> impl Iterator<Item = (&SubjectName, SubjectName)> {
        self.configs.keys().filter_map(|name| Some((name, SubjectName::parse(self.alias(name)?, &name.context))))
    }

    /// Returns the config that applies to a scope. The narrowest scope that has a config wins; configs are not merged.
    pub(crate) fn config(&self, scope: &SubjectName) -> &Config {
        static DEFAULT: LazyLock<Config> = LazyLock::new(Config::default);
        enclosing_scopes(scope).iter().find_map(|scope| self.configs.get(scope)).unwrap_or(&DEFAULT)
    }

    pub(crate) fn own_mode(&self, scope: &SubjectName) -> Option<Mode> {
        self.modes.get(scope).copied()
    }

    /// Returns the scopes that have a mode of their own.
    pub(crate) fn scopes_with_mode(&self) -> impl Iterator<Item = &SubjectName> {
        self.modes.keys()
    }

    /// Returns the mode that applies to a scope.
    pub(crate) fn mode(&self, scope: &SubjectName) -> Mode {
        let modes = enclosing_scopes(scope).map(|scope| self.own_mode(&scope));
        if modes.contains(&Some(Mode::ReadOnlyOverride)) {
            return Mode::ReadOnlyOverride;
        }
        modes.into_iter().flatten().next().unwrap_or_default()
    }

    /// Returns the byte strings that need a tombstone to remove `key` from the log. Empty if the key has no value.
    pub(crate) fn spellings(&self, key: &Key) -> &[Spelling] {
        self.spellings.get(key).map(Vec::as_slice).unwrap_or_default()
    }

    pub(crate) const fn orphans(&self) -> &OrdSet<Key> {
        &self.orphans
    }

    pub(crate) const fn unrecorded_max_ids(&self) -> &OrdSet<String> {
        &self.unrecorded_max_ids
    }

    /// Returns the highest id that a context has ever had, or 0.
    pub(crate) fn max_id(&self, context: &str) -> i32 {
        self.context(context).map_or(0, |context| context.max_id)
    }

    /// Returns the id of a context's next new schema, if one is left.
    pub(crate) fn next_id(&self, context: &str) -> Option<i32> {
        self.max_id(context).max(self.reserved_id).checked_add(1)
    }
}

/// Returns the scopes whose settings can apply to `scope`, from the narrowest to the widest.
fn enclosing_scopes(scope: &SubjectName) -> [SubjectName; 3] {
    [scope.clone(), SubjectName::of_context(&scope.context), SubjectName::of_context(GLOBAL_CONTEXT)]
}
