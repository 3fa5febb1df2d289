//! Connects a [`Restore`] to a real store and to the directories of a node that has not started yet (ADR 0026).

use std::fs::{self, File};
use std::sync::Arc;

use ottla_engine::config::{NodeConfig, REMOTE_STORAGE_URL, Store};
use ottla_engine::metadata::Topic;
use ottla_restore::{Backup, Host, PartitionPlan, Restore, RestoreError, RestoreOptions, RestoredLog};
use ottla_storage::remote::Bucket;

use crate::descriptors::Descriptors;
use crate::driver::wall;
use crate::join::log_dir_owner;
use crate::log_dirs::{access_marker, open_log_dirs, restore_marker};
use crate::node::cores;
use crate::remote::{self, Remote};

/// Returns the backups in the store of `config`.
///
/// # Errors
/// There is no store, or a request has failed.
pub async fn list_backups(config: &NodeConfig) -> Result<Vec<Backup>, RestoreError> {
    let (store, bucket) = open_store(config)?;
    Ok(Backup::list(&bucket, &store.key_prefix).await?)
}

/// Calls [`Restore::run`] on the log directories of `config`, and returns the id of the new cluster. The node cannot
/// start before this has succeeded.
///
/// # Errors
/// [`RestoreError`].
pub async fn write_node(
    restore: &Restore,
    config: &NodeConfig,
    options: RestoreOptions,
    on_restored: impl FnMut(&Topic, &PartitionPlan, &RestoredLog),
) -> Result<String, RestoreError> {
    claim_log_dirs(config)?;
    // The directories must not be formatted with an id that the operator then has to change.
    if log_dir_owner(config)?.is_none()
        && list_backups(config).await?.iter().any(|it| it.cluster_id() == config.cluster_id)
    {
        return Err(Restore::taken_id_error(&config.cluster_id));
    }
    record_source(config, restore.backup.cluster_id())?;
    let logs = Arc::new(open_log_dirs(config, &Descriptors::from_process_limit(1))?);
    let Remote { storage, .. } = Remote::start(config, open_store(config)?, Arc::clone(&logs), cores())?;
    let host = Host { logs, storage, now: wall() };
    restore.run(&host, options, on_restored).await?;
    if restore.source.is_secured() {
        fs::write(access_marker(config), "While this file exists, the node starts only with an authorizer.\n")?;
    }
    fs::remove_file(restore_marker(config))?;
    File::open(&config.metadata_log_dir)?.sync_all()?;
    Ok(host.logs.cluster_id().to_owned())
}

/// Checks that the log directories are new, or are those of an earlier attempt. Marks them as unfinished, so that a
/// node does not create an empty cluster in them if the restore fails.
///
/// # Errors
/// The directories are in use, or the settings are not those of a cluster's first node.
pub fn claim_log_dirs(config: &NodeConfig) -> Result<(), RestoreError> {
    if !config.is_broker || !config.is_controller || config.quorum.endpoints().count() > 1 {
        return refuse(
            "the restored node must be a broker and the only controller; remove process.roles and the \
             controller.quorum settings. The other nodes join it with --join",
        );
    }
    if !restore_marker(config).exists() {
        if log_dir_owner(config)?.is_some() {
            return refuse("the data directory is in use; choose an empty one");
        }
        fs::create_dir_all(&config.metadata_log_dir)?;
        // Formatting the directory makes the file's name durable.
        File::create(restore_marker(config))?.sync_all()?;
    }
    Ok(())
}

fn record_source(config: &NodeConfig, source: &str) -> Result<(), RestoreError> {
    match fs::read_to_string(restore_marker(config))? {
        id if id.is_empty() => Ok(fs::write(restore_marker(config), source)?),
        id if id == source => Ok(()),
        id => refuse(format!("the data directory has an unfinished restore of the cluster {id}")),
    }
}

fn open_store(config: &NodeConfig) -> Result<(&Store, Arc<dyn Bucket>), RestoreError> {
    let Some(store) = &config.remote_storage.store else {
        return refuse(format!("pass the store's URL, or a --config file with {REMOTE_STORAGE_URL}"));
    };
    Ok((store, remote::open(store).map_err(RestoreError::Refused)?))
}

fn refuse<T>(reason: impl Into<String>) -> Result<T, RestoreError> {
    Err(RestoreError::Refused(reason.into()))
}
