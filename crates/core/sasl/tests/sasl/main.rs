//! Runs clients and attackers against the server, through the public API.
#![cfg(test)]

mod config;
mod passwords;
mod tokens;

use std::collections::BTreeMap;

use ottla_access::scram::{ScramCredential, ScramMechanism};
use ottla_sasl::client::{AccessToken, ClientConfig, ClientSession};
use ottla_sasl::server::{AuthError, Environment, Identity, KeySet, ServerConfig, ServerSession, Step};
use ottla_sasl::{Mechanism, random_salt};
use proptest::prelude::*;

const PLAIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const OAUTH_SERVER: &str = "sasl.enabled.mechanisms=OAUTHBEARER
    sasl.oauthbearer.jwks.endpoint.url=https://idp/keys
    sasl.oauthbearer.expected.issuer=idp
    oauthbearer.sasl.oauthbearer.expected.audience=other, kafka";
const NOW_MS: i64 = 1_000_000;

/// Parses one `key=value` per line. The last line for a key wins.
fn properties(text: &str) -> BTreeMap<String, String> {
    let pairs = text.lines().filter_map(|line| line.trim().split_once('='));
    pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}

fn client(mechanism: Mechanism, user: &str, password: &str) -> ClientConfig {
    let text = format!("sasl.mechanisms={mechanism}\nsasl.username={user}\nsasl.password={password}");
    let text = format!("{text}\nsasl.oauthbearer.token.endpoint.url=file:/token\nsasl.oauthbearer.extensions=a=b");
    ClientConfig::from_properties(&properties(&text)).unwrap()
}

struct Server {
    config: ServerConfig,
    keys: KeySet,
    credentials: BTreeMap<String, Vec<ScramCredential>>,
}

impl Server {
    fn new(text: &str) -> Self {
        let config = ServerConfig::from_properties(&properties(text)).unwrap();
        Self { config, keys: KeySet::default(), credentials: BTreeMap::new() }
    }

    /// Stores a SCRAM credential for the user, and returns the salted password.
    fn set_password(&mut self, user: &str, mechanism: ScramMechanism, password: &str) -> Vec<u8> {
        let salt = random_salt();
        let salted = mechanism.salted_password(password.as_bytes(), &salt, 4096);
        let credential = ScramCredential::from_salted_password(mechanism, &salted, salt.into(), 4096);
        let stored = self.credentials.entry(user.to_owned()).or_default();
        stored.retain(|it| it.mechanism != mechanism);
        stored.push(credential);
        salted
    }

    fn with<T>(&self, check: impl FnOnce(Environment<'_>) -> T) -> T {
        let credentials = &|user: &str| self.credentials.get(user).cloned().unwrap_or_default();
        check(Environment { config: &self.config, keys: &self.keys, now_ms: NOW_MS, decoy_secret: b"", credentials })
    }

    fn step(&self, session: &mut ServerSession, message: impl AsRef<[u8]>) -> Step {
        self.with(|environment| session.step(message.as_ref(), environment))
    }

    /// Returns the outcome, and the number of messages that the client sent.
    fn login(&self, config: &ClientConfig, token: Option<&str>) -> (Result<Identity, AuthError>, usize) {
        let (mut client, mut message) = ClientSession::start(config, token.map(AccessToken::from_text).as_ref());
        let mut session = ServerSession::new(config.mechanism);
        for count in 1..=2 {
            match self.step(&mut session, &message) {
                Step::Challenge(challenge) => message = client.step(&challenge).unwrap().unwrap(),
                Step::Success(response, identity) => {
                    assert_eq!(client.step(&response), Ok(None));
                    assert!(matches!(self.step(&mut session, &message), Step::Failure(_)));
                    return (Ok(identity), count);
                }
                Step::Failure(error) | Step::Unverified(error) => return (Err(error), count),
            }
        }
        panic!("no mechanism needs more than two messages");
    }
}

/// Arbitrary bytes, or pieces of valid messages in any order.
fn message() -> impl Strategy<Value = Vec<u8>> {
    let pieces = "(n,,n=a,r=b|n,,\x01auth=Bearer |c=biws,r=)?([,=.é\x01]|e30|,p=|a=|=2C|[rsiv]=|AAAA|\x01\x01){0,9}";
    prop_oneof![any::<Vec<u8>>(), pieces.prop_map(String::into_bytes)]
}

proptest! {
    #[test]
    fn arbitrary_messages_neither_panic_nor_authenticate(messages in [message(), message()], index in 0..4_usize) {
        let mechanism = Mechanism::ALL[index];
        // Configure only static users, so that no message triggers slow password hashing.
        let server = Server::new(&format!("{OAUTH_SERVER}\nsasl.jaas.config={PLAIN_MODULE} user_a=secret;"));
        let mut session = ServerSession::new(mechanism);
        let (mut client, _) = ClientSession::start(&client(mechanism, "a", "b"), Some(&AccessToken::from_text("t")));
        for message in &messages {
            let _ = server.with(|environment| session.inspect(message, environment));
            prop_assert!(!matches!(server.step(&mut session, message), Step::Success(..)));
            let _ = (client.step(message), KeySet::parse(message), AccessToken::from_token_response(message, 0));
        }
    }
}
