//! `--test`: a temporary node or cluster for an application's tests.

use std::fs::{self, File};
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use ottla_access::SecurityProtocol;
use ottla_cli::OwnCluster;
use ottla_collections::OrdMap;
use ottla_operations::contents::Contents;
use ottla_server::config::{NodeConfig, Origin, Sources, resolve};
use ottla_server::faults::{EXEMPT_CLIENT_ID, Effect, Faults, Rule};
use ottla_server::{Addresses, cluster_configs, local_address};
use rustix::process::{Pid, Signal, geteuid, getpid, getppid, kill_process};
use tempfile::TempDir;

use crate::secure::AdminAccess;
use crate::start_args::StartArgs;
use crate::{test_login, urls};

/// Lists topics in the syntax of the `kafka-docker` image.
pub(crate) const CREATE_TOPICS: &str = "KAFKA_CREATE_TOPICS";
const PARENT_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// The file that marks a directory of test mode. Its process holds a lock on the directory.
const MARKER: &str = "test-mode";

/// The delays that let a group collect members, which a test would only wait for.
const DELAYS: [&str; 5] = [
    "group.consumer.assignment.interval.ms",
    "group.initial.rebalance.delay.ms",
    "group.share.assignment.interval.ms",
    "group.streams.assignment.interval.ms",
    "group.streams.initial.rebalance.delay.ms",
];
/// One partition per node makes each node a coordinator, and is created much faster than fifty.
const PARTITION_COUNTS: [&str; 3] = [
    "offsets.topic.num.partitions",
    "share.coordinator.state.topic.num.partitions",
    "transaction.state.log.num.partitions",
];
const RETENTION_TIMES: [&str; 3] = ["log.retention.hours", "log.retention.minutes", "log.retention.ms"];

/// Adds the settings that no other source has.
pub(crate) fn add_defaults(args: &StartArgs, sources: &mut Sources) {
    let nodes = args.nodes.unwrap_or(1).to_string();
    let listener = if args.secure.is_enabled { "SASL_SSL://localhost:0" } else { "PLAINTEXT://localhost:0" };

    // An advertised port would not be the free one.
    let listeners = sources.get("advertised.listeners").is_none().then_some(("listeners", listener));

    // A reset waits for two fetches of each follower.
    let fixed =
        listeners.into_iter().chain([("ottla.http.listener", "localhost:0"), ("replica.fetch.wait.max.ms", "100")]);
    for (key, value) in fixed.chain(DELAYS.map(|key| (key, "0"))).chain(PARTITION_COUNTS.map(|key| (key, &*nodes))) {
        if sources.get(key).is_none() {
            sources.put(key, value, Origin::Flag("--test"));
        }
    }

    // Test data often has fixed timestamps, which would expire some days after it was committed.
    if RETENTION_TIMES.iter().all(|key| sources.get(key).is_none()) {
        sources.put("log.retention.ms", "-1", Origin::Flag("--test"));
    }
}

/// Rejects a configured directory. A stray variable must not turn a node with real data into an empty, temporary one.
pub(crate) fn check_no_directory(sources: &Sources) -> Result<(), Vec<String>> {
    match ["log.dirs", "log.dir", "metadata.log.dir"].into_iter().find_map(|key| Some((key, sources.get(key)?))) {
        Some((key, entry)) => {
            Err(vec![format!("{}: test mode keeps its data in a temporary directory; remove {key}", entry.origin)])
        }
        None => Ok(()),
    }
}

/// Reads the file of `--init`, and [`CREATE_TOPICS`].
pub(crate) fn read_contents(args: &StartArgs) -> Result<Contents, String> {
    let mut contents =
        args.init.as_deref().map(Contents::read).transpose().map_err(|error| error.to_string())?.unwrap_or_default();
    let topics = std::env::var_os(CREATE_TOPICS).unwrap_or_default();
    contents.add_topics(&topics.to_string_lossy()).map_err(|error| format!("{CREATE_TOPICS}: {error}"))?;
    Ok(contents)
}

/// Returns the configurations of `count` nodes. `configured` is the result of `sources`.
pub(crate) fn configs(
    mut sources: Sources,
    configured: &NodeConfig,
    count: u16,
) -> Result<Vec<NodeConfig>, Vec<String>> {
    let first = test_login::add(&mut sources, configured, count)?;
    let mut configs = if count > 1 {
        cluster_configs(&sources, &first, count)?
    } else {
        // As with `--nodes`, the data gets a directory of its own, so that a full reset keeps the files of `--secure`.
        sources.put("log.dirs", format!("{}/node1", first.metadata_log_dir), Origin::Flag("--test"));
        vec![resolve(&sources)?.node]
    };

    for config in &mut configs {
        config.security.http = configured.security.http.clone();
        config.security.registry = configured.security.registry.clone();
    }

    Ok(configs)
}

/// How this process reaches its own nodes as a client: in the same way as they reach each other.
#[derive(Clone)]
pub(crate) struct OwnAddresses {
    bootstrap: String,
    properties: Vec<(String, String)>,
}

