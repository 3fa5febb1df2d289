//! `--nodes N`: a whole cluster in one process, for development, tests and demos.
//!
//! Each node has its own ports, log directories and threads. In test mode, the fault API controls the nodes.
//! Otherwise commands on standard input do:
//!
//! | command | effect on node 2 |
//! |---|---|
//! | `stop 2` | controlled shutdown: hands over leadership of its partitions, then stops |
//! | `kill 2` | stops immediately, like a killed process |
//! | `start 2` | restarts on its existing log directories |

use std::io::{IsTerminal as _, Write as _, stderr, stdin, stdout};
use std::process::ExitCode;
use std::time::Instant;

use anyhow::Context as _;
use ottla_cli::{NodeAction, TemporaryMembers};
use ottla_console::Console;
use ottla_operations::contents::Contents;
use ottla_server::config::NodeConfig;
use ottla_server::faults::Faults;
use ottla_server::http::BrowserGuard;
use ottla_server::observe::LogLevels;
use ottla_server::{Cluster, RunningNode};
use tokio::sync::{mpsc, oneshot};

use crate::banner::{Banner, FAILOVER_HINT};
use crate::demo::Demo;
use crate::fault_api::{self, Call, Command, FaultApi};
use crate::secure::upkeep::Upkeep;
use crate::secure::{AdminAccess, Secure};
use crate::signals::{EXIT_INTERRUPTED, Signals};
use crate::start_args::StartArgs;
use crate::stdin::read_lines;
use crate::test_contents::{READY_TIMEOUT, TestContents};
use crate::test_mode::{self, OwnAddresses};
use crate::{explorer, exposure};

/// Parses a line of standard input.
fn parse_command(line: &str) -> Option<NodeAction> {
    let (verb, id) = line.trim().split_once(' ')?;
    let node = id.trim().parse().ok()?;
    match verb {
        "stop" => Some(NodeAction::StopNode { node }),
        "kill" => Some(NodeAction::KillNode { node }),
        "start" => Some(NodeAction::StartNode { node }),
        _ => None,
    }
}

/// Runs the cluster until a shutdown signal arrives.
pub(crate) async fn run(
    mut signals: Signals,
    configs: Vec<NodeConfig>,
    args: &StartArgs,
    secure: Option<&Secure>,
    contents: Option<&Contents>,
    started_at: Instant,
) -> anyhow::Result<ExitCode> {
    let console = &args.explorer.console();
    let pages = console.clone();
    let faults = if args.test { Faults::tracking_positions() } else { Faults::default() };
    if args.test {
        test_mode::hold_clients(&faults);
    }

    let mut cluster = tokio::select! {
        cluster = Cluster::launch(configs, faults, move |node| pages.routes()(node)) => cluster?,
        signal = signals.next() => {
            tracing::info!("Received {signal} during startup; exiting");
            return Ok(ExitCode::SUCCESS);
        }
    };

    let (line_sender, mut lines) = mpsc::unbounded_channel();
    let is_interrupted = tokio::select! {
        ready = cluster.ready() => { ready?; false }
        _ = signals.next() => true,
    };

    if !is_interrupted {
        let admin = secure.map_or(Ok(None), |secure| secure.write_client_settings(&cluster.addresses()))?;
        if let Some(admin) = &admin {
            console.login_flags().set(admin.flag(), admin.restore_flag());
        }
        let (call_sender, mut calls) = mpsc::unbounded_channel();
        let mut test = None;
        match contents {
            Some(contents) => {
                test = Some(start_test(&cluster, contents, args, admin.as_ref(), call_sender).await?);
            }
            None => read_lines(line_sender),
        }

        announce_ready(&cluster, console, args, admin.as_ref(), started_at)?;

        let _demo = args.demo.then(|| Demo::start(&cluster.addresses(), admin));
        let mut upkeep = secure.zip(cluster.configs().values().next()).map(|(secure, node)| Upkeep::new(secure, node));
        let serve = async {
            loop {
                tokio::select! {
                    upkeep = Upkeep::due(upkeep.as_mut()) => {
                        let running = Vec::from_iter(cluster.configs().keys().filter_map(|id| cluster.node(*id)));
                        upkeep.run(&running).await;
                    }
                    Some(line) = lines.recv() => execute_line(&line, &mut cluster).await,
                    Some((command, outcome)) = calls.recv() => {
                        let contents = test.as_ref().expect("only test mode has a fault API");
                        execute_call(command, outcome, &mut cluster, contents).await;
                    }
                    (id, outcome) = cluster.next_end() => match outcome {
                        Ok(()) => execute_line(&format!("stop {id}"), &mut cluster).await,
                        Err(error) => {
                            tracing::error!("Node {id} failed: {error}");
                            drop(cluster.take(id));
                        }
                    },
                }
            }
        };

        tokio::select! {
            signal = signals.next() => tracing::info!("Received {signal}; shutting down the cluster"),
            () = serve => {}
        }
    }

    // Held requests would delay the shutdown.
    cluster.faults().clear();
    LogLevels::silence_peers();

    tokio::select! {
        stopped = cluster.stop() => {
            stopped?;
            tracing::info!("Cluster shutdown complete");
            Ok(ExitCode::SUCCESS)
        }
        () = signals.second_interrupt() => {
            tracing::warn!(
                "Received a second Ctrl-C; exiting immediately. The nodes will recover their logs on the next start"
            );
            Ok(ExitCode::from(EXIT_INTERRUPTED))
        }
    }
}

