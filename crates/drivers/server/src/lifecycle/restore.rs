//! Connects a [`Restore`] to a real store and to the directories of a node that has not started yet (ADR 0026).

use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::sync::Arc;

use ottla_engine::config::{NodeConfig, REMOTE_STORAGE_URL, Store};
use ottla_engine::metadata::{METADATA_TOPIC, Topic};
use ottla_protocol::ids::NodeId;
use ottla_restore::{Backup, Host, PartitionPlan, Restore, RestoreError, RestoreOptions, RestoredLog};
use ottla_storage::remote::Bucket;

use crate::driver::remote::{self, Remote};
use crate::driver::wall;
pub use crate::host::log_dirs::check_restored;
use crate::host::log_dirs::{access_marker, open_log_dirs, restore_marker, restored_marker};
use crate::lifecycle::join::log_dir_owner;
use crate::lifecycle::node::cores;
use crate::limits::descriptors::Descriptors;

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
    let logs = Arc::new(open_log_dirs(config, &Descriptors::from_process_limit(1)?)?);
    let Remote { storage, .. } = Remote::start(config, open_store(config)?, Arc::clone(&logs), cores())?;
    let host = Host { logs, storage, now: wall() };
    restore.run(&host, options, on_restored).await?;

    if restore.source.is_secured() {
        fs::write(access_marker(config), "While this file exists, the node starts only with an authorizer.\n")?;
    }

    fs::rename(restore_marker(config), restored_marker(config))?;
    File::open(&config.metadata_log_dir)?.sync_all()?;
    Ok(host.logs.cluster_id().to_owned())
}

/// Checks that the log directories are new, or are those of an earlier attempt. Marks them as unfinished, so that a
/// node does not create an empty cluster in them if the restore fails.
///
/// # Errors
/// The directories are in use, or the settings are not those of a cluster's first node.
pub fn claim_log_dirs(config: &NodeConfig) -> Result<(), RestoreError> {
    check_first_node(config)?;
    if !restore_marker(config).exists() {
        check_unused(config)?;
        fs::create_dir_all(&config.metadata_log_dir)?;
        write_marker(&restore_marker(config), "")?;
    }
    Ok(())
}

/// Decides what to do before a node starts whose cluster is restored from the cluster `source`. Returns why this node
/// needs no restore, or `None` if it needs one. `sleep` takes a time in ms.
///
/// # Errors
/// The directories have data from before the restore, with which voters could outvote the restored one. Or the restore
/// has finished before, and its cluster is lost too.
pub async fn prepare_node(
    config: &NodeConfig,
    source: &str,
    sleep: impl AsyncFnMut(u64),
) -> Result<Option<&'static str>, RestoreError> {
    // Without an id, a first voter that has lost its disk could not tell that its cluster exists.
    if config.cluster_id.is_empty() || config.quorum.voters.is_empty() {
        return refuse("--init needs controller.quorum.voters, and the new cluster's id in ottla.cluster.id");
    }

    if restore_marker(config).exists() {
        return Ok(None);
    }
    if log_dir_owner(config)?.is_some() && restored_source(config)?.as_deref() == Some(source) {
        return Ok(Some("the data directory belongs to the restored cluster"));
    }

    check_unused(config)?;
    let mut reason = "this node copies its data from the voter with the lowest id";
    if first_voter(config) == config.node_id {
        let backups = list_backups(config).await?;
        let Some(own) = backups.iter().find(|it| it.cluster_id() == config.cluster_id) else { return Ok(None) };
        if config.cluster_id == source || !own.is_cluster_running(sleep).await? {
            return Err(Restore::taken_id_error(&config.cluster_id));
        }

        reason = "the restored cluster is running, and this node copies its data from there";
    }

    fs::create_dir_all(&config.metadata_log_dir)?;
    write_marker(&restored_marker(config), source)?;
    Ok(Some(reason))
}

/// Returns whether a restore has written this node, and the node has not run since.
#[must_use]
pub fn is_newly_restored(config: &NodeConfig) -> bool {
    let quorum_state = Path::new(&config.metadata_log_dir).join(format!("{METADATA_TOPIC}-0/quorum-state"));
    restored_marker(config).exists() && !quorum_state.exists()
}

/// Returns whether this node was restored from a cluster with ACLs or users.
#[must_use]
pub fn is_restricted(config: &NodeConfig) -> bool {
    access_marker(config).exists()
}

/// The restored node starts as the only voter, whatever its settings list. Empty static voters elect no leader without
/// it, and then add themselves (ADR 0010). But a second restored voter would lead a quorum of its own.
fn check_first_node(config: &NodeConfig) -> Result<(), RestoreError> {
    let first = first_voter(config);
    if first != config.node_id {
        return refuse(format!(
            "restore only node {first}, the voter with the lowest id. The other nodes start empty, and copy from it"
        ));
    }

    if !config.is_broker || !config.is_controller || config.quorum.bootstrap.len() > 1 {
        return refuse(
            "the restored node must be a broker and the first controller; remove process.roles and \
             controller.quorum.bootstrap.servers. The other nodes join it with --join",
        );
    }

    Ok(())
}

fn first_voter(config: &NodeConfig) -> NodeId {
    config.quorum.voters.iter().map(|(id, _)| *id).min().unwrap_or(config.node_id)
}

fn check_unused(config: &NodeConfig) -> Result<(), RestoreError> {
    let Some(owner) = log_dir_owner(config)? else { return Ok(()) };
    let in_use = format!("the data directory is in use by the cluster {}", owner.cluster_id);
    refuse(match restored_source(config)? {
        Some(id) => format!("{in_use}, which is already restored from {id}; start the node, or use an empty directory"),
        None => format!("{in_use}; all nodes of a restored cluster need empty ones"),
    })
}

fn restored_source(config: &NodeConfig) -> io::Result<Option<String>> {
    match fs::read_to_string(restored_marker(config)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

/// Formatting the directory makes the file's name durable.
fn write_marker(path: &Path, source: &str) -> io::Result<()> {
    fs::write(path, source)?;
    File::open(path)?.sync_all()
}

fn record_source(config: &NodeConfig, source: &str) -> Result<(), RestoreError> {
    match fs::read_to_string(restore_marker(config))? {
        id if id.is_empty() => Ok(write_marker(&restore_marker(config), source)?),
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
