//! The list of commands, and what happens before and after each of them.

use std::process::ExitCode;

use clap::{ArgMatches, Args as _, FromArgMatches, Subcommand};
use ottla_operations::migration::NodeSupport;

use crate::confirm::DryRun;
use crate::context::{Context, GlobalArgs, OutputArgs};
use crate::error::{Error, Exit, Result};

#[derive(Debug, Subcommand)]
enum Kind {
    /// Create, inspect and delete topics.
    #[command(alias = "topics")]
    Topic(crate::topic::TopicArgs),
    /// Send records from arguments, files or standard input.
    Produce(Box<crate::produce::ProduceArgs>),
    /// Print the records of topics.
    #[command(alias = "tail")]
    Consume(crate::consume::ConsumeArgs),
    /// Inspect consumer groups and their lag, and move their offsets.
    #[command(alias = "groups")]
    Group(crate::group::GroupArgs),
    /// Show which applications use the cluster, and how.
    #[command(alias = "clients")]
    Client(crate::client::ClientCommandArgs),
    /// Read and change the configs of topics, brokers and groups.
    #[command(alias = "configs")]
    Config(crate::config::ConfigArgs),
    /// Register, inspect and check the schemas in a schema registry.
    #[command(alias = "schemas")]
    Schema(crate::schema::SchemaArgs),
    /// List, pause, resume and restart the connectors of Kafka Connect.
    #[command(alias = "connectors")]
    Connector(crate::connector::ConnectorArgs),
    /// Inspect and abort transactions.
    #[command(alias = "tx")]
    Txn(crate::txn::TxnArgs),
    /// Create and delete users, and change their passwords.
    #[command(alias = "users")]
    User(crate::user::UserArgs),
    /// Grant, revoke and check permissions.
    #[command(alias = "acls")]
    Acl(crate::acl::AclArgs),
    /// Limit the rates of users, clients and IP addresses.
    #[command(alias = "quotas")]
    Quota(crate::quota::QuotaArgs),
    /// Make topics, configs, schemas, users, ACLs and quotas match a file.
    Apply(crate::contents::apply::ApplyArgs),
    /// Print the file for `ottla apply` that describes the cluster, in YAML or JSON.
    Export(crate::contents::export::ExportArgs),
    /// Check and heal the cluster, list its events, and change its voters and features.
    Cluster(crate::cluster::ClusterArgs),
    /// List and remove brokers, and take them out of service.
    #[command(alias = "brokers")]
    Broker(crate::broker::BrokerArgs),
    /// Move and balance partitions, and elect their leaders.
    #[command(alias = "partitions")]
    Partition(crate::partition::PartitionArgs),
    /// Check, update, verify and delete backups.
    Backup(crate::backup::BackupArgs),
    /// Check every step from the bootstrap address to each broker.
    Doctor(crate::doctor::DoctorArgs),
    /// Plan a migration from Apache Kafka.
    Migrate(crate::migrate::MigrateArgs),
    /// Copy topics from any Kafka cluster with their offsets, and switch over.
    #[command(alias = "mirrors")]
    Mirror(crate::mirror::MirrorArgs),
    /// Verify, print and repair the files of a stopped node.
    Log(crate::log::LogArgs),
    /// Inject faults into a cluster that runs in test mode.
    #[command(alias = "faults")]
    Fault(crate::fault::FaultArgs),
    /// Measure throughput and latency.
    Bench(crate::bench::BenchArgs),
    /// Save the connection settings of clusters under names.
    #[command(alias = "profiles")]
    Profile(crate::profile::ProfileArgs),
    /// Read and search the manual. It needs no running node.
    #[command(aliases = ["doc", "manual"])]
    Docs(crate::docs::DocsArgs),
    /// Print a shell completion script.
    Completion(crate::completion::CompletionArgs),
}

