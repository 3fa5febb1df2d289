//! What the commands share that use the backups in a store without a running cluster.

use std::io::{Write as _, stderr, stdout};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::anyhow;
use clap::Args;
use ottla_cli::format_time;
use ottla_operations::shell::Command;
use ottla_operations::time::describe_time;
use ottla_operations::units::format_bytes;
use ottla_protocol::ids::Timestamp;
use ottla_restore::{At, Backup, Listing, RestoreError, SelectError};
use ottla_server::config::{NodeConfig, Origin, REMOTE_STORAGE_URL};
use ottla_server::restore::list_backups;
use ottla_storage_api::log::{StorageError, StorageErrorKind};

use crate::{platform, settings};

#[derive(Debug, Clone, Args)]
pub(crate) struct StoreArgs {
    /// The store: s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX or an absolute path [default: the
    /// store in the settings].
    url: Option<String>,
    /// A node's server.properties file.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Set one property; may be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    settings: Vec<String>,
    /// The id of the cluster that has written the backup, if the store has several.
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    pub(crate) cluster_id: Option<String>,
}

impl StoreArgs {
    pub(crate) fn node_config(&self, data: Option<&PathBuf>) -> anyhow::Result<NodeConfig> {
        let join = |errors: Vec<String>| anyhow!(errors.join("; "));
        let mut sources = settings::sources(self.config.as_ref(), &self.settings, data).map_err(join)?;
        if let Some(url) = &self.url {
            sources.put(REMOTE_STORAGE_URL, url, Origin::Flag("URL"));
        }

        sources.image_defaults();
        settings::resolve_for_tool(&sources).map_err(join)
    }

    pub(crate) fn with_url(&self, url: String) -> Self {
        Self { url: Some(url), ..self.clone() }
    }

    /// Returns the chosen backup. Lists all of them if the choice is ambiguous.
    pub(crate) async fn backup(&self, config: &NodeConfig) -> anyhow::Result<Backup> {
        let backups = list_backups(config).await?;
        let chosen = ottla_restore::choose(backups.clone(), self.cluster_id.as_deref()).await;
        if let Err(RestoreError::Ambiguous) = chosen {
            print_backups(&ottla_restore::list(backups).await?)?;
        }
        Ok(chosen?)
    }
}

/// A failure that has already been printed, with its exit code.
#[derive(Debug, thiserror::Error)]
#[error("the command has failed")]
pub(crate) struct Reported(pub(crate) ExitCode);

/// Runs the command `ottla <name>`, and prints its error with the next step.
pub(crate) fn run(name: &str, command: impl Future<Output = anyhow::Result<()>>) -> ExitCode {
    platform::raise_open_file_limit();

    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let Err(error) = runtime.map_err(Into::into).and_then(|runtime| runtime.block_on(command)) else {
        return ExitCode::SUCCESS;
    };
    if let Some(Reported(code)) = error.downcast_ref() {
        return *code;
    }

    let next_step = error.downcast_ref().and_then(next_step).map(|step| format!(". {step}")).unwrap_or_default();
    let _ = writeln!(stderr(), "{}: {error}{next_step}", Command::new(name));
    ExitCode::FAILURE
}

#[expect(clippy::wildcard_enum_match_arm, reason = "the other errors name their next step themselves")]
fn next_step(error: &RestoreError) -> Option<String> {
    Some(match error {
        RestoreError::Ambiguous => "Choose one with --cluster-id".into(),
        RestoreError::Loss => "Put them back, choose an earlier time with --at, or pass --accept-loss".into(),
        RestoreError::Select(SelectError::NotFound(Some(oldest))) => {
            format!("The earliest time that can be restored is {}", format_time(oldest.get()))
        }
        RestoreError::Select(SelectError::Ambiguous(_)) => "Choose one with --point".into(),
        RestoreError::Storage(StorageError { kind: StorageErrorKind::RemoteCorrupt, .. }) => {
            "Put it back, or choose an earlier time with --at".into()
        }
        RestoreError::Storage(_) => "Run the command again to continue".into(),
        _ => return None,
    })
}

pub(crate) async fn sleep_ms(ms: u64) {
    tokio::time::sleep(Duration::from_millis(ms)).await;
}

/// Prints how the time in `--at` was understood, if there is one.
pub(crate) fn print_requested_time(at: At) -> std::io::Result<()> {
    match at {
        At::Time(time) => writeln!(stdout(), "The requested time is {}.", describe_time(time.get())),
        At::Latest | At::Point(_) => Ok(()),
    }
}

pub(crate) fn print_backups(listings: &[Listing]) -> std::io::Result<()> {
    let width = listings.iter().map(|it| it.backup.cluster_id().len()).fold("CLUSTER".len(), usize::max);
    let row = |[id, oldest, complete, size, source]: [&str; 5]| {
        writeln!(stdout(), "{id:width$}  {oldest:25}  {complete:25}  {size:>10}  {source}")
    };
    let time = |at: Option<Timestamp>| at.map_or_else(|| "-".to_owned(), |at| format_time(at.get()));
    row(["CLUSTER", "RESTORABLE FROM", "COMPLETE UP TO", "SIZE", "RESTORED FROM"])?;

    for Listing { backup, latest } in listings {
        let Some(latest) = latest else {
            row([backup.cluster_id(), "its catalog is damaged", "-", "-", "-"])?;
            continue;
        };

        let summary = latest.summary();
        let complete = time(summary.complete.map(|it| it.wall));
        let size = format_bytes(summary.size_bytes);
        row([backup.cluster_id(), &time(summary.oldest_at), &complete, &size, latest.source().unwrap_or("-")])?;
    }

    Ok(())
}
