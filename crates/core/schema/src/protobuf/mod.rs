//! Protocol Buffers schemas, in `proto2` and `proto3` syntax.
//!
//! [`source`] parses text into a `FileDescriptorProto` that keeps type names and options as they were written.
//! [`mod@print`] turns that descriptor into canonical text. [`link`] resolves the names and builds the [`model`] on
//! which everything else works: [`compare`], [`validate`], [`decode`], [`encode`] and [`custom_options`]. No schema is
//! linked with `prost-reflect`, which is stricter than the registry and does not bound its work.

mod builtin;
mod compare;
mod custom_options;
mod decode;
mod descriptor;
mod encode;
mod encoding;
mod indexes;
mod lexer;
mod link;
mod logical;
mod model;
mod number;
mod options;
mod print;
mod rule;
mod shape;
mod source;
mod syntax;
mod tags;
mod template;
#[cfg(test)]
mod tests;
mod validate;

use ottla_collections::{OrdSet, Order as _};
use prost_types::FileDescriptorProto;

use self::model::{Message, Model};
use self::options::Order;
use crate::json::{Json, payload};
use crate::limits::MAX_SCHEMA_BYTES;
use crate::tags::Tagger;
use crate::{Budget, Direction, Incompatibility, PayloadError, Reference, SchemaError, Strictness, TooComplex};

/// A parsed `.proto` file and everything that it imports.
#[derive(Debug)]
pub(crate) struct ProtobufSchema {
    canonical: String,
    normalized: String,
    /// The schema's own file and then its transitive imports, all with fully qualified type names.
    files: Vec<FileDescriptorProto>,
    model: Model,
    /// Why the imports alone are not enough, if the schema uses a type of a reference that no file imports.
    missing_import: Option<SchemaError>,
    /// The canonical text without the custom options, if the schema is a descriptor that has some.
    without_custom_options: Option<String>,
}

