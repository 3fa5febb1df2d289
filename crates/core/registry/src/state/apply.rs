//! Applies records to the state.
//!
//! `DELETE_SUBJECT` and `CLEAR_SUBJECT` are not applied as one-time updates, because compaction may remove the record
//! that gave a version its status. Instead, [`State::derive`] computes a version's status from the records that are
//! current.

use std::sync::Arc;

use ottla_collections::OrdMap;
use ottla_schema::wire::SchemaKey;

use super::{Context, State, Version, Visibility};
use crate::record::{Change, Key, Spelling, Update, Value};
use crate::stored_schema::StoredSchema;
use crate::subject::{GLOBAL_CONTEXT, SubjectName};

impl State {
    /// Applies the next record of the log. Takes logarithmic time per affected version, and never parses a schema.
    pub fn apply(&mut self, change: Change) {
        let Some(Update { key, spelling, value, timestamp_ms }) = change.0 else { return };
        self.sequence += 1;
        self.track_spelling(&key, spelling, value.as_ref());

        match (key, value) {
            (Key::Schema(subject, number), Some(Value::Schema { id, is_deleted, schema })) => {
                let schema = self.share(&subject.context, *schema);
                let sequence = self.sequence;
                self.put_record(Version { subject, number, id, schema, is_deleted, timestamp_ms, sequence });
            }
            (Key::Schema(subject, number), Some(Value::Unreadable { id, .. })) => self.reserve(&subject, number, id),
            (Key::Schema(subject, number), _) => self.remove_record(&subject, number),
            (Key::Config(scope), Some(Value::Config(config))) => set(&mut self.configs, scope, Some(*config)),
            (Key::Config(scope), _) => set(&mut self.configs, scope, None),
            (Key::Mode(scope), Some(Value::Mode(mode))) => set(&mut self.modes, scope, Some(mode)),
            (Key::Mode(scope), _) => set(&mut self.modes, scope, None),
            (Key::DeleteSubject(subject), Some(Value::Number(number))) => self.set_deletion(&subject, Some(number)),
            (Key::DeleteSubject(subject), _) => self.set_deletion(&subject, None),
            (Key::ClearSubject(scope), value) => self.set_clear(&scope, value.is_some().then_some(self.sequence)),
            (Key::MaxId(context), Some(Value::Number(id))) if context == GLOBAL_CONTEXT => self.reserved_id = id,
            (Key::MaxId(context), Some(Value::Number(id))) => self.set_marker(&context, id),
            (Key::MaxId(context), _) => self.set_marker(&context, 0),
            // No flag is stored here: `is_declared` looks up the key in `spellings` and `orphans`.
            (Key::Context(context), _) => {
                self.context_mut(&context);
            }
        }
    }

    fn track_spelling(&mut self, key: &Key, spelling: Spelling, value: Option<&Value>) {
        let mut spellings = self.spellings.remove(key).unwrap_or_default();
        if let Some(index) = spellings.iter().position(|known| known.key == spelling.key) {
            self.counts.held_bytes -= spellings.remove(index).held_bytes;
        }
        self.counts.held_bytes += spelling.held_bytes;

        if value.is_some() {
            spellings.reserve_exact(1);
            spellings.push(spelling);
        }

        if value.is_none() && !spellings.is_empty() {
            self.orphans.insert(key.clone());
        } else {
            self.orphans.remove(key);
        }

        if !spellings.is_empty() {
            self.spellings.insert(key.clone(), spellings);
        }
    }

    /// Reuses an equal schema of the context, so that a schema under many subjects is stored and parsed once.
    fn share(&self, context: &str, schema: StoredSchema) -> Arc<StoredSchema> {
        let known = self.context(context).and_then(|context| context.find(SchemaKey::Guid(schema.guid)));
        match known {
            Some(known) if known.schema.content == schema.content => Arc::clone(&known.schema),
            Some(_) | None => Arc::new(schema),
        }
    }

    fn put_record(&mut self, version: Version) {
        let name = version.subject.clone();
        let number = version.number;
        let context = self.context_mut(&name.context);
        context.max_id = context.max_id.max(version.id);

        let subject = context.subjects.entry(name.name.clone()).or_default();
        subject.unreadable.remove(&number);
        subject.records.insert(number, Arc::new(version));
        self.refresh(&name, &[number]);
    }

    /// Applies a `SCHEMA` record that cannot be decoded: removes the version, but reserves its number and id against
    /// reuse.
    fn reserve(&mut self, name: &SubjectName, number: i32, id: Option<i32>) {
        let context = self.context_mut(&name.context);
        context.max_id = context.max_id.max(id.unwrap_or(0));

        let subject = context.subjects.entry(name.name.clone()).or_default();
        subject.records.remove(&number);
        subject.unreadable.insert(number);
        self.refresh(name, &[number]);
    }

