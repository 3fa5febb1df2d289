//! The parts of a schema that make up its identity.

use md5::{Digest as _, Md5};
use ottla_schema::Format;
use ottla_schema::wire::Guid;
use serde::ser::SerializeStruct as _;
use serde::{Deserialize, Serialize, Serializer};

use crate::metadata::{Metadata, null_as_default};
use crate::response::to_json;
use crate::rules::RuleSet;
use crate::subject::SubjectName;

/// A schema as the registry stores it. Within a context, equal contents share an id.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Content {
    pub(crate) format: Format,
    pub(crate) references: Vec<SchemaReference>,
    pub(crate) metadata: Option<Metadata>,
    pub(crate) rule_set: Option<RuleSet>,
    pub(crate) text: String,
}

impl Content {
    /// Computes the GUID. The hash omits the format and has no separators, so different contents can share a GUID.
    pub(crate) fn guid(&self) -> Guid {
        let mut hash = Md5::new();
        hash.update(&self.text);

        for reference in &self.references {
            hash.update(&reference.name);
            hash.update(&reference.subject);
            hash.update(reference.version.to_be_bytes());
        }

        if let Some(metadata) = &self.metadata {
            hash.update([1_u8]);
            let tags = metadata.tags.iter().flat_map(|(path, tags)| std::iter::once(path).chain(tags));
            let properties = metadata.properties.iter().flat_map(|(name, value)| [name, value]);
            tags.chain(properties).chain(&metadata.sensitive).for_each(|text| hash.update(text));
        }

        if let Some(rule_set) = &self.rule_set {
            hash.update([2_u8]);
            hash.update(to_json(rule_set));
        }

        Guid(hash.finalize().into())
    }

    /// Returns the value of a metadata property.
    pub(crate) fn property(&self, name: &str) -> Option<&str> {
        self.metadata.as_ref()?.properties.get(name).map(String::as_str)
    }
}

/// Writes the fields that records and responses have in common, in Confluent's order.
impl Serialize for Content {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct("Content", 5)?;
        fields.serialize_field("schemaType", self.format.name())?;

        if !self.references.is_empty() {
            fields.serialize_field("references", &self.references)?;
        }

        if let Some(metadata) = &self.metadata {
            fields.serialize_field("metadata", metadata)?;
        }
        if let Some(rule_set) = &self.rule_set {
            fields.serialize_field("ruleSet", rule_set)?;
        }

        fields.serialize_field("schema", &self.text)?;
        fields.end()
    }
}

/// A schema's dependency on a version of a subject.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct SchemaReference {
    /// An Avro full name, a Protobuf import path or a `$ref` target.
    #[serde(deserialize_with = "null_as_default")]
    pub(crate) name: String,
    #[serde(deserialize_with = "null_as_default")]
    pub(crate) subject: String,
    #[serde(deserialize_with = "null_as_default")]
    pub(crate) version: i32,
}

impl SchemaReference {
    /// Returns the referenced subject and version, given the referrer's context.
    pub(crate) fn target(&self, context: &str) -> (SubjectName, i32) {
        (SubjectName::parse(&self.subject, context), self.version)
    }
}

/// A schema as it is written in a request body or in the value of a `SCHEMA` record.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SchemaFields {
    pub(crate) id: Option<i32>,
    pub(crate) version: Option<i32>,
    pub(crate) deleted: Option<bool>,
    schema_type: Option<String>,
    references: Option<Vec<SchemaReference>>,
    metadata: Option<Metadata>,
    rule_set: Option<RuleSet>,
    pub(crate) schema: Option<String>,
}

impl SchemaFields {
    /// Returns the content, without looking at its text.
    ///
    /// # Errors
    /// The text is missing or the format is unknown.
    pub(crate) fn into_content(self) -> Result<Content, &'static str> {
        let format = match self.schema_type.as_deref() {
            None | Some("") => Format::default(),
            Some(name) => Format::from_name(name).ok_or("schemaType must be AVRO, PROTOBUF or JSON")?,
        };
        Ok(Content {
            format,
            references: self.references.unwrap_or_default(),
            metadata: self.metadata,
            rule_set: self.rule_set,
            text: self.schema.ok_or("the field 'schema' is missing")?,
        })
    }
}

/// Returns the hash of a schema's text.
pub(crate) fn fingerprint(text: &str) -> [u8; 16] {
    Md5::digest(text).into()
}
