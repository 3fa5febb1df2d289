//! `ottla log`: works on the files of a stopped node instead of connecting to a cluster.

mod damage;
mod dump;

use std::io;
use std::path::PathBuf;

use clap::{Args, Subcommand};
use ottla_storage::RealDisk;
use ottla_storage::stopped::{OpenOptions, StoppedLogs};
use ottla_storage_api::log::StorageError;

use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;

#[derive(Debug, Args)]
pub(crate) struct LogArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Check every record batch, and list the damaged offsets. Exits with 10 if there are any.
    #[command(after_help = examples(&[
        "ottla log verify /var/lib/ottla",
        "ottla log verify /var/lib/ottla/orders-0 -o json",
    ]))]
    Verify(Source),
    /// Print the record batches and the damaged ranges, one per line.
    #[command(after_help = examples(&["ottla log dump /var/lib/ottla/orders-0 --from 1200 --records"]))]
    Dump(dump::DumpArgs),
    /// Give up damaged records, so that consumers can read past them. Use it only if no replica has an intact copy.
    #[command(after_help = examples(&[
        "ottla log repair /var/lib/ottla/orders-0 --dry-run",
        "ottla log repair /var/lib/ottla/orders-0 --offset 1200",
    ]))]
    Repair(RepairArgs),
}

#[derive(Debug, Args)]
struct RepairArgs {
    #[command(flatten)]
    source: Source,
    /// Give up only the range that contains this offset. Required if there are several, because another replica may
    /// still have some of them.
    #[arg(long)]
    offset: Vec<i64>,
    /// Confirm the removal of records that have a valid checksum. --yes does not confirm that.
    #[arg(long)]
    remove_valid_records: bool,
    #[command(flatten)]
    confirm: Confirm,
}

#[derive(Debug, Args)]
struct Source {
    /// A log directory, a partition directory or a segment file.
    path: PathBuf,
}

pub(crate) fn run(args: LogArgs, cx: &Context) -> Result<()> {
    match args.command {
        Command::Verify(source) => damage::verify(&source, cx),
        Command::Dump(args) => dump::run(&args, cx),
        Command::Repair(args) => damage::repair(&args, cx),
    }
}

impl Source {
    fn open(&self, is_writable: bool) -> Result<StoppedLogs> {
        let options = OpenOptions { is_writable };
        let opened = self.path.canonicalize().and_then(|path| StoppedLogs::open(&RealDisk::default(), &path, options));
        let logs = opened.map_err(|error| {
            if error.kind() != io::ErrorKind::WouldBlock {
                return Error::file("open", &self.path, &error);
            }
            Error::new(Exit::Conflict, format!("a running node is using {}", self.path.display()))
                .hint("stop the node first, or run `ottla cluster health` to see the damage that it has found")
        })?;

        if logs.segments.is_empty() {
            return Err(Error::new(Exit::NotFound, format!("there is no segment at {}", self.path.display()))
                .hint("name a directory of log.dirs, a partition directory such as orders-0, or a .log file"));
        }

        Ok(logs)
    }
}

fn storage_error(error: &StorageError) -> Error {
    Error::new(Exit::Failure, &error.detail)
}
