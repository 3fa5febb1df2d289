//! A submitted schema, prepared for comparison with the versions of a subject.

use ottla_collections::Order as _;
use ottla_schema::limits::{MAX_REFERENCES, excerpt};
use ottla_schema::wire::SchemaKey;
use ottla_schema::{Format, Schema, Strictness};

use super::{Call, revision};
use crate::content::{Content, SchemaReference, fingerprint};
use crate::error::{ApiError, ApiResult};
use crate::metadata::{Metadata, VERSION_PROPERTY};
use crate::request::{Parameter, Submission, TagEdits};
use crate::response::to_json;
use crate::rules::RuleSet;
use crate::state::{Allowance, State, Version, Visibility};
use crate::stored_schema::Fingerprints;
use crate::subject::SubjectName;

/// A submitted schema. It need not be valid: clients must still be able to look up invalid schemas that an older
/// registry accepted.
pub(super) struct Candidate<'a> {
    state: &'a State,
    allowance: &'a Allowance,
    subject: SubjectName,
    /// The submitted schema, reformatted by Ottla if it parses. It has only the request's own metadata and rules.
    submitted: Content,
    /// `submitted`, plus the inherited and configured metadata and rules. This is what a registration stores.
    pub(super) content: Content,
    /// Whether the metadata is inherited from a version that stores its version number as a metadata property.
    pub(super) inherits_version_property: bool,
    is_normalized: bool,
    /// The hash of the text.
    fingerprint: [u8; 16],
    parsed: Result<Schema, String>,
    /// Why the schema cannot be registered, even if it parses.
    violation: Option<String>,
}

impl<'a> Candidate<'a> {
    /// Parses and reformats a submitted schema.
    ///
    /// # Errors
    /// The list of references is malformed, the schema cannot be derived from the request, or the call's allowance is
    /// exhausted.
    pub(super) fn new(call: &'a Call<'_>, subject: &SubjectName, submission: &Submission) -> ApiResult<Self> {
        let state = call.state;
        let query = call.query;
        let allowance = &call.allowance;
        allowance.check().map_err(ApiError::invalid_schema)?;

        // Charge the copied fields to the allowance too, because a lookup builds one candidate per context.
        let Content { references, metadata, rule_set, .. } = &submission.content;
        let TagEdits { added, removed, .. } = &submission.tags;
        allowance
            .spend(to_json(&(references, metadata, rule_set, added, removed)).len())
            .map_err(ApiError::invalid_schema)?;

        let config = state.config(subject);
        let is_normalized = query.flag(Parameter::NORMALIZE) || config.normalize == Some(true);
        let is_import = state.mode(subject).is_import();
        let mut submitted = submission.content.clone();
        pin_references(state, &subject.context, &mut submitted.references)?;

        if !submission.has_text() {
            revision::inherit_schema(call, subject, &mut submitted)?;
        }
        revision::edit_tags(call, subject, &submission.tags, &mut submitted)?;

        let (parsed, mut violation) = parse(call, &subject.context, &submitted);
        if let Ok(schema) = &parsed {
            submitted.text = if is_normalized { schema.normalized() } else { schema.canonical() };

            // An import is exempt because the source registry may have had less strict rules. Even so, the text that
            // is stored must be usable.
            if violation.is_some() && (is_import || call.is_forced() || !config.validates_new_schemas()) {
                violation = state.parse(&subject.context, &submitted, Strictness::Stored, allowance).err();
            }
            if !is_import && config.validates_fields() {
                violation = violation.or_else(|| schema.check_fields().err().map(|error| error.to_string()));
            }
        }

        if is_normalized {
            submitted.references = sorted(&submitted.references);
        }

        submitted.metadata = Metadata::merge([submitted.metadata.as_ref()]);
        submitted.rule_set = RuleSet::merge([submitted.rule_set.as_ref()]);

        let mut candidate = Self {
            state,
            allowance,
            subject: subject.clone(),
            content: submitted.clone(),
            fingerprint: fingerprint(&submitted.text),
            submitted,
            inherits_version_property: false,
            is_normalized,
            parsed,
            violation,
        };

        if !is_import {
            candidate.inherit(&submission.content);
        }

        Ok(candidate)
    }

    /// Returns the parsed schema.
    ///
    /// # Errors
    /// The schema cannot be parsed.
    pub(super) fn schema(&self) -> ApiResult<&Schema> {
        self.parsed.as_ref().map_err(ApiError::invalid_schema)
    }

    /// Like [`Self::schema`], but also fails if the schema breaks a rule for new schemas.
    pub(super) fn valid_schema(&self) -> ApiResult<&Schema> {
        self.violation.as_ref().map_or_else(|| self.schema(), |reason| Err(ApiError::invalid_schema(reason)))
    }

