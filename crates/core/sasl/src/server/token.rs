//! Checks of a bearer token: OAUTHBEARER (RFC 7628, KIP-768) and HTTP Bearer.

use ottla_access::Principal;
use serde_json::Value;

use super::{AuthError, Environment, Identity, Inspection, KeySet, check_authorization_id, reported_name};
use crate::jwt::Jwt;
use crate::syntax::{FirstMessage, SEPARATOR};

/// Returns what [`verify_token`] would need. It is cheap and has no side effects.
#[must_use]
pub fn inspect_token(token: &str, environment: Environment<'_>) -> Inspection {
    let (Ok((_, rules)), Some(jwt)) = (&environment.config.tokens, Jwt::parse(token)) else {
        return Inspection::default();
    };
    let needs_new_keys = environment.keys.lacks_key_for(&jwt);
    Inspection { user: rules.subject(&jwt).map(reported_name), needs_new_keys, ..Inspection::default() }
}

/// Checks the signature, period of validity, issuer and audience of a JSON Web Token.
///
/// # Errors
/// If one of those checks fails, the token has no subject, or the listener is not configured for tokens.
pub fn verify_token(token: &str, environment: Environment<'_>) -> Result<Identity, AuthError> {
    let (_, rules) = (environment.config.tokens.as_ref())
        .map_err(|error| AuthError::new(None, format!("the listener does not accept tokens: {error}")))?;
    let jwt =
        Jwt::parse(token).ok_or_else(|| AuthError::new(None, "the token is not a signed JWT of at most 64 KiB"))?;
    rules.verify(&jwt, environment.keys, environment.now_ms).map_err(|why| AuthError::new(rules.subject(&jwt), why))
}

/// What a listener requires of a token's claims.
pub(super) struct TokenRules {
    /// `None` accepts any issuer.
    pub(super) issuer: Option<String>,
    /// The token must name one of these. Empty accepts any audience.
    pub(super) audiences: Vec<String>,
    pub(super) subject_claim: String,
    pub(super) clock_skew_ms: i64,
}

impl TokenRules {
    fn verify(&self, jwt: &Jwt<'_>, keys: &KeySet, now_ms: i64) -> Result<Identity, String> {
        keys.verify(jwt)?;
        let expires_at_ms = self.check_times(jwt, now_ms)?;
        if self.issuer.as_ref().is_some_and(|issuer| jwt.claims.get("iss").is_none_or(|claim| claim != issuer)) {
            return Err("the token's issuer is not sasl.oauthbearer.expected.issuer".into());
        }

        let audiences = match jwt.claims.get("aud") {
            Some(Value::Array(audiences)) => audiences.as_slice(),
            other => other.map(std::slice::from_ref).unwrap_or_default(),
        };
        if !self.audiences.is_empty() && !self.audiences.iter().any(|ours| audiences.iter().any(|it| it == ours)) {
            return Err("the token's audience is not in sasl.oauthbearer.expected.audience".into());
        }

        let subject = self.subject(jwt).ok_or_else(|| format!("the token has no {} claim", self.subject_claim))?;
        Ok(Identity { principal: Principal::user(subject), expires_at_ms: Some(expires_at_ms) })
    }

    /// Checks the token's period of validity, and returns the time at which the session must end.
    fn check_times(&self, jwt: &Jwt<'_>, now_ms: i64) -> Result<i64, String> {
        let expiry_ms = jwt.time_ms("exp")?.ok_or("the token has no exp claim")?;
        for claim in ["nbf", "iat"] {
            if jwt.time_ms(claim)?.is_some_and(|time_ms| time_ms > now_ms.saturating_add(self.clock_skew_ms)) {
                return Err(format!("the token's {claim} claim is in the future"));
            }
        }

        // If the token has expired but is within the allowed clock skew, the session ends at the expiry plus the skew.
        let ends_ms = [expiry_ms, expiry_ms.saturating_add(self.clock_skew_ms)];
        ends_ms.into_iter().find(|end_ms| *end_ms > now_ms).ok_or_else(|| "the token has expired".into())
    }

    fn subject<'a>(&self, jwt: &'a Jwt<'_>) -> Option<&'a str> {
        jwt.claims.get(&self.subject_claim)?.as_str().filter(|subject| !subject.trim().is_empty())
    }
}

/// The client's first OAUTHBEARER message. Extensions are ignored, as Kafka's own validator ignores them.
pub(super) struct Message<'a> {
    authorization_id: Option<String>,
    pub(super) token: &'a str,
}

impl<'a> Message<'a> {
    pub(super) fn parse(message: &'a [u8]) -> Option<Self> {
        let FirstMessage { authorization_id, body, .. } = FirstMessage::parse(message)?;
        let fields = body.strip_prefix(SEPARATOR)?.strip_suffix(SEPARATOR)?.strip_suffix(SEPARATOR)?;
        let (scheme, token) = fields.split(SEPARATOR).find_map(|field| field.strip_prefix("auth="))?.split_once(' ')?;
        scheme.eq_ignore_ascii_case("bearer").then(|| Self { authorization_id, token: token.trim_start() })
    }

    pub(super) fn verify(&self, environment: Environment<'_>) -> Result<Identity, AuthError> {
        let identity = verify_token(self.token, environment)?;
        check_authorization_id(self.authorization_id.as_deref(), identity.principal.name())?;
        Ok(identity)
    }
}
