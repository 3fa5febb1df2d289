//! A provider's public keys (RFC 7517), and the signature algorithms that use them (RFC 7518, RFC 8037).
//!
//! Only asymmetric algorithms are supported. Verification therefore fails for a token that uses the algorithm `none`,
//! or an HMAC keyed with a public key.

use std::ops::RangeInclusive;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::signature::{self, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey, VerificationAlgorithm};
use serde_json::Value;

use crate::jwt::Jwt;

/// 2048 to 8192 bits.
const RSA_MODULUS_BYTES: RangeInclusive<usize> = 256..=1024;
/// Precedes the coordinates of a point in SEC 1.
const UNCOMPRESSED_POINT: u8 = 4;

static ALGORITHMS: [(&str, Algorithm); 9] = [
    ("RS256", Algorithm::Rsa(&signature::RSA_PKCS1_2048_8192_SHA256)),
    ("RS384", Algorithm::Rsa(&signature::RSA_PKCS1_2048_8192_SHA384)),
    ("RS512", Algorithm::Rsa(&signature::RSA_PKCS1_2048_8192_SHA512)),
    ("PS256", Algorithm::Rsa(&signature::RSA_PSS_2048_8192_SHA256)),
    ("PS384", Algorithm::Rsa(&signature::RSA_PSS_2048_8192_SHA384)),
    ("PS512", Algorithm::Rsa(&signature::RSA_PSS_2048_8192_SHA512)),
    ("ES256", Algorithm::Curve(Curve::P256, &signature::ECDSA_P256_SHA256_FIXED)),
    ("ES384", Algorithm::Curve(Curve::P384, &signature::ECDSA_P384_SHA384_FIXED)),
    ("EdDSA", Algorithm::Curve(Curve::Ed25519, &signature::ED25519)),
];

/// The public keys that verify token signatures. The default is empty, and accepts no token.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct KeySet(Vec<Key>);

#[derive(Debug, Clone, PartialEq, Eq)]
struct Key {
    id: Option<String>,
    /// The only algorithm that the key may be used with, if the provider names one.
    algorithm: Option<String>,
    material: Material,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Material {
    Rsa { modulus: Vec<u8>, exponent: Vec<u8> },
    Point(Curve, Vec<u8>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Curve {
    P256,
    P384,
    Ed25519,
}

enum Algorithm {
    Rsa(&'static RsaParameters),
    Curve(Curve, &'static dyn VerificationAlgorithm),
}

/// What a token's header says about its signature.
struct Header<'a> {
    name: &'a str,
    algorithm: &'static Algorithm,
    key_id: Option<&'a str>,
}

impl KeySet {
    /// Parses a JSON Web Key Set. Keys that are not for signatures, or are malformed or unsupported, are skipped.
    ///
    /// # Errors
    /// If the document is not a JSON object with a `keys` array.
    pub fn parse(json: &[u8]) -> Result<Self, String> {
        let document: Value = serde_json::from_slice(json).map_err(|error| format!("the JWKS is not JSON: {error}"))?;
        let keys = document["keys"].as_array().ok_or("the JWKS has no `keys` array")?;
        Ok(Self(keys.iter().filter_map(Key::parse).collect()))
    }

    /// Returns whether the header is acceptable but no key fits it.
    pub(super) fn lacks_key_for(&self, jwt: &Jwt<'_>) -> bool {
        Header::parse(jwt).is_ok_and(|header| !self.0.iter().any(|key| key.fits(&header)))
    }

    pub(super) fn verify(&self, jwt: &Jwt<'_>) -> Result<(), &'static str> {
        let header = Header::parse(jwt)?;
        let mut keys = self.0.iter().filter(|key| key.fits(&header)).peekable();
        keys.peek().ok_or("the JWKS has no usable key with the token's key id and algorithm")?;
        if keys.any(|key| key.verifies(header.algorithm, jwt)) { Ok(()) } else { Err("the token's signature is wrong") }
    }
}

impl<'a> Header<'a> {
    /// Parses a token's header. Keys that it embeds or links to (`jwk`, `jku`, `x5c`, `x5u`) are never used.
    fn parse(jwt: &'a Jwt<'_>) -> Result<Self, &'static str> {
        if jwt.header.contains_key("crit") {
            return Err("the token has critical header parameters, which are not supported");
        }

        let name = jwt.header.get("alg").and_then(Value::as_str).unwrap_or_default();
        let (_, algorithm) = (ALGORITHMS.iter().find(|(known, _)| *known == name))
            .ok_or("the token's algorithm is not one of RS*, PS*, ES256, ES384 and EdDSA")?;
        let key_id = jwt.header.get("kid").map(|id| id.as_str().ok_or("the token's key id is not a string"));
        Ok(Self { name, algorithm, key_id: key_id.transpose()? })
    }
}

impl Key {
    fn parse(jwk: &Value) -> Option<Self> {
        let may_verify = |operations: &Value| operations.as_array().is_some_and(|all| all.contains(&"verify".into()));
        if jwk.get("use").is_some_and(|usage| usage != "sig") || !jwk.get("key_ops").is_none_or(may_verify) {
            return None;
        }

        // Accept Base64 padding and leading zero bytes. Some providers send them, although RFC 7518 forbids both.
        let bytes = |name: &str| URL_SAFE_NO_PAD.decode(jwk[name].as_str()?.trim_end_matches('=')).ok();
        let integer = |name| Some(bytes(name)?.into_iter().skip_while(|byte| *byte == 0).collect::<Vec<_>>());
        let point = |size: usize| {
            let coordinate =
                |name| integer(name).and_then(|it| Some([vec![0; size.checked_sub(it.len())?], it].concat()));
            Some([vec![UNCOMPRESSED_POINT], coordinate("x")?, coordinate("y")?].concat())
        };

        let material = match (jwk["kty"].as_str()?, jwk["crv"].as_str()) {
            ("RSA", _) => Material::Rsa {
                modulus: integer("n").filter(|modulus| RSA_MODULUS_BYTES.contains(&modulus.len()))?,
                exponent: integer("e")?,
            },
            ("EC", Some("P-256")) => Material::Point(Curve::P256, point(32)?),
            ("EC", Some("P-384")) => Material::Point(Curve::P384, point(48)?),
            ("OKP", Some("Ed25519")) => Material::Point(Curve::Ed25519, bytes("x")?),
            _ => return None,
        };

        let text = |name: &str| jwk[name].as_str().map(str::to_owned);
        Some(Self { id: text("kid"), algorithm: text("alg"), material })
    }

    fn fits(&self, header: &Header<'_>) -> bool {
        let has_type = match (&self.material, header.algorithm) {
            (Material::Rsa { .. }, Algorithm::Rsa(_)) => true,
            (Material::Point(curve, _), Algorithm::Curve(required, _)) => curve == required,
            _ => false,
        };
        has_type
            && header.key_id.is_none_or(|id| self.id.as_deref() == Some(id))
            && self.algorithm.as_ref().is_none_or(|name| name == header.name)
    }

    fn verifies(&self, algorithm: &Algorithm, jwt: &Jwt<'_>) -> bool {
        let signed = jwt.signed.as_bytes();
        let signature = &jwt.signature;
        match (&self.material, algorithm) {
            (Material::Rsa { modulus, exponent }, Algorithm::Rsa(parameters)) => {
                RsaPublicKeyComponents { n: modulus, e: exponent }.verify(parameters, signed, signature).is_ok()
            }
            (Material::Point(_, point), Algorithm::Curve(_, algorithm)) => {
                UnparsedPublicKey::new(*algorithm, point).verify(signed, signature).is_ok()
            }
            _ => false,
        }
    }
}
