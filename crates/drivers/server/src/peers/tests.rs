use std::net::SocketAddr;

use bytes::{Bytes, BytesMut};
use ottla_engine::peer::CallId;
use ottla_protocol::ErrorCode;
use ottla_protocol::frame::{DecodedRequest, decode_request, encode_response};
use ottla_protocol::messages::api_versions_response::ApiVersion;
use ottla_protocol::messages::{
    ApiKey, ApiVersionsResponse, FetchRequest, FetchResponse, MetadataRequest, RequestBody,
};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::*;

/// Long enough never to expire in a passing test.
const TIMEOUT_MS: i64 = 60_000;
/// The highest Fetch version that the fake peer supports.
const FETCH_VERSION: i16 = 16;

type Completion = (u64, Option<ResponseBody>);

/// The node that sends the calls.
struct Requester {
    peers: Peers,
    to: Endpoint,
    sender: UnboundedSender<Completion>,
    responses: UnboundedReceiver<Completion>,
}

impl Requester {
    fn new(address: SocketAddr) -> Self {
        let (sender, responses) = unbounded_channel();
        let to = Endpoint { host: address.ip().to_string(), port: address.port() };
        Self {
            peers: Peers::new("ottla-7", watch::channel(Connectors::default()).1, Handle::current()),
            to,
            sender,
            responses,
        }
    }

    fn call(&self, number: u64, timeout_ms: i64, body: RequestBody) {
        let id = CallId { link: Link::Replicas(0), number };
        let sender = self.sender.clone();
        let call = Call { id, to: self.to.clone(), timeout_ms, body };
        let done = move |response: Result<Box<ResponseBody>, PeerError>| {
            sender.send((number, response.ok().map(|body| *body))).unwrap();
        };
        self.peers.enqueue(call, done).wake();
    }

    /// Sends a Fetch request, with `number` encoded in `max_wait_ms` so that the peer can identify it.
    fn fetch(&self, number: u64, timeout_ms: i64) {
        let max_wait_ms = i32::try_from(number).unwrap();
        self.call(number, timeout_ms, FetchRequest { max_wait_ms, ..Default::default() }.into());
    }

    async fn next_response(&mut self) -> Completion {
        self.responses.recv().await.unwrap()
    }
}

/// The other node's end of a connection.
struct Peer(TcpStream);

impl Peer {
    /// Accepts a connection and advertises support for Fetch only.
    async fn accept(listener: &TcpListener) -> Self {
        let mut peer = Self(listener.accept().await.unwrap().0);
        let request = peer.receive().await.unwrap();
        assert_eq!((request.header.api_key, request.header.version), (ApiKey::ApiVersions, 3));
        peer.respond(&request, versions(0)).await;
        peer
    }

    /// Reads the next request. Returns `None` at EOF.
    async fn receive(&mut self) -> Option<DecodedRequest> {
        let length = self.0.read_u32().await.ok()?;
        let mut frame = vec![0; length as usize];
        self.0.read_exact(&mut frame).await.unwrap();
        let request = decode_request(Bytes::from(frame)).unwrap();
        assert_eq!(request.header.client_id.as_deref(), Some("ottla-7"));
        Some(request)
    }

    /// Reads the next Fetch request and its number.
    async fn receive_fetch(&mut self) -> (DecodedRequest, i32) {
        let request = self.receive().await.expect("the connection is open");
        assert_eq!(request.header.version, FETCH_VERSION, "the highest common version");
        let RequestBody::Fetch(fetch) = &request.body else { panic!("{request:?}") };
        let number = fetch.max_wait_ms;
        (request, number)
    }

    async fn respond(&mut self, to: &DecodedRequest, body: impl Into<ResponseBody>) {
        let frame = encode_response(to.header.correlation_id, to.header.version, &body.into()).unwrap();
        self.0.write_all(&frame.to_bytes()).await.unwrap();
    }

