//! Finds a part of a JSON text without building a tree, which would be slower and many times as large as the text.

use std::borrow::Cow;
use std::fmt;

use serde::de::{DeserializeSeed, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer as _};
use serde_json::Deserializer;
use serde_json::value::RawValue;

/// Returns the JSON at `path`, whose elements are field names or array indexes, or `None` if there is no such part.
/// Fails if `data` is not JSON.
pub(super) fn select<'a>(data: &'a [u8], path: &[String]) -> Result<Option<&'a str>, ()> {
    let mut json = str::from_utf8(data).map_err(drop)?;
    for name in path {
        match Deserializer::from_str(json).deserialize_any(Child(name)) {
            Ok(Some(child)) => json = child.get(),
            Err(error) if !error.is_data() => return Err(()),
            // A data error means that the JSON is neither an object nor an array.
            Ok(None) | Err(_) => return Ok(None),
        }
    }

    Ok(Some(json))
}

/// Returns the content of a JSON string, or `None` for any other JSON.
pub(super) fn unquote(json: &str) -> Option<Cow<'_, str>> {
    json.starts_with('"').then(|| serde_json::from_str(json).ok().map(|Text(text)| text))?
}

/// A string that is copied only if it has escapes. An unpaired surrogate, such as a cut emoji, is replaced by U+FFFD.
struct Text<'a>(Cow<'a, str>);

impl<'de> Deserialize<'de> for Text<'de> {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        // `serde_json` accepts an unpaired surrogate only if it is asked for bytes.
        deserializer.deserialize_bytes(TextVisitor).map(Text)
    }
}

struct TextVisitor;

impl<'de> Visitor<'de> for TextVisitor {
    type Value = Cow<'de, str>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    fn visit_borrowed_bytes<E>(self, bytes: &'de [u8]) -> Result<Self::Value, E> {
        Ok(String::from_utf8_lossy(bytes))
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<Self::Value, E> {
        Ok(String::from_utf8_lossy(bytes).into_owned().into())
    }
}

/// Compares a field's name without decoding it. A name with an unpaired surrogate equals no other.
struct IsName<'a>(&'a str);

impl<'de> DeserializeSeed<'de> for IsName<'_> {
    type Value = bool;

    fn deserialize<D: serde::Deserializer<'de>>(self, deserializer: D) -> Result<bool, D::Error> {
        deserializer.deserialize_bytes(self)
    }
}

impl Visitor<'_> for IsName<'_> {
    type Value = bool;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a name")
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<bool, E> {
        Ok(bytes == self.0.as_bytes())
    }
}

struct Child<'a>(&'a str);

impl<'de> Visitor<'de> for Child<'_> {
    type Value = Option<&'de RawValue>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object or an array")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut found = None;
        while let Some(is_wanted) = map.next_key_seed(IsName(self.0))? {
            if is_wanted {
                found = Some(map.next_value()?);
            } else {
                map.next_value::<IgnoredAny>()?;
            }
        }
        Ok(found)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Self::Value, A::Error> {
        let wanted = self.0.parse();
        let mut index = 0_usize;
        let mut found = None;
        while let Some(element) = elements.next_element()? {
            if wanted == Ok(index) {
                found = Some(element);
            }
            index += 1;
        }

        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cut_emoji_hides_nothing() {
        let json = br#"{"\ud83d": 1, "title": "great \ud83d"}"#;
        let title = select(json, &["title".to_owned()]).unwrap().unwrap();
        assert!(unquote(title).unwrap().starts_with("great "));
    }
}
