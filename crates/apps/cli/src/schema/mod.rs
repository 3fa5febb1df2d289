//! `ottla schema`: the subjects, versions and settings of a schema registry.

mod config;
mod delete;
mod diff;
mod file;
mod inspect;
mod register;
mod source;

use clap::{Args, Subcommand};
use ottla_operations::responsive::registry_outage;

pub(crate) use self::file::read as read_file;
pub(crate) use self::register::register_or_explain;
pub(crate) use self::source::Source;
use crate::context::Context;
use crate::error::{Error, Exit, Result};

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
    match args.command {
        Command::List(args) => promptly(inspect::list(args, registry, cx), cx).await,
        Command::Get(args) => promptly(inspect::get(args, registry, cx), cx).await,
        Command::Register(args) => register::register(args, registry, cx).await,
        Command::Check(args) => register::check(args, registry, cx).await,
        Command::Diff(args) => promptly(diff::run(args, registry, cx), cx).await,
        Command::Delete(args) => delete::run(args, registry, cx).await,
        Command::Config(args) => config::run(args, registry, cx).await,
    }
}

/// Runs a report, but gives up soon if a broker is unresponsive. The registry may be usable without any broker.
async fn promptly(report: impl Future<Output = Result<()>>, cx: &Context) -> Result<()> {
    tokio::select! {
        result = Box::pin(report) => result,
        message = Box::pin(registry_outage(cx.quiet_responsive_admin())) => {
            Err(Error::new(Exit::TimedOut, message).hint("`ottla cluster health`, or a longer --timeout"))
        }
    }
}
