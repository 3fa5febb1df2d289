//! Enforces the field names that a schema's metadata reserves, if the config has `validateFields`.

use ottla_collections::OrdSet;
use ottla_schema::Schema;
use ottla_schema::limits::excerpt;

use crate::content::Content;

/// The metadata property that lists the names that top-level fields must not have, separated by commas.
const RESERVED_PROPERTY: &str = "confluent:reserved";

/// Returns a message for each reserved name that the new schema uses, or that it no longer reserves.
pub(super) fn violations<'a>(
    schema: &'a Schema,
    new: &'a Content,
    previous: Option<&'a Content>,
) -> impl Iterator<Item = String> {
    let reserved = names(new);
    let mut released = previous.map(names).unwrap_or_default();
    released.retain(|name| !reserved.contains(name));

    let used = schema.top_level_fields().into_iter().filter(move |name| reserved.contains(name));
    let released = released.into_iter().map(|name| (name, "must stay in"));
    released.chain(used.map(|name| (name, "cannot be used, because it is in"))).map(|(name, problem)| {
        format!("{{reservedField: 'The name {} {problem} the property {RESERVED_PROPERTY}'}}", excerpt(name))
    })
}

fn names(content: &Content) -> OrdSet<&str> {
    let names = content.property(RESERVED_PROPERTY).unwrap_or_default().split(',');
    names.map(str::trim).filter(|name| !name.is_empty()).collect()
}