    /// Responds to the next Fetch request, which must have this number.
    async fn serve_fetch(&mut self, number: i32) {
        let (request, found) = self.receive_fetch().await;
        assert_eq!(found, number);
        self.respond(&request, fetched(number)).await;
    }
}

fn versions(error_code: i16) -> ApiVersionsResponse {
    let fetch =
        ApiVersion { api_key: ApiKey::Fetch.code(), min_version: 0, max_version: FETCH_VERSION, ..Default::default() };
    ApiVersionsResponse { error_code, api_keys: vec![fetch], ..Default::default() }
}

fn fetched(number: i32) -> FetchResponse {
    FetchResponse { session_id: number, ..Default::default() }
}

fn completed(number: u64) -> Completion {
    (number, Some(fetched(i32::try_from(number).unwrap()).into()))
}

async fn listen() -> (TcpListener, Requester) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let requester = Requester::new(listener.local_addr().unwrap());
    (listener, requester)
}

#[tokio::test]
async fn calls_to_one_node_share_one_connection_and_stay_ordered() {
    let (listener, mut requester) = listen().await;
    for number in 0..20 {
        requester.fetch(number, TIMEOUT_MS);
    }
    let mut peer = Peer::accept(&listener).await;
    for number in 0..20 {
        peer.serve_fetch(number).await;
    }
    for number in 0..20 {
        assert_eq!(requester.next_response().await, completed(number));
    }
}

#[tokio::test]
async fn connection_is_not_reused_after_a_timeout() {
    let (listener, mut requester) = listen().await;
    requester.fetch(0, TIMEOUT_MS);
    let mut peer = Peer::accept(&listener).await;
    peer.serve_fetch(0).await;
    assert_eq!(requester.next_response().await, completed(0));
    // On a busy machine the call may time out before it is sent. If so, retry with a longer timeout.
    let mut timeout_ms = 50;
    let late = loop {
        requester.fetch(1, timeout_ms);
        tokio::select! {
            biased;
            request = peer.receive() => break request.expect("the connection is open"),
            response = requester.next_response() => assert_eq!(response, (1, None)),
        }
        timeout_ms *= 2;
    };
    assert_eq!(requester.next_response().await, (1, None));
    assert_eq!(peer.receive().await, None, "the connection is closed");
    let _ = peer
        .0
        .write_all(&encode_response(late.header.correlation_id, 16, &fetched(1).into()).unwrap().to_bytes())
        .await;
    requester.fetch(2, TIMEOUT_MS);
    Peer::accept(&listener).await.serve_fetch(2).await;
    assert_eq!(requester.next_response().await, completed(2));
}

#[tokio::test]
async fn queued_call_times_out_while_another_is_in_flight() {
    let (listener, mut requester) = listen().await;
    let mut peer = tokio::join!(Peer::accept(&listener), async { requester.fetch(1, TIMEOUT_MS) }).0;
    let (first, _) = peer.receive_fetch().await;
    requester.fetch(2, 20);
    requester.fetch(3, TIMEOUT_MS);
    assert_eq!(requester.next_response().await, (2, None));
    peer.respond(&first, fetched(1)).await;
    peer.serve_fetch(3).await;
    assert_eq!([requester.next_response().await, requester.next_response().await], [completed(1), completed(3)]);
}

#[tokio::test]
async fn broken_connection_fails_its_call_and_next_call_reconnects() {
    let (listener, mut requester) = listen().await;
    requester.fetch(1, TIMEOUT_MS);
    requester.fetch(2, TIMEOUT_MS);
    let mut peer = Peer::accept(&listener).await;
    peer.receive_fetch().await;
    drop(peer);
    assert_eq!(requester.next_response().await, (1, None));
    let mut peer = Peer::accept(&listener).await;
    peer.serve_fetch(2).await;
    assert_eq!(requester.next_response().await, completed(2));

    // If the connection closes between two calls, neither call fails.
    peer.0.shutdown().await.unwrap();
    assert_eq!(peer.receive().await, None);
    requester.fetch(3, TIMEOUT_MS);
    Peer::accept(&listener).await.serve_fetch(3).await;
    assert_eq!(requester.next_response().await, completed(3));
}

