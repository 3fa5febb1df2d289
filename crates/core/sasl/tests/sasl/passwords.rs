//! PLAIN and SCRAM.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ottla_access::scram::ScramMechanism::{Sha256, Sha512};
use ottla_sasl::Mechanism;
use ottla_sasl::server::{ServerSession, Step, inspect_password, verify_password};

use crate::{PLAIN_MODULE, Server, client};

const SCRAM_SERVER: &str = "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512";

#[test]
fn only_the_right_password_authenticates_and_an_unknown_user_fails_at_the_same_step() {
    let mut server = Server::new(SCRAM_SERVER);
    let user = "a,=2Cé";
    server.set_password(user, Sha256, "secret");
    server.set_password(user, Sha512, "secret");
    for (mechanism, messages) in [(Mechanism::Plain, 1), (Mechanism::Scram(Sha256), 2), (Mechanism::Scram(Sha512), 2)] {
        let login = |user, password| {
            let (outcome, count) = server.login(&client(mechanism, user, password), None);
            assert_eq!(count, messages);
            outcome.map(|identity| identity.principal.name().to_owned()).map_err(|error| error.reason)
        };
        assert_eq!(login(user, "secret"), Ok(user.into()));
        assert_eq!(login(user, "wrong"), Err("wrong password".into()));
        assert_eq!(login("stranger", "secret"), Err("unknown user".into()));
    }
}

#[test]
fn a_cached_password_stops_working_when_the_credential_changes() {
    let mut server = Server::new(SCRAM_SERVER);
    let check = |server: &Server, password| {
        server
            .with(|it| (inspect_password("a", password, it).needs_hashing, verify_password("a", password, it).is_ok()))
    };
    server.set_password("a", Sha256, "old");
    assert_eq!([check(&server, "old"), check(&server, "old")], [(true, true), (false, true)]);
    server.set_password("a", Sha256, "new");
    assert_eq!([check(&server, "old"), check(&server, "new")], [(true, false), (true, true)]);
    server.credentials.clear();
    assert_eq!(check(&server, "new"), (true, false));
}

#[test]
fn plain_accepts_only_the_newest_credential_of_an_enabled_mechanism() {
    for (mechanisms, order, expected) in [
        ("PLAIN", [Sha256, Sha512], "second"),
        ("PLAIN", [Sha512, Sha256], "second"),
        ("PLAIN,SCRAM-SHA-256,SCRAM-SHA-512", [Sha256, Sha512], "second"),
        ("PLAIN,SCRAM-SHA-256,SCRAM-SHA-512", [Sha512, Sha256], "second"),
        ("PLAIN,SCRAM-SHA-512", [Sha256, Sha512], "second"),
        ("PLAIN,SCRAM-SHA-512", [Sha512, Sha256], "first"),
    ] {
        let mut server = Server::new(&format!("sasl.enabled.mechanisms={mechanisms}"));
        server.set_password("a", order[0], "first");
        // This fills the cache of verified passwords.
        drop(server.with(|it| verify_password("a", "first", it)));
        server.set_password("a", order[1], "second");
        for password in ["first", "second"] {
            let is_accepted = server.with(|it| verify_password("a", password, it)).is_ok();
            assert_eq!(is_accepted, password == expected, "{mechanisms} {order:?} {password}");
        }
    }
}

#[test]
fn plain_with_static_users_accepts_scram_users_only_if_scram_is_enabled() {
    for (mechanisms, has_scram) in [("PLAIN", false), ("PLAIN,SCRAM-SHA-512", true)] {
        let jaas = format!("plain.sasl.jaas.config={PLAIN_MODULE} user_a=one user_empty=\"\";");
        let mut server = Server::new(&format!("sasl.enabled.mechanisms={mechanisms}\n{jaas}"));
        server.set_password("b", Sha512, "two");
        server.set_password("a", Sha512, "an older one");
        let hashes = |user, password| server.with(|it| inspect_password(user, password, it).needs_hashing);
        assert_eq!([hashes("a", "one"), hashes("a", "x"), hashes("stranger", "x")], [false, has_scram, has_scram]);
        let accepts = |text| matches!(server.step(&mut ServerSession::new(Mechanism::Plain), text), Step::Success(..));
        assert!(accepts("\0a\0one") && accepts("a\0a\0one"));
        assert!(!accepts("admin\0a\0one") && !accepts("\0ao\0ne") && !accepts("\0a\0one\0"));
        assert_eq!([accepts("\0b\0two"), accepts("\0a\0an older one")], [has_scram, false]);
        assert!(server.with(|it| verify_password("empty", "", it)).is_err());
    }
}

