//! The server's side of SCRAM (RFC 5802).

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ottla_access::scram::{ScramCredential, ScramMechanism};
use subtle::ConstantTimeEq as _;

use super::secret::decoy;
use super::{AuthError, Environment, check_authorization_id};
use crate::syntax::{FirstMessage, GS2_HEADER_BASE64, unescape_name, xor};

/// Bounds the state that an unauthenticated client can make a server keep.
const MAX_FIRST_MESSAGE_BYTES: usize = 8 * 1024;

pub(super) struct ClientFirst<'a> {
    message: FirstMessage<'a>,
    pub(super) user: String,
    nonce: &'a str,
    is_delegation_token: bool,
}

/// The state between the server's challenge and the client's final message.
pub(super) struct Exchange {
    mechanism: ScramMechanism,
    pub(super) user: String,
    header_base64: String,
    nonce: String,
    /// The salt in the challenge.
    salt: Vec<u8>,
    /// The first two messages, as `AuthMessage` includes them.
    transcript: String,
}

impl<'a> ClientFirst<'a> {
    pub(super) fn parse(message: &'a [u8]) -> Option<Self> {
        if message.len() > MAX_FIRST_MESSAGE_BYTES {
            return None;
        }

        let message = FirstMessage::parse(message)?;
        let mut fields = message.body.split(',');
        let user = unescape_name(fields.next()?.strip_prefix("n=")?)?;
        let nonce = fields.next()?.strip_prefix("r=").filter(|nonce| !nonce.is_empty())?;
        let is_delegation_token = fields.any(|extension| extension.eq_ignore_ascii_case("tokenauth=true"));
        Some(Self { message, user, nonce, is_delegation_token })
    }

    /// Returns the server's first message. An unknown user also gets this challenge, and is rejected at the same step
    /// as a user with a wrong password.
    pub(super) fn challenge(
        self,
        mechanism: ScramMechanism,
        server_nonce: &str,
        environment: Environment<'_>,
    ) -> Result<(Exchange, Vec<u8>), AuthError> {
        let Self { message, user, nonce, is_delegation_token } = self;
        check_authorization_id(message.authorization_id.as_deref(), &user)?;

        if is_delegation_token {
            return Err(AuthError::new(Some(&user), "delegation tokens are not supported"));
        }

        let (credential, _) = credential_or_decoy(&user, mechanism, environment);
        let nonce = format!("{nonce}{server_nonce}");
        let challenge = format!("r={nonce},s={},i={}", STANDARD.encode(&credential.salt), credential.iterations);
        let transcript = format!("{},{challenge}", message.body);
        let header_base64 = STANDARD.encode(message.header);
        let salt = credential.salt.to_vec();
        Ok((Exchange { mechanism, user, header_base64, nonce, salt, transcript }, challenge.into_bytes()))
    }
}

impl Exchange {
    /// Returns whether the user has got a new credential since the challenge, which not even the right password proves.
    pub(super) fn is_outdated(&self, environment: Environment<'_>) -> bool {
        let (credential, exists) = credential_or_decoy(&self.user, self.mechanism, environment);
        exists && credential.salt != self.salt
    }

    /// Checks the client's final message, and returns the server's.
    pub(super) fn verify(&self, message: &[u8], environment: Environment<'_>) -> Result<Vec<u8>, AuthError> {
        let error = |reason| AuthError::new(Some(&self.user), reason);
        let message = ClientFinal::parse(message).ok_or_else(|| error("the final SCRAM message is malformed"))?;

        // Also accept the default GS2 header. Kafka does not compare the header, so a client may always send the
        // default.
        if ![&self.header_base64, GS2_HEADER_BASE64].contains(&message.header_base64) {
            return Err(error("the SCRAM channel binding differs from the first message"));
        }

        // Compare only the suffix, because older versions of librdkafka prepend the client's nonce a second time
        // (KAFKA-18063).
        if !message.nonce.ends_with(&self.nonce) {
            return Err(error("the SCRAM nonce belongs to another exchange"));
        }

        // Look up the credential again, because it may have been changed or deleted since the challenge.
        let (credential, exists) = credential_or_decoy(&self.user, self.mechanism, environment);
        let transcript = format!("{},{}", self.transcript, message.without_proof);
        let signature = self.mechanism.hmac(&credential.stored_key, transcript.as_bytes());
        let stored_key = self.mechanism.hash(&xor(&message.proof, &signature));
        if message.proof.len() != signature.len() || !bool::from(stored_key.ct_eq(&credential.stored_key)) {
            return Err(error(if exists { "wrong password" } else { "unknown user" }));
        }

        let signature = self.mechanism.hmac(&credential.server_key, transcript.as_bytes());
        Ok(format!("v={}", STANDARD.encode(signature)).into_bytes())
    }
}

/// Returns the user's credential or a decoy, and whether the credential exists. The decoy is always computed, so that
/// both cases take the same time.
fn credential_or_decoy(user: &str, mechanism: ScramMechanism, environment: Environment<'_>) -> (ScramCredential, bool) {
    let decoy = decoy(user, mechanism, environment.decoy_secret);
    let stored = (environment.credentials)(user).into_iter().find(|credential| credential.mechanism == mechanism);
    stored.map_or((decoy, false), |credential| (credential, true))
}

struct ClientFinal<'a> {
    without_proof: &'a str,
    header_base64: &'a str,
    nonce: &'a str,
    proof: Vec<u8>,
}

impl<'a> ClientFinal<'a> {
    fn parse(message: &'a [u8]) -> Option<Self> {
        let (without_proof, proof) = str::from_utf8(message).ok()?.rsplit_once(",p=")?;
        let mut fields = without_proof.split(',');
        let header_base64 = fields.next()?.strip_prefix("c=")?;
        let nonce = fields.next()?.strip_prefix("r=")?;
        Some(Self { without_proof, header_base64, nonce, proof: STANDARD.decode(proof).ok()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::{KeySet, ServerConfig};

    #[test]
    fn matches_the_example_in_rfc_7677() {
        let mechanism = ScramMechanism::Sha256;
        let salt = STANDARD.decode("W22ZaJ0SNY7soEsUEjb6gQ==").unwrap();
        let stored = ScramCredential::from_password(mechanism, b"pencil", salt.into(), 4096);
        let properties = [("sasl.enabled.mechanisms".into(), mechanism.name().into())].into();
        let config = &ServerConfig::from_properties(&properties).unwrap();
        let environment = Environment {
            config,
            keys: &KeySet::default(),
            now_ms: 0,
            decoy_secret: b"",
            credentials: &|_| vec![stored.clone()],
        };

        let first = ClientFirst::parse(b"n,,n=user,r=rOprNGfwEbeRWgbNEkqO").unwrap();
        let (exchange, challenge) = first.challenge(mechanism, "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0", environment).unwrap();
        let nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
        assert_eq!(challenge, format!("r={nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096").into_bytes());
        let last = format!("c=biws,r={nonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
        let response = exchange.verify(last.as_bytes(), environment).unwrap();
        assert_eq!(response, b"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
    }
}
