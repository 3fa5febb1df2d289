//! Decodes request bodies. A field that an operation does not have is rejected, so that a request cannot succeed
//! without the effect that it asks for.

use ottla_schema::tags::EntityTags;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::operation::{Submission, TagChange, TagEdits, VersionSelector};
use crate::config::{ConfigUpdate, Mode};
use crate::content::SchemaFields;
use crate::error::{ApiError, ApiResult, Code};
use crate::metadata::{Metadata, null_as_default};
use crate::rules::RuleSet;

/// The names of an object's fields.
type Fields = &'static [&'static str];

const SUBMISSION: Fields = &[
    "schema",
    "schemaType",
    "references",
    "metadata",
    "ruleSet",
    "id",
    "version",
    "schemaTagsToAdd",
    "schemaTagsToRemove",
    "propagateSchemaTags",
];
/// The fields that describe where a schema was read. They are accepted so that a response can be submitted as it is.
const PROVENANCE: Fields = &["subject", "guid", "ts", "deleted", "maxId", "aliases", "schemaTags"];
const TAG_CHANGE: Fields =
    &["newVersion", "tagsToAdd", "tagsToRemove", "metadata", "ruleSet", "rulesToMerge", "rulesToRemove"];
const CONFIG: Fields = &[
    "compatibility",
    "compatibilityLevel",
    "compatibilityPolicy",
    "compatibilityGroup",
    "alias",
    "normalize",
    "validateFields",
    "validateNewSchemas",
    "defaultMetadata",
    "overrideMetadata",
    "defaultRuleSet",
    "overrideRuleSet",
];

/// Returns the fields of the objects in the field `name`, or `None` if its value is stored as it is.
fn nested_fields(name: &str) -> Option<Fields> {
    Some(match name {
        "references" => &["name", "subject", "version"],
        "metadata" | "defaultMetadata" | "overrideMetadata" => &["tags", "properties", "sensitive"],
        "schemaTagsToAdd" | "schemaTagsToRemove" | "tagsToAdd" | "tagsToRemove" => &["schemaEntity", "tags"],
        "schemaEntity" => &["entityPath", "entityType"],
        _ => return None,
    })
}

pub(super) fn submission(body: &[u8]) -> ApiResult<Box<Submission>> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct TagFields {
        schema_tags_to_add: Option<Vec<EntityTags>>,
        schema_tags_to_remove: Option<Vec<EntityTags>>,
        propagate_schema_tags: Option<bool>,
    }

    check(body, SUBMISSION, PROVENANCE)?;

    let mut fields: SchemaFields = decode(body)?;
    let tags: TagFields = decode(body)?;
    let tags = TagEdits {
        added: tags.schema_tags_to_add.unwrap_or_default(),
        removed: tags.schema_tags_to_remove.unwrap_or_default(),
        is_propagated: tags.propagate_schema_tags == Some(true),
    };

    let id = fields.id.filter(|&id| id >= 0);

    // Explicit tags apply to the next version, even if an earlier version already has them.
    let version = version(fields.version)?.or_else(|| tags.is_explicit().then_some(VersionSelector::Latest));
    fields.schema.get_or_insert_default();

    let content = fields.into_content().map_err(ApiError::invalid_schema)?;
    content.rule_set.iter().try_for_each(RuleSet::validate)?;

    let submission = Submission { content, id, version, tags };
    let has_change =
        version.is_some() || submission.content.metadata.is_some() || submission.content.rule_set.is_some();
    if !submission.has_text() && !has_change {
        return Err(ApiError::invalid_schema("the field 'schema' is missing or empty"));
    }

    Ok(Box::new(submission))
}