/// Creates the declared contents, starts the fault API, and prints the addresses.
async fn start_test<'a>(
    cluster: &Cluster,
    declared: &'a Contents,
    args: &StartArgs,
    admin: Option<&AdminAccess>,
    calls: mpsc::UnboundedSender<Call>,
) -> anyhow::Result<TestContents<'a>> {
    let nodes = cluster.addresses();
    let (first, config) = nodes.first().zip(cluster.configs().values().next()).expect("a cluster has a node");
    let contents =
        TestContents { declared, own: OwnAddresses::new(&nodes, config), members: TemporaryMembers::default() };
    contents.create(cluster).await?;
    cluster.faults().clear();

    let address = test_mode::fault_address(args, first, config);
    let listener = fault_api::bind(address).await?;
    let description = test_mode::describe(&nodes, admin, listener.local_addr()?);

    // This also ends a process whose parent had exited before it was watched.
    writeln!(stdout(), "{description}").context("cannot print the addresses")?;

    let api = FaultApi {
        faults: cluster.faults().clone(),
        nodes: cluster.configs().keys().copied().collect(),
        description,
        own: contents.own.clone(),
        members: contents.members.clone(),
        calls,
    };
    api.serve(listener, BrowserGuard::new(config, &[address]), config.security.trusted_networks.clone());
    Ok(contents)
}

/// Writes the ready file, logs the addresses and prints the banner.
fn announce_ready(
    cluster: &Cluster,
    console: &Console,
    args: &StartArgs,
    admin: Option<&AdminAccess>,
    started_at: Instant,
) -> anyhow::Result<()> {
    let addresses = cluster.addresses();
    if let (Some(path), Some((first, others))) = (&args.ready_file, addresses.split_first()) {
        first.write_with(others, path)?;
    }

    let kafka: Vec<String> = addresses.iter().filter_map(|it| it.kafka()).map(|it| it.to_string()).collect();
    let http: Vec<String> = addresses.iter().filter_map(|it| it.http.first()).map(ToString::to_string).collect();

    let registry: Vec<String> =
        addresses.iter().filter_map(|it| it.registry.first()).map(ToString::to_string).collect();
    tracing::info!(
        kafka = kafka.join(","),
        http = http.join(","),
        registry = (!registry.is_empty()).then(|| registry.join(",")),
        cluster_id = addresses.first().map(|it| it.cluster_id.as_str()),
        after_ms = started_at.elapsed().as_secs_f64() * 1000.0,
        "{}",
        if addresses.len() == 1 { "Node is ready".to_owned() } else { format!("{} nodes are ready", addresses.len()) }
    );

    if let (Some(first), Some(config)) = (addresses.first(), cluster.configs().values().next()) {
        exposure::log(&addresses, config);
        explorer::announce(console, first);
    }

    if !args.test && stdin().is_terminal() && !stderr().is_terminal() {
        tracing::info!("{FAILOVER_HINT}");
    }

    let log_dirs: Vec<_> = cluster.configs().values().flat_map(|config| config.log_dirs.clone()).collect();
    if !args.test {
        Banner::new(&addresses, &log_dirs, console, admin, args.demo).print();
    }

    Ok(())
}