impl Kind {
    async fn run(self, cx: &Context, root: fn() -> clap::Command, support: &dyn NodeSupport) -> Result<()> {
        match self {
            Self::Topic(args) => Box::pin(crate::topic::run(args, cx)).await,
            Self::Consume(args) => Box::pin(crate::consume::run(args, cx)).await,
            Self::Group(args) => Box::pin(crate::group::run(args, cx)).await,
            Self::Client(args) => Box::pin(crate::client::run(args, cx)).await,
            Self::Config(args) => Box::pin(crate::config::run(args, cx)).await,
            Self::Schema(args) => Box::pin(crate::schema::run(args, cx)).await,
            Self::Connector(args) => Box::pin(crate::connector::run(args, cx)).await,
            Self::Txn(args) => Box::pin(crate::txn::run(args, cx)).await,
            Self::User(args) => Box::pin(crate::user::run(args, cx)).await,
            Self::Acl(args) => Box::pin(crate::acl::run(args, cx)).await,
            Self::Quota(args) => Box::pin(crate::quota::run(args, cx)).await,
            Self::Apply(args) => Box::pin(crate::contents::apply::run(args, cx)).await,
            Self::Export(args) => Box::pin(crate::contents::export::run(args, cx)).await,
            Self::Cluster(args) => Box::pin(crate::cluster::run(args, cx)).await,
            Self::Broker(args) => Box::pin(crate::broker::run(args, cx)).await,
            Self::Partition(args) => Box::pin(crate::partition::run(args, cx)).await,
            Self::Backup(args) => Box::pin(crate::backup::run(args, cx)).await,
            Self::Produce(args) => Box::pin(crate::produce::run(*args, cx)).await,
            Self::Doctor(_) => Box::pin(crate::doctor::run(cx)).await,
            Self::Migrate(args) => Box::pin(crate::migrate::run(args, cx, support)).await,
            Self::Mirror(args) => Box::pin(crate::mirror::run(args, cx)).await,
            Self::Bench(args) => Box::pin(crate::bench::run(args, cx)).await,
            Self::Fault(args) => Box::pin(crate::fault::run(args, cx)).await,
            Self::Log(args) => crate::log::run(args, cx),
            Self::Profile(args) => crate::profile::run(args, cx),
            Self::Docs(args) => crate::docs::run(&args, cx),
            Self::Completion(args) => crate::completion::run(&args, root()),
        }
    }
}

/// A parsed client command. Flatten it into the subcommands of a program.
#[derive(Debug)]
pub struct Command {
    kind: Kind,
    globals: GlobalArgs,
    is_dry_run: bool,
}

impl Command {
    /// Returns whether `--verbose` was given. The program should then print the `tracing` events of the clients.
    #[must_use]
    pub const fn is_verbose(&self) -> bool {
        self.globals.is_verbose()
    }

    /// Runs the command and reports its error, if any. `root` describes the whole program, for shell completion.
    /// `support` describes the program's node, for `migrate`.
    pub fn run(self, root: fn() -> clap::Command, support: &dyn NodeSupport) -> ExitCode {
        let cx = Context::new(self.globals, self.is_dry_run);
        let command = async {
            let Err(error) = self.kind.run(&cx, root, support).await else { return Ok(()) };
            Err(Box::pin(crate::lockout::explain_hold(error, &cx)).await)
        };

        match block_on(&cx, command) {
            Ok(()) => ExitCode::SUCCESS,
            Err(error) => {
                error.report(cx.format());
                error.signal().map_or(ExitCode::from(error.exit_code()), |signal| signal.end_process())
            }
        }
    }
}

/// Polls `command` on this thread. The clients' connections run on worker threads, so that they keep working
/// while the command blocks on its input or output.
fn block_on(cx: &Context, command: impl Future<Output = Result<()>>) -> Result<()> {
    let failed = |error: std::io::Error| Error::new(Exit::Failure, "cannot start the command").why(error);
    cx.listen_for_signals().map_err(failed)?;

    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().map_err(failed)?;
    let result = runtime.block_on(Box::pin(cx.supervise(command)));

    // Do not wait for background tasks, because a pending DNS lookup would delay the exit.
    runtime.shutdown_background();
    result
}

// The shared flags are added to each client command rather than to the whole program. Other commands use some of the
// same flag names with another meaning, such as `ottla start --config`.
impl Subcommand for Command {
    fn augment_subcommands(program: clap::Command) -> clap::Command {
        Kind::augment_subcommands(program).mut_subcommands(|command| match command.get_name() {
            "log" | "fault" => command.mut_subcommands(OutputArgs::augment_args),
            "docs" => OutputArgs::augment_args(command),
            name if Kind::has_subcommand(name) => add_shared_flags(command),
            _ => command,
        })
    }

    fn augment_subcommands_for_update(program: clap::Command) -> clap::Command {
        Self::augment_subcommands(program)
    }

    fn has_subcommand(name: &str) -> bool {
        Kind::has_subcommand(name)
    }
}

/// Adds the flags to the innermost commands. If they were accepted on several levels, clap would silently drop the
/// first `-X` in `ottla topic -X a=1 list -X b=2`.
fn add_shared_flags(command: clap::Command) -> clap::Command {
    if command.has_subcommands() {
        command.mut_subcommands(add_shared_flags)
    } else {
        GlobalArgs::augment_args(command)
    }
}

impl FromArgMatches for Command {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let kind = Kind::from_arg_matches(matches)?;
        let mut command = matches;
        while let Some((_, inner)) = command.subcommand() {
            command = inner;
        }

        let read = if matches!(kind, Kind::Log(_) | Kind::Fault(_) | Kind::Docs(_)) {
            GlobalArgs::without_connection
        } else {
            GlobalArgs::from_arg_matches
        };
        Ok(Self { kind, globals: read(command)?, is_dry_run: DryRun::is_in(command) })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|command| *self = command)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_command_conflicts_with_the_shared_flags() {
        Command::augment_subcommands(clap::Command::new("ottla")).debug_assert();
    }
}
