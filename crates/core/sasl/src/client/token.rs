//! OAuth access tokens, as a client sees them.

use std::fmt;

use serde_json::Value;

use crate::jwt::Jwt;

const MAX_ERROR_CHARS: usize = 100;

/// A bearer token. `Debug` omits the value.
#[derive(Clone, PartialEq, Eq)]
pub struct AccessToken {
    /// The token, as it is sent to a server.
    pub value: String,
    /// When the token expires, in milliseconds since the Unix epoch, if that is known.
    pub expires_at_ms: Option<i64>,
}

impl AccessToken {
    /// Takes the contents of a token file. The expiry is known if the token is a JWT.
    #[must_use]
    pub fn from_text(text: &str) -> Self {
        let value = text.trim();
        Self { value: value.to_owned(), expires_at_ms: Jwt::parse(value).and_then(|jwt| jwt.time_ms("exp").ok()?) }
    }

    /// Parses the response of a token endpoint (RFC 6749, section 5) that arrived at `now_ms`.
    ///
    /// # Errors
    /// If the body is not JSON or contains no token.
    pub fn from_token_response(body: &[u8], now_ms: i64) -> Result<Self, String> {
        let response: Value = serde_json::from_slice(body).map_err(|_| "the token endpoint's response is not JSON")?;
        let text = |name: &str| response[name].as_str().filter(|text| !text.trim().is_empty());
        let Some(token) = text("access_token").or_else(|| text("id_token")).map(Self::from_text) else {
            return Err(match oauth_error(body) {
                Some(error) => format!("the token endpoint rejected the request: {error}"),
                None => "the token endpoint's response has no access_token".into(),
            });
        };

        // Prefer `expires_in` to the token's `exp` claim, because `exp` depends on the provider's clock. Some providers
        // send `expires_in` as a string.
        let seconds = response["expires_in"].as_i64().or_else(|| text("expires_in")?.parse().ok());
        let expires_at_ms = seconds.map(|seconds| now_ms.saturating_add(seconds.saturating_mul(1000)));
        Ok(Self { expires_at_ms: expires_at_ms.or(token.expires_at_ms), ..token })
    }
}

/// Returns the code of an error response (RFC 6749, section 5.2), escaped for display. Its description is left out,
/// because it may quote the credentials.
#[must_use]
pub fn oauth_error(body: &[u8]) -> Option<String> {
    let response: Value = serde_json::from_slice(body).ok()?;
    let code = response["error"].as_str().filter(|code| !code.trim().is_empty())?;
    Some(code.escape_debug().take(MAX_ERROR_CHARS).collect())
}

impl fmt::Debug for AccessToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AccessToken").field("expires_at_ms", &self.expires_at_ms).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expiry_uses_expires_in_and_falls_back_to_the_exp_claim() {
        // The claims are {"exp":9}.
        let jwt = "e30.eyJleHAiOjl9.";
        let expiry = |body: String| AccessToken::from_token_response(body.as_bytes(), 500).map(|it| it.expires_at_ms);
        assert_eq!(expiry(format!(r#"{{"access_token":"{jwt}","expires_in":2}}"#)), Ok(Some(2500)));
        assert_eq!(expiry(format!(r#"{{"access_token":"{jwt}","expires_in":"3"}}"#)), Ok(Some(3500)));
        assert_eq!(expiry(format!(r#"{{"access_token":"{jwt}"}}"#)), Ok(Some(9000)));
        assert!(expiry(r#"{"error":"invalid_client"}"#.into()).unwrap_err().contains("invalid_client"));
        assert_eq!(AccessToken::from_text("opaque\n"), AccessToken { value: "opaque".into(), expires_at_ms: None });
    }
}
