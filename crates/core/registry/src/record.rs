//! The records of the `_schemas` topic, in Confluent's format.
//!
//! Encoding keeps Confluent's field order, because compaction compares the bytes of keys. For compatibility with other
//! registries, decoding accepts any field order and any `magic`, and treats `null` as an absent field.

use ottla_schema::limits::excerpt;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::config::{Config, Mode};
use crate::content::{Content, SchemaFields};
use crate::response::to_json;
use crate::stored_schema::StoredSchema;
use crate::subject::{DEFAULT_CONTEXT, SubjectName, context_name};

/// The subject of the `NOOP` record that holds a context's highest id. Other registries ignore `NOOP` records.
const MAX_ID_SUBJECT: &str = "ottla.max.id";
const TENANT: &str = "default";

/// The memory that a record with a value takes in the state's maps, in addition to its text.
const ENTRY_BYTES: usize = 2048;

/// Estimates the memory that a record adds to the state, in bytes. The subject in the key is stored in several maps.
/// The value is stored once, but while schemas are registered, it pins the pages that their parser has used around it.
pub(crate) fn held_bytes(key: &[u8], value: Option<&[u8]>) -> usize {
    value.map_or(0, |value| ENTRY_BYTES + 4 * key.len() + 3 * value.len())
}

/// A record to append to the topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogRecord {
    /// The key, as JSON.
    pub key: Vec<u8>,
    /// The value as JSON, or `None` for a tombstone.
    pub value: Option<Vec<u8>>,
}

/// A decoded record, ready for [`State::apply`](crate::State::apply).
#[derive(Debug)]
pub struct Change(pub(crate) Option<Update>);

/// Why the key or the value of a record cannot be decoded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct DecodeError(String);

impl Change {
    /// Decodes a record, where a `value` of `None` is a tombstone. Does not parse or validate a schema's text.
    ///
    /// # Errors
    /// The key is malformed or of an unknown type, so the record must be skipped. For values, see [`Self::defect`].
    pub fn decode(key: &[u8], value: Option<&[u8]>, timestamp_ms: i64) -> Result<Self, DecodeError> {
        let spelling = Spelling { key: key.to_vec(), held_bytes: held_bytes(key, value) };
        let Some(key) = Key::decode(key)? else { return Ok(Self(None)) };
        let value =
            value.map(|bytes| Value::decode(&key, bytes).unwrap_or_else(|error| Value::unreadable(bytes, error)));
        Ok(Self(Some(Update { key, spelling, value, timestamp_ms })))
    }

    /// Returns the error if the value cannot be decoded. The change must still be applied, because it supersedes the
    /// key's earlier value, which compaction will remove. It also keeps a schema's id and version from being reused.
    #[must_use]
    pub fn defect(&self) -> Option<&DecodeError> {
        if let Value::Unreadable { error, .. } = self.0.as_ref()?.value.as_ref()? { Some(error) } else { None }
    }
}

/// A record that affects the state.
#[derive(Debug)]
pub(crate) struct Update {
    pub(crate) key: Key,
    pub(crate) spelling: Spelling,
    /// The variant that corresponds to the key, or `None` for a tombstone.
    pub(crate) value: Option<Value>,
    pub(crate) timestamp_ms: i64,
}

/// A serialized key. The same key can have several serializations, for example with another field order.
#[derive(Debug)]
pub(crate) struct Spelling {
    pub(crate) key: Vec<u8>,
    /// The memory that is counted for the record with this key.
    pub(crate) held_bytes: usize,
}

/// A decoded record key.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Key {
    /// A version of a subject.
    Schema(SubjectName, i32),
    Config(SubjectName),
    Mode(SubjectName),
    /// Soft-deletes the subject's earlier records, up to a version.
    DeleteSubject(SubjectName),
    /// Purges the earlier, soft-deleted versions of a subject or a context.
    ClearSubject(SubjectName),
    Context(String),
    /// The highest id that a context has ever had.
    MaxId(String),
}

/// A decoded record value.
#[derive(Debug)]
pub(crate) enum Value {
    Schema {
        id: i32,
        is_deleted: bool,
        schema: Box<StoredSchema>,
    },
    Config(Box<Config>),
    Mode(Mode),
    /// The version of a [`Key::DeleteSubject`], or the id of a [`Key::MaxId`].
    Number(i32),
    /// A non-null value whose content is ignored, because the key holds all the data.
    Present,
    /// A value that cannot be decoded, with the id of its schema if it has one.
    Unreadable {
        id: Option<i32>,
        error: DecodeError,
    },
}