    /// Returns the version of the subject that has this schema, among those that `is_eligible` accepts.
    pub(super) fn find(&self, is_eligible: impl Fn(&Version) -> bool) -> Option<&'a Version> {
        let subject = self.state.subject(&self.subject)?;
        let by_hash = [&self.content, &self.submitted].into_iter().find_map(|wanted| {
            let mut versions = subject.versions_with(SchemaKey::Guid(wanted.guid()));
            versions.find(|&version| is_eligible(version) && version.schema.content == *wanted)
        });
        by_hash.or_else(|| subject.versions(Visibility::All).rfind(|&it| is_eligible(it) && self.is_same_as(it)))
    }

    /// Returns whether a version has this schema, possibly formatted differently.
    pub(super) fn is_same_as(&self, version: &Version) -> bool {
        let wanted = &self.submitted;
        let stored = &version.schema.content;
        if wanted.format != stored.format
            || !(self.is_annotated_as(version) || annotations_match(&self.content, version))
        {
            return false;
        }

        let has_same_references = wanted.references == stored.references
            || (self.is_normalized && wanted.references == sorted(&stored.references));
        if has_same_references {
            wanted.text == stored.text || self.is_printed_as(version.fingerprints(self.state, self.allowance))
        } else {
            let may_be_inlined = wanted.format == Format::Avro && wanted.references.is_empty();
            may_be_inlined && self.is_printed_as(version.inlined_fingerprints(self.state, self.allowance))
        }
    }

    /// Returns whether a version has exactly the request's own metadata and rules.
    pub(super) fn is_annotated_as(&self, version: &Version) -> bool {
        annotations_match(&self.submitted, version)
    }

    fn is_printed_as(&self, fingerprints: Option<Fingerprints>) -> bool {
        fingerprints.map(|it| if self.is_normalized { it.normalized } else { it.canonical }) == Some(self.fingerprint)
    }

    /// Inherits metadata and rules from the latest version if the request omits them. Then applies the config's
    /// defaults and overrides.
    fn inherit(&mut self, request: &Content) {
        let state = self.state;
        let config = state.config(&self.subject);
        let latest = state.latest(&self.subject, Visibility::Live).map(|version| &version.schema.content);
        let metadata = request.metadata.clone().or_else(|| {
            let mut inherited = latest?.metadata.clone()?;
            self.inherits_version_property = inherited.properties.remove(VERSION_PROPERTY).is_some();
            Some(inherited)
        });

        let rule_set = request.rule_set.as_ref().or_else(|| latest?.rule_set.as_ref());
        self.content.metadata =
            Metadata::merge([config.default_metadata.as_ref(), metadata.as_ref(), config.override_metadata.as_ref()]);
        self.content.rule_set =
            RuleSet::merge([config.default_rule_set.as_ref(), rule_set, config.override_rule_set.as_ref()]);
    }
}

/// Replaces the version -1 with the latest version of the referenced subject.
fn pin_references(state: &State, context: &str, references: &mut [SchemaReference]) -> ApiResult<()> {
    if references.len() > MAX_REFERENCES {
        return Err(ApiError::invalid_schema(format!("the schema has more than {MAX_REFERENCES} references")));
    }

    for reference in references {
        if reference.name.is_empty() || reference.subject.is_empty() {
            return Err(ApiError::invalid_schema("a reference needs a name, a subject and a version"));
        }

        let (subject, number) = reference.target(context);
        // If there is no latest version, keep -1. The error is reported later, when the reference is resolved.
        if let (-1, Some(latest)) = (number, state.latest(&subject, Visibility::Live)) {
            reference.version = latest.number;
        }
    }

    Ok(())
}

/// Parses the schema. If it breaks a rule that applies only to new schemas, also returns that violation.
fn parse(call: &Call<'_>, context: &str, content: &Content) -> (Result<Schema, String>, Option<String>) {
    let Call { state, allowance, .. } = call;
    match state.parse(context, content, Strictness::New, allowance) {
        Ok(schema) => {
            let deleted = content.references.iter().find(|reference| {
                let (subject, number) = reference.target(context);
                state.version(&subject, number).is_some_and(|target| target.is_deleted)
            });
            (Ok(schema), deleted.map(|it| format!("the reference '{}' points to a deleted version", excerpt(&it.name))))
        }
        Err(reason) => (state.parse(context, content, Strictness::Stored, allowance), Some(reason)),
    }
}

fn annotations_match(wanted: &Content, version: &Version) -> bool {
    let stored = &version.schema.content;
    let empty = Metadata::default();
    wanted.metadata.as_ref().unwrap_or(&empty).finds(stored.metadata.as_ref().unwrap_or(&empty), version.number)
        // Normalize the stored rules with `merge`, which removes the empty lists and default values that another
        // registry may have stored.
        && wanted.rule_set == RuleSet::merge([stored.rule_set.as_ref()])
}

fn sorted(references: &[SchemaReference]) -> Vec<SchemaReference> {
    let mut references = references.to_vec();
    references.order();
    references.dedup();
    references
}
