//! A cluster for one test: embedded in the test process, or in an `ottla start --nodes` process.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::net::{SocketAddr, ToSocketAddrs as _};
use std::process::Stdio;
use std::sync::Mutex;

use ottla_protocol::messages::MetadataResponse;

use super::{Client, Process, TempDir, node_command, wait_until};

pub(crate) const EXTERNAL_CLUSTER: &str = "OTTLA_TEST_BOOTSTRAP";
/// The address at which `conformance/run -m client` accepts commands for the external cluster.
pub(crate) const CONTROL_SOCKET: &str = "OTTLA_TEST_CONTROL";

/// Brokers with the ids from 1. Dropping the cluster kills the nodes that it started.
#[derive(Default)]
pub(crate) struct Cluster {
    /// The brokers' addresses, comma-separated, in the order of their ids.
    bootstrap: String,
    /// The addresses of the schema registries, in the same order. Empty for an external cluster.
    pub(crate) registries: Vec<SocketAddr>,
    killed: Mutex<BTreeSet<i32>>,
    /// Executes `kill ID` and `start ID` in an external cluster.
    external_control: Option<fn(&str)>,
    _embedded: Option<ottla_server::Cluster>,
    /// The process, and its temporary directory. The directory is removed after the process has ended.
    process: Option<(Process, TempDir)>,
}

impl Cluster {
    /// Starts nodes in the test process, with properties of the form `key=value`.
    ///
    /// Use [`Self::launch`] in a test that continues after a node has stopped. An embedded node has ephemeral ports,
    /// which another test may take. A child process of another test also holds its sockets and locks until `exec`.
    pub(crate) fn embed(count: u16, properties: &[&str]) -> Self {
        rlimit::increase_nofile_limit(u64::MAX).unwrap();
        // Threads inherit the output capture of their test, so a failed test prints the log of its own nodes.
        let _ = tracing_subscriber::fmt().with_test_writer().try_init();
        let properties: Vec<_> = properties.iter().map(|property| property.split_once('=').unwrap()).collect();
        let start = || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            runtime.block_on(Box::pin(ottla_server::Cluster::start(count, &properties))).unwrap()
        };
        // Use another thread, because an asynchronous test must not block on a second runtime.
        let nodes = std::thread::scope(|scope| scope.spawn(start).join().unwrap());
        let registries = nodes.addresses().iter().filter_map(|node| node.registry.first().copied()).collect();
        Self { bootstrap: nodes.bootstrap_servers(), registries, _embedded: Some(nodes), ..Self::default() }
    }

    /// Starts nodes in one child process, with more arguments for `ottla start`.
    pub(crate) fn launch(count: u16, args: &[&str]) -> Self {
        let temp = TempDir::new("cluster");
        let mut command = node_command(&[&["--nodes", &count.to_string()], args].concat());
        command.env_remove(EXTERNAL_CLUSTER).env_remove(CONTROL_SOCKET);
        // A killed process does not remove the directory of `--ephemeral`, so put that directory inside `temp`.
        let process = Process::spawn(command.env("TMPDIR", temp.path()).stdin(Stdio::piped()));
        let ready = process.lines.expect(if count == 1 { "Node is ready" } else { "nodes are ready" });
        let registries = ready["registry"].as_str().into_iter().flat_map(|list| list.split(','));
        let registries = registries.map(|address| address.parse().unwrap()).collect();
        let bootstrap = ready["kafka"].as_str().unwrap().to_owned();
        Self { bootstrap, registries, process: Some((process, temp)), ..Self::default() }
    }

    /// Returns a cluster that another program runs.
    #[allow(dead_code, reason = "only the client tests run against an external cluster")]
    pub(crate) fn external(bootstrap: String, control: fn(&str)) -> Self {
        Self { bootstrap, external_control: Some(control), ..Self::default() }
    }

    /// The brokers' addresses, comma-separated.
    pub(crate) fn bootstrap(&self) -> &str {
        &self.bootstrap
    }

    pub(crate) fn process(&self) -> &Process {
        &self.process.as_ref().expect("the cluster comes from `Cluster::launch`").0
    }

    /// Connects to the broker at `index`, whose id is `index + 1`.
    pub(crate) fn connect(&self, index: usize) -> Client {
        Client::connect(self.bootstrap.split(',').nth(index).unwrap().parse().unwrap())
    }

    /// Stops a node without a controlled shutdown. The cluster must have several nodes.
    pub(crate) fn kill(&self, node_id: i32) {
        self.control(&format!("kill {node_id}"), &format!("Node {node_id} was killed"));
        self.killed.lock().unwrap().insert(node_id);
    }

    /// Starts a node that was killed, and waits until it is ready.
    pub(crate) fn start_node(&self, node_id: i32) {
        self.control(&format!("start {node_id}"), &format!("Node {node_id} is ready again"));
        self.killed.lock().unwrap().remove(&node_id);
    }

    fn control(&self, command: &str, confirmation: &str) {
        if let Some(control) = self.external_control {
            return control(command);
        }
        let before = self.process().lines.count(confirmation);
        writeln!(self.process().child().stdin.as_mut().unwrap(), "{command}").unwrap();
        wait_until(|| self.process().lines.count(confirmation) > before);
    }

    /// Waits until each broker lists all brokers. A node may be ready before it knows the others.
    pub(crate) fn await_brokers(self) -> Self {
        self.await_each_broker(|metadata| metadata.brokers.len() == self.bootstrap.split(',').count());
        self
    }

    /// Polls each broker that was not killed until its metadata meets `condition`.
    pub(crate) fn await_each_broker(&self, condition: impl Fn(&MetadataResponse) -> bool) {
        let killed = self.killed.lock().unwrap().clone();
        for (_, broker) in (1..).zip(self.bootstrap.split(',')).filter(|(id, _)| !killed.contains(id)) {
            let connect = || broker.to_socket_addrs().unwrap().find_map(|it| Client::try_connect(it).ok());
            wait_until(|| connect().is_some_and(|mut client| client.metadata().is_ok_and(|it| condition(&it))));
        }
    }
}
