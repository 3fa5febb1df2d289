//! The key or the value of a declared record, whose bytes must be those in the file.

use std::fmt;

use schemars::JsonSchema;
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};

/// Any value, as JSON text. Unlike [`Value`], it keeps the order of keys, and integers of any size.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(with = "Value", inline, description = "")]
pub(super) struct JsonText(pub(super) Box<RawValue>);

impl JsonText {
    fn of(value: impl Serialize) -> Self {
        Self(to_raw_value(&value).expect("the value has no map"))
    }

    /// Uses the text at the start of `source` if it is the same value in JSON, because parsing has rounded the numbers.
    pub(super) fn keep_spelling(&mut self, source: &str) {
        let parse = |json: &RawValue| serde_json::from_str::<Value>(json.get()).ok();
        if let Some(Ok(original)) = serde_json::Deserializer::from_str(source).into_iter::<Box<RawValue>>().next()
            && parse(&original) == parse(&self.0)
        {
            self.0 = original;
        }
    }
}

impl<'de> Deserialize<'de> for JsonText {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(TextVisitor)
    }
}

struct TextVisitor;

macro_rules! visit_scalars {
    ($($method:ident: $scalar:ty),*) => {$(
        fn $method<E>(self, value: $scalar) -> Result<JsonText, E> {
            Ok(JsonText::of(value))
        }
    )*};
}

impl<'de> Visitor<'de> for TextVisitor {
    type Value = JsonText;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    visit_scalars!(
        visit_bool: bool, visit_i64: i64, visit_u64: u64, visit_i128: i128, visit_u128: u128, visit_f64: f64,
        visit_str: &str
    );

    fn visit_unit<E>(self) -> Result<JsonText, E> {
        Ok(JsonText::of(()))
    }

    fn visit_none<E>(self) -> Result<JsonText, E> {
        Ok(JsonText::of(()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<JsonText, A::Error> {
        let mut items = Vec::new();
        while let Some(JsonText(item)) = access.next_element()? {
            items.push(item);
        }
        Ok(JsonText::of(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<JsonText, A::Error> {
        let mut members = Vec::new();
        while let Some((key, JsonText(value))) = access.next_entry::<String, _>()? {
            members.push(format!("{}:{value}", Value::from(key)));
        }
        Ok(JsonText(RawValue::from_string(format!("{{{}}}", members.join(","))).expect("the members are JSON")))
    }
}
