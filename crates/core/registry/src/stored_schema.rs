//! A stored schema, and the values that are computed from it on demand.

use std::sync::{Mutex, OnceLock, Weak};

use ottla_schema::Schema;
use ottla_schema::wire::Guid;

use crate::content::{Content, fingerprint};

/// A schema's content, shared by the versions of one context that have it.
#[derive(Debug)]
pub(crate) struct StoredSchema {
    pub(crate) content: Content,
    pub(crate) guid: Guid,
    /// The parsed schema, while the state's cache or a validation holds it.
    pub(crate) parsed: Mutex<Weak<Schema>>,
    pub(crate) forms: OnceLock<Forms>,
}

impl StoredSchema {
    pub(crate) fn new(content: Content) -> Self {
        Self { guid: content.guid(), content, parsed: Mutex::default(), forms: OnceLock::new() }
    }
}

/// Hashes of the schema texts that a lookup matches against. The stored text may differ from these texts if another
/// registry formatted it.
#[derive(Debug)]
pub(crate) struct Forms {
    pub(crate) own: Fingerprints,
    /// For an Avro schema with references, the hashes of its text with the references inlined.
    pub(crate) inlined: Option<Fingerprints>,
}

/// The hashes of a schema's canonical and normalized texts.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Fingerprints {
    pub(crate) canonical: [u8; 16],
    pub(crate) normalized: [u8; 16],
}

impl Fingerprints {
    pub(crate) fn of(schema: &Schema) -> Self {
        Self { canonical: fingerprint(&schema.canonical()), normalized: fingerprint(&schema.normalized()) }
    }
}
