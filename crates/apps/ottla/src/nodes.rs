//! `--nodes N`: a whole cluster in one process, for development, tests and demos.
//!
//! Each node has its own ports, log directories and threads. Commands on standard input control the nodes:
//!
//! | command | effect on node 2 |
//! |---|---|
//! | `stop 2` | controlled shutdown: hands over leadership of its partitions, then stops |
//! | `kill 2` | stops immediately, like a killed process |
//! | `start 2` | restarts on its existing log directories |

use std::io::{IsTerminal as _, stderr, stdin};
use std::process::ExitCode;
use std::str::FromStr;
use std::time::Instant;

use ottla_cli::Contents;
use ottla_console::Console;
use ottla_server::Cluster;
use ottla_server::config::NodeConfig;
use tokio::sync::mpsc;

use crate::banner::{Banner, FAILOVER_HINT};
use crate::demo::Demo;
use crate::secure::{AdminAccess, Secure};
use crate::signals::{EXIT_INTERRUPTED, Signals};
use crate::start_args::StartArgs;
use crate::stdin::read_lines;
use crate::{explorer, exposure, test_mode};

/// A command read from standard input.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum NodeCommand {
    Stop(i32),
    Kill(i32),
    Start(i32),
}

impl FromStr for NodeCommand {
    type Err = ();

    fn from_str(line: &str) -> Result<Self, ()> {
        let (verb, id) = line.trim().split_once(' ').ok_or(())?;
        let id = id.trim().parse().map_err(|_| ())?;
        match verb {
            "stop" => Ok(Self::Stop(id)),
            "kill" => Ok(Self::Kill(id)),
            "start" => Ok(Self::Start(id)),
            _ => Err(()),
        }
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
    let mut cluster = tokio::select! {
        cluster = Cluster::launch(configs, move |node| pages.routes()(node)) => cluster?,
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
        if let Some(contents) = contents {
            test_mode::announce(contents, &cluster.addresses(), admin.as_ref()).await?;
        }
        announce_ready(&cluster, console, args, admin.as_ref(), started_at)?;
        let _demo = args.demo.then(|| Demo::start(&cluster.addresses(), admin));
        read_lines(line_sender);
        loop {
            tokio::select! {
                signal = signals.next() => {
                    tracing::info!("Received {signal}; shutting down the cluster");
                    break;
                }
                Some(line) = lines.recv() => {
                    tokio::select! {
                        () = execute_command(&line, &mut cluster) => {}
                        signal = signals.next() => {
                            tracing::info!("Received {signal}; shutting down the cluster");
                            break;
                        }
                    }
                }
                (id, error) = cluster.failed() => {
                    tracing::error!("Node {id} failed: {error}");
                    drop(cluster.take(id));
                }
            }
        }
    }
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
        "{} nodes are ready",
        addresses.len()
    );
    if let (Some(first), Some(config)) = (addresses.first(), cluster.configs().values().next()) {
        exposure::log(&addresses, config);
        explorer::announce(console, first);
    }
    if stdin().is_terminal() && !stderr().is_terminal() {
        tracing::info!("{FAILOVER_HINT}");
    }
    let log_dirs: Vec<_> = cluster.configs().values().flat_map(|config| config.log_dirs.clone()).collect();
    Banner::new(&addresses, &log_dirs, console, admin, args.demo).print();
    Ok(())
}

async fn execute_command(line: &str, cluster: &mut Cluster) {
    let Ok(command) = line.parse() else {
        return tracing::warn!(
            "Unknown command {:?}; expected stop N, kill N or start N, where N is a node id",
            line.trim()
        );
    };
    let (NodeCommand::Stop(id) | NodeCommand::Kill(id) | NodeCommand::Start(id)) = command;
    if !cluster.configs().contains_key(&id) {
        return tracing::warn!("Node {id} does not exist");
    }
    let done = match command {
        NodeCommand::Start(_) if cluster.node(id).is_some() => Ok("is already running"),
        NodeCommand::Start(_) => cluster.restart(id).await.map(|node| {
            let became_ready = node.became_ready();
            tokio::spawn(async move {
                if became_ready.await {
                    tracing::info!("Node {id} is ready again");
                }
            });
            "is starting"
        }),
        NodeCommand::Stop(_) | NodeCommand::Kill(_) => match cluster.take(id) {
            Some(node) if command == NodeCommand::Stop(id) => node.stop().await.map(|()| "shut down cleanly"),
            Some(node) => {
                node.kill().await;
                Ok("was killed")
            }
            None => Ok("is already stopped"),
        },
    };
    match done {
        Ok(what) => tracing::info!("Node {id} {what}"),
        Err(error) => tracing::error!("Node {id}: {:#}", anyhow::Error::new(error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_commands_are_parsed() {
        assert_eq!(" stop 2 ".parse(), Ok(NodeCommand::Stop(2)));
        assert_eq!("kill  3".parse(), Ok(NodeCommand::Kill(3)));
        assert_eq!("start 1".parse(), Ok(NodeCommand::Start(1)));
        for wrong in ["", "stop", "stop two", "burn 2", "stop 2 3"] {
            assert!(wrong.parse::<NodeCommand>().is_err(), "{wrong:?}");
        }
    }
}
