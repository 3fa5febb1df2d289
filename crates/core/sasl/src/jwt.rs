//! The compact form of a signed JSON Web Token (RFC 7515, RFC 7519).

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Map, Value};

/// Bounds the JSON that an unauthenticated client can make a server parse.
const MAX_TOKEN_BYTES: usize = 64 * 1024;

/// A decoded token. Nothing in it has been verified.
pub(crate) struct Jwt<'a> {
    pub(crate) header: Map<String, Value>,
    pub(crate) claims: Map<String, Value>,
    /// The text that the signature covers.
    pub(crate) signed: &'a str,
    pub(crate) signature: Vec<u8>,
}

impl<'a> Jwt<'a> {
    pub(crate) fn parse(token: &'a str) -> Option<Self> {
        if token.len() > MAX_TOKEN_BYTES {
            return None;
        }

        let object = |part| serde_json::from_slice(&URL_SAFE_NO_PAD.decode(part).ok()?).ok();
        let (signed, signature) = token.rsplit_once('.')?;
        let (header, claims) = signed.split_once('.')?;
        let signature = URL_SAFE_NO_PAD.decode(signature).ok()?;
        Some(Self { header: object(header)?, claims: object(claims)?, signed, signature })
    }

    /// Returns a time claim in milliseconds since the Unix epoch, or an error if it is present but not a number.
    pub(crate) fn time_ms(&self, claim: &str) -> Result<Option<i64>, String> {
        let Some(value) = self.claims.get(claim) else { return Ok(None) };
        let seconds = value.as_f64().ok_or_else(|| format!("the token's {claim} claim is not a number"))?;
        #[expect(clippy::cast_possible_truncation, reason = "the cast saturates, and a millisecond is precise enough")]
        Ok(Some((seconds * 1000.0) as i64))
    }
}
