//! Builds a node's settings from the config file, the environment and the arguments of `ottla start`.

use std::path::{Path, PathBuf};

use anyhow::anyhow;
use ottla_access::SecurityProtocol;
use ottla_server::config::{Listener, NodeConfig, Origin, Settings, Sources, host_with_port, resolve};
use ottla_server::join::{log_dir_owner, new_cluster_id};

use crate::secure;
use crate::start::StartArgs;

const FLAG: Origin = Origin::Flag("--nodes");
/// The default data directory.
const DEFAULT_DATA: &str = "ottla-data";

/// Returns the raw configuration sources and the settings resolved from them, or a list of configuration errors.
pub(crate) fn read(args: &StartArgs, data: Option<&PathBuf>) -> Result<(Sources, Settings), Vec<String>> {
    let mut sources = Sources::default();
    if let Some(path) = &args.config {
        sources.file(path).map_err(|error| vec![format!("{:#}", anyhow!(error))])?;
    }
    read_environment(&mut sources);
    for (position, setting) in (1..).zip(&args.settings) {
        // Keep the text out of the error: it may be a password that was separated from its key.
        let malformed = || vec![format!("--set argument {position} has no '='; expected KEY=VALUE")];
        let (key, value) = setting.split_once('=').ok_or_else(malformed)?;
        sources.put(key.trim(), value.trim(), Origin::Set);
    }
    if let Some(data) = data {
        sources.put("log.dirs", data.display().to_string(), Origin::Flag("--data"));
    } else if sources.get("log.dirs").is_none() && sources.get("log.dir").is_none() {
        sources.put("log.dirs", DEFAULT_DATA, Origin::Flag("--data"));
    }
    if !args.join.is_empty() {
        // `join::complete_config` adds the remaining settings after it has queried the cluster.
        sources.take("controller.quorum.voters");
        let roles = if args.controller_port.is_some() { "broker,controller" } else { "broker" };
        sources.put("process.roles", roles, Origin::Flag("--join"));
        // A controller started with --join should become a voter.
        sources.put("controller.quorum.auto.join.enable", "true", Origin::Flag("--join"));
        sources.put("controller.quorum.bootstrap.servers", args.join.join(","), Origin::Flag("--join"));
    }
    if args.no_registry {
        sources.put("ottla.registry.enable", "false", Origin::Flag("--no-registry"));
    }
    sources.image_defaults();
    if args.secure.is_enabled {
        secure::properties::enable(&mut sources)?;
    }
    let settings = match args.controller_port {
        Some(_) => resolve(&without_quorum(&sources))?,
        None => resolve(&sources)?,
    };
    let ports = [args.port, args.http_port, args.registry_port, args.controller_port];
    if args.listen.is_none() && ports.iter().all(Option::is_none) {
        return Ok((sources, settings));
    }
    apply_listener_flags(args, settings.node, &mut sources);
    let settings = resolve(&sources)?;
    Ok((sources, settings))
}

/// Adds the environment's settings, and logs only the names of the variables, because their values may be secrets.
fn read_environment(sources: &mut Sources) {
    let report = sources.environment(
        std::env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?))),
    );
    if !report.applied.is_empty() {
        tracing::info!(variables = report.applied.join(", "), "Applied environment variables");
    }
    if !report.ignored.is_empty() {
        tracing::info!(
            variables = report.ignored.join(", "),
            "Ignored environment variables that do not configure a broker"
        );
    }
    for warning in &report.warnings {
        tracing::warn!("{warning}");
    }
}

