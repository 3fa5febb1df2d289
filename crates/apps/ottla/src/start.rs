//! `ottla start`: runs a node until it receives a shutdown signal.

use std::io::{ErrorKind, Write as _, stderr};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::Context;
use ottla_console::Console;
use ottla_operations::contents::Contents;
use ottla_server::config::{Listener, NodeConfig, Settings, Sources, resolve};
use ottla_server::join::Claim as ClusterClaim;
use ottla_server::{ListenError, NodeError, RunningNode, cluster_configs, remove_temp_dir, temp_data_dir};
use rustix::process::getppid;

use tokio::runtime::{Builder, Runtime};

use crate::banner::Banner;
use crate::demo::Demo;
use crate::join::lost_disk;
use crate::secure::{self, Secure};
use crate::settings::Configured;
use crate::signals::{EXIT_INTERRUPTED, Signals};
use crate::start_args::StartArgs;
use crate::test_mode::{self, Claim};
use crate::{disk_wait, explorer, exposure, join, logging, nodes, platform, settings};

/// Exit code for an invalid setting or config file.
const EXIT_SETTINGS: u8 = 2;

/// Everything that is decided before a node starts.
struct Plan {
    sources: Sources,
    settings: Settings,
    /// The controller listener that `--join` may add.
    implicit_controller: Option<Listener>,
    secure: Option<Secure>,
    /// What to create in test mode.
    contents: Option<Contents>,
}

/// Runs the command.
pub(crate) fn run(args: &StartArgs) -> ExitCode {
    let started_at = Instant::now();
    if let Err(error) = logging::init(args.log_format, args.log_levels()) {
        let _ = writeln!(stderr(), "ottla start: cannot start the logging thread: {error}");
        return ExitCode::FAILURE;
    }

    let code = run_logged(args, started_at);
    logging::flush();
    code
}

fn run_logged(args: &StartArgs, started_at: Instant) -> ExitCode {
    platform::disable_forced_huge_pages();

    // Install the signal handlers first, so that a signal cannot leave the temporary directory behind.
    let (runtime, mut signals) = match init_runtime() {
        Ok(initialized) => initialized,
        Err(error) => return log_failure(&error),
    };

    let temporary = match args.is_temporary().then(temp_data_dir).transpose() {
        Ok(dir) => dir,
        Err(error) => return log_failure(&error.into()),
    };

    let claim = if args.test { temporary.as_ref().map(Claim::new) } else { None };
    let claim = match claim.transpose() {
        Ok(claim) => claim,
        Err(error) => return log_failure(&anyhow::Error::new(error).context("cannot lock the temporary directory")),
    };

    if args.test {
        runtime.spawn(test_mode::exit_with(getppid()));
    }

    let temporary_path = temporary.as_ref().map(|dir| dir.path().to_owned());
    let data = claim.as_ref().map(|claim| &claim.data).or(temporary_path.as_ref()).or(args.data.as_ref());
    let planning = async {
        tokio::select! {
            plan = plan(args, data) => Ok(plan),
            signal = signals.next() => Err(signal),
        }
    };

    let plan = match runtime.block_on(planning) {
        Ok(Ok(plan)) => plan,
        Err(signal) => {
            tracing::info!("Received {signal} during startup; exiting");
            runtime.shutdown_background();
            return ExitCode::SUCCESS;
        }
        Ok(Err(errors)) => {
            for error in errors {
                tracing::error!("{error}");
            }
            return ExitCode::from(EXIT_SETTINGS);
        }
    };

    for warning in &plan.settings.warnings {
        tracing::warn!("{warning}");
    }
    platform::raise_open_file_limit();

    if let Some(path) = &args.ready_file {
        // Remove any ready file from an earlier run, because it would signal readiness too early.
        let _ = std::fs::remove_file(path);
    }

    if let Some(count) = args.nodes.filter(|count| *count > 1).or(args.test.then_some(1)) {
        return run_cluster(&runtime, signals, args, &plan, count, started_at);
    }

    let log_dirs = join::all_log_dirs(&plan.settings.node);
    let result = runtime.block_on(run_node(signals, args, plan, started_at));

    // Do not wait for a host name lookup that Ctrl-C has interrupted.
    runtime.shutdown_background();
    if let Some(dir) = temporary {
        remove_temp_dir(dir);
    }

    match result {
        Ok(code) => code,
        Err(error) if matches!(error.downcast_ref(), Some(NodeError::IdTaken)) => {
            log_failure(&join::restart_with_new_id(&log_dirs))
        }
        Err(error) if error.is::<NodeError>() => {
            let hint = error.downcast_ref().and_then(port_in_use_hint);
            let code = log_failure(&error.context("Node failed"));
            if let Some(hint) = hint {
                tracing::error!("{hint}");
            }
            code
        }
        Err(error) => log_failure(&error),
    }
}

