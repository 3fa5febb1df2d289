//! Fuzzes the SASL parsers: JAAS configs, client and server messages, key sets and tokens.
//!
//! Input: up to two messages, one per line. The whole input is also tried as each kind of document.

use std::collections::BTreeMap;

use ottla_sasl::client::{AccessToken, ClientConfig, ClientSession};
use ottla_sasl::server::{Environment, KeySet, ServerConfig, ServerSession, Step, verify_token};
use ottla_sasl::{Mechanism, jaas};

pub(crate) const JWKS: &str = include_str!("../../crates/core/sasl/testdata/jwks.json");
pub(crate) const TOKENS: &str = include_str!("../../crates/core/sasl/testdata/tokens.txt");
pub(crate) const PLAIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";

/// # Panics
/// If a message authenticates a user other than `alice`, whose password and tokens are in the seeds.
pub fn run(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    let _ = ClientConfig::from_properties(&properties(&[("sasl.mechanism", "PLAIN"), ("sasl.jaas.config", &text)]));
    // Skip inputs with many credentials, because each one may need a slow password hash.
    if text.matches('[').count() <= 2 {
        let _ = jaas::bootstrap_credentials(&text);
    }
    let _ = jaas::JaasFile::parse(&text);
    let _ = AccessToken::from_token_response(input, 0);

    let config = &server_config();
    let keys = &KeySet::parse(JWKS.as_bytes()).expect("the test data is a key set");
    let environment = Environment { config, keys, now_ms: 0, decoy_secret: b"", credentials: &|_| Vec::new() };
    if let Ok(keys) = &KeySet::parse(input) {
        for token in TOKENS.lines() {
            let _ = verify_token(token, Environment { keys, ..environment });
        }
    }
    for mechanism in Mechanism::ALL {
        let messages = || input.splitn(2, |byte| *byte == b'\n');
        run_server(mechanism, messages(), environment);
        run_client(mechanism, messages());
    }
}

fn run_server<'a>(mechanism: Mechanism, messages: impl Iterator<Item = &'a [u8]>, environment: Environment<'_>) {
    let mut session = ServerSession::new(mechanism);
    for message in messages {
        let claimed = session.inspect(message, environment).user;
        if let Step::Success(_, identity) = session.step(message, environment) {
            assert_eq!((identity.principal.name(), claimed.as_deref()), ("alice", Some("alice")));
        }
    }
}

fn run_client<'a>(mechanism: Mechanism, messages: impl Iterator<Item = &'a [u8]>) {
    let config = ClientConfig::from_properties(&properties(&[
        ("sasl.mechanism", mechanism.name()),
        ("sasl.username", "alice"),
        ("sasl.password", "secret"),
        ("sasl.oauthbearer.token.endpoint.url", "file:/token"),
    ]));
    let token = AccessToken::from_text("token");
    let (mut session, first) = ClientSession::start(&config.expect("the properties are valid"), Some(&token));
    // The fuzzer cannot guess the client's SCRAM nonce, so a `$` at the start of a message is replaced with the nonce.
    let nonce = first.rsplit(|byte| *byte == b',').next().unwrap_or_default();
    for message in messages {
        let _ =
            session.step(&message.strip_prefix(b"$").map_or_else(|| message.to_vec(), |rest| [nonce, rest].concat()));
    }
}

/// The listener has a static user and no SCRAM mechanism, so that PLAIN does not spend its time hashing.
fn server_config() -> ServerConfig {
    let config = ServerConfig::from_properties(&properties(&[
        ("sasl.enabled.mechanisms", "PLAIN,OAUTHBEARER"),
        ("plain.sasl.jaas.config", &format!("{PLAIN_MODULE} user_alice=secret;")),
        ("sasl.oauthbearer.jwks.endpoint.url", "file:/jwks.json"),
        ("sasl.oauthbearer.expected.issuer", "idp"),
        ("sasl.oauthbearer.expected.audience", "kafka"),
    ]));
    config.expect("the properties are valid")
}

fn properties(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs.iter().map(|&(key, value)| (key.to_owned(), value.to_owned())).collect()
}
