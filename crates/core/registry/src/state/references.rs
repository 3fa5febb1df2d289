//! Resolves a schema's direct and indirect references.

use std::slice;

use ottla_collections::OrdSet;
use ottla_schema::limits::{MAX_REFERENCED_BYTES, MAX_REFERENCES, excerpt};
use ottla_schema::{Format, Reference, Schema, Strictness};

use super::{Allowance, State, Version};
use crate::content::{Content, SchemaReference};

/// The fixed cost charged to the allowance per reference, in addition to the size of its name and subject.
const REFERENCE_OVERHEAD_BYTES: usize = 32;

/// A schema whose references are being visited.
struct Frame<'a> {
    /// The name under which the schema was reached, and its version. `None` for the root.
    target: Option<(&'a str, &'a Version)>,
    pending: slice::Iter<'a, SchemaReference>,
}

impl State {
    /// Parses a schema of `context` with its references, which may be soft-deleted.
    ///
    /// # Errors
    /// Fails if the schema text or one of its references is unusable, or if `allowance` is exhausted.
    pub(crate) fn parse(
        &self,
        context: &str,
        content: &Content,
        strictness: Strictness,
        allowance: &Allowance,
    ) -> Result<Schema, String> {
        allowance.spend(content.text.len())?;
        let references = self.resolve(context, content, allowance)?;
        let referenced_bytes: usize = references.iter().map(|reference| reference.text.len()).sum();
        // Cap the charge. `Schema::parse` rejects references above this limit without reading them, and gives a more
        // precise error.
        allowance.spend(referenced_bytes.min(MAX_REFERENCED_BYTES))?;
        Schema::parse(content.format, &content.text, &references, strictness).map_err(|error| error.to_string())
    }

    /// Lists each reference once, after its own references. A chain can be long, so the search uses an explicit stack
    /// instead of recursion.
    fn resolve<'a>(
        &'a self,
        context: &'a str,
        content: &'a Content,
        allowance: &Allowance,
    ) -> Result<Vec<Reference<'a>>, String> {
        let mut stack = vec![Frame { target: None, pending: content.references.iter() }];
        let mut resolved = Vec::new();
        let mut seen = OrdSet::new();

        let mut ancestors = OrdSet::new();
        let mut expanded = OrdSet::new();
        while let Some(frame) = stack.last_mut() {
            let referrer = frame.target;
            let Some(reference) = frame.pending.next() else {
                if let Some((name, version)) = referrer {
                    ancestors.remove(&version.sequence);
                    resolved.push(Reference { name, text: &version.schema.content.text });
                }

                stack.pop();
                continue;
            };

            allowance.spend(REFERENCE_OVERHEAD_BYTES + reference.name.len() + reference.subject.len())?;
            let context = referrer.map_or(context, |(_, version)| version.subject.context.as_str());
            let target = self.target(context, reference, content.format)?;
            if ancestors.contains(&target.sequence) {
                return Err(format!("version {} of subject '{}' references itself", target.number, target.subject));
            }

            if !seen.insert((reference.name.as_str(), target.sequence)) {
                continue;
            }
            if seen.len() > MAX_REFERENCES {
                return Err(format!("the schema has more than {MAX_REFERENCES} direct and indirect references"));
            }

            ancestors.insert(target.sequence);

            // If the target was reached under another name, its references are already listed.
            let is_new = expanded.insert(target.sequence);
            let pending = if is_new { target.schema.content.references.iter() } else { slice::Iter::default() };
            stack.push(Frame { target: Some((reference.name.as_str(), target)), pending });
        }

        Ok(resolved)
    }

    fn target(&self, context: &str, reference: &SchemaReference, format: Format) -> Result<&Version, String> {
        let (subject, number) = reference.target(context);
        let problem = match self.version(&subject, number) {
            Some(target) if target.schema.content.format == format => return Ok(target),
            Some(target) => format!("has the format {} instead of {format}", target.schema.content.format),
            None => "does not exist".to_owned(),
        };

        let name = excerpt(&reference.name);
        let subject = excerpt(&subject.to_string());
        Err(format!("the reference '{name}' points to version {number} of subject '{subject}', which {problem}"))
    }
}
