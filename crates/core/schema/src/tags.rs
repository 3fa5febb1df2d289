//! The tags that a schema attaches to its records and fields. Rules select fields by these tags, for example to encrypt
//! them.

use ottla_collections::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};

use crate::json::Json;
use crate::limits::excerpt;
use crate::{Budget, SchemaError};

/// The key under which Avro and JSON Schema store tags.
const JSON_KEY: &str = "confluent:tags";
/// Limits the total size of the paths, which could otherwise be quadratic in the size of the text.
const MAX_PATH_BYTES: u64 = 32 << 20;

/// Whether an [`Entity`] is a record or a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum EntityType {
    /// An Avro record, a Protobuf message or a JSON Schema of an object.
    #[serde(rename = "sr_record", alias = "SR_RECORD")]
    Record,
    /// One of its fields or properties.
    #[serde(rename = "sr_field", alias = "SR_FIELD")]
    Field,
}

/// A part of a schema that can have tags.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Entity {
    /// Names joined by dots, such as `shop.Order.card` in Avro, `Order.card` in Protobuf and `object.card` in JSON
    /// Schema. A leading dot is ignored.
    pub entity_path: String,
    /// What the path leads to.
    pub entity_type: EntityType,
}

/// Some tags of one entity, in the JSON form of the REST API.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EntityTags {
    /// The record or field.
    pub schema_entity: Entity,
    /// The tags, in order.
    pub tags: Vec<String>,
}

/// The tags to add to one entity, and those to remove afterwards.
#[derive(Default)]
struct Edit<'a> {
    added: Vec<&'a str>,
    removed: OrdSet<&'a str>,
}

/// Lists and edits tags. Each format calls [`Self::visit`] for all entities of a schema.
pub(crate) struct Tagger<'a> {
    /// The edits whose entities have not been visited yet.
    edits: OrdMap<EntityType, OrdMap<&'a str, Edit<'a>>>,
    found: Vec<EntityTags>,
    budget: Budget,
}

impl<'a> Tagger<'a> {
    pub(crate) fn new(added: &'a [EntityTags], removed: &'a [EntityTags]) -> Self {
        let mut tagger = Self { edits: OrdMap::new(), found: Vec::new(), budget: Budget::new(MAX_PATH_BYTES) };
        for EntityTags { schema_entity, tags } in added {
            tagger.edit(schema_entity).added.extend(tags.iter().map(String::as_str));
        }

        for EntityTags { schema_entity, tags } in removed {
            tagger.edit(schema_entity).removed.extend(tags.iter().map(String::as_str));
        }
        tagger
    }

    fn edit(&mut self, entity: &'a Entity) -> &mut Edit<'a> {
        let path = entity.entity_path.strip_prefix('.').unwrap_or(&entity.entity_path);
        self.edits.entry(entity.entity_type).or_default().entry(path).or_default()
    }

    /// Returns the path of `name` in `scope`, which may be empty.
    pub(crate) fn path(&mut self, scope: &str, name: &str) -> Result<String, SchemaError> {
        self.budget.spend(scope.len() + name.len())?;
        Ok(if scope.is_empty() { name.to_owned() } else { format!("{scope}.{name}") })
    }

    /// Visits an entity that has `tags`, and returns its new tags if they differ. An edit may use any of the entity's
    /// `names`, and the listing uses the first.
    pub(crate) fn visit(&mut self, names: &[(EntityType, &str)], tags: Vec<String>) -> Option<Vec<String>> {
        let edits: Vec<_> = names.iter().filter_map(|(kind, path)| self.edits.get_mut(kind)?.remove(*path)).collect();
        let edited = (!edits.is_empty()).then(|| {
            let mut excluded: OrdSet<&str> = edits.iter().flat_map(|edit| &edit.removed).copied().collect();
            let all = tags.iter().map(String::as_str).chain(edits.iter().flat_map(|edit| &edit.added).copied());
            all.filter(|tag| excluded.insert(tag)).map(str::to_owned).collect()
        });
        let edited = edited.filter(|edited| *edited != tags);

        if !tags.is_empty()
            && let Some(&(entity_type, path)) = names.first()
        {
            self.found.push(EntityTags { schema_entity: Entity { entity_path: path.to_owned(), entity_type }, tags });
        }

        edited
    }

    /// Like [`Self::visit`], for an entity that a JSON object defines. Updates the object.
    pub(crate) fn visit_json(&mut self, names: &[(EntityType, &str)], entity: &mut Json) {
        let tags = entity.get(JSON_KEY).and_then(Json::as_array).unwrap_or_default();
        let tags = tags.iter().filter_map(Json::as_str).map(str::to_owned).collect();
        let Json::Object(members) = entity else { return };
        let Some(tags) = self.visit(names, tags) else { return };

        let position = members.iter().position(|(key, _)| key == JSON_KEY);
        let member = (!tags.is_empty())
            .then(|| (JSON_KEY.to_owned(), Json::Array(tags.into_iter().map(Json::String).collect())));
        members.splice(position.map_or(members.len()..members.len(), |at| at..at + 1), member);
    }

    /// Returns the tags that the entities had before the edits.
    ///
    /// # Errors
    /// An edit names an entity that was not visited.
    pub(crate) fn finish(self) -> Result<Vec<EntityTags>, SchemaError> {
        let missing = self.edits.iter().find_map(|(kind, paths)| Some((*kind, *paths.keys().next()?)));
        let Some((kind, path)) = missing else { return Ok(self.found) };
        let kind = if kind == EntityType::Record { "record" } else { "field" };
        Err(SchemaError::new(format!("the schema defines no {kind} with the path '{}' to tag", excerpt(path))))
    }
}