pub(super) fn tag_change(body: &[u8]) -> ApiResult<Box<TagChange>> {
    #[derive(Default, Deserialize)]
    #[serde(default, rename_all = "camelCase")]
    struct Body {
        new_version: Option<i32>,
        tags_to_add: Option<Vec<EntityTags>>,
        tags_to_remove: Option<Vec<EntityTags>>,
        metadata: Option<Metadata>,
        rule_set: Option<RuleSet>,
        rules_to_merge: Option<RuleSet>,
        #[serde(deserialize_with = "null_as_default")]
        rules_to_remove: Vec<String>,
    }

    check(body, TAG_CHANGE, &[])?;
    let Body { new_version, tags_to_add, tags_to_remove, metadata, rule_set, rules_to_merge, rules_to_remove } =
        decode(body)?;
    if rule_set.is_some() && (rules_to_merge.is_some() || !rules_to_remove.is_empty()) {
        return Err(Code::InvalidRuleSet.with("Send either ruleSet, or rulesToMerge and rulesToRemove."));
    }

    rule_set.iter().chain(&rules_to_merge).try_for_each(RuleSet::validate)?;

    let added = tags_to_add.unwrap_or_default();
    let removed = tags_to_remove.unwrap_or_default();
    Ok(Box::new(TagChange {
        new_version: version(new_version)?.unwrap_or(VersionSelector::Latest),
        tags: TagEdits { added, removed, is_propagated: false },
        metadata,
        rule_set,
        rules_to_merge,
        rules_to_remove,
    }))
}

pub(super) fn config_update(body: &[u8]) -> ApiResult<ConfigUpdate> {
    ConfigUpdate::new(check(body, CONFIG, &[])?)
}

/// Returns the mode to set, or `None` to remove it.
pub(super) fn mode(body: &[u8]) -> ApiResult<Option<Mode>> {
    #[derive(Deserialize)]
    struct Body {
        mode: Option<String>,
    }

    check(body, &["mode"], &[])?;
    decode::<Body>(body)?.mode.as_deref().map(Mode::parse).transpose()
}

pub(super) fn max_id(body: &[u8]) -> ApiResult<i32> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Body {
        max_id: i32,
    }

    check(body, &["maxId"], &[])?;
    Ok(decode::<Body>(body)?.max_id)
}

fn version(number: Option<i32>) -> ApiResult<Option<VersionSelector>> {
    match number {
        None | Some(0) => Ok(None),
        Some(-1) => Ok(Some(VersionSelector::Latest)),
        Some(number @ 1..) => Ok(Some(VersionSelector::Number(number))),
        Some(number) => Err(ApiError::invalid_schema(format!("{number} is not a version number"))),
    }
}

/// Parses a body, and checks that it is an object without fields other than `known` and `tolerated`.
fn check(body: &[u8], known: Fields, tolerated: Fields) -> ApiResult<Map<String, Value>> {
    let value = if body.trim_ascii().is_empty() { Value::Null } else { decode(body)? };
    let Value::Object(object) = value else {
        return Err(Code::InvalidBody.with("The request needs a JSON object as its body."));
    };
    check_fields(&object, known, tolerated).map(|()| object)
}

fn check_fields(object: &Map<String, Value>, known: Fields, tolerated: Fields) -> ApiResult<()> {
    for (name, value) in object {
        if !known.contains(&name.as_str()) {
            if is_default(value) || tolerated.contains(&name.as_str()) {
                continue;
            }
            return Err(ApiError::unsupported(Code::InvalidBody, "field", name, known));
        }

        if let Some(fields) = nested_fields(name) {
            let objects = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
            objects.iter().filter_map(Value::as_object).try_for_each(|object| check_fields(object, fields, &[]))?;
        }
    }

    Ok(())
}

/// Returns whether a value asks for nothing. Many clients send such a value for each field that is not set.
fn is_default(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(value) => !value,
        Value::Number(_) => false,
        Value::String(text) => text.is_empty(),
        Value::Array(elements) => elements.is_empty(),
        Value::Object(fields) => fields.is_empty(),
    }
}

fn decode<T: DeserializeOwned>(body: &[u8]) -> ApiResult<T> {
    serde_json::from_slice(body).map_err(|error| ApiError::malformed_body(&error))
}
