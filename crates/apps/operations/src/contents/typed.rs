//! The values whose type the file's format does not fix: configs, and the fields of records.
//!
//! YAML would read `01234` and `+4930` as numbers, and lose their text. Here, a scalar is a number only if JSON would
//! read it so, and then it keeps its spelling. Any other scalar is the text that was typed.

use std::borrow::Cow;
use std::fmt;

use ottla_collections::OrdMap;
use schemars::{JsonSchema, SchemaGenerator, json_schema};
use serde::de::{self, MapAccess, SeqAccess, Visitor};
use serde::ser::{Error as _, SerializeMap as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};
use serde_saphyr::Spanned;

use super::yaml::{text_at, with_text_from};

/// A value as the broker receives it, except that it may have a unit.
#[derive(Debug, Clone, Serialize)]
pub(super) struct ConfigValue(pub(super) String);

/// The fields of a declared record, each as JSON text.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(with = "OrdMap<String, Value>", inline, description = "")]
pub(super) struct RecordFields(pub(super) OrdMap<String, Box<RawValue>>);

/// Any value of the file. It is serialized as JSON.
enum Node {
    Null,
    Boolean {
        value: bool,
        typed: String,
    },
    /// In JSON's syntax.
    Number(String),
    Text(String),
    List(Vec<Self>),
    /// In the order of the file.
    Map(Vec<(String, Self)>),
}

/// What the YAML library makes of a value. It does not pass on the text of the first three.
enum Inferred {
    Null,
    Boolean(bool),
    Number,
    Other(Node),
}

impl<'de> Deserialize<'de> for ConfigValue {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = Node::deserialize(deserializer)?.into_config();
        text.map(Self).ok_or_else(|| de::Error::custom("expected a string, a number, a boolean or a list"))
    }
}

impl JsonSchema for ConfigValue {
    fn schema_name() -> Cow<'static, str> {
        "ConfigValue".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> schemars::Schema {
        json_schema!({
            "description": "Times and sizes accept units, such as 7d and 1MiB.",
            "type": ["string", "number", "boolean", "array"],
        })
    }
}

impl<'de> Deserialize<'de> for RecordFields {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut fields = OrdMap::new();
        for (name, Spanned { value, defined, .. }) in OrdMap::<String, Spanned<Node>>::deserialize(deserializer)? {
            let json = to_raw_value(&value.into_field(&name)).map_err(de::Error::custom)?;
            let original = with_text_from(defined, |text| original_json(text, &json));
            fields.insert(name, original.unwrap_or(json));
        }

        Ok(Self(fields))
    }
}

/// Returns the start of `text` if it is JSON with the same value as `json`, so that a record gets those bytes.
fn original_json(text: &str, json: &RawValue) -> Option<Box<RawValue>> {
    let original = serde_json::Deserializer::from_str(text).into_iter::<&RawValue>().next()?.ok()?;
    let parse = |json: &RawValue| serde_json::from_str::<Value>(json.get()).ok();
    if parse(original) != parse(json) {
        return None;
    }

    // The line ends are those of the editor, not of the record.
    RawValue::from_string(original.get().replace("\r\n", "\n")).ok()
}

impl Node {
    /// Joins the items of a list with commas. Returns `None` for a null or a map.
    fn into_config(self) -> Option<String> {
        match self {
            Self::Boolean { typed, .. } | Self::Number(typed) | Self::Text(typed) => Some(typed),
            Self::List(items) => {
                let items: Option<Vec<String>> = items.into_iter().map(Self::into_config).collect();
                Some(items?.join(","))
            }
            Self::Null | Self::Map(_) => None,
        }
    }

    /// Gives the value the type that the field `name` has in the JSON form of a record.
    fn into_field(self, name: &str) -> Self {
        match (name, self) {
            ("topic" | "headers", node) => node.with_scalars_as_text(),
            ("partition" | "offset" | "timestamp", Self::Text(text)) => match text.parse::<i64>() {
                Ok(number) => Self::Number(number.to_string()),
                Err(_) => Self::Text(text),
            },
            // A whole key or value is stored as it is typed, which JSON's booleans cannot express for `True`.
            ("key" | "value", Self::Boolean { value, typed }) if typed != value.to_string() => Self::Text(typed),
            (_, node) => node,
        }
    }

    fn with_scalars_as_text(self) -> Self {
        match self {
            Self::Null => Self::Null,
            Self::Boolean { typed, .. } | Self::Number(typed) | Self::Text(typed) => Self::Text(typed),
            Self::List(items) => Self::List(items.into_iter().map(Self::with_scalars_as_text).collect()),
            Self::Map(members) => {
                Self::Map(members.into_iter().map(|(key, value)| (key, value.with_scalars_as_text())).collect())
            }
        }
    }
}

impl Serialize for Node {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Null => serializer.serialize_unit(),
            Self::Boolean { value, .. } => serializer.serialize_bool(*value),
            Self::Number(typed) => {
                let number: &RawValue = serde_json::from_str(typed).map_err(S::Error::custom)?;
                number.serialize(serializer)
            }
            Self::Text(text) => serializer.serialize_str(text),
            Self::List(items) => serializer.collect_seq(items),
            Self::Map(members) => {
                let mut map = serializer.serialize_map(Some(members.len()))?;
                for (key, value) in members {
                    map.serialize_entry(key, value)?;
                }
                map.end()
            }
        }
    }
}

