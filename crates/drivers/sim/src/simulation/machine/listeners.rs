//! How a machine is reached: its host name, its listeners and the super user.

/// A listener of a machine's node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Listener {
    pub(crate) name: &'static str,
    pub(crate) port: u16,
}

/// The listener for clients and for replication.
pub(crate) const CLIENTS: Listener = Listener { name: "PLAINTEXT", port: 9092 };
/// The listener for the metadata quorum and for broker-to-controller requests. Only controllers have it.
pub(crate) const CONTROLLER: Listener = Listener { name: "CONTROLLER", port: 9093 };

/// The super user. The nodes connect as this user, and so do the simulation's own requests.
pub(crate) const ADMIN: &str = "admin";

/// Returns the host name of a machine.
pub(crate) fn host(at: usize) -> String {
    format!("node-{}", at + 1)
}
