//! Lists, chooses and deletes the backups in a store.

use ottla_storage::remote::{At, Backup, RestorePoint, SelectError};
use ottla_storage_api::log::StorageErrorKind;

use crate::error::{RestoreError, refuse};

/// A backup with its latest state.
#[derive(Debug)]
pub struct Listing {
    /// The backup.
    pub backup: Backup,
    /// Its latest restore point, or `None` if its catalog cannot be read at all.
    pub latest: Option<RestorePoint>,
}

/// Reads the latest state of each backup.
///
/// # Errors
/// A request has failed.
pub async fn list(backups: Vec<Backup>) -> Result<Vec<Listing>, RestoreError> {
    let mut listings = Vec::new();
    for backup in backups {
        let latest = match backup.load(At::Latest).await {
            Err(SelectError::Storage(error)) if error.kind == StorageErrorKind::RemoteCorrupt => None,
            Err(SelectError::NotFound(_)) => continue,
            other => Some(other?),
        };
        listings.push(Listing { backup, latest });
    }

    Ok(listings)
}

/// Returns the backup of the cluster `cluster_id`, or else the only one. Restored clusters that have never backed
/// anything up do not count for that.
///
/// # Errors
/// There is no such backup, or a request has failed.
pub async fn choose(mut backups: Vec<Backup>, cluster_id: Option<&str>) -> Result<Backup, RestoreError> {
    if backups.is_empty() {
        return refuse("the store has no backup; check the URL, including its prefix");
    }

    if let Some(id) = cluster_id {
        let ids = backups.iter().map(Backup::cluster_id).collect::<Vec<_>>().join(", ");
        let found = backups.into_iter().find(|backup| backup.cluster_id() == id);
        return found.map_or_else(|| refuse(format!("the store has no backup of {id}, only of {ids}")), Ok);
    }

    if backups.len() > 1 {
        let is_unused = |latest: &RestorePoint| latest.damage.is_none() && latest.summary().metadata_end.is_none();
        let used = list(backups).await?.into_iter().filter(|it| !it.latest.as_ref().is_some_and(is_unused));
        backups = used.map(|listing| listing.backup).collect();
    }

    <[Backup; 1]>::try_from(backups).map(|[only]| only).map_err(|_| RestoreError::Ambiguous)
}

/// Watches a backup for up to 25 s. `sleep` takes a time in ms.
///
/// # Errors
/// Its cluster still writes to it, or a request has failed.
pub async fn check_source_is_gone(backup: &Backup, sleep: impl AsyncFnMut(u64)) -> Result<(), RestoreError> {
    if backup.is_cluster_running(sleep).await? {
        let id = backup.cluster_id();
        return refuse(format!("the cluster {id} is not gone: it still writes to the store. Stop all of its nodes"));
    }
    Ok(())
}

/// Deletes the backup of a cluster that is gone, and the remote segments that only it holds.
///
/// # Errors
/// The cluster is running, or a request has failed. Unless `is_forced`, also if no cluster that was restored from it
/// has a complete backup.
pub async fn delete(backup: &Backup, is_forced: bool, sleep: impl AsyncFnMut(u64)) -> Result<(), RestoreError> {
    let id = backup.cluster_id();
    let is_successor = |it: &RestorePoint| it.source() == Some(id) && it.summary().complete.is_some();
    if !is_forced && !list(backup.others().await?).await?.iter().flat_map(|it| &it.latest).any(is_successor) {
        return refuse(format!(
            "this may be the only copy of the records of {id}, because no cluster that was restored from it with \
             --source-is-gone has a complete backup. Run ottla backup now on such a cluster first, or pass --force"
        ));
    }

    check_source_is_gone(backup, sleep).await?;
    Ok(backup.delete().await?)
}