fn challenge(server: &Server, first: &str) -> (ServerSession, String) {
    let mut session = ServerSession::new(Mechanism::Scram(Sha256));
    let Step::Challenge(challenge) = server.step(&mut session, first) else { panic!("{first} was rejected") };
    (session, String::from_utf8(challenge).unwrap())
}

/// Returns a final message with a correct proof. `start` is what precedes the server's nonce.
fn prove(salted: &[u8], first_bare: &str, challenge: &str, start: &str) -> String {
    let without_proof = format!("{start}{}", challenge[2..].split_once(',').unwrap().0);
    let key = Sha256.client_key(salted);
    let signature = Sha256.hmac(&Sha256.hash(&key), format!("{first_bare},{challenge},{without_proof}").as_bytes());
    let proof: Vec<u8> = key.iter().zip(signature).map(|(left, right)| left ^ right).collect();
    format!("{without_proof},p={}", STANDARD.encode(proof))
}

#[test]
fn scram_accepts_the_variants_of_real_clients() {
    let mut server = Server::new(SCRAM_SERVER);
    let salted = server.set_password("a", Sha256, "secret");
    for (header, bare, start, is_accepted) in [
        ("n,,", "n=a,r=nonce", "c=biws,r=nonce", true),
        ("y,,", "n=a,r=nonce", "c=eSws,r=", true),
        ("n,a=a,", "n=a,r=nonce,x=y,tokenauth=false", "c=bixhPWEs,r=", true),
        ("n,a=a,", "n=a,r=nonce", "c=biws,r=", true),
        ("n,,", "n=a,r=nonce", "c=eSws,r=", false),
        ("n,,", "n=a,r=nonce", "c=biws,r=nonce,x=", false),
    ] {
        let (mut session, challenge) = challenge(&server, &format!("{header}{bare}"));
        let step = server.step(&mut session, prove(&salted, bare, &challenge, start));
        assert_eq!(matches!(step, Step::Success(..)), is_accepted, "{header} {start}");
    }
    let oversized = format!("n,,n=a,r={}", "x".repeat(8192));
    for first in ["n,a=admin,n=a,r=x", "p=tls-unique,,n=a,r=x", "n,,n=a,r=x,tokenauth=true", "n,,n=a=,r=x", &oversized]
    {
        assert!(matches!(server.step(&mut ServerSession::new(Mechanism::Scram(Sha256)), first), Step::Failure(_)));
    }
}

#[test]
fn scram_rejects_a_replay_and_a_credential_that_was_deleted_during_the_exchange() {
    let mut server = Server::new(SCRAM_SERVER);
    let salted = server.set_password("a", Sha256, "secret");
    let start = |server: &Server| {
        let (session, challenge) = challenge(server, "n,,n=a,r=nonce");
        (session, prove(&salted, "n=a,r=nonce", &challenge, "c=biws,r="))
    };
    let (mut session, recorded) = start(&server);
    assert!(matches!(server.step(&mut session, &recorded), Step::Success(..)));
    assert!(matches!(server.step(&mut start(&server).0, &recorded), Step::Failure(_)));

    let (mut session, message) = start(&server);
    server.credentials.clear();
    assert!(matches!(server.step(&mut session, message), Step::Failure(_)));
}

#[test]
fn an_unknown_user_has_a_stable_salt_that_looks_real() {
    let mut server = Server::new(SCRAM_SERVER);
    server.set_password("real", Sha256, "secret");
    let salt = |server, user| challenge(server, &format!("n,,n={user},r=x")).1.split_once(',').unwrap().1.to_owned();
    let other_listener = Server::new(SCRAM_SERVER);
    assert_eq!(salt(&server, "a"), salt(&other_listener, "a"));
    assert_ne!(salt(&server, "a"), salt(&server, "b"));
    assert_eq!(salt(&server, "a").len(), salt(&server, "real").len());
}
