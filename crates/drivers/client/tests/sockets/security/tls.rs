//! TLS connections, and the explanations of their failures.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use ottla_client::protocol::messages::ApiKey;
use ottla_client::{Address, Admin, AdminBuilder, ConnectionFailure, Connector};
use ottla_tls::ServerTls;
use ottla_tls::generate::Authority;
use tokio::io::AsyncReadExt as _;
use tokio::join;
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use super::assert_fails;
use super::broker::{Broker, EXPIRED_MS, Peer, UNLIMITED_MS};

const HOST: &str = "127.0.0.1";

fn properties(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect()
}

fn trusting(authority: &Authority) -> BTreeMap<String, String> {
    properties(&[("ssl.truststore.type", "PEM"), ("ssl.truststore.certificates", authority.certificate_pem())])
}

fn acceptor(authority: &Authority, host: &str, client_auth: &str) -> TlsAcceptor {
    let now = SystemTime::now();
    let day = Duration::from_secs(86_400);
    let issued = authority.issue("broker", &[host.into()], now - day..now + day).unwrap();
    let mut settings = trusting(authority);
    settings.extend(properties(&[
        ("ssl.keystore.type", "PEM"),
        ("ssl.keystore.certificate.chain", &issued.certificate_pem),
        ("ssl.keystore.key", &issued.key_pem),
        ("ssl.client.auth", client_auth),
    ]));
    ServerTls::from_properties(&settings).unwrap().config().into()
}

/// Accepts a TLS connection. If the handshake fails, returns the socket so that it stays open. Closing it could reset
/// the connection before the client has read the TLS alert.
async fn accept(broker: &Broker, acceptor: TlsAcceptor) -> Result<Peer<TlsStream<TcpStream>>, TcpStream> {
    acceptor.accept(broker.accept().await.0).into_fallible().await.map(Peer).map_err(|(_, socket)| socket)
}

fn client(broker: &Broker, authority: &Authority) -> AdminBuilder {
    Admin::builder(broker.address()).set("security.protocol", "SSL").set_all(trusting(authority))
}

#[tokio::test]
async fn stream_reauthenticates_over_tls_and_ends_without_close_notify() {
    let broker = Broker::bind().await;
    let authority = Authority::new("ca").unwrap();
    let mut settings = trusting(&authority);
    settings.extend(properties(&[
        ("security.protocol", "SASL_SSL"),
        ("sasl.mechanism", "PLAIN"),
        ("sasl.username", "alice"),
        ("sasl.password", "secret"),
    ]));
    let connector = Connector::from_properties(&settings).unwrap();
    let address = Address { host: HOST.into(), port: broker.address().rsplit_once(':').unwrap().1.parse().unwrap() };
    let script = async {
        let mut peer = accept(&broker, acceptor(&authority, HOST, "none")).await.unwrap();
        peer.log_in(EXPIRED_MS).await;
        peer.log_in(UNLIMITED_MS).await;
    };
    let client = async {
        let mut stream = connector.connect(&address).await.unwrap();
        stream.reauthenticate_if_due().await.unwrap();
        stream.reauthenticate_if_due().await.unwrap();
        assert_eq!(stream.read(&mut [0]).await.unwrap(), 0);
    };
    join!(Box::pin(script), client);
}

#[tokio::test]
async fn client_connects_over_tls() {
    let broker = Broker::bind().await;
    let authority = Authority::new("ca").unwrap();
    let script = async {
        let mut peer = accept(&broker, acceptor(&authority, HOST, "none")).await.unwrap();
        peer.offer(&[ApiKey::ListGroups]).await;
        peer
    };
    join!(client(&broker, &authority).connect(), Box::pin(script)).0.unwrap();
}

#[tokio::test]
async fn certificate_failures_name_the_property_to_check() {
    let authority = Authority::new("ca").unwrap();
    let stranger = Authority::new("stranger").unwrap();
    for (acceptor, property) in [
        (acceptor(&stranger, HOST, "none"), "ssl.truststore.location"),
        (acceptor(&authority, "elsewhere.example", "none"), "ssl.endpoint.identification.algorithm"),
        (acceptor(&authority, HOST, "required"), "ssl.keystore.location"),
    ] {
        let broker = Broker::bind().await;
        let phrases = [property];
        let failure = assert_fails(client(&broker, &authority), ConnectionFailure::Tls, &phrases);
        assert!(!join!(failure, Box::pin(accept(&broker, acceptor))).0.is_retriable());
    }
}

#[tokio::test]
async fn protocol_mismatch_names_the_security_protocol() {
    let broker = Broker::bind().await;
    let authority = Authority::new("ca").unwrap();
    let plaintext_listener = async { broker.accept().await.0.read_i32().await.unwrap() };
    join!(
        assert_fails(client(&broker, &authority), ConnectionFailure::Tls, &["security.protocol"]),
        plaintext_listener
    );

    let broker = Broker::bind().await;
    let tls_listener = Box::pin(accept(&broker, acceptor(&authority, HOST, "none")));
    let failure = assert_fails(Admin::builder(broker.address()), ConnectionFailure::NotKafka, &["security.protocol"]);
    assert!(join!(failure, tls_listener).1.is_err());
}