#[derive(Default, Serialize, Deserialize)]
struct KeyFields {
    keytype: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    subject: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    tenant: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    context: Option<String>,
    #[serde(skip_deserializing)]
    magic: u8,
}

/// The fields of all values except schemas.
#[derive(Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct ValueFields {
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    mode: Option<Mode>,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_id: Option<i32>,
}

impl Key {
    /// Decodes a record key. Returns `None` for a `NOOP` record, unless it holds a context's highest id.
    fn decode(bytes: &[u8]) -> Result<Option<Self>, DecodeError> {
        let fields: KeyFields = parse(bytes, "key")?;
        let subject = SubjectName::parse(fields.subject.as_deref().unwrap_or(""), DEFAULT_CONTEXT);
        Ok(Some(match fields.keytype.as_str() {
            "SCHEMA" => Self::Schema(subject, required(fields.version, "version")?),
            "CONFIG" => Self::Config(subject),
            "MODE" => Self::Mode(subject),
            "DELETE_SUBJECT" => Self::DeleteSubject(subject),
            "CLEAR_SUBJECT" => Self::ClearSubject(subject),
            "CONTEXT" => Self::Context(context_name(&required(fields.context, "context")?)),
            "NOOP" if subject.name == MAX_ID_SUBJECT => Self::MaxId(subject.context),
            "NOOP" => return Ok(None),
            other => return Err(DecodeError(format!("unknown key type '{}'", excerpt(other)))),
        }))
    }

    fn encode(&self) -> Vec<u8> {
        let typed = |keytype: &str| KeyFields { keytype: keytype.to_owned(), ..KeyFields::default() };
        let scoped = |keytype: &str, scope: &SubjectName| KeyFields { subject: subject_field(scope), ..typed(keytype) };
        let fields = match self {
            Self::Schema(subject, version) => {
                KeyFields { version: Some(*version), magic: 1, ..scoped("SCHEMA", subject) }
            }
            Self::Config(scope) => scoped("CONFIG", scope),
            Self::Mode(scope) => scoped("MODE", scope),
            Self::DeleteSubject(subject) => scoped("DELETE_SUBJECT", subject),
            Self::ClearSubject(scope) => scoped("CLEAR_SUBJECT", scope),
            Self::Context(context) => {
                KeyFields { tenant: Some(TENANT.to_owned()), context: Some(context.clone()), ..typed("CONTEXT") }
            }
            Self::MaxId(context) => {
                KeyFields { subject: Some(format!(":{context}:{MAX_ID_SUBJECT}")), ..typed("NOOP") }
            }
        };
        to_json(&fields).into_bytes()
    }
}

impl Value {
    fn decode(key: &Key, bytes: &[u8]) -> Result<Self, DecodeError> {
        let fields = || parse::<ValueFields>(bytes, "value");
        Ok(match key {
            Key::Schema(..) => {
                let fields: SchemaFields = parse(bytes, "value")?;
                let id = required(fields.id, "id")?;
                let is_deleted = fields.deleted == Some(true);
                let content = fields.into_content().map_err(|reason| DecodeError(format!("id {id}: {reason}")))?;
                Self::Schema { id, is_deleted, schema: Box::new(StoredSchema::new(content)) }
            }
            Key::Config(_) => Self::Config(parse(bytes, "value")?),
            Key::Mode(_) => Self::Mode(required(fields()?.mode, "mode")?),
            Key::DeleteSubject(_) => Self::Number(required(fields()?.version, "version")?),
            Key::MaxId(_) => Self::Number(required(fields()?.max_id, "maxId")?),
            Key::ClearSubject(_) | Key::Context(_) => Self::Present,
        })
    }

    fn unreadable(bytes: &[u8], error: DecodeError) -> Self {
        #[derive(Deserialize)]
        struct Fields {
            id: i32,
        }
        Self::Unreadable { id: parse::<Fields>(bytes, "value").ok().map(|fields| fields.id), error }
    }
}

/// The value of a `SCHEMA` record.
#[derive(Debug, Serialize)]
pub(crate) struct SchemaValue<'a> {
    pub(crate) subject: &'a SubjectName,
    pub(crate) version: i32,
    pub(crate) id: i32,
    #[serde(flatten)]
    pub(crate) content: &'a Content,
    pub(crate) deleted: bool,
}

impl LogRecord {
    pub(crate) fn schema(value: &SchemaValue<'_>) -> Self {
        Self::new(&Key::Schema(value.subject.clone(), value.version), value)
    }

    pub(crate) fn config(scope: &SubjectName, config: &Config) -> Self {
        Self::scoped(Key::Config, scope, config)
    }

    pub(crate) fn mode(scope: &SubjectName, mode: Mode) -> Self {
        Self::scoped(Key::Mode, scope, ValueFields { mode: Some(mode), ..ValueFields::default() })
    }

