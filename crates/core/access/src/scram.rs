//! Stored SCRAM credentials, and the cryptographic functions of SCRAM (RFC 5802, RFC 7677, KIP-554).

use alloc::vec::Vec;
use core::fmt;
use core::ops::RangeInclusive;

use bytes::Bytes;
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::{Digest as _, Sha256, Sha512};
use subtle::ConstantTimeEq as _;

/// The iteration counts that Kafka accepts for a stored credential. The lowest is the default.
pub const ITERATIONS: RangeInclusive<u32> = 4096..=16384;

coded_enum! {
    /// A SCRAM mechanism, which determines the hash function.
    ScramMechanism: i8 {
        Sha256 = 1, "SCRAM-SHA-256";
        Sha512 = 2, "SCRAM-SHA-512";
    }
}

impl ScramMechanism {
    /// `H` in RFC 5802.
    #[must_use]
    pub fn hash(self, message: &[u8]) -> Vec<u8> {
        match self {
            Self::Sha256 => Sha256::digest(message).to_vec(),
            Self::Sha512 => Sha512::digest(message).to_vec(),
        }
    }

    /// `HMAC` in RFC 5802.
    #[must_use]
    pub fn hmac(self, key: &[u8], message: &[u8]) -> Vec<u8> {
        macro_rules! sign {
            ($hash:ty) => {{
                let mac = Hmac::<$hash>::new_from_slice(key).expect("HMAC accepts keys of any length");
                mac.chain_update(message).finalize().into_bytes().to_vec()
            }};
        }

        match self {
            Self::Sha256 => sign!(Sha256),
            Self::Sha512 => sign!(Sha512),
        }
    }

    /// `SaltedPassword` in RFC 5802. Takes milliseconds by design. As in Kafka, the password is not normalized.
    #[must_use]
    pub fn salted_password(self, password: &[u8], salt: &[u8], iterations: u32) -> Vec<u8> {
        match self {
            Self::Sha256 => pbkdf2::pbkdf2_hmac_array::<Sha256, 32>(password, salt, iterations).to_vec(),
            Self::Sha512 => pbkdf2::pbkdf2_hmac_array::<Sha512, 64>(password, salt, iterations).to_vec(),
        }
    }

    /// `ClientKey` in RFC 5802.
    #[must_use]
    pub fn client_key(self, salted_password: &[u8]) -> Vec<u8> {
        self.hmac(salted_password, b"Client Key")
    }
}

/// What a server stores in place of a password. `Debug` omits the keys.
#[derive(Clone, PartialEq, Eq)]
pub struct ScramCredential {
    /// The mechanism that the keys were derived with.
    pub mechanism: ScramMechanism,
    /// The salt, which is sent to clients.
    pub salt: Bytes,
    /// The iteration count, which is sent to clients.
    pub iterations: u32,
    /// `StoredKey`, which verifies a client's proof.
    pub stored_key: Bytes,
    /// `ServerKey`, which signs the server's final message.
    pub server_key: Bytes,
}

impl ScramCredential {
    /// Derives the keys from a password. See [`ScramMechanism::salted_password`] for the cost.
    #[must_use]
    pub fn from_password(mechanism: ScramMechanism, password: &[u8], salt: Bytes, iterations: u32) -> Self {
        let salted_password = mechanism.salted_password(password, &salt, iterations);
        Self::from_salted_password(mechanism, &salted_password, salt, iterations)
    }

    /// Derives the keys from the salted password that AlterUserScramCredentials carries.
    #[must_use]
    pub fn from_salted_password(mechanism: ScramMechanism, salted: &[u8], salt: Bytes, iterations: u32) -> Self {
        let stored_key = mechanism.hash(&mechanism.client_key(salted)).into();
        Self { mechanism, salt, iterations, stored_key, server_key: mechanism.hmac(salted, b"Server Key").into() }
    }

    /// Returns whether this credential was derived from `password`. The comparison takes constant time.
    #[must_use]
    pub fn matches_password(&self, password: &[u8]) -> bool {
        let derived = Self::from_password(self.mechanism, password, self.salt.clone(), self.iterations);
        derived.stored_key.ct_eq(&self.stored_key).into()
    }
}

impl fmt::Debug for ScramCredential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("ScramCredential");
        fields.field("mechanism", &self.mechanism).field("iterations", &self.iterations).finish_non_exhaustive()
    }
}
