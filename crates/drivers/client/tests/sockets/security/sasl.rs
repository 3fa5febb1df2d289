//! Authentication and re-authentication.

use ottla_client::protocol::messages::{ApiKey, ListGroupsRequest, ListGroupsResponse, SaslAuthenticateResponse};
use ottla_client::{Admin, AdminBuilder, ConnectionFailure, ErrorCode, Target};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::join;

use super::assert_fails;
use super::broker::{Broker, EXPIRED_MS, UNLIMITED_MS, handshake_response};

fn plain(broker: &Broker) -> AdminBuilder {
    Admin::builder(broker.address()).set_all([
        ("security.protocol", "SASL_PLAINTEXT"),
        ("sasl.mechanism", "PLAIN"),
        ("sasl.username", "alice"),
        ("sasl.password", "hunter2"),
    ])
}

/// Returns a response that the test can distinguish from others.
fn numbered(error_code: i16) -> ListGroupsResponse {
    ListGroupsResponse { error_code, ..Default::default() }
}

async fn call(admin: &Admin) -> i16 {
    admin.call(Target::Any, ListGroupsRequest::default()).await.unwrap().error_code
}

#[tokio::test]
async fn builder_hides_secrets_and_rejects_unknown_properties() {
    let builder = plain(&Broker::bind().await);
    assert!(!format!("{builder:?}").contains("hunter2"));
    let error = builder.set("ssl.keystor.password", "hunter2").build().unwrap_err().to_string();
    assert!(error.starts_with("ssl.keystor.password: ") && !error.contains("hunter2"), "{error}");
}

#[tokio::test]
async fn wrong_password_is_not_retriable() {
    let broker = Broker::bind().await;
    let script = async {
        let mut peer = broker.accept().await;
        peer.handshake(ErrorCode::None).await;
        let error_code = ErrorCode::SaslAuthenticationFailed.code();
        let error_message = Some("Go away".into());
        let response = SaslAuthenticateResponse { error_code, error_message, ..Default::default() };
        peer.serve(ApiKey::SaslAuthenticate, response).await;
    };
    let failure = assert_fails(plain(&broker), ConnectionFailure::Authentication, &["Go away", "sasl.jaas.config"]);
    assert!(!join!(failure, script).0.is_retriable());
}

#[tokio::test]
async fn refused_handshake_names_the_property_to_change() {
    for (code, phrase) in [
        (ErrorCode::UnsupportedSaslMechanism, "sasl.mechanism to one of: SCRAM-SHA-256, OAUTHBEARER"),
        (ErrorCode::IllegalSaslState, "security.protocol"),
    ] {
        let broker = Broker::bind().await;
        let phrases = [phrase];
        let script = async { broker.accept().await.handshake(code).await };
        join!(assert_fails(plain(&broker), ConnectionFailure::Authentication, &phrases), script);
    }
}

#[tokio::test]
async fn oversized_response_is_not_read() {
    let broker = Broker::bind().await;
    let script = async {
        let mut peer = broker.accept().await;
        peer.expect(ApiKey::SaslHandshake).await;
        peer.0.write_i32(1 << 20).await.unwrap();
        peer
    };
    join!(assert_fails(plain(&broker), ConnectionFailure::NotKafka, &["SASL_SSL"]), script);
}

#[tokio::test]
async fn client_without_sasl_learns_that_the_listener_requires_it() {
    let broker = Broker::bind().await;
    let script = async {
        let mut peer = broker.accept().await;
        peer.offer(&[ApiKey::Metadata]).await;
        peer.expect(ApiKey::Metadata).await;
        drop(peer);
        broker.accept().await.handshake(ErrorCode::UnsupportedSaslMechanism).await;
    };
    let phrases = ["security.protocol to SASL_PLAINTEXT", "SCRAM-SHA-256"];
    join!(assert_fails(Admin::builder(broker.address()), ConnectionFailure::Authentication, &phrases), script);
}

#[tokio::test]
async fn reauthentication_starts_with_a_request_in_flight_and_delays_the_next_request() {
    let broker = Broker::bind().await;
    let admin = plain(&broker).build().unwrap();
    let mut peer = broker.accept().await;
    assert!(peer.log_in(EXPIRED_MS).await.ends_with(b"\0alice\0hunter2"));
    peer.offer(&[ApiKey::ListGroups]).await;
    let rest = async {
        // Expect a second login, because the first session expired while the connection was idle.
        peer.log_in(EXPIRED_MS).await;
        let long_poll = peer.expect(ApiKey::ListGroups).await;
        let script = async {
            let handshake = peer.expect(ApiKey::SaslHandshake).await;
            peer.respond(&long_poll, numbered(1)).await;
            peer.respond(&handshake, handshake_response(ErrorCode::None)).await;
            peer.finish_login(UNLIMITED_MS).await;
            peer.serve(ApiKey::ListGroups, numbered(2)).await;
        };
        join!(call(&admin), script).0
    };
    assert_eq!(join!(call(&admin), rest), (1, 2));
    assert_eq!(join!(call(&admin), peer.serve(ApiKey::ListGroups, numbered(3))).0, 3);
}

#[tokio::test]
async fn reauthentication_gets_a_new_token() {
    let broker = Broker::bind().await;
    let endpoint = Broker::bind().await;
    let builder = Admin::builder(broker.address()).set_all([
        ("security.protocol", "SASL_PLAINTEXT"),
        ("sasl.mechanism", "OAUTHBEARER"),
        ("sasl.oauthbearer.token.endpoint.url", &format!("http://{}/token", endpoint.address())),
        ("sasl.oauthbearer.client.id", "id"),
        ("sasl.oauthbearer.client.secret", "secret"),
        ("sasl.oauthbearer.scope", "a b"),
    ]);
    let admin = builder.build().unwrap();
    let mut peer = broker.accept().await;
    let script = async {
        let first = join!(peer.log_in(EXPIRED_MS), issue_token(&endpoint, "first")).0;
        peer.offer(&[ApiKey::ListGroups]).await;
        let second = join!(peer.log_in(UNLIMITED_MS), issue_token(&endpoint, "second")).0;
        peer.serve(ApiKey::ListGroups, numbered(0)).await;
        [first, second].map(|message| String::from_utf8(message.into()).unwrap())
    };
    let [first, second] = join!(script, call(&admin)).0;
    assert!(first.contains("Bearer first") && second.contains("Bearer second"), "{first:?} {second:?}");
}

async fn issue_token(endpoint: &Broker, token: &str) {
    let mut socket = endpoint.accept().await.0;
    let mut request = String::new();
    while !request.ends_with("\r\n\r\ngrant_type=client_credentials&scope=a%20b") {
        request.push(socket.read_u8().await.unwrap().into());
    }
    assert!(request.starts_with("POST /token ") && request.contains("Basic aWQ6c2VjcmV0"), "{request}");
    let body = format!(r#"{{"access_token":"{token}","token_type":"Bearer","expires_in":3600}}"#);
    let response = format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{body}", body.len());
    socket.write_all(response.as_bytes()).await.unwrap();
}
