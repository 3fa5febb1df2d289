//! One client takes as much of each bounded resource as it can, while everyone else must still be served.
//!
//! The attacker keeps what it gets, and no timeout takes it back before the test would fail. So the others are served
//! because of how the resource is divided. `docs/concepts/threat-model.md` lists the resources.

use std::any::Any;
use std::io::{BufRead as _, BufReader, Read, Write};
use std::net::SocketAddr;
use std::thread;
use std::time::{Duration, Instant};

use bytes::Bytes;
use ottla_access::acl::Operation;
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
use ottla_protocol::messages::{
    ApiVersionsRequest, DescribeQuorumRequest, MetadataRequest, RequestBody, SaslAuthenticateRequest,
};
use serde_json::json;

use super::cluster::{CLEAR, CLIENT, CONTROLLER, MUTUAL, Secured};
use super::credentials::{SigningKey, basic, password};
use super::login::{PLAIN, SCRAM};
use crate::testkit::http::JSON;
use crate::testkit::{
    CSRF, Client, FETCH_VERSION, batch, fetch_request, produce_request, request_frame, socket_address, wait_until,
};

/// More connections than an HTTP port or `max.connections` allows.
const MANY: usize = 60;
const MIB: usize = 1024 * 1024;
const REGISTER: &str = "POST /subjects/orders-value/versions";
const UPGRADE: &str = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n\
    Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";

/// The sockets that an attack keeps open.
type Held = Vec<Box<dyn Any + Send>>;
type Attack = fn(&Secured) -> Held;

#[test]
fn anonymous_peer_cannot_lock_others_out() {
    withstand(&[
        ("silent connections", silent_connections),
        ("unfinished handshakes", unfinished_handshakes),
        ("password hashes", password_hashes),
        ("unfinished HTTP requests", |cluster| hold_http(cluster, &format!("GET / HTTP/1.1\r\nA: {:60000}", 0))),
        ("idle HTTP connections", |cluster| hold_http(cluster, "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n")),
    ]);
}

#[test]
fn user_without_acls_cannot_lock_others_out() {
    withstand(&[
        ("connections and waiting fetches", waiting_fetches),
        ("fetch sessions", fetch_sessions),
        ("unfinished requests", unfinished_requests),
        ("unread responses", unread_responses),
        ("idle HTTP connections", |cluster| hold_http(cluster, &head("mallory", "GET /api/v1/console/topics", ""))),
        ("unfinished HTTP bodies", |cluster| {
            let head = head("mallory", "POST /api/v1/console/records/produce", &format!("Content-Length: {MIB}\r\n"));
            hold_http(cluster, &format!("{head}{:65000}{:5000}", 0, 0))
        }),
        ("schemas to parse", schemas_to_parse),
        ("console sessions", console_sessions),
        ("simulations", |cluster| hold_http(cluster, &head("mallory", "GET /api/v1/sim", UPGRADE))),
        ("large waiting fetches", large_waiting_fetches),
    ]);
}

