//! `ottla schema`: the subjects, versions and settings of a schema registry.

mod config;
mod delete;
mod diff;
mod file;
mod inspect;
mod register;
mod source;

use clap::{Args, Subcommand};
use ottla_operations::registry::Registry;
use ottla_operations::responsive::registry_outage;

pub(crate) use self::register::register_or_explain;
pub(crate) use self::source::Source;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::watchdog;

/// The first examples of a help page, which give the other examples a file and a subject to work with.
pub(crate) const EXAMPLE_FILE: &str =
    r#"echo '{"type": "record", "name": "Order", "fields": [{"name": "total", "type": "int"}]}' > order.avsc"#;
const EXAMPLE_SUBJECT: &str = "ottla schema register order.avsc --subject orders-value";

#[derive(Debug, Args)]
pub(crate) struct SchemaArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List the subjects, or the versions of one subject.
    #[command(alias = "ls")]
    List(inspect::ListArgs),
    /// Print a schema.
    Get(inspect::GetArgs),
    /// Add a schema to a subject.
    Register(register::RegisterArgs),
    /// Check that a schema is compatible with a subject, and exit with 10 if it is not.
    Check(register::CheckArgs),
    /// Show how two schemas differ, and whether they are compatible.
    Diff(diff::DiffArgs),
    /// Delete a subject or one of its versions.
    Delete(delete::DeleteArgs),
    /// Show or change the compatibility level and the mode.
    Config(config::ConfigArgs),
}

pub(crate) async fn run(args: SchemaArgs, cx: &Context) -> Result<()> {
    let registry = &mut crate::registry::locate(cx.connection()?, cx.timeout())?;
    cx.begin_wait();

    let is_change = !cx.is_dry_run() && args.command.is_change();

    // The brokers are contacted only if the registry is slow, because it may be usable without them.
    let admin = async { watchdog::connect(cx.connection().ok()?, cx.timeout()).await };
    tokio::select! {
        result = Box::pin(args.command.run(registry, cx)) => result,
        message = Box::pin(registry_outage(admin)), if !is_change => Err(Error::outage(message)),
    }
}

impl Command {
    const fn is_change(&self) -> bool {
        match self {
            Self::List(_) | Self::Get(_) | Self::Check(_) | Self::Diff(_) => false,
            Self::Register(_) | Self::Delete(_) => true,
            Self::Config(args) => args.is_change(),
        }
    }

    async fn run(self, registry: &mut Registry, cx: &Context) -> Result<()> {
        match self {
            Self::List(args) => inspect::list(args, registry, cx).await,
            Self::Get(args) => inspect::get(args, registry, cx).await,
            Self::Register(args) => register::register(args, registry, cx).await,
            Self::Check(args) => register::check(args, registry, cx).await,
            Self::Diff(args) => diff::run(args, registry, cx).await,
            Self::Delete(args) => delete::run(args, registry, cx).await,
            Self::Config(args) => config::run(args, registry, cx).await,
        }
    }
}
