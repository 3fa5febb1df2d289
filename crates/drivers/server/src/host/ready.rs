//! The ready file, which publishes a ready node's addresses to the program that started it.

use std::fs;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;

use ottla_access::SecurityProtocol;
use ottla_engine::api::ListenerType;
use serde_json::{Value, json};

/// The addresses of a bound listener.
#[derive(Debug, Clone)]
pub struct BoundListener {
    /// The listener name.
    pub name: Arc<str>,
    /// Whether this is a broker or controller listener.
    pub listener_type: ListenerType,
    /// The listener's security protocol.
    pub protocol: SecurityProtocol,
    /// The bound addresses. There is at least one, and all have the same port.
    pub addresses: Vec<SocketAddr>,
    /// The advertised host and port. If `None`, each client is given the address that it connected to.
    pub advertised: Option<(String, u16)>,
}

/// A node's addresses and identity.
#[derive(Debug, Clone)]
pub struct Addresses {
    /// The bound listeners. A node that is only a controller has no listener for Kafka clients.
    pub listeners: Vec<BoundListener>,
    /// The HTTP endpoint; empty if there is none.
    pub http: Vec<SocketAddr>,
    /// The schema registry; empty if this node does not serve it.
    pub registry: Vec<SocketAddr>,
    /// The security protocol of the HTTP endpoint. With TLS, its scheme is `https`.
    pub http_protocol: SecurityProtocol,
    /// The security protocol of the schema registry.
    pub registry_protocol: SecurityProtocol,
    /// `node.id`.
    pub node_id: i32,
    /// The cluster's id.
    pub cluster_id: String,
}

impl Addresses {
    /// The first address for Kafka clients.
    #[must_use]
    pub fn kafka(&self) -> Option<SocketAddr> {
        self.for_clients().next().and_then(|listener| listener.addresses.first().copied())
    }

    /// The listeners for Kafka clients.
    pub fn for_clients(&self) -> impl Iterator<Item = &BoundListener> {
        self.listeners.iter().filter(|listener| listener.listener_type == ListenerType::Broker)
    }

    /// The controller listeners, through which other nodes join.
    pub fn for_controllers(&self) -> impl Iterator<Item = &BoundListener> {
        self.listeners.iter().filter(|listener| listener.listener_type == ListenerType::Controller)
    }

    fn to_json(&self) -> Value {
        let on_this_machine = |addresses: &[SocketAddr]| addresses.first().map(|address| local_address(*address));
        let listeners: serde_json::Map<String, Value> = self
            .listeners
            .iter()
            .map(|listener| (listener.name.to_string(), json!(on_this_machine(&listener.addresses))))
            .collect();

        let protocols: serde_json::Map<String, Value> = self
            .listeners
            .iter()
            .map(|listener| (listener.name.to_string(), json!(listener.protocol.name())))
            .collect();
        json!({
            "kafka": self.kafka().map(local_address),
            "kafka_protocol": self.for_clients().next().map(|listener| listener.protocol.name()),
            "listeners": listeners,
            "listener_protocols": protocols,
            "http": on_this_machine(&self.http),
            "http_protocol": self.http_protocol.name(),
            "registry": on_this_machine(&self.registry),
            "registry_protocol": self.registry_protocol.name(),
            "pid": std::process::id(),
            "node_id": self.node_id,
            "cluster_id": self.cluster_id,
        })
    }

    /// Writes the ready file atomically.
    ///
    /// # Errors
    /// An I/O error, with the path in its message.
    pub fn write(&self, path: &Path) -> io::Result<()> {
        write(&self.to_json(), path)
    }

    /// Writes the ready file for a cluster that runs in one process. The JSON describes this node at the top level, and
    /// lists all nodes under `nodes`.
    ///
    /// # Errors
    /// See [`Self::write`].
    pub fn write_with(&self, others: &[&Self], path: &Path) -> io::Result<()> {
        let mut json = self.to_json();
        json["nodes"] = [self].iter().chain(others).map(|node| node.to_json()).collect();
        write(&json, path)
    }
}

fn write(json: &Value, path: &Path) -> io::Result<()> {
    let temp_path = path.with_extension(format!("{}.tmp", std::process::id()));
    fs::write(&temp_path, format!("{:#}\n", json))
        .and_then(|()| fs::rename(&temp_path, path))
        .map_err(|error| io::Error::new(error.kind(), format!("cannot write {}: {error}", path.display())))
}

/// Returns the address for local clients, replacing a wildcard address with loopback.
#[must_use]
pub fn local_address(address: SocketAddr) -> SocketAddr {
    let loopback = match address.ip() {
        IpAddr::V4(_) => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
    };
    let ip = if address.ip().is_unspecified() { loopback } else { address.ip() };
    SocketAddr::new(ip, address.port())
}

/// Returns the value of `bootstrap.servers` for clients on this machine, which is empty if no node is a broker.
#[must_use]
pub fn bootstrap_servers(nodes: &[&Addresses]) -> String {
    let brokers: Vec<_> = nodes.iter().filter_map(|node| Some(local_address(node.kafka()?).to_string())).collect();
    brokers.join(",")
}
