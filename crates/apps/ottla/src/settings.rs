//! Builds a node's settings from the config file, the environment and the arguments of `ottla start`.

use std::path::PathBuf;

use anyhow::anyhow;
use ottla_config::broker;
use ottla_server::config::{
    Listener, NodeConfig, Origin, Settings, Sources, advertised, controller_listener, host_with_port, resolve,
};
use ottla_server::join::log_dir_owner;

use crate::join::implicit_controller;
use crate::start_args::StartArgs;
use crate::{join, secure, test_mode};

/// The default data directory.
pub(crate) const DEFAULT_DATA: &str = "ottla-data";

/// Reads the config file, the environment, `--set` and `--data`.
pub(crate) fn sources(
    file: Option<&PathBuf>,
    settings: &[String],
    data: Option<&PathBuf>,
) -> Result<Sources, Vec<String>> {
    Ok(with_data(configured(file, settings)?, data))
}

/// Resolves a node's settings for a command other than `ottla start`, which does not know the node's flags. The file of
/// a node with `--secure` may be incomplete without the properties of that flag.
pub(crate) fn resolve_for_tool(sources: &Sources) -> Result<NodeConfig, Vec<String>> {
    let settings = resolve(sources).or_else(|errors| {
        let mut secured = sources.clone();
        secure::properties::enable(&mut secured).and_then(|()| resolve(&secured)).map_err(|_| errors)
    });
    Ok(settings?.node)
}

fn configured(file: Option<&PathBuf>, settings: &[String]) -> Result<Sources, Vec<String>> {
    let mut sources = Sources::default();
    if let Some(path) = file {
        sources.file(path).map_err(|error| vec![format!("{:#}", anyhow!(error))])?;
    }
    read_environment(&mut sources);

    for (position, setting) in (1..).zip(settings) {
        // Keep the text out of the error: it may be a password that was separated from its key.
        let malformed = || vec![format!("--set argument {position} has no '='; expected KEY=VALUE")];
        let (key, value) = setting.split_once('=').ok_or_else(malformed)?;
        sources.put(key.trim(), value.trim(), Origin::Set);
    }

    Ok(sources)
}

fn with_data(mut sources: Sources, data: Option<&PathBuf>) -> Sources {
    if let Some(data) = data {
        sources.put(broker::LOG_DIRS.name, data.display().to_string(), Origin::Flag("--data"));
    } else if sources.get(broker::LOG_DIRS.name).is_none() && sources.get(broker::LOG_DIR.name).is_none() {
        sources.put(broker::LOG_DIRS.name, DEFAULT_DATA, Origin::Flag("--data"));
    }
    sources
}

/// The configuration of `ottla start`.
pub(crate) struct Configured {
    pub(crate) sources: Sources,
    /// What `sources` resolve to.
    pub(crate) settings: Settings,
    /// The controller listener that `--join` may add, depending on the cluster.
    pub(crate) implicit_controller: Option<Listener>,
}

/// Returns the configuration, or a list of errors.
pub(crate) fn read(args: &StartArgs, data: Option<&PathBuf>) -> Result<Configured, Vec<String>> {
    args.check_test_mode().map_err(|error| vec![error.to_owned()])?;
    let sources = configured(args.config.as_ref(), &args.settings)?;
    if args.test {
        test_mode::check_no_directory(&sources)?;
    } else if std::env::var_os(test_mode::CREATE_TOPICS).is_some() {
        tracing::warn!("Ignoring {}, which needs --test or OTTLA_TEST_MODE=true", test_mode::CREATE_TOPICS);
    }

    let is_role_open = implicit_controller::is_role_open(args, &sources);
    let (mut sources, mut settings) = apply_flags(args, with_data(sources, data))?;
    let mut listener = if is_role_open { implicit_controller::listener(args, &sources, &settings.node) } else { None };
    if let Some(listener) = listener.take_if(|_| args.join.is_empty()) {
        implicit_controller::add(listener, &settings.node, &mut sources);
        settings = resolve(&sources)?;
    }

    Ok(Configured { sources, settings, implicit_controller: listener })
}