fn withstand(attacks: &[(&str, Attack)]) {
    let cluster = Secured::start(&[
        "--nodes",
        "3",
        "--set=max.connections=40",
        "--set=max.incremental.fetch.session.cache.slots=20",
        "--set=ottla.authentication.timeout.ms=600000",
        "--set=ottla.request.memory.max.bytes=16777216",
        "--set=min.insync.replicas=3",
    ]);
    ["alice", "mallory"].iter().for_each(|user| cluster.create_user(user));
    cluster.create_topic("orders", &[1, 2, 3]);
    cluster.allow("alice", Operation::All, "orders");
    wait_until(|| cluster.https("registry", REGISTER, &login("alice"), r#"{"schema": "\"int\""}"#).0 == 200);
    for (name, attack) in attacks {
        let _held = attack(&cluster);
        let started_at = Instant::now();
        assert_served(&cluster, name);
        eprintln!("{name}: all others were served in {:?}", started_at.elapsed());
    }
}

/// Uses every service on new connections.
fn assert_served(cluster: &Secured, attack: &str) {
    for probe in ["GET /healthz", "GET /readyz"] {
        assert_eq!(cluster.https("http", probe, &[], "").0, 200, "{attack}");
    }
    // The quorum commits a change, and each controller takes a connection from another node.
    cluster.create_user("newcomer");
    for node in 0..cluster.nodes.len() {
        cluster.certified(node, CONTROLLER, "node").request(0, &DescribeQuorumRequest::default().into()).unwrap();
    }
    // The produce request is large, and all three replicas must store it.
    let mut alice = cluster.connect();
    alice.log_in(SCRAM, "alice", &password("alice")).unwrap();
    let offset = alice.produce("orders", batch(&[vec![b'x'; MIB / 2]])).unwrap().expect(attack);
    assert_eq!(alice.fetch("orders", offset).unwrap().len(), 1, "{attack}");
    alice.request(9, &expensive_request()).unwrap();

    let padding = " ".repeat(100_000);
    let schema = json!({ "schema": "\"int\"" });
    let record = json!({ "topic": "orders", "value": "a" });
    for (port, line, body) in [("registry", REGISTER, schema), ("http", "POST /api/v1/console/records/produce", record)]
    {
        let (status, _, body) = cluster.https(port, line, &login("alice"), &format!("{body}{padding}"));
        assert_eq!(status, 200, "{attack}: {line}: {body}");
    }
    assert!(simulation_replies(cluster), "{attack}");
}

/// Opens a simulation and sends it a text message. A node that has no room for it sends a close frame instead.
fn simulation_replies(cluster: &Secured) -> bool {
    const TEXT: u8 = 0x81;
    let mut stream = BufReader::new(cluster.try_connect(http_addresses(cluster)[0], None).unwrap().stream);
    stream.get_mut().write_all(head("alice", "GET /api/v1/sim", UPGRADE).as_bytes()).unwrap();
    stream.by_ref().lines().map(Result::unwrap).find(String::is_empty);
    stream.get_mut().write_all(&[TEXT, 0x82, 0, 0, 0, 0, b'{', b'}']).unwrap();
    stream.fill_buf().unwrap().first() == Some(&TEXT)
}

fn silent_connections(cluster: &Secured) -> Held {
    let kafka = |node| [CLIENT, MUTUAL, CLEAR, CONTROLLER].map(|listener| cluster.address(node, listener));
    let addresses = (0..cluster.nodes.len()).flat_map(kafka).chain(http_addresses(cluster));
    addresses.flat_map(|address| (0..2 * MANY).map(move |_| hold(Client::connect(address)))).collect()
}

/// The SASL messages add up to more than the request memory.
fn unfinished_handshakes(cluster: &Secured) -> Held {
    let message = [&500_000_u32.to_be_bytes()[..], &[0; 499_000]].concat();
    let handshakes = |_| {
        let [mut tls, mut scram, mut large] = [CLIENT, CLEAR, CLEAR].map(|it| cluster.connect_in_clear(it));
        let _ = scram.sasl_handshake(SCRAM).and_then(|()| scram.sasl_message(b"n,,n=admin,r=nonce"));
        let _ = (tls.stream.write_all(b"\x16\x03\x01\x3e\x80"), large.sasl_handshake(PLAIN));
        [hold(tls), hold(scram), push(large, &message)]
    };
    (0..MANY).flat_map(handshakes).collect()
}

fn password_hashes(cluster: &Secured) -> Held {
    let guess = |number| {
        let mut client = cluster.connect_in_clear(CLEAR);
        let auth_bytes = format!("\0user-{number}\0guess").into();
        client.sasl_handshake(PLAIN).unwrap();
        client.send(2, &SaslAuthenticateRequest { auth_bytes, ..Default::default() }.into()).unwrap();
        hold(client)
    };
    (0..MANY).map(guess).collect()
}

fn schemas_to_parse(cluster: &Secured) -> Held {
    let fields = Vec::from_iter((0..1000).map(|index| json!({ "name": format!("f{index}"), "type": "int" })));
    let body = json!({ "schema": json!({ "type": "record", "name": "R", "fields": fields }).to_string() }).to_string();
    hold_http(cluster, &(head("mallory", REGISTER, &format!("{JSON}\r\nContent-Length: {}\r\n", body.len())) + &body))
}

/// Each token gets its own session.
fn console_sessions(cluster: &Secured) -> Held {
    for number in 0..MANY {
        let token = SigningKey::FIRST.token_with("mallory", "jti", number);
        cluster.https("http", "GET /api/v1/console/subjects", &[format!("Authorization: Bearer {token}")], "");
    }
    Vec::new()
}

fn waiting_fetches(cluster: &Secured) -> Held {
    let RequestBody::Fetch(mut endless) = fetch_request("orders", 0, i32::MAX) else { unreachable!() };
    endless.topics.clear();
    let frame = request_frame(1, FETCH_VERSION, &endless.into());
    (0..MANY).map(|_| push(mallory(cluster), &frame)).collect()
}

/// Only a fetch of a readable topic waits, so this attacker has one ACL. The requests are padded with trailing bytes.
fn large_waiting_fetches(cluster: &Secured) -> Held {
    cluster.create_topic("empty", &[1]);
    cluster.allow("mallory", Operation::Read, "empty");
    let request = request_frame(1, FETCH_VERSION, &fetch_request("empty", 0, i32::MAX));
    let push_all = |(size_bytes, count): (usize, usize)| {
        let mut frame = [&u32::try_from(size_bytes).unwrap().to_be_bytes()[..], &request[4..]].concat();
        frame.resize(4 + size_bytes, 0);
        push_in_parallel(cluster, count, &frame)
    };
    [(4 * MIB, 6), (MIB / 2, 20)].into_iter().flat_map(push_all).collect()
}

fn fetch_sessions(cluster: &Secured) -> Held {
    let RequestBody::Fetch(mut fetch) = fetch_request("orders", 0, 0) else { unreachable!() };
    fetch.session_epoch = 0;
    let mut client = mallory(cluster);
    let fetch = fetch.into();
    (0..MANY).for_each(|_| drop(client.request(FETCH_VERSION, &fetch).unwrap()));
    vec![hold(client)]
}

fn unfinished_requests(cluster: &Secured) -> Held {
    let push_all = |size_bytes: usize, count| {
        let frame = request_frame(1, 12, &produce_request("orders", 1, Bytes::from(vec![0; size_bytes])));
        push_in_parallel(cluster, count, &frame[..frame.len() - 1])
    };
    [(8 * MIB, 4), (MIB / 2, 30)].into_iter().flat_map(|(size_bytes, count)| push_all(size_bytes, count)).collect()
}

fn unread_responses(cluster: &Secured) -> Held {
    let requests = [(9, expensive_request()), (0, ApiVersionsRequest::default().into())];
    let [expensive, cheap] = requests.map(|(version, body)| request_frame(1, version, &body));
    push_in_parallel(cluster, 8, &[expensive.repeat(4), cheap.repeat(10_000)].concat())
}

/// Opens connections to both HTTP ports, and sends `request` on each.
fn hold_http(cluster: &Secured, request: &str) -> Held {
    let open = |address| {
        let mut stream = cluster.try_connect(address, None).unwrap().stream;
        let _ = stream.write_all(request.as_bytes());
        if request.ends_with("\r\n\r\n") {
            let _ = stream.read(&mut [0]);
        }
        hold(stream)
    };
    http_addresses(cluster).into_iter().flat_map(|address| (0..MANY).map(move |_| open(address))).collect()
}

fn http_addresses(cluster: &Secured) -> [SocketAddr; 2] {
    ["http", "registry"].map(|port| socket_address(&cluster.nodes[0][port]))
}

fn head(user: &str, line: &str, headers: &str) -> String {
    format!("{line} HTTP/1.1\r\nHost: localhost\r\n{}\r\n{headers}\r\n", login(user).join("\r\n"))
}

fn login(user: &str) -> [String; 2] {
    [format!("Authorization: {}", basic(user, &password(user))), CSRF.to_owned()]
}

/// Returns a request that needs the permit for expensive requests.
fn expensive_request() -> RequestBody {
    let topics =
        (0..20_000).map(|index| MetadataRequestTopic { name: Some(format!("no-{index}")), ..Default::default() });
    MetadataRequest { topics: Some(topics.collect()), allow_auto_topic_creation: false, ..Default::default() }.into()
}

fn mallory(cluster: &Secured) -> Client {
    let mut client = cluster.connect_in_clear(CLEAR);
    client.log_in(PLAIN, "mallory", &password("mallory")).unwrap();
    client
}

fn push_in_parallel(cluster: &Secured, count: usize, bytes: &[u8]) -> Held {
    let clients = Vec::from_iter((0..count).map(|_| mallory(cluster)));
    thread::scope(|scope| {
        let senders = Vec::from_iter(clients.into_iter().map(|client| scope.spawn(|| push(client, bytes))));
        senders.into_iter().map(|sender| sender.join().unwrap()).collect()
    })
}

/// Sends as much of `bytes` as the node takes. The node may also close the connection.
fn push(mut client: Client, bytes: &[u8]) -> Box<dyn Any + Send> {
    let _ = client.stream.set_write_timeout(Some(Duration::from_millis(100)));
    let _ = client.stream.write_all(bytes);
    hold(client)
}

fn hold(socket: impl Any + Send) -> Box<dyn Any + Send> {
    Box::new(socket)
}
