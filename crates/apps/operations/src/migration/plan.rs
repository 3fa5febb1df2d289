//! The steps of a migration, as in `docs/operate/migrate.md`.

use ottla_client::NodeId;
use ottla_collections::{OrdSet, Order as _};
use serde::Serialize;

use super::snapshot::{Snapshot, is_ottla};

/// How to migrate a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Plan {
    /// The method.
    pub method: Method,
    /// The nodes to take over, in order. Brokers that already run Ottla are left out.
    pub nodes: Vec<Node>,
    /// What to do, in order.
    pub steps: Vec<String>,
}

/// A way to migrate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Method {
    /// Restart each node as Ottla, on its own log directories.
    Takeover,
    /// Copy the data to a new cluster with `ottla mirror`.
    Mirror,
}

/// A node to take over.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Node {
    /// Its `node.id`.
    pub id: i32,
    /// Its `process.roles`.
    pub role: Role,
    /// Whether it is the active controller.
    pub is_active_controller: bool,
}

/// The roles of a node, in the order in which nodes are taken over.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Only a broker.
    Broker,
    /// A broker and a voter.
    Combined,
    /// Only a controller.
    Controller,
}

impl Plan {
    /// The active controller comes last, so that the quorum elects a new leader only once.
    pub(super) fn takeover(snapshot: &Snapshot) -> Self {
        let quorum = snapshot.quorum.as_ref();
        let voters = OrdSet::from_iter(quorum.iter().flat_map(|it| &it.voters).map(|it| it.id));
        let observers = quorum.iter().flat_map(|it| &it.observers).map(|it| it.id);
        let ids = OrdSet::from_iter(snapshot.brokers.keys().chain(&voters).copied().chain(observers));

        let node = |id: NodeId| {
            let role = match snapshot.brokers.get(&id) {
                Some(configs) if is_ottla(configs) => return None,
                Some(_) if voters.contains(&id) => Role::Combined,
                Some(_) => Role::Broker,
                None => Role::Controller,
            };
            Some(Node { id: id.get(), role, is_active_controller: quorum.is_some_and(|it| it.leader == id) })
        };

        let mut nodes = Vec::from_iter(ids.into_iter().filter_map(node));
        nodes.order_by_key(|it| (it.is_active_controller, it.role, it.id));

        let has_dynamic_voters = snapshot.features.get("kraft.version").is_some_and(|level| *level > 0);
        let steps = nodes.iter().map(|node| node.step(has_dynamic_voters)).collect();
        Self { method: Method::Takeover, nodes, steps }
    }

    pub(super) fn mirror() -> Self {
        let steps = [
            "Start a new Ottla cluster, and create its users and ACLs.",
            "Copy the topics, the committed offsets and the schemas with `ottla mirror run`. All keep their numbers.",
            "Stop the applications, and run `ottla mirror promote`.",
            "Start the consumers and the producers on the new cluster.",
        ];
        Self { method: Method::Mirror, nodes: Vec::new(), steps: steps.map(String::from).into() }
    }
}

impl Node {
    fn step(&self, has_dynamic_voters: bool) -> String {
        let role = match self.role {
            Role::Broker => "broker",
            Role::Combined => "broker and controller",
            Role::Controller => "controller",
        };

        let identity = match self.role {
            Role::Broker => "",
            Role::Combined | Role::Controller if has_dynamic_voters => " Its metadata directory identifies the voter.",
            Role::Combined | Role::Controller => " Keep its address in controller.quorum.voters.",
        };

        let active = if self.is_active_controller { ", now the active one" } else { "" };
        format!(
            "Node {} ({role}{active}): stop Kafka, run `ottla start --config server.properties`, and wait until the \
             node is ready and `ottla cluster health` passes.{identity}",
            self.id
        )
    }
}
