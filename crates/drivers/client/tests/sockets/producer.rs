//! Tests of the producer against a broker that misbehaves.

use std::future::pending;
use std::io;
use std::pin::pin;
use std::time::Duration;

use futures_util::FutureExt as _;
use ottla_client::protocol::frame::{decode_request, encode_response};
use ottla_client::protocol::messages::api_versions_response::ApiVersion;
use ottla_client::protocol::messages::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use ottla_client::protocol::messages::{ApiKey, ApiVersionsResponse, MetadataResponse, ResponseBody};
use ottla_client::{Acks, ErrorCode, Producer, ProducerBuilder, Record};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

/// What the broker does when it gets a Produce request.
#[derive(Debug, Clone, Copy)]
enum Fault {
    Disconnect,
    StopReading,
}

/// Starts a broker that leads the only partition of the topic "t", and returns a producer that knows the topic.
async fn producer(fault: Fault, configure: impl FnOnce(ProducerBuilder) -> ProducerBuilder) -> Producer {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let builder = Producer::builder(listener.local_addr().unwrap().to_string()).idempotence(false);
    tokio::spawn(async move {
        while let Ok((socket, _)) = listener.accept().await {
            tokio::spawn(serve(socket, fault));
        }
    });
    let producer = configure(builder).build().unwrap();
    producer.partition_count("t").await.unwrap();
    producer
}

async fn serve(mut socket: TcpStream, fault: Fault) -> io::Result<()> {
    loop {
        let mut frame = vec![0; socket.read_u32().await? as usize];
        socket.read_exact(&mut frame).await?;
        let header = decode_request(frame.into()).unwrap().header;
        let body: ResponseBody = match (header.api_key, fault) {
            (ApiKey::ApiVersions, _) => {
                let version = |api_key| ApiVersion { api_key, max_version: i16::MAX, ..Default::default() };
                ApiVersionsResponse { api_keys: (0..30).map(version).collect(), ..Default::default() }.into()
            }
            (ApiKey::Metadata, _) => metadata(socket.local_addr()?.port()).into(),
            (_, Fault::Disconnect) => return Ok(()),
            (_, Fault::StopReading) => pending().await,
        };
        socket.write_all(&encode_response(header.correlation_id, header.version, &body).unwrap().to_bytes()).await?;
    }
}

fn metadata(port: u16) -> MetadataResponse {
    let partitions = vec![MetadataResponsePartition { leader_id: 1, ..Default::default() }];
    let topic = MetadataResponseTopic { name: Some("t".into()), partitions, ..Default::default() };
    let broker =
        MetadataResponseBroker { node_id: 1, host: "127.0.0.1".into(), port: port.into(), ..Default::default() };
    MetadataResponse { brokers: vec![broker], topics: vec![topic], ..Default::default() }
}

#[tokio::test]
async fn every_clone_reports_a_failure_once() {
    let first = producer(Fault::Disconnect, |it| it.set("retries", "0")).await;
    let second = first.clone();
    second.send(Record::new("t")).await.unwrap();
    let (one, other) = tokio::join!(first.flush(), first.flush());
    assert!(one.is_err() && other.is_err());
    first.flush().await.unwrap();
    let later = second.clone();
    later.flush().await.unwrap();
    assert_eq!(second.close().await.unwrap_err().code(), Some(ErrorCode::NetworkException));
}

#[tokio::test]
async fn flush_and_close_fail_if_acks_0_records_were_never_written() {
    let value = vec![0; 1_000_000];
    for (fault, closes) in [Fault::Disconnect, Fault::StopReading].into_iter().flat_map(|it| [(it, false), (it, true)])
    {
        let producer = producer(fault, |it| it.acks(Acks::None).request_timeout(Duration::from_millis(200))).await;
        // This is more than the sockets can buffer.
        for _ in 0..24 {
            producer.send(Record::new("t").value(&value)).await.unwrap();
        }
        let ended = async { if closes { producer.close().await } else { producer.flush().await } };
        let error = timeout(Duration::from_secs(60), ended).await.unwrap().unwrap_err();
        assert_eq!(error.code(), Some(ErrorCode::NetworkException), "{fault:?}, {closes}");
    }
}

#[tokio::test]
async fn acks_0_producer_without_records_closes_cleanly_if_the_broker_is_unreachable() {
    let producer =
        Producer::builder("127.0.0.1:1").acks(Acks::None).max_block(Duration::from_millis(50)).build().unwrap();
    producer.partition_count("t").await.unwrap_err();
    producer.close().await.unwrap();
}

#[tokio::test]
async fn waiting_for_memory_blocks_later_sends_but_waiting_for_metadata_does_not() {
    let producer = producer(Fault::StopReading, |it| it.buffer_memory(1_000)).await;
    let large = || producer.send(Record::new("t").value(&[0; 600]));
    let mut unknown = pin!(producer.send(Record::new("unknown")));
    assert!(unknown.as_mut().now_or_never().is_none());
    large().now_or_never().unwrap().unwrap();

    let mut blocked = Box::pin(large());
    assert!(blocked.as_mut().now_or_never().is_none());
    let mut small = pin!(producer.send(Record::new("t")));
    assert!(small.as_mut().now_or_never().is_none());
    drop(blocked);
    small.await.unwrap();
}
