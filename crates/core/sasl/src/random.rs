//! Salts, nonces and keys from the operating system's random source.

/// About 129 bits in base 36.
const SALT_LENGTH: usize = 25;

/// Returns a new salt for a SCRAM credential.
#[must_use]
pub fn random_salt() -> Vec<u8> {
    nonce().into_bytes()
}

pub(crate) fn nonce() -> String {
    salt_from(&bytes())
}

/// Formats random bytes as Kafka's tools format a salt, so that the decoy salt of an unknown user looks like a real
/// one.
pub(crate) fn salt_from(random: &[u8]) -> String {
    random.iter().take(SALT_LENGTH).filter_map(|byte| char::from_digit(u32::from(byte % 36), 36)).collect()
}

pub(crate) fn bytes() -> [u8; 32] {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).expect("every supported operating system has a random source");
    bytes
}
