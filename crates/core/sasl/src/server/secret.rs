//! Values that clients cannot predict.

use std::sync::LazyLock;

use ottla_access::scram::{ITERATIONS, ScramCredential, ScramMechanism};
use ring::hmac;

use crate::random;

static KEY: LazyLock<hmac::Key> = LazyLock::new(|| hmac::Key::new(hmac::HMAC_SHA256, &random::bytes()));

/// Returns a keyed hash. A client cannot predict it, so the time that a comparison takes reveals nothing about `parts`.
pub(super) fn fingerprint(parts: &[&[u8]]) -> Vec<u8> {
    sign(&KEY, parts)
}

fn sign(key: &hmac::Key, parts: &[&[u8]]) -> Vec<u8> {
    let mut context = hmac::Context::with_key(key);
    for part in parts {
        context.update(&part.len().to_be_bytes());
        context.update(part);
    }
    context.sign().as_ref().to_vec()
}

/// Returns a stand-in for a credential that does not exist. Its salt is stable, and no password matches its empty keys.
pub(super) fn decoy(user: &str, mechanism: ScramMechanism, secret: &[u8]) -> ScramCredential {
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret);
    let salt = random::salt_from(&sign(&key, &[b"decoy", mechanism.name().as_bytes(), user.as_bytes()]));
    let (stored_key, server_key) = Default::default();
    ScramCredential { mechanism, salt: salt.into(), iterations: *ITERATIONS.start(), stored_key, server_key }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decoy_salt_is_derived_from_the_secret() {
        let salt = |secret: &[u8]| decoy("a", ScramMechanism::Sha256, secret).salt;
        assert_eq!(salt(b"one"), salt(b"one"));
        assert_ne!(salt(b"one"), salt(b"two"));
    }
}