/// Returns the configuration of each node of an in-process cluster. The nodes use consecutive ports, starting at the
/// ports of `first`. Node N stores its data in a `nodeN` subdirectory of each log directory.
pub(crate) fn cluster_configs(
    sources: &Sources,
    first: &NodeConfig,
    count: u16,
) -> Result<Vec<NodeConfig>, Vec<String>> {
    let cluster_id = cluster_id(first).map_err(|error| vec![format!("{error:#}")])?;
    check_size(first, count)?;
    let replicas = count.min(3).to_string();
    let voters: Vec<String> = (1..=count).map(|id| format!("{id}@localhost:0")).collect();
    let node = |index: u16| {
        let mut node_sources = sources.clone();
        let offset_port = |port: u16| if port == 0 { 0 } else { port.saturating_add(index) };
        let id = index + 1;
        let mut listeners = first.listeners.clone();
        if !listeners.iter().any(|listener| listener.is_controller) {
            // Only nodes in this process connect to the controller listener, so any free port works.
            listeners.push(controller_listener(0, &first.listeners, sources));
        }
        for listener in &mut listeners {
            listener.port = offset_port(listener.port);
            if let Some((_, port)) = &mut listener.advertised {
                *port = offset_port(*port);
            }
        }
        let dir = |dir: &String| format!("{dir}/node{id}");
        let put = |node_sources: &mut Sources, key: &str, value: String| drop(node_sources.put(key, value, FLAG));
        put(&mut node_sources, "node.id", id.to_string());
        node_sources.take("broker.id");
        put(&mut node_sources, "process.roles", "broker,controller".to_owned());
        put(&mut node_sources, "controller.quorum.voters", voters.join(","));
        node_sources.take("controller.quorum.bootstrap.servers");
        put(&mut node_sources, "ottla.cluster.id", cluster_id.clone());
        put(&mut node_sources, "log.dirs", first.log_dirs.iter().map(dir).collect::<Vec<_>>().join(","));
        put(&mut node_sources, "metadata.log.dir", dir(&first.metadata_log_dir));
        put(&mut node_sources, "listeners", listeners.iter().map(ToString::to_string).collect::<Vec<_>>().join(","));
        let advertised: Vec<String> = listeners.iter().filter_map(advertised).collect();
        if !advertised.is_empty() {
            put(&mut node_sources, "advertised.listeners", advertised.join(","));
        }
        if let Some((host, port)) = &first.http_listener {
            put(&mut node_sources, "ottla.http.listener", host_with_port(host, offset_port(*port)));
        }
        if let Some((host, port)) = first.registry.listener.as_ref().filter(|_| first.registry.is_listener_explicit) {
            put(&mut node_sources, "ottla.registry.listener", host_with_port(host, offset_port(*port)));
        }
        let defaults = [
            ("default.replication.factor", replicas.as_str()),
            // The nodes share a machine and start together, so a short timeout is enough.
            ("controller.quorum.election.timeout.ms", "100"),
        ];
        for (key, value) in defaults {
            if node_sources.get(key).is_none() {
                put(&mut node_sources, key, value.to_owned());
            }
        }
        let mut config = resolve(&node_sources)?.node;
        if let Some((_, port)) = &mut config.registry.listener
            && index > 0
            && !first.registry.is_listener_explicit
        {
            // Pick a free port, because other programs use the ports after the default (Kafka Connect uses 8083).
            *port = 0;
        }
        Ok(config)
    };
    (0..count).map(node).collect()
}

/// Rejects a node count that differs from the cluster on disk. Every node is a voter. With a higher count, the added
/// nodes would have no metadata but could outvote the existing nodes.
fn check_size(first: &NodeConfig, count: u16) -> Result<(), Vec<String>> {
    let Some(dir) = first.log_dirs.first().map(Path::new) else { return Ok(()) };
    let has_node_dir = |id: &u16| dir.join(format!("node{id}")).exists();
    let found = (1..=9).filter(has_node_dir).count();
    if found == 0 || found == usize::from(count) {
        return Ok(());
    }
    let dir = dir.display();
    Err(vec![format!(
        "{dir} contains a cluster of {found} nodes; start it with --nodes {found}, or pass a different directory with \
         --data"
    )])
}

