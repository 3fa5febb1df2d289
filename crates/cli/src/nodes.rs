//! `--nodes N`: a whole cluster in one process, for development, tests and demos.
//!
//! Each node has its own ports, log directories and threads. Commands on standard input control the nodes:
//!
//! | command | effect on node 2 |
//! |---|---|
//! | `stop 2` | controlled shutdown: hands over leadership of its partitions, then stops |
//! | `kill 2` | stops immediately, like a killed process |
//! | `start 2` | restarts on its existing log directories |

use std::fmt;
use std::io::{IsTerminal as _, stdin};
use std::process::ExitCode;
use std::str::FromStr;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use ottla_console::Console;
use ottla_server::config::NodeConfig;
use ottla_server::{Addresses, NodeError, PreparedNode, RunningNode, cores, workers};
use tokio::runtime::Runtime;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tracing::{Instrument as _, Span};

use crate::banner::{Banner, FAILOVER_HINT};
use crate::demo::Demo;
use crate::secure::{AdminAccess, Secure};
use crate::signals::Signals;
use crate::start::EXIT_INTERRUPTED;
use crate::start::StartArgs;
use crate::stdin::read_lines;
use crate::{explorer, exposure};

/// How long to wait for a stopped node's remaining blocking tasks.
const RUNTIME_SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

/// A node of the in-process cluster, running or stopped.
struct Member {
    id: i32,
    /// Includes the ports bound at the first start, so that a restart reuses them.
    config: NodeConfig,
    console: Console,
    incarnation: Option<Incarnation>,
    failure_sender: FailureSender,
}

/// Reports the id and error of a node that has failed.
type FailureSender = mpsc::UnboundedSender<(i32, NodeError)>;

/// One run of a node, from start to stop.
struct Incarnation {
    runtime: NodeRuntime,
    node: RunningNode,
}

/// The Tokio runtime of one node. Dropping it does not wait for running tasks.
struct NodeRuntime(Option<Runtime>);

impl NodeRuntime {
    fn start() -> anyhow::Result<Self> {
        Ok(Self(Some(workers::start(cores()).context("cannot start worker threads")?)))
    }

    fn spawn<T: Send + 'static>(&self, task: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
        self.0.as_ref().expect("the runtime is only taken on shutdown or drop").spawn(task)
    }
}

impl NodeRuntime {
    /// Shuts the runtime down and waits until it has released its ports and log directories, for at most
    /// `RUNTIME_SHUTDOWN_TIMEOUT`.
    async fn shutdown(mut self) {
        if let Some(runtime) = self.0.take() {
            // This fails only if the process is exiting.
            let _ = tokio::task::spawn_blocking(move || runtime.shutdown_timeout(RUNTIME_SHUTDOWN_TIMEOUT)).await;
        }
    }
}

