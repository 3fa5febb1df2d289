//! Collects the records of one write, plus any extra records needed to keep the log safe to compact.

use ottla_collections::OrdSet;

use crate::decision::Decision;
use crate::error::{ApiResult, Code};
use crate::record::{Key, LogRecord, SchemaValue};
use crate::response::Response;
use crate::state::{State, Version};
use crate::subject::{DEFAULT_CONTEXT, SubjectName};

/// The space for records in a batch: 1,000,000 bytes, minus the 61-byte batch header.
const MAX_RECORDS_BYTES: usize = 1_000_000 - 61;
/// An upper bound on what a record takes in addition to its key and value, including the header that the driver adds.
const RECORD_OVERHEAD_BYTES: usize = 64;

/// The records of one write.
pub(crate) struct Batch<'a> {
    state: &'a State,
    records: Vec<LogRecord>,
    /// The contexts in which this write removes a version with the highest schema id. Each needs a marker record that
    /// preserves that id across compaction.
    needs_marker: OrdSet<&'a str>,
}

impl<'a> Batch<'a> {
    pub(crate) const fn new(state: &'a State) -> Self {
        Self { state, records: Vec::new(), needs_marker: OrdSet::new() }
    }

    pub(crate) fn push(&mut self, record: LogRecord) {
        self.records.push(record);
    }

    /// Writes a live version, and declares its context on first use.
    pub(crate) fn add_version(&mut self, value: &SchemaValue<'_>) {
        let context = value.subject.context.as_str();
        if context != DEFAULT_CONTEXT && !self.state.is_declared(context) {
            self.push(LogRecord::context(context));
        }

        if value.id >= self.state.max_id(context) {
            self.needs_marker.remove(context);
        }
        self.push(LogRecord::schema(value));
    }

    pub(crate) fn soft_delete_version(&mut self, version: &Version) {
        let Version { subject, number, id, schema, .. } = version;
        let value = SchemaValue { subject, version: *number, id: *id, content: &schema.content, deleted: true };
        self.push(LogRecord::schema(&value));
    }

    /// Removes a key, if it has a value.
    pub(crate) fn remove(&mut self, key: &Key) {
        self.records.extend(tombstones(self.state, key));
    }

    pub(crate) fn remove_version(&mut self, version: &'a Version) {
        let name = version.subject.context.as_str();
        let is_marked = self.state.context(name).is_some_and(|context| context.marked_max_id >= version.id);
        if version.id == self.state.max_id(name) && !is_marked {
            self.needs_marker.insert(name);
        }
        self.remove(&Key::Schema(version.subject.clone(), version.number));
    }

    /// Removes all versions of a subject, including purged ones, and then the record that soft-deleted them.
    pub(crate) fn remove_versions(&mut self, name: &SubjectName) {
        let state = self.state;
        for version in state.subject(name).into_iter().flat_map(|subject| subject.records.values()) {
            self.remove_version(version);
        }
        self.remove(&Key::DeleteSubject(name.clone()));
    }

    /// Completes the write.
    ///
    /// # Errors
    /// The records do not fit into one batch. The message ends with `remedy`, which tells the user what to do.
    pub(crate) fn finish(self, response: Response, remedy: &str) -> ApiResult<Decision> {
        let Self { state, records, needs_marker } = self;
        if records.is_empty() {
            return Ok(response.into());
        }

        let marker = |context: &str| LogRecord::max_id(context, state.max_id(context));
        let mut batch: Vec<_> = needs_marker.iter().map(|&context| marker(context)).collect();
        let size_bytes: usize = batch.iter().chain(&records).map(record_bytes).sum();
        let Some(mut free_bytes) = MAX_RECORDS_BYTES.checked_sub(size_bytes) else {
            return Err(Code::RecordTooLarge.with(format!(
                "The change needs {size_bytes} bytes of records, but the limit is {MAX_RECORDS_BYTES}. {remedy}"
            )));
        };

        // Another registry may have left two problems to repair: the highest id is unrecorded, or a removed key still
        // has a value under a different serialization. Put the repair records first, so that they cannot undo this
        // write. Repairs that do not fit in the batch wait for the next write.
        let unrecorded = state.unrecorded_max_ids().iter().map(String::as_str);
        let markers = unrecorded.filter(|context| !needs_marker.contains(*context)).map(marker);
        for repair in markers.chain(state.orphans().iter().flat_map(|key| tombstones(state, key))) {
            let Some(remaining_bytes) = free_bytes.checked_sub(record_bytes(&repair)) else { break };
            free_bytes = remaining_bytes;
            batch.push(repair);
        }

        batch.extend(records);
        Ok(Decision { records: batch, response })
    }
}

fn tombstones<'a>(state: &'a State, key: &Key) -> impl Iterator<Item = LogRecord> + use<'a> {
    state.spellings(key).iter().map(|spelling| LogRecord { key: spelling.key.clone(), value: None })
}

fn record_bytes(record: &LogRecord) -> usize {
    RECORD_OVERHEAD_BYTES + record.key.len() + record.value.as_ref().map_or(0, Vec::len)
}
