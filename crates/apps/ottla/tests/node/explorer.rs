//! The explorer's HTTP and WebSocket endpoints, with normal and hostile clients.

use std::fs;
use std::io::Write as _;
use std::net::{SocketAddr, TcpStream};

use serde_json::{Value, json};
use tungstenite::{ClientRequestBuilder, Error, HandshakeError, Message, WebSocket};

use crate::testkit::{Client, Node, TempDir, batch, exit, http};

/// The browser's end of a simulation WebSocket.
pub(crate) struct Socket(WebSocket<TcpStream>);

impl Socket {
    /// Opens a simulation and waits until it responds.
    pub(crate) fn open(http: SocketAddr) -> Self {
        let mut socket = Self::open_with(http, &[]).unwrap();
        socket.assert_responds();
        socket
    }

    /// Opens a simulation with extra headers. Returns the HTTP status on failure.
    fn open_with(http: SocketAddr, headers: &[(&str, &str)]) -> Result<Self, u16> {
        Self::open_by_name(http, &http.to_string(), headers)
    }

    /// Like [`Self::open_with`], with a custom `Host` header.
    fn open_by_name(http: SocketAddr, host: &str, headers: &[(&str, &str)]) -> Result<Self, u16> {
        let request = ClientRequestBuilder::new(format!("ws://{host}/api/v1/sim").parse().unwrap());
        let request = headers.iter().fold(request, |request, (name, value)| request.with_header(*name, *value));
        match tungstenite::client(request, Client::connect(http).stream) {
            Ok((socket, _)) => Ok(Self(socket)),
            Err(HandshakeError::Failure(Error::Http(response))) => Err(response.status().as_u16()),
            Err(error) => panic!("{error}"),
        }
    }

    pub(crate) fn request(&mut self, request: impl ToString) -> Value {
        self.0.send(Message::text(request.to_string())).unwrap();
        serde_json::from_str(self.0.read().unwrap().to_text().unwrap()).unwrap()
    }

    fn assert_responds(&mut self) {
        let reply = self.request(json!({ "id": 7, "op": "catalogue" }));
        assert_eq!((&reply["re"], &reply["ok"]), (&json!(7), &json!(true)), "{reply}");
    }

    fn close_code(&mut self) -> u16 {
        let Message::Close(Some(frame)) = self.0.read().unwrap() else { panic!("the socket is still open") };
        assert!(!frame.reason.is_empty());
        frame.code.into()
    }
}

