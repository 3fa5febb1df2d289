//! The objects of the registry's REST API.

use std::fmt;
use std::str::FromStr;

use ottla_schema::Format;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// A schema as it is registered: its text, and the versions that it depends on.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Definition {
    #[serde(rename = "schemaType", default, serialize_with = "write_format", deserialize_with = "read_format")]
    pub(crate) format: Format,
    #[serde(rename = "schema")]
    pub(crate) text: String,
    #[serde(default, deserialize_with = "null_as_empty", skip_serializing_if = "Vec::is_empty")]
    pub(crate) references: Vec<Reference>,
}

/// A dependency of a schema.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Reference {
    /// An Avro full name, a Protobuf import path or a `$ref` target.
    pub(crate) name: String,
    pub(crate) subject: String,
    pub(crate) version: i32,
}

/// A stored schema. Which of the optional fields a response has depends on the request and on the registry.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct Entry {
    pub(crate) subject: Option<String>,
    pub(crate) version: Option<i32>,
    pub(crate) id: Option<i32>,
    pub(crate) guid: Option<String>,
    #[serde(flatten)]
    pub(crate) definition: Definition,
}

/// The result of a compatibility check.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Verdict {
    pub(crate) is_compatible: bool,
    /// Only Ottla's registry reports these.
    #[serde(default, deserialize_with = "null_as_empty")]
    pub(crate) incompatibilities: Vec<Incompatibility>,
    #[serde(default, deserialize_with = "null_as_empty")]
    pub(crate) messages: Vec<String>,
}

/// The JSON form of an [`ottla_schema::Incompatibility`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Incompatibility {
    /// The version of the old schema, if it is registered.
    pub(crate) version: Option<i32>,
    /// `BACKWARD` or `FORWARD`.
    pub(crate) direction: String,
    pub(crate) rule: String,
    pub(crate) path: String,
    pub(crate) description: String,
    pub(crate) old: Option<String>,
    pub(crate) new: Option<String>,
    pub(crate) fix: String,
}

/// `SUBJECT[:VERSION]`, where the version is a number or `latest`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SubjectVersion {
    pub(crate) subject: String,
    pub(crate) version: Option<Version>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Version {
    Latest,
    Number(i32),
}

impl FromStr for SubjectVersion {
    type Err = String;

    /// Any other text after the last colon belongs to the subject, as in `:.context:orders-value`.
    fn from_str(text: &str) -> Result<Self, String> {
        let (subject, version) = match text.rsplit_once(':') {
            Some((subject, "latest")) => (subject, Some(Version::Latest)),
            Some((subject, digits)) if digits.bytes().all(|byte| byte.is_ascii_digit()) => {
                let number = digits.parse::<i32>().ok().filter(|number| *number > 0);
                (subject, Some(Version::Number(number.ok_or("a version is a number from 1, or `latest`")?)))
            }
            Some(_) | None => (text, None),
        };
        if subject.is_empty() {
            return Err("the subject is empty".to_owned());
        }
        Ok(Self { subject: subject.to_owned(), version })
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Latest => f.write_str("latest"),
            Self::Number(number) => write!(f, "{number}"),
        }
    }
}

fn write_format<S: Serializer>(format: &Format, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(format.name())
}

fn read_format<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Format, D::Error> {
    let Some(name) = Option::<String>::deserialize(deserializer)? else { return Ok(Format::default()) };
    Format::from_name(&name).ok_or_else(|| de::Error::custom(format!("unknown schema type \"{name}\"")))
}

fn null_as_empty<'de, D: Deserializer<'de>, T: Deserialize<'de>>(deserializer: D) -> Result<Vec<T>, D::Error> {
    Option::<Vec<T>>::deserialize(deserializer).map(Option::unwrap_or_default)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_number_or_latest_after_the_last_colon_is_a_version() {
        let parse = |text: &str| text.parse::<SubjectVersion>().ok().map(|it| (it.subject, it.version));
        assert_eq!(parse(":.c:s"), Some((":.c:s".to_owned(), None)));
        assert_eq!(parse(":.c:s:2"), Some((":.c:s".to_owned(), Some(Version::Number(2)))));
        assert_eq!(parse("s:1:latest"), Some(("s:1".to_owned(), Some(Version::Latest))));
        assert_eq!(["", ":1", "s:", "s:0"].map(parse), [None, None, None, None]);
    }
}
