//! Attacks by clients that have no valid credentials.

use std::io::Write as _;
use std::thread;
use std::time::{Duration, Instant};

use ottla_protocol::messages::{ApiKey, ApiVersionsRequest};
use ottla_tls::generate::Authority;

use super::cluster::{CLEAR, CLIENT, MUTUAL, Secured};
use super::credentials::{issue, issue_until, now_seconds, password};
use super::login::{PLAIN, REJECTED, SCRAM};
use crate::testkit::{PRODUCE_VERSION, batch, eventually, produce_request, wait_until};

const TIMEOUT: Duration = Duration::from_secs(3);

#[test]
fn clients_without_credentials_are_rejected() {
    // The topic has no ACLs, so this setting lets any principal write to it. Only authentication protects it.
    let cluster = Secured::start(&["--set=allow.everyone.if.no.acl.found=true"]);
    cluster.create_topic("orders", &[1]);
    cluster.while_healthy(|| {
        oversized_handshakes(&cluster);
        requests_before_authentication(&cluster);
        replayed_scram_messages(&cluster);
        invalid_certificates(&cluster);
    });
}

#[test]
fn slow_handshakes_and_login_floods_are_cut_off() {
    let cluster = Secured::start(&[&format!("--set=ottla.authentication.timeout.ms={}", TIMEOUT.as_millis())]);
    cluster.while_healthy(|| {
        slow_handshakes(&cluster);
        login_flood(&cluster);
    });
}

fn oversized_handshakes(cluster: &Secured) {
    let record = b"\x16\x03\x01\xff\xff";
    let client_hello = b"\x16\x03\x01\x00\x04\x01\xff\xff\xff";
    for announcement in [&record[..], client_hello] {
        let mut client = cluster.connect_in_clear(CLIENT);
        client.stream.write_all(announcement).unwrap();
        client.wait_for_close();
    }
    // The logged reason proves that the connections did not simply time out.
    cluster.wait_for_lines(2, "the TLS handshake failed");

    let mut client = cluster.connect();
    client.sasl_handshake(PLAIN).unwrap();
    client.stream.write_all(&1_000_000_u32.to_be_bytes()).unwrap();
    assert_eq!(client.wait_for_close(), 0);
    cluster.wait_for_lines(1, "exceeds sasl.server.max.receive.size");
}

fn requests_before_authentication(cluster: &Secured) {
    for api in ApiKey::ALL.iter().filter(|api| !matches!(api, ApiKey::ApiVersions | ApiKey::SaslHandshake)) {
        let mut client = cluster.connect_in_clear(CLEAR);
        let frame = [&64_u32.to_be_bytes()[..], &api.code().to_be_bytes(), &[0; 62]].concat();
        client.stream.write_all(&frame).unwrap();
        assert_eq!(client.wait_for_close(), 0, "{api:?}");
        // The reason shows that the connection was not closed merely because the body is malformed.
        cluster.wait_for_lines(1, &format!("received {} before SASL authentication", api.name()));
    }

    let fresh = cluster.connect();
    let mut after_handshake = cluster.connect();
    let mut after_challenge = cluster.connect();
    after_handshake.sasl_handshake(PLAIN).unwrap();
    after_challenge.sasl_handshake(SCRAM).unwrap();
    after_challenge.sasl_message(b"n,,n=admin,r=nonce").unwrap();
    for (mut client, gets_error) in [(fresh, false), (after_handshake, true), (after_challenge, true)] {
        client.send(PRODUCE_VERSION, &produce_request("orders", -1, batch(&["forged"]))).unwrap();
        assert_eq!(client.wait_for_close() > 0, gets_error);
    }
    assert_eq!(cluster.log_in(0, "healthy").produce("orders", batch(&["first"])).unwrap(), Ok(0));
}

fn replayed_scram_messages(cluster: &Secured) {
    let recorded = cluster.connect_in_clear(CLEAR).log_in(SCRAM, "healthy", &password("healthy")).unwrap().messages;
    let mut client = cluster.connect_in_clear(CLEAR);
    client.sasl_handshake(SCRAM).unwrap();
    client.sasl_message(&recorded[0]).unwrap();
    assert_eq!(client.sasl_message(&recorded[1]).err(), Some(REJECTED));
    assert_eq!(client.wait_for_close(), 0);
}

fn invalid_certificates(cluster: &Secured) {
    let expired = issue_until(&cluster.authority, "admin", now_seconds() - 3600);
    // This authority has the same name as the real one.
    let untrusted = issue(&Authority::new("Test authority").unwrap(), "admin");
    let valid = issue(&cluster.authority, "admin");
    for (name, identity, is_served) in [
        ("expired", Some(&expired), false),
        ("untrusted", Some(&untrusted), false),
        ("missing", None, false),
        ("valid", Some(&valid), true),
    ] {
        let mut client = cluster.try_connect(cluster.address(0, MUTUAL), identity).unwrap();
        assert_eq!(client.metadata().is_ok(), is_served, "{name}");
    }
    let failures = format!(r#"ottla_authentications_total{{listener="{MUTUAL}",result="failure"}}"#);
    wait_until(|| cluster.metric(&failures) >= 3.0);
}

/// The timeout counts from the start of the connection, so making progress does not extend it.
fn slow_handshakes(cluster: &Secured) {
    let started_at = Instant::now();
    let silent = cluster.connect_in_clear(CLIENT);
    let mut trickling = cluster.connect_in_clear(CLIENT);
    let mut chatty = cluster.connect();
    let mut halfway = cluster.connect();
    // Starts a TLS record of 16,000 bytes. Any write may fail, because the node may have closed the connection.
    let _ = trickling.stream.write_all(b"\x16\x03\x01\x3e\x80");
    let _ = halfway.sasl_handshake(SCRAM).and_then(|()| halfway.sasl_message(b"n,,n=admin,r=nonce"));
    eventually(|| chatty.request(0, &ApiVersionsRequest::default().into()).and(trickling.stream.write(&[0])).err());
    assert!(started_at.elapsed() >= TIMEOUT - Duration::from_millis(10));
    eventually(|| chatty.request(0, &ApiVersionsRequest::default().into()).err());
    eventually(|| trickling.stream.write(&[0]).err());
    assert_eq!(silent.wait_for_close(), 0);
    assert_eq!(halfway.wait_for_close(), 0);
    cluster.wait_for_lines(1, "the TLS handshake timed out");
    cluster.wait_for_lines(1, "SASL authentication timed out");
}

fn login_flood(cluster: &Secured) {
    cluster.create_user("victim");
    cluster.log_in(0, "victim");
    thread::scope(|scope| {
        for number in 0..64 {
            let user = if number % 4 == 0 { format!("unknown-{number}") } else { "victim".to_owned() };
            let guess = move || cluster.connect_in_clear(CLEAR).log_in(PLAIN, &user, &format!("guess-{number}"));
            scope.spawn(move || assert!(guess().is_err()));
        }
        // Clients give up after SASL_AUTHENTICATION_FAILED, so only a wrong password may get that error.
        for _ in 0..8 {
            let attempt = || cluster.connect_in_clear(CLEAR).log_in(PLAIN, "victim", &password("victim"));
            scope.spawn(move || assert_ne!(attempt().err(), Some(REJECTED)));
        }
        cluster.log_in(0, "healthy");
    });
    // Most guesses were not even checked, and the flood does not lock the user out.
    cluster.wait_for_lines(1, "not verified, because of earlier failures");
    cluster.log_in(0, "victim");
}