impl ProtobufSchema {
    /// Parses `.proto` text or a `FileDescriptorProto` in base64.
    pub(crate) fn parse(text: &str, references: &[Reference<'_>], strictness: Strictness) -> Result<Self, SchemaError> {
        // A descriptor has only the numbers of its custom options. Their names are known once its imports are linked.
        let schema = Self::link(text, references, strictness)?;
        let Some(complete) = source::with_custom_options(text, &schema.model)? else { return Ok(schema) };
        Ok(Self { without_custom_options: Some(schema.canonical), ..Self::link(&complete, references, strictness)? })
    }

    fn link(text: &str, references: &[Reference<'_>], strictness: Strictness) -> Result<Self, SchemaError> {
        // Stored text is never reprinted, so only a new schema has to fit the size limit once it is printed.
        let max_bytes = match strictness {
            Strictness::New => MAX_SCHEMA_BYTES,
            Strictness::Stored => 8 * MAX_SCHEMA_BYTES,
        };

        let file = source::parse(text)?;
        let canonical = print::file(&file, Order::AsWritten, max_bytes)?;

        let mut files = source::with_imports(file, references, &[])?;
        let imported: OrdSet<_> = files[1..].iter().map(FileDescriptorProto::name).collect();
        let mut unimported: Vec<_> =
            references.iter().filter(|it| !imported.contains(it.name)).map(|it| it.name.to_owned()).collect();
        let (model, missing_import) = match link::link(&mut files) {
            // Confluent's registry finds the types of a reference even if its name is not the path of an import.
            Err(error) if !unimported.is_empty() => {
                files = source::with_imports(source::parse(text)?, references, &unimported)?;
                (link::link(&mut files)?, Some(error))
            }
            linked => (linked?, None),
        };

        // Merging the assignments to an option nests them. If that exceeds a limit, they stay as they are written.
        let folded = syntax::with_folded_maps(&files[0]);
        let normalized = custom_options::normalized(&folded, &model)
            .and_then(|file| print::file(&file, Order::Sorted, max_bytes))
            .or_else(|_| print::file(&folded, Order::Sorted, max_bytes))?;

        if missing_import.is_some() {
            // Clients can link the serialized descriptor only if it imports these files.
            files[0].dependency.append(&mut unimported);
        }

        Ok(Self { canonical, normalized, files, model, missing_import, without_custom_options: None })
    }

    pub(crate) fn canonical(&self) -> String {
        self.canonical.clone()
    }

    pub(crate) fn normalized(&self) -> String {
        self.normalized.clone()
    }

    pub(crate) fn serialized(&self) -> String {
        descriptor::serialize(&self.files[0], &self.files[1..], &self.model)
    }

    pub(crate) fn text_without_custom_options(&self) -> Option<&str> {
        self.without_custom_options.as_deref()
    }

    pub(crate) fn readings(&self, written: &[u32], budget: &mut Budget) -> Result<Vec<Vec<u32>>, TooComplex> {
        Ok(indexes::readings(&self.model, written, budget)?.into_iter().map(|(indexes, _)| indexes).collect())
    }

    pub(crate) fn resolve(
        &self,
        written: Vec<u32>,
        payload: &[u8],
        budget: &mut Budget,
    ) -> Result<Vec<u32>, PayloadError> {
        indexes::resolve(&self.model, written, payload, budget)
    }

    pub(crate) fn record_name(&self, indexes: &[u32]) -> Option<String> {
        self.model.at(indexes).map(|message| message.name.clone())
    }

    pub(crate) fn message_indexes(&self, name: &str) -> Option<Vec<u32>> {
        self.model.indexes_of(name)
    }

    pub(crate) fn check_fields(&self) -> Result<(), SchemaError> {
        self.missing_import.clone().map_or(Ok(()), Err)
    }

    pub(crate) fn top_level_fields(&self) -> Vec<&str> {
        let messages = self.model.top_level.explicit.iter().map(|id| &self.model.messages[*id]);
        messages.flat_map(|message| &message.fields).map(|field| field.name.as_str()).collect()
    }

    pub(crate) fn visit_tags(&self, tagger: &mut Tagger<'_>) -> Result<String, SchemaError> {
        let mut file = source::parse(&self.canonical)?;
        tags::visit(&mut file.message_type, "", tagger)?;
        print::file(&file, Order::AsWritten, MAX_SCHEMA_BYTES)
    }

    pub(crate) fn compare(
        &self,
        old: &Self,
        direction: Direction,
        budget: &mut Budget,
    ) -> Result<Vec<Incompatibility>, TooComplex> {
        compare::compare(&self.model, &old.model, direction, budget)
    }

    pub(crate) fn validate(&self, indexes: &[u32], payload: &[u8], budget: &mut Budget) -> Result<(), PayloadError> {
        validate::validate(&self.model, self.message(indexes)?, payload, budget).map(drop)
    }

    pub(crate) fn decode(&self, indexes: &[u32], payload: &[u8], budget: &mut Budget) -> Result<String, PayloadError> {
        // Validate first, because the decoder does not check required fields, or the strings of `proto3`.
        self.validate(indexes, payload, budget)?;
        Ok(decode::decode(&self.model, self.message(indexes)?, payload, budget)?.to_string())
    }

    pub(crate) fn encode(&self, indexes: &[u32], json: &str) -> Result<Vec<u8>, PayloadError> {
        let json = Json::parse(json).map_err(payload::invalid)?;
        let payload = encode::encode(&self.model, self.message(indexes)?, &json)?;

        // Validate the result, because the encoder does not check required fields.
        self.validate(indexes, &payload, &mut Budget::for_payloads(payload.len()))?;
        Ok(payload)
    }

    pub(crate) fn message_names(&self) -> Vec<&str> {
        let own = self.model.messages.iter().filter(|it| !it.is_imported && !it.is_implicit);
        let mut found: Vec<_> = own.filter_map(|it| Some((self.model.indexes_of(&it.name)?, &*it.name))).collect();
        found.order();
        found.into_iter().map(|(_, name)| name).collect()
    }

    pub(crate) fn template(&self, indexes: &[u32], budget: &mut Budget) -> Result<Json, PayloadError> {
        Ok(template::message(&self.model, self.message(indexes)?, &mut Vec::new(), budget)?.unwrap_or(Json::Null))
    }

    fn message(&self, indexes: &[u32]) -> Result<&Message, PayloadError> {
        let missing = || PayloadError::new(format!("the schema has no message at the indexes {indexes:?}"));
        self.model.at(indexes).ok_or_else(missing)
    }
}
