//! Bytes in a JSON string.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use crate::json::Json;

/// How a format's JSON represents bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Binary {
    /// One code point from 0 to 255 per byte, as in Avro.
    CodePoints,
    Base64,
}

impl Binary {
    pub(super) fn decode(self, value: &Json) -> Option<Vec<u8>> {
        match self {
            Self::CodePoints => value.as_code_points(),
            Self::Base64 => BASE64_STANDARD.decode(value.as_str()?).ok(),
        }
    }

    pub(super) fn encode(self, bytes: &[u8]) -> Json {
        match self {
            Self::CodePoints => Json::from_code_points(bytes),
            Self::Base64 => Json::String(BASE64_STANDARD.encode(bytes)),
        }
    }
}
