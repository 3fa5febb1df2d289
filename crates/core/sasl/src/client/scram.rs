//! The client's side of SCRAM (RFC 5802).

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ottla_access::scram::{ITERATIONS, ScramCredential, ScramMechanism};
use parking_lot::Mutex;
use subtle::ConstantTimeEq as _;

use crate::syntax::{GS2_HEADER, GS2_HEADER_BASE64, escape_name, xor};

const MALFORMED: &str = "the server's SCRAM message is malformed";

/// The most recent salted password, so that a client hashes once and not once per connection.
#[derive(Clone, Default)]
pub(super) struct SaltedPasswordCache(Arc<Mutex<Option<SaltedPassword>>>);

struct SaltedPassword {
    /// The mechanism, password, salt and iteration count.
    inputs: (ScramMechanism, String, Vec<u8>, u32),
    value: Vec<u8>,
}

pub(super) struct Exchange {
    mechanism: ScramMechanism,
    password: String,
    nonce: String,
    first_bare: String,
    cache: SaltedPasswordCache,
}

impl Exchange {
    pub(super) fn new(
        mechanism: ScramMechanism,
        username: &str,
        password: &str,
        nonce: String,
        cache: SaltedPasswordCache,
    ) -> Self {
        let first_bare = format!("n={},r={nonce}", escape_name(username));
        Self { mechanism, password: password.to_owned(), nonce, first_bare, cache }
    }

    pub(super) fn first_message(&self) -> String {
        format!("{GS2_HEADER}{}", self.first_bare)
    }

    /// Returns the final message, and the signature that the server must respond with.
    pub(super) fn final_message(&self, server_first: &[u8]) -> Result<(String, Vec<u8>), String> {
        let server_first = str::from_utf8(server_first).map_err(|_| MALFORMED)?;
        let (nonce, salt, iterations) = parse_server_first(server_first).ok_or(MALFORMED)?;
        if nonce.strip_prefix(&self.nonce).is_none_or(str::is_empty) {
            return Err("the server's SCRAM nonce does not extend the client's".into());
        }

        // Limit the iteration count. A low count makes the proof easier to crack, and a high count stalls the client.
        if !ITERATIONS.contains(&iterations) {
            return Err(format!("the server asked for {iterations} SCRAM iterations, outside {ITERATIONS:?}"));
        }

        let mechanism = self.mechanism;
        let salted = self.salted_password(&salt, iterations);
        let keys = ScramCredential::from_salted_password(mechanism, &salted, salt.into(), iterations);

        let without_proof = format!("c={GS2_HEADER_BASE64},r={nonce}");
        let transcript = format!("{},{server_first},{without_proof}", self.first_bare);
        let proof = xor(&mechanism.client_key(&salted), &mechanism.hmac(&keys.stored_key, transcript.as_bytes()));
        let server_signature = mechanism.hmac(&keys.server_key, transcript.as_bytes());
        Ok((format!("{without_proof},p={}", STANDARD.encode(proof)), server_signature))
    }

    fn salted_password(&self, salt: &[u8], iterations: u32) -> Vec<u8> {
        let inputs = (self.mechanism, self.password.clone(), salt.to_vec(), iterations);
        if let Some(cached) = self.cache.0.lock().as_ref().filter(|cached| cached.inputs == inputs) {
            return cached.value.clone();
        }

        let value = self.mechanism.salted_password(self.password.as_bytes(), salt, iterations);
        *self.cache.0.lock() = Some(SaltedPassword { inputs, value: value.clone() });
        value
    }
}

/// Checks that the server's final message carries the `expected` signature.
pub(super) fn verify(server_final: &[u8], expected: &[u8]) -> Result<(), String> {
    let text = str::from_utf8(server_final).map_err(|_| MALFORMED)?;
    let first = text.split(',').next().unwrap_or_default();
    if let Some(error) = first.strip_prefix("e=") {
        return Err(format!("the server rejected the login: {}", error.escape_debug()));
    }

    let signature = first.strip_prefix("v=").and_then(|text| STANDARD.decode(text).ok()).ok_or(MALFORMED)?;
    if signature.ct_eq(expected).into() { Ok(()) } else { Err("the server's SCRAM signature is wrong".into()) }
}

/// Returns the nonce, the salt and the iteration count.
fn parse_server_first(text: &str) -> Option<(&str, Vec<u8>, u32)> {
    let mut fields = text.split(',');
    let mut field = |prefix| fields.next()?.strip_prefix(prefix);
    Some((field("r=")?, STANDARD.decode(field("s=")?).ok()?, field("i=")?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NONCE: &str = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";

    fn exchange() -> Exchange {
        let cache = SaltedPasswordCache::default();
        Exchange::new(ScramMechanism::Sha256, "user", "pencil", "rOprNGfwEbeRWgbNEkqO".into(), cache)
    }

    #[test]
    fn matches_the_example_in_rfc_7677() {
        let exchange = exchange();
        assert_eq!(exchange.first_message(), "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
        // First fill the cache using a different salt, to check that the cached salted password is not reused.
        exchange.final_message(format!("r={NONCE},s=c2FsdA==,i=4096").as_bytes()).unwrap();
        let server_first = format!("r={NONCE},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096");
        let (message, signature) = exchange.final_message(server_first.as_bytes()).unwrap();
        assert_eq!(message, format!("c=biws,r={NONCE},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="));
        assert_eq!(verify(b"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=", &signature), Ok(()));
        for forged in ["v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=", "v=", "", "e=invalid-proof"] {
            assert!(verify(forged.as_bytes(), &signature).is_err(), "{forged}");
        }
    }

    #[test]
    fn rejects_a_foreign_nonce_and_extreme_iteration_counts() {
        for (nonce, iterations) in [("other", 4096), ("rOprNGfwEbeRWgbNEkqO", 4096), (NONCE, 4095), (NONCE, 16385)] {
            let server_first = format!("r={nonce},s=c2FsdA==,i={iterations}");
            assert!(exchange().final_message(server_first.as_bytes()).is_err(), "{server_first}");
        }
    }
}
