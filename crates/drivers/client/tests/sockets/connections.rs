//! Tests of the clients without a working cluster.

use std::time::Duration;

use ottla_client::protocol::messages::MetadataRequest;
use ottla_client::{Admin, ConnectionFailure, Error, ProduceError, Producer, Record, Target};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;

/// Nothing listens on these privileged ports.
const REFUSING: &str = "127.0.0.1:1,127.0.0.1:2";

/// Starts a server that sends `reply` after the first bytes of each connection, and returns its address. It keeps the
/// connections open.
async fn serve(reply: &'static [u8]) -> std::io::Result<String> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?.to_string();
    tokio::spawn(async move {
        let mut open = Vec::new();
        while let Ok((mut socket, _)) = listener.accept().await {
            if socket.read_u8().await.is_ok() && socket.write_all(reply).await.is_ok() {
                open.push(socket);
            }
        }
    });
    Ok(address)
}

#[tokio::test]
async fn connect_names_the_address_and_the_cause() {
    let error = Producer::builder(REFUSING).connect().await.unwrap_err();
    assert!(error.is_retriable() && error.connection_error().unwrap().is_refused(), "{error:?}");
    assert!(error.to_string().starts_with("cannot connect to 127.0.0.1:1: Connection refused"), "{error}");
}

#[tokio::test]
async fn connect_detects_another_protocol_and_silence() {
    let http = Admin::builder(serve(b"HTTP/1.1 400 Bad Request\r\n\r\n").await.unwrap());
    let silent = Admin::builder(serve(b"").await.unwrap()).request_timeout(Duration::from_millis(20));
    for (builder, failure) in [(http, ConnectionFailure::NotKafka), (silent, ConnectionFailure::TimedOut)] {
        assert_eq!(builder.connect().await.unwrap_err().connection_error().unwrap().failure, failure);
    }
}

#[tokio::test]
async fn admin_call_fails_with_the_connection_error_instead_of_a_timeout() {
    let admin = Admin::builder(REFUSING).build().unwrap();
    for _ in 0..2 {
        let error = admin.call(Target::Any, MetadataRequest::default()).await.unwrap_err();
        assert!(matches!(error, Error::Connection(_)), "{error:?}");
    }
}

#[tokio::test]
async fn record_that_cannot_be_accepted_fails_in_send() {
    let producer = Producer::builder(REFUSING).max_block(Duration::from_millis(1)).build().unwrap();
    let error = producer.send(Record::new("t").value(&vec![0; 2 << 20])).await.unwrap_err();
    assert_eq!((error.produce_error(), error.is_retriable()), (Some(ProduceError::RecordTooLarge), false));
    let error = producer.send(Record::new("t")).await.unwrap_err();
    assert_eq!((error.produce_error(), error.is_retriable()), (Some(ProduceError::MetadataTimeout), true));
    producer.close().await.unwrap();
    assert!(matches!(producer.send(Record::new("t")).await, Err(Error::Closed)));
}

#[test]
fn calls_fail_once_the_runtime_is_gone() {
    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    assert!(matches!(Admin::builder(REFUSING).build(), Err(Error::Environment(_))));
    let admin = runtime().block_on(async { Admin::builder(REFUSING).build().unwrap() });
    let error = runtime().block_on(admin.call(Target::Any, MetadataRequest::default())).unwrap_err();
    assert!(matches!(error, Error::Closed), "{error:?}");
}

#[test]
fn builder_reports_its_first_invalid_setting() {
    let error = Producer::builder("a:1").set("lingr.ms", "1").set("acks", "2").build().unwrap_err();
    assert_eq!(error.to_string(), r#"Unknown client setting "lingr.ms"."#);
}

#[test]
fn builder_rejects_a_linger_that_outlasts_the_delivery_timeout() {
    let error = Producer::builder("a:1").linger(Duration::from_secs(120)).build().unwrap_err();
    assert_eq!(error.to_string(), "linger.ms must be less than delivery.timeout.ms.");
}