impl Drop for NodeRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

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
    started_at: Instant,
) -> anyhow::Result<ExitCode> {
    let console = &args.explorer.console();
    let (failure_sender, mut failures) = mpsc::unbounded_channel();
    let mut members = tokio::select! {
        members = start_nodes(configs, console, &failure_sender) => members?,
        signal = signals.next() => {
            tracing::info!("Received {signal} during startup; exiting");
            return Ok(ExitCode::SUCCESS);
        }
    };
    let (line_sender, mut lines) = mpsc::unbounded_channel();
    let is_interrupted = tokio::select! {
        ready = wait_until_ready(&mut members) => { ready?; false }
        _ = signals.next() => true,
    };
    if !is_interrupted {
        let admin = secure.map_or(Ok(None), |secure| secure.write_client_settings(&addresses(&members)))?;
        let banner = announce_ready(&members, console, args, admin.as_ref(), started_at)?;
        let _demo = Demo::start_if(args.demo, &addresses(&members), admin, banner);
        read_lines(line_sender);
        loop {
            tokio::select! {
                signal = signals.next() => {
                    tracing::info!("Received {signal}; shutting down the cluster");
                    break;
                }
                Some(line) = lines.recv() => {
                    tokio::select! {
                        () = execute_command(&line, &mut members) => {}
                        signal = signals.next() => {
                            tracing::info!("Received {signal}; shutting down the cluster");
                            break;
                        }
                    }
                }
                Some((id, error)) = failures.recv() => {
                    tracing::error!("Node {id} failed: {error}");
                    members.iter_mut().filter(|member| member.id == id).for_each(|member| member.incarnation = None);
                }
            }
        }
    }
    tokio::select! {
        stopped = stop_all(members) => {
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

/// Starts all nodes. All ports are bound first, because each node needs the addresses of the other voters.
async fn start_nodes(
    configs: Vec<NodeConfig>,
    console: &Console,
    failure_sender: &FailureSender,
) -> anyhow::Result<Vec<Member>> {
    let mut prepared = Vec::new();
    for config in configs {
        let runtime = NodeRuntime::start()?;
        let node = run_on(&runtime, PreparedNode::bind(config)).await?;
        prepared.push((runtime, node));
    }
    let voters: Vec<_> = prepared.iter().filter_map(|(_, node)| node.as_voter()).collect();
    let mut members = Vec::new();
    for (runtime, mut node) in prepared {
        node.set_voters(voters.clone());
        let config = node.config().clone();
        let node = run_on(&runtime, node.start(console.routes()).instrument(node_span(&config))).await?;
        let mut member = Member {
            id: config.node_id.get(),
            config,
            console: console.clone(),
            incarnation: None,
            failure_sender: failure_sender.clone(),
        };
        member.set_running(runtime, node);
        members.push(member);
    }
    Ok(members)
}

/// Runs a task on a node's runtime and waits for its result.
async fn run_on<T: Send + 'static>(
    runtime: &NodeRuntime,
    task: impl Future<Output = Result<T, NodeError>> + Send + 'static,
) -> anyhow::Result<T> {
    Ok(runtime.spawn(task).await.context("a node's runtime stopped unexpectedly")??)
}

/// Returns a span that adds the node id to log lines.
fn node_span(config: &NodeConfig) -> Span {
    tracing::error_span!("node", id = config.node_id.get())
}

async fn wait_until_ready(members: &mut [Member]) -> anyhow::Result<()> {
    for incarnation in members.iter_mut().filter_map(|member| member.incarnation.as_mut()) {
        incarnation.node.ready().await?;
    }
    Ok(())
}

/// Returns the addresses of the running nodes.
fn addresses(members: &[Member]) -> Vec<&Addresses> {
    members.iter().filter_map(|member| Some(member.incarnation.as_ref()?.node.addresses())).collect()
}

/// Writes the ready file and logs the addresses. Returns the banner, which is yet to be printed.
fn announce_ready(
    members: &[Member],
    console: &Console,
    args: &StartArgs,
    admin: Option<&AdminAccess>,
    started_at: Instant,
) -> anyhow::Result<Banner> {
    let addresses = addresses(members);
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
    if let (Some(first), Some(member)) = (addresses.first(), members.first()) {
        exposure::log(&addresses, &member.config);
        explorer::announce(console, first);
    }
    if stdin().is_terminal() {
        tracing::info!("{FAILOVER_HINT}");
    }
    let log_dirs: Vec<_> = members.iter().flat_map(|member| member.config.log_dirs.clone()).collect();
    Ok(Banner::new(&addresses, &log_dirs, console, admin, args.demo))
}

async fn execute_command(line: &str, members: &mut [Member]) {
    let Ok(command) = line.parse() else {
        return tracing::warn!(
            "Unknown command {:?}; expected stop N, kill N or start N, where N is a node id",
            line.trim()
        );
    };
    let (NodeCommand::Stop(id) | NodeCommand::Kill(id) | NodeCommand::Start(id)) = command;
    let Some(member) = members.iter_mut().find(|member| member.id == id) else {
        return tracing::warn!("Node {id} does not exist");
    };
    let done = match (command, member.incarnation.take()) {
        (NodeCommand::Stop(_), Some(Incarnation { runtime, node })) => {
            let peers = node.peers();
            let stopped = run_on(&runtime, node.stop()).await;
            runtime.shutdown().await;
            peers.cancel_all();
            stopped.map(|()| "shut down cleanly")
        }
        (NodeCommand::Kill(_), Some(Incarnation { runtime, node })) => {
            let peers = node.peers();
            drop(node);
            runtime.shutdown().await;
            peers.cancel_all();
            Ok("was killed")
        }
        (NodeCommand::Start(_), None) => member.start().await.map(|()| "is starting"),
        (NodeCommand::Start(_), incarnation) => {
            member.incarnation = incarnation;
            Ok("is already running")
        }
        (NodeCommand::Stop(_) | NodeCommand::Kill(_), None) => Ok("is already stopped"),
    };
    match done {
        Ok(what) => tracing::info!("Node {id} {what}"),
        Err(error) => tracing::error!("Node {id}: {error:#}"),
    }
}

impl Member {
    /// Starts the node without waiting until it is ready, because it may need other nodes that the user has not
    /// restarted yet.
    async fn start(&mut self) -> anyhow::Result<()> {
        let runtime = NodeRuntime::start()?;
        let startup = RunningNode::start(self.config.clone(), self.console.routes());
        let node = run_on(&runtime, startup.instrument(node_span(&self.config))).await?;
        let (id, served) = (self.id, node.became_ready());
        tokio::spawn(async move {
            if served.await {
                tracing::info!("Node {id} is ready again");
            }
        });
        self.set_running(runtime, node);
        Ok(())
    }

    fn set_running(&mut self, runtime: NodeRuntime, node: RunningNode) {
        let (id, failure_sender, failure) = (self.id, self.failure_sender.clone(), node.failure());
        tokio::spawn(async move {
            if let Some(error) = failure.await {
                // The receiver is gone if the cluster is shutting down.
                let _ = failure_sender.send((id, error));
            }
        });
        self.incarnation = Some(Incarnation { runtime, node });
    }
}

async fn stop_all(members: Vec<Member>) -> anyhow::Result<()> {
    let incarnations = members.into_iter().filter_map(|member| member.incarnation);
    let stops: Vec<_> = incarnations
        .map(|incarnation| (incarnation.runtime.spawn(incarnation.node.stop_with_cluster()), incarnation.runtime))
        .collect();
    let mut outcome = Ok(());
    for (stopped, _runtime) in stops {
        let stopped = stopped.await.context("a node's runtime stopped unexpectedly").and_then(|stopped| Ok(stopped?));
        outcome = outcome.and(stopped);
    }
    outcome
}

impl fmt::Debug for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Member")
            .field("id", &self.id)
            .field("is_on", &self.incarnation.is_some())
            .finish_non_exhaustive()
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