#[tokio::test]
async fn a_node_that_comes_up_later_is_reached() {
    // A bound socket reserves the port, and refuses connections until it listens.
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let mut requester = Requester::new(socket.local_addr().unwrap());
    for number in 1..4 {
        requester.fetch(number, TIMEOUT_MS);
        assert_eq!(requester.next_response().await, (number, None));
    }
    requester.fetch(4, 1);
    assert_eq!(requester.next_response().await, (4, None), "the call times out during the backoff");
    requester.fetch(5, TIMEOUT_MS);
    let listener = socket.listen(8).unwrap();
    Peer::accept(&listener).await.serve_fetch(5).await;
    assert_eq!(requester.next_response().await, completed(5));
}

#[tokio::test]
async fn invalid_response_fails_the_call_and_closes_the_connection() {
    let (listener, mut requester) = listen().await;
    let good = |correlation_id| encode_response(correlation_id, FETCH_VERSION, &fetched(1).into()).unwrap().to_bytes();
    let truncated = |correlation_id| {
        let mut frame = BytesMut::from(&good(correlation_id)[..]);
        frame.truncate(12);
        frame[..4].copy_from_slice(&8_u32.to_be_bytes());
        frame.freeze()
    };
    let garbage: [(&str, &dyn Fn(i32) -> Bytes); 6] = [
        ("another protocol", &|_| Bytes::from_static(b"HTTP/1.1 400 Bad Request\r\n\r\n")),
        ("a negative length", &|_| Bytes::from_static(&[0xff; 64])),
        ("an absurd length", &|_| Bytes::from_static(&[0x7f; 64])),
        ("another call's response", &|id| good(id + 1)),
        ("a truncated response", &truncated),
        ("two responses", &|id| [good(id), good(id)].concat().into()),
    ];
    for (what, bytes) in garbage {
        requester.fetch(1, TIMEOUT_MS);
        let mut peer = Peer::accept(&listener).await;
        let (request, _) = peer.receive_fetch().await;
        peer.0.write_all(&bytes(request.header.correlation_id)).await.unwrap();
        assert_eq!(requester.next_response().await, (1, None), "{what}");
        assert_eq!(peer.0.read_u8().await.ok(), None, "{what}");
        requester.fetch(2, TIMEOUT_MS);
        let mut peer = Peer::accept(&listener).await;
        peer.serve_fetch(2).await;
        assert_eq!(requester.next_response().await, completed(2), "{what}");
        peer.0.shutdown().await.unwrap();
        assert_eq!(peer.receive().await, None);
    }
}

#[tokio::test]
async fn unsupported_api_is_not_sent() {
    let (listener, mut requester) = listen().await;
    requester.call(1, TIMEOUT_MS, MetadataRequest::default().into());
    requester.fetch(2, TIMEOUT_MS);
    Peer::accept(&listener).await.serve_fetch(2).await;
    assert_eq!([requester.next_response().await, requester.next_response().await], [(1, None), completed(2)]);
}

#[tokio::test]
async fn api_versions_request_falls_back_to_version_0() {
    let (listener, mut requester) = listen().await;
    requester.fetch(1, TIMEOUT_MS);
    let mut peer = Peer(listener.accept().await.unwrap().0);
    let mut request = peer.receive().await.unwrap();
    request.header.version = 0;
    peer.respond(&request, versions(ErrorCode::UnsupportedVersion.code())).await;
    let request = peer.receive().await.unwrap();
    assert_eq!((request.header.api_key, request.header.version), (ApiKey::ApiVersions, 0));
    peer.respond(&request, versions(0)).await;
    peer.serve_fetch(1).await;
    assert_eq!(requester.next_response().await, completed(1));
}