/// Starts a node with a minimal web bundle, and creates secret files that must not be served.
fn with_bundle(dir: &TempDir) -> Node {
    fs::create_dir_all(dir.join("dist/assets")).unwrap();
    for (name, content) in [
        ("secret", "secret"),
        ("dist/.secret", "secret"),
        ("dist/index.html", r#"<base href="/">"#),
        ("dist/assets/a.js", "plain"),
        ("dist/assets/a.js.gz", "gzip"),
        ("dist/assets/a.js.br", "br"),
    ] {
        fs::write(dir.join(name), content).unwrap();
    }
    Node::start_on(&dir.join("data"), &["--web-dir", &dir.join("dist")])
}

#[test]
fn every_route_serves_the_page_with_a_relative_base_href() {
    let dir = TempDir::new("routes");
    let node = with_bundle(&dir);
    assert!(node.lines.find(&format!("http://{}/explore", node.http)).is_some());
    for (path, base) in [
        ("/", "./"),
        ("/explore", "./"),
        ("/learn/", "../"),
        ("/explore/groups?a=b/c", "../"),
        ("/explore/run/kafka-101", "../../"),
    ] {
        let (_, head, body) = http::get(node.http, path, &[]);
        assert_eq!(body, format!(r#"<base href="{base}">"#), "{path}");
        for header in ["content-security-policy: default-src 'self';", "nosniff", "cache-control: no-cache"] {
            assert!(head.contains(header), "{head}");
        }
    }
}

#[test]
fn assets_use_the_best_accepted_encoding() {
    let dir = TempDir::new("encodings");
    let node = with_bundle(&dir);
    for (accepted, expected) in [("identity", None), ("gzip, br", Some("br")), ("br;q=0, GZIP; q=0.5", Some("gzip"))] {
        let (_, head, body) = http::get(node.http, "/assets/a.js", &[&format!("Accept-Encoding: {accepted}")]);
        assert_eq!(body, expected.unwrap_or("plain"));
        assert_eq!(head.lines().find_map(|line| line.strip_prefix("content-encoding: ")), expected);
        assert!(head.contains("content-type: text/javascript") && head.contains("immutable"), "{head}");
    }
}

#[test]
fn path_traversal_is_rejected() {
    let dir = TempDir::new("paths");
    let node = with_bundle(&dir);
    let absolute = format!("/{}", dir.join("secret"));
    for path in [
        "/../secret",
        "/assets/../../secret",
        "/%2e%2e/secret",
        &absolute,
        "/.secret",
        "/assets",
        "/explore/a.js",
        "/api/v1/other",
    ] {
        assert_eq!(node.get(path).0, 404, "{path}");
    }
}

#[test]
fn explorer_can_be_disabled() {
    let node = Node::start(&["--ephemeral", "--no-explorer"]);
    assert!(node.get("/").1.contains("switched off"));
    assert_eq!([node.get("/explore").0, node.get("/api/v1/state").0], [404, 404]);
    assert_eq!(Socket::open_with(node.http, &[]).err(), Some(404));
    assert_eq!(node.get("/metrics").0, 200);
}

#[test]
fn dns_rebinding_is_rejected_and_allowed_hosts_are_served() {
    let node = Node::start(&["--ephemeral", "--set", "ottla.http.allowed.hosts=proxy.example"]);
    for path in ["/", "/explore", "/docs/", "/metrics", "/api/v1/state", "/api/v1/groups", "/healthz/../metrics"] {
        let (status, head, body) =
            http::get(node.http, path, &["Host: evil.example:9080", "X-Forwarded-Host: localhost"]);
        assert!(status == 403 && body.contains("ottla.http.allowed.hosts"), "{path}: {head}");
    }
    assert_eq!(http::get(node.http, "/readyz", &["Host: evil.example"]).0, 200);
    assert_eq!(http::get(node.http, "/api/v1/state", &["Host: proxy.example:8443"]).0, 200);

    let open = |host: &str| Socket::open_by_name(node.http, host, &[("Origin", &format!("http://{host}"))]).err();
    assert_eq!(open("evil.example:9080"), Some(403));
    assert_eq!(open("proxy.example:8443"), None);
}

#[test]
fn cross_origin_websocket_is_rejected() {
    let node = Node::start(&["--ephemeral"]);
    let error_status = |headers: &[(&str, &str)]| Socket::open_with(node.http, headers).err();
    let own = format!("http://{}", node.http);
    assert_eq!(error_status(&[("Origin", &own)]), None);
    assert_eq!(error_status(&[("Origin", "https://proxy.example"), ("X-Forwarded-Host", "proxy.example")]), None);
    for other in ["https://evil.example", "null", "http://127.0.0.1:1", &format!("{own}.evil.example")] {
        assert_eq!(error_status(&[("Origin", other)]), Some(403), "{other}");
    }
}

#[test]
fn seventeenth_simulation_evicts_the_least_recently_used() {
    let node = Node::start(&["--ephemeral"]);
    let mut sockets: Vec<Socket> = (0..16).map(|_| Socket::open(node.http)).collect();
    sockets[0].assert_responds();
    sockets.push(Socket::open(node.http));
    assert_eq!(sockets.remove(1).close_code(), 4000);
    sockets.iter_mut().for_each(Socket::assert_responds);
    assert_eq!(node.stop().code(), Some(exit::SUCCESS), "open simulations must not block shutdown");
}

#[test]
fn hostile_messages_are_rejected_without_affecting_the_broker() {
    let node = Node::start(&["--ephemeral"]);
    let mut socket = Socket::open(node.http);
    let spec = json!({ "v": 1, "name": "huge", "cluster": { "brokers": 1_000_000 }, "topics": [] });
    let huge = json!({ "id": 1, "op": "init", "run": { "v": 1, "spec": spec } }).to_string();
    for request in ["", "null", &huge[..40], &huge, &"[".repeat(100_000), r#"{"id":1,"op":"go","t_us":-1}"#] {
        let reply = socket.request(request);
        assert!(reply["ok"] == false && reply["err"]["msg"].is_string(), "{reply}");
    }
    socket.0.send(Message::binary(vec![0])).unwrap();
    assert_eq!(socket.close_code(), 1003);

    let mut socket = Socket::open(node.http);
    let head_of_a_huge_frame = [&[0x81, 0xff][..], &(2_u64 << 20).to_be_bytes(), &[0; 4]].concat();
    socket.0.get_mut().write_all(&head_of_a_huge_frame).unwrap();
    assert_eq!(socket.close_code(), 1009);

    let mut client = Client::connect(node.kafka);
    client.create_topic("orders", &[]);
    assert_eq!(client.produce("orders", batch(&["a"])).unwrap(), Ok(0));
}