impl<'de> Deserialize<'de> for Node {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let Spanned { value, defined, .. } = Spanned::<Inferred>::deserialize(deserializer)?;

        match value {
            Inferred::Other(node) => Ok(node),
            Inferred::Boolean(value) => Ok(Self::Boolean { value, typed: text_at(defined) }),
            Inferred::Number => {
                let typed = text_at(defined);
                let is_json = serde_json::from_str::<&RawValue>(&typed).is_ok();
                Ok(if is_json { Self::Number(typed) } else { Self::Text(typed) })
            }
            Inferred::Null => match text_at(defined).as_str() {
                typed @ ("Null" | "NULL") => {
                    Err(de::Error::custom(format!("{typed} can be a text or no value; write '{typed}' or null")))
                }
                _ => Ok(Self::Null),
            },
        }
    }
}

impl<'de> Deserialize<'de> for Inferred {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(InferredVisitor)
    }
}

struct InferredVisitor;

macro_rules! visit_numbers {
    ($($method:ident: $number:ty),*) => {$(
        fn $method<E>(self, _: $number) -> Result<Inferred, E> {
            Ok(Inferred::Number)
        }
    )*};
}

impl<'de> Visitor<'de> for InferredVisitor {
    type Value = Inferred;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    visit_numbers!(visit_i64: i64, visit_u64: u64, visit_i128: i128, visit_u128: u128, visit_f64: f64);

    fn visit_unit<E>(self) -> Result<Inferred, E> {
        Ok(Inferred::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Inferred, E> {
        Ok(Inferred::Boolean(value))
    }

    fn visit_str<E>(self, text: &str) -> Result<Inferred, E> {
        Ok(Inferred::Other(Node::Text(text.to_owned())))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Inferred, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = access.next_element()? {
            items.push(item);
        }
        Ok(Inferred::Other(Node::List(items)))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Inferred, A::Error> {
        let mut members = Vec::new();
        while let Some(member) = access.next_entry()? {
            members.push(member);
        }
        Ok(Inferred::Other(Node::Map(members)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::contents::yaml::parse;

    /// YAML would read each of these as a number or a boolean, with another spelling.
    const LOOKALIKES: &[&str] =
        &["01234", "+4915112345678", "0x1F", "0o17", "0b1", "1_000", ".5", "5.", "-.inf", ".nan", "00", "no", "12:30"];

    fn field(name: &str, typed: &str) -> String {
        let RecordFields(fields) = parse(format!("é: 0\n{name}: {typed}")).unwrap();
        fields[name].get().to_owned()
    }

    #[test]
    fn a_scalar_that_is_not_json_is_the_text_that_was_typed() {
        for typed in LOOKALIKES {
            assert_eq!(field("key", &format!("{typed}  # comment")), format!("\"{typed}\""));
            assert_eq!(field("value", &format!("{{a: [{typed} ]}}")), format!("{{\"a\":[\"{typed}\"]}}"));
        }
    }

    #[test]
    fn json_in_a_record_keeps_its_spelling() {
        for (typed, expected) in [
            (r#"{"b": 1.10, "a": 2}"#, r#"{"b": 1.10, "a": 2}"#),
            ("{\"b\": 1,\r\n \"a\": 2}", "{\"b\": 1,\n \"a\": 2}"),
            ("{b: 1.10, a: [1e3, -0, 1e999]}", r#"{"b":1.10,"a":[1e3,-0,1e999]}"#),
            ("1234567890123456789012345678901234567890", "1234567890123456789012345678901234567890"),
            (r#""\ud83d\ude00""#, r#""\ud83d\ude00""#),
            ("12 monkeys", r#""12 monkeys""#),
            ("True", r#""True""#),
            ("{a: True, b: ~, c: , 007: null}", r#"{"a":true,"b":null,"c":null,"007":null}"#),
        ] {
            assert_eq!(field("value", typed), expected);
        }
    }

    #[test]
    fn an_alias_has_the_text_of_its_anchor() {
        let value = field("value", "{a: &zip 01234, b: *zip, c: &base {d: 1.10}, e: {<<: *base}}");
        assert_eq!(value, r#"{"a":"01234","b":"01234","c":{"d":1.10},"e":{"d":1.10}}"#);
    }

    #[test]
    fn headers_are_text_and_positions_are_numbers() {
        let headers = field("headers", "[{key: 1, value: 1.10}, {key: true, value: null}]");
        assert_eq!(headers, r#"[{"key":"1","value":"1.10"},{"key":"true","value":null}]"#);
        assert_eq!(field("partition", "'2'"), "2");
    }

    #[test]
    fn a_config_is_the_text_that_was_typed() {
        for typed in LOOKALIKES.iter().chain(&["1.10", "1e3", "TRUE"]) {
            let configs: Vec<ConfigValue> = parse(format!("[{typed}, [a, {typed}]]")).unwrap();
            assert_eq!(configs[0].0, *typed);
            assert_eq!(configs[1].0, format!("a,{typed}"));
        }
    }

    #[test]
    fn a_null_in_capitals_is_ambiguous() {
        let error = parse::<RecordFields>("key: a\nvalue: NULL".to_owned()).unwrap_err();
        assert!(error.contains("write 'NULL' or null") && error.contains("line 2"), "{error}");
    }
}