/// Reads the settings and, with `--secure`, completes them with the node's credentials.
async fn plan(args: &StartArgs, data: Option<&PathBuf>) -> Result<Plan, Vec<String>> {
    let describe = |error: anyhow::Error| vec![format!("{error:#}")];
    let Configured { mut sources, settings, implicit_controller } = settings::read(args, data)?;
    disk_wait::for_log_dirs(&settings.node).await;
    lost_disk::check_not_barred(&settings.node).map_err(describe)?;

    let contents = args.test.then(|| test_mode::read_contents(args)).transpose().map_err(|error| vec![error])?;
    if !args.secure.is_enabled {
        secure::marker::check_absent(&settings.node).map_err(describe)?;
        return Ok(Plan { sources, settings, implicit_controller, secure: None, contents });
    }

    let secure = Secure::prepare(args, &settings.node, &mut sources).await.map_err(describe)?;
    Ok(Plan { settings: resolve(&sources)?, sources, implicit_controller, secure: Some(secure), contents })
}

/// Runs an in-process cluster of `count` nodes. Test mode does so even for one, in order to stop and start it.
fn run_cluster(
    runtime: &Runtime,
    signals: Signals,
    args: &StartArgs,
    plan: &Plan,
    count: u16,
    started_at: Instant,
) -> ExitCode {
    let configs = if args.test {
        test_mode::configs(plan.sources.clone(), &plan.settings.node, count)
    } else {
        cluster_configs(&plan.sources, &plan.settings.node, count)
    };

    let configs = match configs {
        Ok(configs) => configs,
        Err(errors) => {
            errors.iter().for_each(|error| tracing::error!("{error}"));
            return ExitCode::from(EXIT_SETTINGS);
        }
    };

    match runtime.block_on(nodes::run(signals, configs, args, plan.secure.as_ref(), plan.contents.as_ref(), started_at))
    {
        Ok(code) => code,
        Err(error) => {
            let hint = error.downcast_ref().and_then(port_in_use_hint);
            let code = log_failure(&error.context("Cluster failed"));

            if let Some(hint) = hint {
                let detail = if count > 1 { ". With --nodes, the nodes use consecutive ports" } else { "" };
                tracing::error!("{hint}{detail}");
            }
            code
        }
    }
}

/// Returns advice for the operator if `error` means that a port is already in use.
fn port_in_use_hint(error: &NodeError) -> Option<&'static str> {
    let NodeError::Listen(ListenError { what, error, .. }) = error else { return None };
    let hint = match what.as_str() {
        "HTTP" => "The port is in use; choose another with --http-port N, or pick a free port with --http-port 0",
        "the schema registry" => "The port is in use; choose another with --registry-port N, or pass --no-registry",
        "CONTROLLER" => "The port is in use; choose another with --controller-port N",
        _ => "The port is in use; choose another with --port N, or pick a free port with --port 0",
    };
    (error.kind() == ErrorKind::AddrInUse).then_some(hint)
}

/// A controlled shutdown normally finishes within this time if a controller is reachable.
const SLOW_SHUTDOWN_THRESHOLD: Duration = Duration::from_secs(4);

/// Starts the main thread's runtime, which runs no node, and installs the signal handlers.
fn init_runtime() -> anyhow::Result<(Runtime, Signals)> {
    let runtime = Builder::new_current_thread().enable_all().build().context("cannot start the runtime")?;
    let signals = runtime.block_on(async { Signals::new() }).context("cannot install signal handlers")?;
    Ok((runtime, signals))
}

fn log_failure(error: &anyhow::Error) -> ExitCode {
    tracing::error!("{error:#}");
    ExitCode::FAILURE
}