async fn execute_line(line: &str, cluster: &mut Cluster) {
    let Some(action) = parse_command(line) else {
        return tracing::warn!(
            "Unknown command {:?}; expected stop N, kill N or start N, where N is a node id",
            line.trim()
        );
    };

    match execute(action, cluster).await {
        Ok(done) => tracing::info!("{done}"),
        Err(error) => return tracing::warn!("{error}"),
    }

    if let NodeAction::StartNode { node: id } = action
        && let Some(became_ready) = cluster.node(id).map(RunningNode::became_ready)
    {
        tokio::spawn(async move {
            if became_ready.await {
                tracing::info!("Node {id} is ready again");
            }
        });
    }
}

async fn execute_call(
    command: Command,
    outcome: oneshot::Sender<Result<String, String>>,
    cluster: &mut Cluster,
    contents: &TestContents<'_>,
) {
    let done = match command {
        Command::Node(action) => execute(action, cluster).await,
        Command::Reset { is_full } => {
            let reset = if is_full { contents.reset_fully(cluster).await } else { contents.reset(cluster).await };
            reset.map(|()| "The cluster is reset".to_owned()).map_err(|error| format!("{error:#}"))
        }
    };

    // Without a majority, a node cannot become ready until the test starts another.
    let has_majority = cluster.addresses().len() * 2 > cluster.configs().len();
    let starting = match command {
        Command::Node(NodeAction::StartNode { node }) if done.is_ok() && has_majority => Some(node),
        Command::Node(_) | Command::Reset { .. } => None,
    };

    let starting = starting.and_then(|id| Some((id, cluster.node(id)?.became_ready())));
    tokio::spawn(async move {
        let done = match starting {
            Some((id, became_ready)) => match tokio::time::timeout(READY_TIMEOUT, became_ready).await {
                Ok(true) => Ok(format!("Node {id} is ready again")),
                Ok(false) | Err(_) => Err(format!("Node {id} has not become ready; see its log")),
            },
            None => done,
        };
        drop(outcome.send(done.map(|text| text + ".")));
    });
}

/// Returns a sentence about the outcome. Does not wait until a node that starts is ready.
async fn execute(action: NodeAction, cluster: &mut Cluster) -> Result<String, String> {
    let id = action.node();
    if !cluster.configs().contains_key(&id) {
        return Err(format!("Node {id} does not exist"));
    }

    let done = match action {
        NodeAction::StartNode { .. } if cluster.node(id).is_some() => Ok("is already running"),
        NodeAction::StartNode { .. } => cluster.restart(id).await.map(|_| "is starting"),
        NodeAction::StopNode { .. } | NodeAction::KillNode { .. } => match cluster.take(id) {
            Some(node) => {
                let addresses = node.addresses().clone();
                let stopped = if matches!(action, NodeAction::KillNode { .. }) {
                    node.kill().await;
                    Ok("was killed")
                } else {
                    node.stop().await.map(|()| "shut down cleanly")
                };

                cluster.reserve_ports(&addresses);
                stopped
            }
            None => Ok("is already stopped"),
        },
    };
    done.map(|what| format!("Node {id} {what}")).map_err(|error| format!("Node {id}: {:#}", anyhow::Error::new(error)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_commands_are_parsed() {
        assert_eq!(parse_command(" stop 2 "), Some(NodeAction::StopNode { node: 2 }));
        assert_eq!(parse_command("kill  3"), Some(NodeAction::KillNode { node: 3 }));
        assert_eq!(parse_command("start 1"), Some(NodeAction::StartNode { node: 1 }));
        for wrong in ["", "stop", "stop two", "burn 2", "stop 2 3"] {
            assert_eq!(parse_command(wrong), None, "{wrong:?}");
        }
    }
}
