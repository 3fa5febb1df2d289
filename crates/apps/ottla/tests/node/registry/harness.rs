//! A client for the registry's REST API, and nodes to use it with.

use std::net::SocketAddr;

use serde_json::{Value, json};

use crate::testkit::{Client, Cluster, Node, TempDir, eventually, http};

pub(super) const TOPIC: &str = "_schemas";

/// The registry port of one node.
#[derive(Debug, Clone, Copy)]
pub(super) struct Registry(pub(super) SocketAddr);

impl Registry {
    /// Sends one request with extra header lines. Returns the status and the body, or `None` if the request may be
    /// retried: the connection failed, or the registry is unavailable.
    pub(super) fn attempt(self, line: &str, headers: &[&str], body: &str) -> Option<(u16, String)> {
        let stream = Client::try_connect(self.0).ok()?.stream;
        let host = format!("Host: {}", self.0);
        let (status, _, body) = http::exchange(stream, line, &[&[&host, http::JSON], headers].concat(), body)?;
        (status < 500).then_some((status, body))
    }

    /// Retries a request until it is accepted or rejected.
    pub(super) fn send(self, line: &str, body: &str) -> (u16, Value) {
        let (status, body) = eventually(|| self.attempt(line, &[], body));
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

/// Starts a node process. Returns the node and, if its ready file lists one, its registry.
pub(super) fn start_process(dir: &TempDir, args: &[&str]) -> (Node, Option<Registry>) {
    let ready = dir.join("ready.json");
    let node = Node::start_on(&dir.join("data"), &[&["--ready-file", ready.as_str()], args].concat());
    let ready = node.ready_file(&ready);
    (node, ready.get("registry").unwrap().as_str().map(|address| Registry(address.parse().unwrap())))
}

/// Embeds one node. Returns the cluster, a client of the node, and its registry.
pub(super) fn start() -> (Cluster, Client, Registry) {
    let cluster = Cluster::embed(1, &["group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1"]);
    let client = cluster.connect(0);
    let registry = Registry(cluster.registries[0]);
    (cluster, client, registry)
}

/// Returns the registries of a cluster of three nodes.
pub(super) fn registries(cluster: &Cluster) -> [Registry; 3] {
    [0, 1, 2].map(|index| Registry(cluster.registries[index]))
}

/// Returns the leader of the registry's topic, or `None` if the broker does not know the topic.
pub(super) fn leader(client: &mut Client) -> Option<i32> {
    let response = client.metadata().unwrap();
    let topic = response.topics.iter().find(|topic| topic.name.as_deref() == Some(TOPIC))?;
    Some(topic.partitions.first()?.leader_id)
}
