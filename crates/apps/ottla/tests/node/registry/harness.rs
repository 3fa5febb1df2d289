//! A client for the registry's REST API, and nodes to use it with.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::process::Stdio;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ottla_protocol::messages::ResponseBody;
use serde_json::{Value, json};

use crate::client::Client;
use crate::cluster::{SHORT_SESSION, voters};
use crate::ports::free_port;
use crate::process::{KillOnDrop, LogLines, Node, TEST_TIMEOUT, TempDir, spawn_with_stdin};

pub(super) const TOPIC: &str = "_schemas";

/// Polls until `attempt` returns a value.
#[track_caller]
pub(super) fn eventually<T>(mut attempt: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + 2 * TEST_TIMEOUT;
    loop {
        if let Some(value) = attempt() {
            return value;
        }
        assert!(Instant::now() < deadline, "the condition never held");
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// The registry port of one node.
#[derive(Debug, Clone, Copy)]
pub(super) struct Registry(SocketAddr);

impl Registry {
    /// Sends one request with extra header lines. Returns the status and the body, or `None` if the request may be
    /// retried: the connection failed, or the registry is unavailable.
    pub(super) fn attempt(self, line: &str, headers: &str, body: &str) -> Option<(u16, String)> {
        let mut stream = TcpStream::connect(self.0).ok()?;
        stream.set_read_timeout(Some(TEST_TIMEOUT)).ok()?;
        let request = format!(
            "{line} HTTP/1.1\r\nHost: {}\r\nConnection: close\r\nContent-Type: application/json\r\n\
             Content-Length: {}\r\n{headers}\r\n{body}",
            self.0,
            body.len()
        );
        // A node may respond and reset the connection before it has read the body, so ignore write errors.
        let _ = stream.write_all(request.as_bytes());
        let mut response = Vec::new();
        let _ = stream.read_to_end(&mut response);
        let (head, body) = std::str::from_utf8(&response).ok()?.split_once("\r\n\r\n")?;
        let status = head.split(' ').nth(1)?.parse().ok()?;
        let length = format!("content-length: {}", body.len());
        let is_complete = head.lines().any(|header| header.eq_ignore_ascii_case(&length));
        (is_complete && status < 500).then(|| (status, body.to_owned()))
    }

    /// Retries a request until it is accepted or rejected.
    pub(super) fn send(self, line: &str, body: &str) -> (u16, Value) {
        let (status, body) = eventually(|| self.attempt(line, "", body));
        (status, serde_json::from_str(&body).unwrap_or(Value::String(body)))
    }

    #[track_caller]
    pub(super) fn get(self, path: &str) -> Value {
        let (status, body) = self.send(&format!("GET {path}"), "");
        assert_eq!(status, 200, "{path} at {self:?}: {body}");
        body
    }

    /// Registers a schema and returns its id.
    #[track_caller]
    pub(super) fn register(self, subject: &str, request: &str) -> i32 {
        let (status, body) = self.send(&format!("POST /subjects/{subject}/versions"), request);
        assert_eq!(status, 200, "{subject}: {body}");
        i32::try_from(body["id"].as_i64().unwrap()).unwrap()
    }
}

pub(super) fn schema(format: &str, text: &str) -> String {
    json!({"schemaType": format, "schema": text}).to_string()
}

/// Returns the canonical text of an Avro record with one string field, `customer`.
pub(super) fn record_text(name: &str) -> String {
    format!(r#"{{"type":"record","name":"{name}","fields":[{{"name":"customer","type":"string"}}]}}"#)
}

/// Returns the request that registers [`record_text`].
pub(super) fn record(name: &str) -> String {
    schema("AVRO", &record_text(name))
}

/// Starts a node. Returns the node and, if its ready file lists one, its registry.
pub(super) fn start_with(dir: &TempDir, args: &[&str]) -> (Node, Option<Registry>) {
    let ready = dir.join("ready.json");
    let node = Node::start_on(&dir.join("data"), &[&["--ready-file", ready.as_str()], args].concat());
    let ready: Value = serde_json::from_slice(&std::fs::read(&ready).unwrap()).unwrap();
    (node, ready.get("registry").unwrap().as_str().map(|address| Registry(address.parse().unwrap())))
}

pub(super) fn start(dir: &TempDir) -> (Node, Registry) {
    let settings = ["--set", "group.initial.rebalance.delay.ms=0", "--set", "offsets.topic.num.partitions=1"];
    let (node, registry) = start_with(dir, &settings);
    (node, registry.unwrap())
}

/// Returns the leader of the registry's topic, or `None` if the broker does not know the topic.
pub(super) fn leader(client: &mut Client) -> Option<i32> {
    let ResponseBody::Metadata(response) = client.metadata().unwrap() else { panic!("unexpected response type") };
    let topic = response.topics.iter().find(|topic| topic.name.as_deref() == Some(TOPIC))?;
    Some(topic.partitions.first()?.leader_id)
}

/// Three nodes in one process. Dropping the `Cluster` kills the process. Node `n` is at index `n - 1`.
pub(super) struct Cluster {
    process: KillOnDrop,
    lines: Arc<LogLines>,
    pub(super) kafka: Vec<SocketAddr>,
    pub(super) registries: [Registry; 3],
}

impl Cluster {
    pub(super) fn start(dir: &TempDir) -> Self {
        let (data, port) = (dir.join("data"), free_port());
        let first = port.to_string();
        let args = ["--nodes", "3", "--data", &data, "--port", "0", "--http-port", "0", "--registry-port", &first];
        let (child, lines) = spawn_with_stdin(Stdio::piped(), &[&args[..], &SHORT_SESSION[..]].concat());
        let process = KillOnDrop(child);
        let Some(ready) = lines.find("3 nodes are ready") else { panic!("no cluster: {:#?}", lines.all()) };
        let kafka: Vec<SocketAddr> =
            ready["kafka"].as_str().unwrap().split(',').map(|it| it.parse().unwrap()).collect();
        let mut client = Client::connect(kafka[0]);
        eventually(|| (voters(&mut client) == 3).then_some(()));
        let registries = [0, 1, 2].map(|index| Registry(format!("127.0.0.1:{}", port + index).parse().unwrap()));
        Self { process, lines, kafka, registries }
    }

    /// Sends a command to the process, and waits until it logs one more `confirmation`.
    pub(super) fn control(&mut self, command: &str, confirmation: &str) {
        let count = |lines: &LogLines| lines.all().iter().filter(|line| line["message"] == confirmation).count();
        let before = count(&self.lines);
        writeln!(self.process.0.stdin.as_mut().unwrap(), "{command}").unwrap();
        eventually(|| (count(&self.lines) > before).then_some(()));
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.lines.all().iter().for_each(|line| eprintln!("{line}"));
        }
    }
}