fn apply_flags(args: &StartArgs, mut sources: Sources) -> Result<(Sources, Settings), Vec<String>> {
    if !args.join.is_empty() {
        // `join::complete_config` adds the remaining settings after it has queried the cluster.
        sources.take(broker::CONTROLLER_QUORUM_VOTERS.name);

        if sources.get(broker::PROCESS_ROLES.name).is_none() {
            let roles = if args.controller_port.is_some() { "broker,controller" } else { "broker" };
            sources.put(broker::PROCESS_ROLES.name, roles, Origin::Flag("--join"));
        }

        // A controller started with --join becomes a voter, unless it is meant to be a spare.
        let is_controller =
            sources.get(broker::PROCESS_ROLES.name).is_some_and(|roles| roles.value.contains("controller"));
        if is_controller && sources.get(broker::CONTROLLER_QUORUM_AUTO_JOIN_ENABLE.name).is_none() {
            sources.put(broker::CONTROLLER_QUORUM_AUTO_JOIN_ENABLE.name, "true", Origin::Flag("--join"));
        }
        sources.put(broker::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS.name, args.join.join(","), Origin::Flag("--join"));
    }

    // A node that joins a cluster holds replicas of records that the cluster may have to keep.
    if args.is_temporary() && args.join.is_empty() {
        sources.mark_temporary();
    }

    if args.no_registry {
        sources.put(broker::OTTLA_REGISTRY_ENABLE.name, "false", Origin::Flag("--no-registry"));
    }
    sources.image_defaults();

    if args.test {
        test_mode::add_defaults(args, &mut sources);
    }
    if args.secure.is_enabled {
        secure::properties::enable(&mut sources)?;
    }

    check_zookeeper(&sources)?;
    check_controller_port(args, &sources)?;
    keep_joined_id(&mut sources)?;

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

fn check_controller_port(args: &StartArgs, sources: &Sources) -> Result<(), Vec<String>> {
    match sources.get(broker::PROCESS_ROLES.name) {
        Some(roles) if args.controller_port.is_some() && !roles.value.contains("controller") => Err(vec![format!(
            "{}: process.roles does not include controller; add it, or leave out --controller-port",
            roles.origin
        )]),
        Some(_) | None => Ok(()),
    }
}

/// Sets the id that a node has got from `--join`, if it now starts with `controller.quorum.voters` instead.
fn keep_joined_id(sources: &mut Sources) -> Result<(), Vec<String>> {
    if sources.get(broker::CONTROLLER_QUORUM_VOTERS.name).is_none() || join::has_configured_id(sources) {
        return Ok(());
    }

    // The voters are valid only with the right id. Any other error is reported later.
    let Ok(Settings { node, .. }) = resolve(&without_quorum(sources)) else { return Ok(()) };
    let describe = |error: anyhow::Error| vec![format!("{error:#}")];
    if join::marker::is_set(&node).map_err(describe)?
        && let Some(owner) = log_dir_owner(&node).map_err(|error| describe(error.into()))?
    {
        sources.put(broker::NODE_ID.name, owner.node_id.to_string(), Origin::Flag("meta.properties"));
    }
    Ok(())
}

/// Rejects a broker that expects to find its cluster through ZooKeeper, because each such broker would form a cluster
/// of its own. Broker 1 may start, so that files with a single broker keep working: no cluster has that id twice.
fn check_zookeeper(sources: &Sources) -> Result<(), Vec<String>> {
    let value = |key| sources.get(key).map(|it| it.value.trim()).filter(|value| !value.is_empty());
    let has_quorum = value(broker::CONTROLLER_QUORUM_VOTERS.name)
        .or_else(|| value(broker::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS.name))
        .is_some();

    let id = value(broker::NODE_ID.name).or_else(|| value(broker::BROKER_ID.name));
    match sources.get("zookeeper.connect").filter(|it| !it.value.is_empty() && !has_quorum && id != Some("1")) {
        None => Ok(()),
        Some(zookeeper) => Err(vec![format!(
            "{}: Ottla does not use ZooKeeper, so this broker would form a cluster of its own. If it is the only \
             broker, remove zookeeper.connect. Otherwise set controller.quorum.voters on every node \
             (see `ottla docs reference/migration#replace-a-zookeeper-setup`)",
            zookeeper.origin
        )]),
    }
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

/// Removes the quorum settings, which are not valid until the `--controller-port` listener has been added.
fn without_quorum(sources: &Sources) -> Sources {
    let mut node_sources = sources.clone();
    node_sources.take(broker::CONTROLLER_QUORUM_VOTERS.name);
    node_sources.take(broker::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS.name);
    node_sources
}

/// Applies `--listen` and the port flags to the configured listeners. A host or port that no flag specifies stays
/// unchanged.
fn apply_listener_flags(args: &StartArgs, node: NodeConfig, sources: &mut Sources) {
    let mut listeners = node.listeners;
    if let (Some(host), false) = (&args.listen, node.is_broker) {
        listeners.iter_mut().for_each(|listener| listener.host.clone_from(host));
    }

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
        sources.put(broker::ADVERTISED_LISTENERS.name, advertised.join(","), Origin::Flag("--port"));
    }

    if args.listen.is_some() || args.port.is_some() || args.controller_port.is_some() {
        let listeners: Vec<String> = listeners.iter().map(ToString::to_string).collect();
        sources.put(broker::LISTENERS.name, listeners.join(","), Origin::Flag("--listen, --port or --controller-port"));
    }

    if let Some((host, port)) = &node.registry.listener
        && (args.registry_port.is_some() || node.registry.is_listener_explicit)
    {
        let listener = host_with_port(args.listen.as_ref().unwrap_or(host), args.registry_port.unwrap_or(*port));
        sources.put(broker::OTTLA_REGISTRY_LISTENER.name, listener, Origin::Flag("--listen or --registry-port"));
    }

    let configured = node.http_listener.or_else(|| Some(("localhost".to_owned(), args.http_port?)));
    if let Some((host, port)) = configured {
        let listener = host_with_port(args.listen.as_ref().unwrap_or(&host), args.http_port.unwrap_or(port));
        sources.put(broker::OTTLA_HTTP_LISTENER.name, listener, Origin::Flag("--listen or --http-port"));
    }
}