impl OwnAddresses {
    pub(crate) fn new(nodes: &[&Addresses], config: &NodeConfig) -> Self {
        // In a container, the first listener often advertises an address that only the host can reach.
        let address = |node: &&Addresses| {
            let inter_broker = node.for_clients().find(|it| *it.name == *config.replication.listener);
            let listener = inter_broker.or_else(|| node.for_clients().next())?;
            Some(local_address(*listener.addresses.first()?).to_string())
        };

        let mut properties = config.inter_broker_client_properties();
        properties.retain(|key, _| ["security.protocol", "sasl.mechanism", "sasl.jaas.config"].contains(&key.as_str()));

        Self {
            bootstrap: Vec::from_iter(nodes.iter().filter_map(address)).join(","),
            properties: Vec::from_iter(properties),
        }
    }

    pub(crate) fn cluster(&self) -> OwnCluster<'_> {
        OwnCluster { bootstrap: &self.bootstrap, properties: &self.properties, client_id: EXEMPT_CLIENT_ID }
    }
}

/// Replaces all rules with one that holds every request, until the caller clears it. Otherwise a client could use the
/// declared topics before they are complete, or create them with other settings.
pub(crate) fn hold_clients(faults: &Faults) {
    faults.clear();
    faults.add(Rule { effect: Effect::Hold, ..Rule::default() }).expect("the rule is valid");
}

/// Returns where the fault API listens. It has no login, so only this machine may reach that of a secured cluster.
pub(crate) fn fault_address(args: &StartArgs, node: &Addresses, config: &NodeConfig) -> SocketAddr {
    let mut protocols = node.for_clients().map(|it| it.protocol).chain([node.http_protocol, node.registry_protocol]);
    let is_open = config.security.authorizer.is_none() && protocols.all(|it| it == SecurityProtocol::Plaintext);
    let ip = match node.http.first() {
        Some(address) if is_open => address.ip(),
        _ => Ipv4Addr::LOCALHOST.into(),
    };
    SocketAddr::new(ip, args.fault_port.unwrap_or(0))
}

/// Returns what a test needs in order to use the cluster.
pub(crate) fn describe(nodes: &[&Addresses], admin: Option<&AdminAccess>, fault_api: SocketAddr) -> serde_json::Value {
    let node = |addresses: &&Addresses| {
        let kafka = ottla_server::bootstrap_servers(&[addresses]);
        serde_json::json!({ "node_id": addresses.node_id, "kafka": kafka, "http_url": urls::http(addresses) })
    };
    serde_json::json!({
        "bootstrap_servers": ottla_server::bootstrap_servers(nodes),
        "registry_url": urls::registry(nodes),
        "http_url": nodes.iter().find_map(|it| urls::http(it)),
        "fault_url": format!("http://{}", local_address(fault_api)),
        "client_properties": OrdMap::from_iter(admin.iter().flat_map(|it| it.properties.clone())),
        "librdkafka_properties": OrdMap::from_iter(admin.iter().flat_map(|it| it.librdkafka_properties.clone())),
        "cluster_id": nodes.first().map(|it| &it.cluster_id),
        "nodes": Vec::from_iter(nodes.iter().map(node)),
        "pid": std::process::id(),
    })
}

/// Shuts this process down once `parent` is no longer its parent.
///
/// Linux could send a signal instead, but does so when the *thread* ends that has started the process.
pub(crate) async fn exit_with(parent: Option<Pid>) {
    while getppid() == parent {
        tokio::time::sleep(PARENT_CHECK_INTERVAL).await;
    }
    tracing::info!("The parent process has exited");
    kill_process(getpid(), Signal::TERM).expect("a process may signal itself");
}

/// Marks a temporary directory as being in use, until this value is dropped or the process ends.
#[derive(Debug)]
pub(crate) struct Claim {
    pub(crate) data: PathBuf,
    _lock: File,
}

impl Claim {
    /// Also starts to remove the directories that killed processes have left behind.
    pub(crate) fn new(dir: &TempDir) -> io::Result<Self> {
        let lock = File::open(dir.path())?;
        lock.lock()?;
        File::create(dir.path().join(MARKER))?;
        std::thread::Builder::new().name("ottla-cleanup".to_owned()).spawn(|| {
            let entries = fs::read_dir(std::env::temp_dir()).into_iter().flatten().flatten();
            for entry in entries.filter(|it| it.file_name().as_encoded_bytes().starts_with(b"ottla-")) {
                // Most failures mean that the directory is in use, or is not one of test mode.
                drop(remove_abandoned(&entry.path()));
            }
        })?;

        Ok(Self { data: dir.path().join("data"), _lock: lock })
    }
}

fn remove_abandoned(dir: &Path) -> io::Result<()> {
    // Anyone can create an entry here, such as a link to a directory with real data.
    let entry = fs::symlink_metadata(dir)?;
    if !entry.is_dir() || entry.uid() != geteuid().as_raw() {
        return Ok(());
    }

    // Look for the marker before locking. Until it exists, the owner may still be about to lock the directory.
    fs::metadata(dir.join(MARKER))?;

    let lock = File::open(dir)?;
    lock.try_lock()?;

    // The marker goes last, so that an interrupted removal is repeated.
    drop(fs::remove_dir_all(dir.join("data")));
    fs::remove_dir_all(dir)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cleanup_does_not_follow_a_link() {
        let dir = tempfile::tempdir().unwrap();
        let target = dir.path().join("target");
        let link = dir.path().join("link");
        fs::create_dir_all(target.join("data")).unwrap();
        File::create(target.join(MARKER)).unwrap();
        std::os::unix::fs::symlink(&target, &link).unwrap();
        remove_abandoned(&link).unwrap();
        assert!(target.join("data").exists());
        remove_abandoned(&target).unwrap();
        assert!(!target.exists());
    }
}