/// Runs a single node from startup to shutdown.
async fn run_node(mut signals: Signals, args: &StartArgs, plan: Plan, started_at: Instant) -> anyhow::Result<ExitCode> {
    let console = args.explorer.console();
    let config = &plan.settings.node;
    let secure = plan.secure.as_ref();

    let mut claim = None;
    let (node, early) = loop {
        let mut node = tokio::select! {
            node = start_node(args, &plan, &console, claim.as_ref()) => node?,
            signal = signals.next() => {
                tracing::info!("Received {signal} during startup; exiting");
                return Ok(ExitCode::SUCCESS);
            }
        };

        let ready = tokio::select! {
            ready = node.ready() => ready,
            signal = signals.next() => break (node, Some(signal)),
        };
        let Err(NodeError::Claimed(found)) = ready else { break (ready.map(|()| node)?, None) };
        claim = Some(found);
        node.kill().await;
    };

    // Check readiness again, because the node may have started serving clients just as the signal arrived. In that case
    // it needs a graceful shutdown.
    if let Some(signal) = early
        && !node.is_ready()
    {
        tracing::info!("Received {signal} before the node was ready; exiting");
        return Ok(ExitCode::SUCCESS);
    }

    let addresses = node.addresses();
    // Write the files before the log line, so that a script waiting for the line can rely on them.
    let admin = secure.map_or(Ok(None), |secure| secure.write_client_settings(&[addresses]))?;
    if let Some(path) = &args.ready_file {
        addresses.write(path)?;
    }

    tracing::info!(
        kafka = addresses.kafka().map(display),
        http = addresses.http.first().map(display),
        registry = addresses.registry.first().map(display),
        node_id = addresses.node_id,
        cluster_id = addresses.cluster_id,
        after_ms = started_at.elapsed().as_secs_f64() * 1000.0,
        "Node is ready"
    );

    exposure::log(&[addresses], config);
    join::hint::log(addresses, config, secure.map(Secure::join_bundle).as_deref());
    explorer::announce(&console, addresses);
    Banner::new(&[addresses], &config.log_dirs, &console, admin.as_ref(), args.demo).print();

    let demo = args.demo.then(|| Demo::start(&[addresses], admin));
    let cause = match early {
        Some(signal) => format!("Received {signal}"),
        None => tokio::select! {
            ended = node.ended() => match ended {
                Ok(()) => "The node has been removed from the cluster".to_owned(),
                Err(NodeError::Claimed(claim)) => return Err(lost_disk::bar(config, &claim)),
                Err(error) => return Err(error.into()),
            },
            signal = signals.next() => format!("Received {signal}"),
        },
    };

    drop(demo);
    tracing::info!("{cause}; shutting down");

    let slow_shutdown_notice = async {
        tokio::time::sleep(SLOW_SHUTDOWN_THRESHOLD).await;
        tracing::info!(
            "The shutdown is still waiting for a controller, for at most one broker session timeout, or for the last \
             backup. A second Ctrl-C exits immediately"
        );
        std::future::pending::<()>().await;
    };

    tokio::select! {
        () = slow_shutdown_notice => unreachable!("this future never completes"),
        stopped = node.stop() => {
            stopped?;
            tracing::info!("Shutdown complete");
            Ok(ExitCode::SUCCESS)
        }
        () = signals.second_interrupt() => {
            tracing::warn!("Received a second Ctrl-C; exiting immediately. The node will recover its logs on the next start");
            Ok(ExitCode::from(EXIT_INTERRUPTED))
        }
    }
}

/// Starts the node. `claim` is the cluster that has called it during an earlier attempt.
async fn start_node(
    args: &StartArgs,
    plan: &Plan,
    console: &Console,
    claim: Option<&ClusterClaim>,
) -> anyhow::Result<RunningNode> {
    let config = &plan.settings.node;
    if let Some(claim) = claim {
        let config = lost_disk::rejoin(plan.sources.clone(), config, claim)?;
        return Ok(RunningNode::start(config, console.routes()).await?);
    }

    if args.join.is_empty() {
        let mut config = join::defaults::apply(plan.sources.clone(), config)?;
        config.quorum.may_be_called = lost_disk::known_listener(&config).is_some();
        if join::marker::is_set(&config)? {
            join::resume_membership(&mut config);
        }
        return Ok(RunningNode::start(config, console.routes()).await?);
    }

    let completed = join::complete_config(plan.sources.clone(), config, plan.implicit_controller.clone()).await?;
    let config = NodeConfig { requires_cluster_listeners: true, ..completed };
    if let Some(secure) = &plan.secure {
        // Check the certificate again: the advertised address depends on the route to the controllers, which have only
        // just been discovered.
        secure.renew_certificate(&config).await?;
    }

    let node = RunningNode::start(config.clone(), console.routes()).await?;
    join::saved_controllers::write(&config);
    Ok(node)
}
