//! OAUTHBEARER.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ottla_sasl::Mechanism;
use ottla_sasl::server::{KeySet, ServerSession, Step, inspect_token, verify_token};
use ring::signature::{Ed25519KeyPair, KeyPair as _};
use serde_json::{Value, json};

use crate::{OAUTH_SERVER, Server, client};

/// Overrides fields of `object`. A null removes the field.
fn merge(mut object: Value, changes: &Value) -> Value {
    let fields = object.as_object_mut().unwrap();
    fields.extend(changes.as_object().unwrap().clone());
    fields.retain(|_, value| !value.is_null());
    object
}

fn key(seed: u8) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[seed; 32]).unwrap()
}

fn jwk(seed: u8) -> Value {
    let x = URL_SAFE_NO_PAD.encode(key(seed).public_key());
    json!({"kty": "OKP", "crv": "Ed25519", "kid": seed.to_string(), "x": x})
}

/// Returns a token signed with key 1. `header` and `claims` override the fields of an otherwise valid token.
fn token(header: &Value, claims: &Value) -> String {
    let header = merge(json!({"alg": "EdDSA", "kid": "1"}), header);
    let claims = merge(json!({"sub": "alice", "iss": "idp", "aud": "kafka", "exp": 2000}), claims);
    let signed = [header, claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
    format!("{signed}.{}", URL_SAFE_NO_PAD.encode(key(1).sign(signed.as_bytes())))
}

fn server(keys: &[Value]) -> Server {
    let keys = KeySet::parse(json!({"keys": keys}).to_string().as_bytes()).unwrap();
    Server { keys, ..Server::new(OAUTH_SERVER) }
}

/// Python's `cryptography` package signed the tokens, one for each algorithm. The RSA modulus has a leading zero.
#[test]
fn verifies_every_algorithm_against_another_implementation() {
    let keys = KeySet::parse(include_bytes!("../../testdata/jwks.json")).unwrap();
    let server = Server { keys, ..Server::new(OAUTH_SERVER) };
    let client = client(Mechanism::OAuthBearer, "", "");
    for token in include_str!("../../testdata/tokens.txt").lines() {
        let identity = server.login(&client, Some(token)).0.unwrap();
        assert_eq!((identity.principal.as_str(), identity.expires_at_ms), ("User:alice", Some(2_000_000)));
        // Tamper with the Base64 of the claims, changing the subject from `alice` to `blice`.
        let (outcome, messages) = server.login(&client, Some(&token.replace("OiJhbGlj", "OiJibGlj")));
        assert_eq!((outcome.unwrap_err().reason.as_str(), messages), ("the token's signature is wrong", 2));
    }
}

#[test]
fn checks_the_header_and_the_claims() {
    let server = server(&[jwk(2), jwk(1)]);
    let check = |header: Value, claims: Value| server.with(|it| verify_token(&token(&header, &claims), it));
    assert!(check(json!({"kid": null, "typ": "at+jwt"}), json!({"aud": ["x", "kafka"], "nbf": 1030.0})).is_ok());
    assert_eq!(check(json!({}), json!({"exp": 971})).unwrap().expires_at_ms, Some(1_001_000));
    for (header, claims, reason) in [
        (json!({"alg": "none"}), json!({}), "algorithm is not"),
        (json!({"alg": "HS256"}), json!({}), "algorithm is not"),
        (json!({"alg": null}), json!({}), "algorithm is not"),
        (json!({"alg": "ES256"}), json!({}), "no usable key"),
        (json!({"kid": "2", "jwk": jwk(1)}), json!({}), "signature"),
        (json!({"crit": ["b64"]}), json!({}), "critical"),
        (json!({}), json!({"exp": 970}), "expired"),
        (json!({}), json!({"exp": null}), "no exp"),
        (json!({}), json!({"exp": "2000"}), "not a number"),
        (json!({}), json!({"nbf": "0"}), "not a number"),
        (json!({}), json!({"nbf": 1031}), "future"),
        (json!({}), json!({"iat": 1031}), "future"),
        (json!({}), json!({"iss": "other"}), "issuer"),
        (json!({}), json!({"iss": null}), "issuer"),
        (json!({}), json!({"aud": "web"}), "audience"),
        (json!({}), json!({"aud": null}), "audience"),
        (json!({}), json!({"sub": " "}), "no sub"),
    ] {
        let error = check(header, claims).unwrap_err();
        assert!(error.reason.contains(reason), "{reason}: {error}");
    }
}

#[test]
fn asks_for_new_keys_when_none_is_usable() {
    let token = token(&json!({}), &json!({}));
    let check = |key| {
        let server = server(&[json!("junk"), json!({"kty": "oct", "kid": "1", "k": "AA"}), key]);
        server.with(|it| (inspect_token(&token, it).needs_new_keys, verify_token(&token, it).is_ok()))
    };
    assert_eq!(check(jwk(1)), (false, true));
    for change in [json!({"kid": "2"}), json!({"use": "enc"}), json!({"key_ops": ["wrapKey"]}), json!({"alg": "RS256"})]
    {
        assert_eq!(check(merge(jwk(1), &change)), (true, false), "{change}");
    }
}

#[test]
fn a_rejected_client_gets_an_error_challenge_and_no_second_attempt() {
    let server = server(&[jwk(1)]);
    let message = |name| format!("n,a={name},\x01auth=bearer {}\x01\x01", token(&json!({}), &json!({})));
    let mut session = ServerSession::new(Mechanism::OAuthBearer);
    assert_eq!(server.step(&mut session, message("admin")), Step::Challenge(br#"{"status":"invalid_token"}"#.into()));
    let pending = session.pending_failure().unwrap().clone();
    assert_eq!(server.step(&mut session, message("alice")), Step::Failure(pending));
    assert!(matches!(
        server.step(&mut ServerSession::new(Mechanism::OAuthBearer), message("alice")),
        Step::Success(..)
    ));
}