    pub(crate) fn delete_subject(subject: &SubjectName, version: i32) -> Self {
        Self::scoped(Key::DeleteSubject, subject, ValueFields { version: Some(version), ..ValueFields::default() })
    }

    pub(crate) fn context(context: &str) -> Self {
        #[derive(Serialize)]
        struct Fields<'a> {
            tenant: &'a str,
            context: &'a str,
        }

        Self::new(&Key::Context(context.to_owned()), &Fields { tenant: TENANT, context })
    }

    pub(crate) fn max_id(context: &str, id: i32) -> Self {
        Self::new(&Key::MaxId(context.to_owned()), &ValueFields { max_id: Some(id), ..ValueFields::default() })
    }

    fn scoped(key: fn(SubjectName) -> Key, scope: &SubjectName, fields: impl Serialize) -> Self {
        #[derive(Serialize)]
        struct Scoped<T> {
            #[serde(skip_serializing_if = "Option::is_none")]
            subject: Option<String>,
            #[serde(flatten)]
            fields: T,
        }

        Self::new(&key(scope.clone()), &Scoped { subject: subject_field(scope), fields })
    }

    fn new(key: &Key, value: &impl Serialize) -> Self {
        Self { key: key.encode(), value: Some(to_json(value).into_bytes()) }
    }
}

fn subject_field(scope: &SubjectName) -> Option<String> {
    (!scope.is_top_level()).then(|| scope.to_string())
}

fn parse<T: DeserializeOwned>(bytes: &[u8], part: &str) -> Result<T, DecodeError> {
    serde_json::from_slice(bytes)
        .map_err(|error| DecodeError(format!("malformed {part}: {}", excerpt(&error.to_string()))))
}

fn required<T>(field: Option<T>, name: &str) -> Result<T, DecodeError> {
    field.ok_or_else(|| DecodeError(format!("the field '{name}' is missing")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decode(key: &str, value: Option<&str>) -> Result<Option<Update>, DecodeError> {
        Change::decode(key.as_bytes(), value.map(str::as_bytes), 0).map(|change| change.0)
    }

    #[test]
    fn keys_keep_their_exact_bytes() {
        for key in [
            r#"{"keytype":"SCHEMA","subject":":.c:s","version":1,"magic":1}"#,
            r#"{"keytype":"CONFIG","magic":0}"#,
            r#"{"keytype":"MODE","subject":":.c:","magic":0}"#,
            r#"{"keytype":"DELETE_SUBJECT","subject":"s","magic":0}"#,
            r#"{"keytype":"CLEAR_SUBJECT","subject":"s","magic":0}"#,
            r#"{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0}"#,
            r#"{"keytype":"NOOP","subject":":.:ottla.max.id","magic":0}"#,
        ] {
            assert_eq!(String::from_utf8(decode(key, None).unwrap().unwrap().key.encode()).unwrap(), key);
        }
    }

    #[test]
    fn schema_record_with_reordered_missing_or_extra_fields_is_accepted() {
        let key = r#"{"magic":0,"version":2,"subject":"s","keytype":"SCHEMA","seq":9}"#;
        let value = r#"{"schema":"\"int\"","id":7,"references":null,"metadata":null}"#;
        let update = decode(key, Some(value)).unwrap().unwrap();
        assert_eq!(update.key, Key::Schema(SubjectName::parse("s", DEFAULT_CONTEXT), 2));
        assert_eq!(update.spelling.key, key.as_bytes());
        let Some(Value::Schema { id: 7, is_deleted: false, schema }) = update.value else { panic!("wrong value") };
        assert_eq!(schema.guid.to_string(), "ef524ea1-b91e-7317-3d93-8ade36c1db32");
    }

    #[test]
    fn noop_is_ignored_and_malformed_records_are_reported() {
        assert!(decode(r#"{"keytype":"NOOP","subject":null,"magic":0}"#, None).unwrap().is_none());
        for (key, value) in [
            ("not JSON", "{}"),
            (r#"{"keytype":"KEK"}"#, "{}"),
            (r#"{"keytype":"SCHEMA","subject":"s"}"#, r#"{"id":1,"schema":"x"}"#),
            (r#"{"keytype":"SCHEMA","subject":"s","version":1}"#, r#"{"schema":"x"}"#),
            (r#"{"keytype":"MODE"}"#, r#"{"mode":"SIDEWAYS"}"#),
        ] {
            let change = Change::decode(key.as_bytes(), Some(value.as_bytes()), 0);
            assert!(change.ok().is_none_or(|change| change.defect().is_some()), "{key} {value}");
        }
    }
}