/// Returns the cluster id stored on disk. If no id is stored, returns the configured id. If no id is configured either,
/// generates a new id.
fn cluster_id(first: &NodeConfig) -> anyhow::Result<String> {
    let mut first_node = first.clone();
    first_node.log_dirs = first.log_dirs.iter().map(|dir| format!("{dir}/node1")).collect();
    let owner = log_dir_owner(&first_node)?.map(|owner| owner.cluster_id);
    let configured = Some(first.cluster_id.clone()).filter(|id| !id.is_empty());
    Ok(owner.or(configured).unwrap_or_else(new_cluster_id))
}

/// Removes the quorum settings, which are not valid until the `--controller-port` listener has been added.
fn without_quorum(sources: &Sources) -> Sources {
    let mut node_sources = sources.clone();
    node_sources.take("controller.quorum.voters");
    node_sources.take("controller.quorum.bootstrap.servers");
    node_sources
}

/// Applies `--listen` and the port flags to the configured listeners. A host or port that no flag specifies stays
/// unchanged.
fn apply_listener_flags(args: &StartArgs, node: NodeConfig, sources: &mut Sources) {
    let mut listeners = node.listeners;
    let mut for_clients: Vec<_> = listeners.iter_mut().filter(|listener| !listener.is_controller).collect();
    if let Some(host) = &args.listen {
        for_clients.iter_mut().for_each(|listener| listener.host.clone_from(host));
    }
    if let (Some(port), Some(listener)) = (args.port, for_clients.first_mut()) {
        // The advertised port follows the listener's port, unless the two already differ (for example, behind a proxy).
        if let Some((_, advertised)) =
            listener.advertised.as_mut().filter(|(_, advertised_port)| *advertised_port == listener.port)
        {
            *advertised = port;
        }
        listener.port = port;
    }
    if let Some(port) = args.controller_port {
        match listeners.iter_mut().find(|listener| listener.is_controller) {
            Some(listener) => listener.port = port,
            None => listeners.push(controller_listener(port, &listeners, sources)),
        }
    }
    let advertised: Vec<String> = listeners.iter().filter_map(advertised).collect();
    if args.port.is_some() && !advertised.is_empty() {
        sources.put("advertised.listeners", advertised.join(","), Origin::Flag("--port"));
    }
    if args.listen.is_some() || args.port.is_some() || args.controller_port.is_some() {
        let listeners: Vec<String> = listeners.iter().map(ToString::to_string).collect();
        sources.put("listeners", listeners.join(","), Origin::Flag("--listen, --port or --controller-port"));
    }
    if let Some((host, port)) = &node.registry.listener
        && (args.registry_port.is_some() || node.registry.is_listener_explicit)
    {
        let listener = host_with_port(args.listen.as_ref().unwrap_or(host), args.registry_port.unwrap_or(*port));
        sources.put("ottla.registry.listener", listener, Origin::Flag("--listen or --registry-port"));
    }
    let configured = node.http_listener.or_else(|| Some(("localhost".to_owned(), args.http_port?)));
    if let Some((host, port)) = configured {
        let listener = host_with_port(args.listen.as_ref().unwrap_or(&host), args.http_port.unwrap_or(port));
        sources.put("ottla.http.listener", listener, Origin::Flag("--listen or --http-port"));
    }
}

/// Returns a controller listener on the same host as the first of `others`.
fn controller_listener(port: u16, others: &[Listener], sources: &Sources) -> Listener {
    let names = sources.get("controller.listener.names").and_then(|configured| configured.value.split(',').next());
    Listener {
        name: names.unwrap_or("CONTROLLER").trim().to_uppercase(),
        host: others.first().map(|listener| listener.host.clone()).unwrap_or_default(),
        port,
        advertised: None,
        is_controller: true,
        // This value is ignored. The listener is written to the `listeners` property, and its real protocol then comes
        // from `listener.security.protocol.map`.
        protocol: SecurityProtocol::Plaintext,
    }
}

/// Formats the listener's entry in `advertised.listeners`, if it has one.
fn advertised(listener: &Listener) -> Option<String> {
    let (host, port) = listener.advertised.as_ref()?;
    Some(format!("{}://{}", listener.name, host_with_port(host, *port)))
}