    fn remove_record(&mut self, name: &SubjectName, number: i32) {
        if let Some(subject) = self.context_mut(&name.context).subjects.get_mut(&name.name) {
            subject.records.remove(&number);
            subject.unreadable.remove(&number);
        }
        self.refresh(name, &[number]);
    }

    fn set_deletion(&mut self, name: &SubjectName, number: Option<i32>) {
        let deletion = number.map(|number| (self.sequence, number));
        self.context_mut(&name.context).subjects.entry(name.name.clone()).or_default().deletion = deletion;
        self.refresh_subject(name);
    }

    fn set_clear(&mut self, scope: &SubjectName, sequence: Option<u64>) {
        set(&mut self.clears, scope.clone(), sequence);
        if !scope.is_context() {
            self.refresh_subject(scope);
            return;
        }

        let names: Vec<String> = self.context_mut(&scope.context).subjects.keys().cloned().collect();
        for name in names {
            self.refresh_subject(&SubjectName { context: scope.context.clone(), name });
        }
    }

    fn set_marker(&mut self, name: &str, id: i32) {
        let context = self.context_mut(name);
        context.marked_max_id = id;
        context.max_id = context.max_id.max(id);
        self.check_max_id(name);
    }

    fn refresh_subject(&mut self, name: &SubjectName) {
        let numbers: Vec<i32> = self.subject(name).iter().flat_map(|subject| subject.records.keys()).copied().collect();
        self.refresh(name, &numbers);
    }

    /// Brings the indexes and counts up to date for some versions of a subject.
    fn refresh(&mut self, name: &SubjectName, numbers: &[i32]) {
        self.counts.subjects -= usize::from(self.latest(name, Visibility::Live).is_some());
        for &number in numbers {
            self.hide(name, number);
            if let Some(version) = self.derive(name, number) {
                self.show(&version);
            }
        }

        self.counts.subjects += usize::from(self.latest(name, Visibility::Live).is_some());
        if self.subject(name).is_some_and(|subject| !subject.has_records()) {
            self.context_mut(&name.context).subjects.remove(&name.name);
        }
        self.check_max_id(&name.context);
    }

    /// Returns a version with its current status, or `None` if it has no record or is purged.
    fn derive(&self, name: &SubjectName, number: i32) -> Option<Arc<Version>> {
        let subject = self.subject(name)?;
        let record = subject.records.get(&number)?;
        let is_covered = subject.deletion.is_some_and(|(sequence, last)| sequence > record.sequence && number <= last);
        if !record.is_deleted && !is_covered {
            return Some(Arc::clone(record));
        }

        // The version is purged even if its `DELETE_SUBJECT` record comes after `CLEAR_SUBJECT`. The current
        // `DELETE_SUBJECT` may have superseded an older one that was written before `CLEAR_SUBJECT`.
        (!self.precedes_clear(record)).then(|| Arc::new(Version { is_deleted: true, ..Version::clone(record) }))
    }

    fn show(&mut self, version: &Arc<Version>) {
        let context = self.context_mut(&version.subject.context);
        let is_new_id = context.find(SchemaKey::Id(version.id)).is_none();
        context.show(version);
        self.counts.schemas += usize::from(is_new_id);

        for reference in &version.schema.content.references {
            let referrers = self.referrers.entry(reference.target(&version.subject.context)).or_default();
            referrers.insert(version.sequence, Arc::clone(version));
        }
    }

    fn hide(&mut self, name: &SubjectName, number: i32) {
        let context = self.context_mut(&name.context);
        let Some(version) = context.hide(&name.name, number) else { return };
        let was_last_use = context.find(SchemaKey::Id(version.id)).is_none();
        self.counts.schemas -= usize::from(was_last_use);

        for reference in &version.schema.content.references {
            let target = reference.target(&name.context);
            let mut referrers = self.referrers.remove(&target).unwrap_or_default();
            referrers.remove(&version.sequence);

            if !referrers.is_empty() {
                self.referrers.insert(target, referrers);
            }
        }
    }

    fn check_max_id(&mut self, context: &str) {
        if self.context(context).is_none_or(Context::is_max_id_recorded) {
            self.unrecorded_max_ids.remove(context);
        } else {
            self.unrecorded_max_ids.insert(context.to_owned());
        }
    }

    fn context_mut(&mut self, name: &str) -> &mut Context {
        self.contexts.entry(name.to_owned()).or_default()
    }
}

fn set<V>(map: &mut OrdMap<SubjectName, V>, scope: SubjectName, value: Option<V>) {
    match value {
        Some(value) => map.insert(scope, value),
        None => map.remove(&scope),
    };
}
