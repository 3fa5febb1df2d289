//! A key or a value as text of a bounded length.

use std::fmt::Display;

use schemars::JsonSchema;
use serde::Serialize;

use super::format::{Decoding, Syntax};

/// A key or a value.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Payload {
    /// The stored size, without compression.
    pub size_bytes: usize,
    /// The data as text.
    pub text: String,
    /// What kind of text it is.
    pub syntax: Syntax,
    /// The format or schema that `text` results from, such as `text`, `int64` or `AVRO, id 7`.
    pub format: String,
    /// Whether only the look of the bytes suggests that format.
    pub is_guess: bool,
    /// Whether `text` is only the beginning.
    pub is_truncated: bool,
    /// Why the data is shown as it is stored, although it has a format or seems to have a schema id.
    pub decode_error: Option<String>,
}

impl Payload {
    /// Shows the outcome of decoding `data`, in at most `limit_bytes` of text.
    pub fn new(data: &[u8], outcome: Result<Option<Decoding>, impl Display>, limit_bytes: usize) -> Self {
        match outcome {
            Ok(Some(decoding)) => Self::shortened(data.len(), decoding, limit_bytes),
            Ok(None) => Self::stored(data, limit_bytes),
            Err(error) => Self { decode_error: Some(error.to_string()), ..Self::stored(data, limit_bytes) },
        }
    }

    /// Shows `data` without decoding it.
    #[must_use]
    pub fn stored(data: &[u8], limit_bytes: usize) -> Self {
        Self::shortened(data.len(), Decoding::stored(data, limit_bytes), limit_bytes)
    }

    /// Shows the text of data whose stored size is `size_bytes`.
    #[must_use]
    pub fn shortened(size_bytes: usize, decoding: Decoding, limit_bytes: usize) -> Self {
        let Decoding { label, syntax, text, is_guess, .. } = decoding;
        // The hex dump that the page makes of hexadecimal text is about twice as long.
        let limit_bytes = if syntax == Syntax::Hex { limit_bytes / 2 } else { limit_bytes };
        let shown = (0..=limit_bytes.min(text.len())).rev().find_map(|end| text.get(..end)).unwrap_or_default();
        let is_truncated = shown.len() < text.len();
        let format = label.into_owned();
        Self { size_bytes, text: shown.to_owned(), syntax, format, is_guess, is_truncated, decode_error: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_beginning_of_long_data_keeps_its_syntax_and_whole_characters() {
        let cases: [(&[u8], _, _); 3] = [
            ("ab€d".as_bytes(), "ab", Syntax::Text),
            (b"[ 1, 2, 3 ]", "[1,2", Syntax::Json),
            (b"\x12\0", "12", Syntax::Hex),
        ];
        for (data, text, syntax) in cases {
            let it = Payload::stored(data, 4);
            assert_eq!((&*it.text, it.syntax, it.is_truncated, it.size_bytes), (text, syntax, true, data.len()));
        }
    }
}
