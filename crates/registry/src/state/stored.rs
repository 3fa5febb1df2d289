//! A stored schema, and what is computed from it on demand.
//!
//! Only successes are cached: a reference that is missing now may follow later in the log.

use std::sync::{Arc, OnceLock};

use ottla_schema::wire::Guid;
use ottla_schema::{Schema, Strictness};

use super::{Allowance, State, Version};
use crate::content::{Content, fingerprint};

/// A schema's content, shared by the versions of one context that have it.
#[derive(Debug)]
pub(crate) struct StoredSchema {
    pub(crate) content: Content,
    pub(crate) guid: Guid,
    /// Cached only for schemas that are used to validate produced records, because a parsed schema is much larger than
    /// its text.
    parsed: OnceLock<Arc<Schema>>,
    forms: OnceLock<Forms>,
}

impl StoredSchema {
    pub(crate) fn new(content: Content) -> Self {
        Self { guid: content.guid(), content, parsed: OnceLock::new(), forms: OnceLock::new() }
    }
}

/// Hashes of the schema texts that a lookup matches against. The stored text may differ from these texts if another
/// registry formatted it.
#[derive(Debug)]
struct Forms {
    own: Fingerprints,
    /// For an Avro schema with references, the hashes of its text with the references inlined.
    inlined: Option<Fingerprints>,
}

/// The hashes of a schema's canonical and normalized texts.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Fingerprints {
    pub(crate) canonical: [u8; 16],
    pub(crate) normalized: [u8; 16],
}

impl Fingerprints {
    fn of(schema: &Schema) -> Self {
        Self { canonical: fingerprint(&schema.canonical()), normalized: fingerprint(&schema.normalized()) }
    }
}

impl Version {
    /// Parses the schema.
    ///
    /// # Errors
    /// Fails if the schema text or one of its references is unusable, or if `allowance` is exhausted.
    pub(crate) fn parse(&self, state: &State, allowance: &Allowance) -> Result<Schema, String> {
        state.parse(&self.subject.context, &self.schema.content, Strictness::Stored, allowance)
    }

    /// Returns the hashes of the schema as Ottla formats it, or `None` if it cannot be parsed.
    pub(crate) fn fingerprints(&self, state: &State, allowance: &Allowance) -> Option<Fingerprints> {
        self.forms(state, allowance).map(|forms| forms.own)
    }

    /// Like [`Self::fingerprints`], with the references inlined. Returns `None` if there is no such form.
    pub(crate) fn inlined_fingerprints(&self, state: &State, allowance: &Allowance) -> Option<Fingerprints> {
        self.forms(state, allowance)?.inlined
    }

    /// Like [`Self::parse`], but keeps the result for as long as the schema exists.
    pub(super) fn parse_and_cache(&self, state: &State) -> Result<Arc<Schema>, String> {
        if let Some(schema) = self.schema.parsed.get() {
            return Ok(Arc::clone(schema));
        }
        let schema = self.parse(state, &Allowance::default())?;
        Ok(Arc::clone(self.schema.parsed.get_or_init(|| Arc::new(schema))))
    }

    fn forms(&self, state: &State, allowance: &Allowance) -> Option<&Forms> {
        if let Some(forms) = self.schema.forms.get() {
            return Some(forms);
        }
        let schema = self.parse(state, allowance).ok()?;
        let text = if self.schema.content.references.is_empty() { None } else { schema.resolved().ok().flatten() };
        allowance.spend(text.as_ref().map_or(0, String::len)).ok()?;
        let inlined = text.and_then(|text| Schema::parse(schema.format(), &text, &[], Strictness::Stored).ok());
        let forms = Forms { own: Fingerprints::of(&schema), inlined: inlined.as_ref().map(Fingerprints::of) };
        Some(self.schema.forms.get_or_init(|| forms))
    }
}
