//! A stored schema, and what is computed from it on demand.
//!
//! Only successes are cached: a reference that is missing now may follow later in the log.

use std::sync::{Arc, PoisonError};

use ottla_schema::{Schema, Strictness};

use super::{Allowance, State, Version};
use crate::stored_schema::{Fingerprints, Forms};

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

    /// Like [`Self::parse`], but keeps the result in the state's cache.
    pub(super) fn parse_and_cache(&self, state: &State) -> Result<Arc<Schema>, String> {
        let mut parsed = self.schema.parsed.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(schema) = parsed.upgrade() {
            return Ok(schema);
        }

        let allowance = Allowance::default();
        let schema = Arc::new(self.parse(state, &allowance)?);
        *parsed = Arc::downgrade(&schema);
        state.cache.lock().unwrap_or_else(PoisonError::into_inner).add(Arc::clone(&schema), allowance.spent_bytes());
        Ok(schema)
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
