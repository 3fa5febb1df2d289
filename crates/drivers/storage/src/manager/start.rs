//! Locking, validating and loading the log directories at startup.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use ottla_protocol::ids::{NodeId, Uuid};

use super::kept::check_kept_files;
use super::log_dir::{LockedDir, LogDir, LogDirError};
use super::{LogManager, LogManagerConfig, StartError, moved};
use crate::files::properties::{self, MetaProperties};
use crate::{Disk, OpenFiles};

/// The node and cluster that own a log directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogDirOwner {
    /// The path of the log directory.
    pub log_dir: PathBuf,
    /// `node.id`.
    pub node_id: NodeId,
    /// `cluster.id`.
    pub cluster_id: String,
}

/// Returns the owner of the first formatted log directory, or `None` if none is formatted. Does not modify the disk.
///
/// # Errors
/// Fails if a `meta.properties` file is invalid.
pub fn log_dir_owner(disk: &dyn Disk, log_dirs: &[PathBuf]) -> Result<Option<LogDirOwner>, StartError> {
    for log_dir in log_dirs {
        match properties::read(disk, log_dir) {
            Ok(Some(MetaProperties { node_id, cluster_id, .. })) => {
                return Ok(Some(LogDirOwner { log_dir: log_dir.clone(), node_id, cluster_id }));
            }
            Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                return Err(StartError(format!("log directory {} cannot be used: {error}", log_dir.display())));
            }
            // Skip unformatted and unreadable directories.
            Ok(None) | Err(_) => {}
        }
    }

    Ok(None)
}

pub(super) fn start(
    disk: Arc<dyn Disk>,
    open_files: Arc<OpenFiles>,
    config: LogManagerConfig,
    new_id: &mut dyn FnMut() -> Uuid,
) -> Result<LogManager, StartError> {
    let mut locked = Vec::new();
    for path in config.all_dirs() {
        match LogDir::lock(disk.as_ref(), path, config.node_id) {
            Ok((lock, found)) => {
                check_kept_files(disk.as_ref(), path)?;
                locked.push((path, Ok((lock, found))));
            }
            Err(LogDirError::Fatal(reason)) => return Err(StartError(reason)),
            Err(LogDirError::Offline(reason)) => locked.push((path, Err(reason))),
        }
    }

    let cluster_id = cluster_id(&config, &locked, new_id)?;
    moved::carry_over_checkpoints(disk.as_ref(), &config.log_dirs)?;

    let mut log_dirs = Vec::new();
    for (path, outcome) in locked {
        log_dirs.push(match outcome {
            Err(reason) => LogDir::new_offline(&disk, path, new_id(), reason),
            Ok((lock, found)) => {
                let id = found.as_ref().and_then(|found| found.directory_id).unwrap_or_else(&mut *new_id);
                let properties =
                    MetaProperties { node_id: config.node_id, cluster_id: cluster_id.clone(), directory_id: Some(id) };
                let written = if found.as_ref() == Some(&properties) {
                    Ok(())
                } else {
                    properties::write(disk.as_ref(), path, &properties)
                };

                let salt = u32::try_from(new_id().as_u128() >> 96).expect("the shift leaves 32 bits");
                match written.and_then(|()| LogDir::load(&disk, path, id, lock, &config, salt)) {
                    Ok(log_dir) => log_dir,
                    Err(error) => LogDir::new_offline(
                        &disk,
                        path,
                        id,
                        format!("cannot read log directory {}: {error}", path.display()),
                    ),
                }
            }
        });
    }

    check_ids(&log_dirs)?;

    let data_dirs = config.log_dirs.len();
    let metadata = config.all_dirs().position(|path| Some(path) == config.metadata_dir()).unwrap_or_default();
    let online = if data_dirs > 0 { log_dirs.get(metadata).map(LogDir::check_online) } else { None };
    match online {
        Some(Ok(())) => Ok(LogManager::assemble(disk, open_files, cluster_id, log_dirs, data_dirs, metadata)),
        Some(Err(error)) => Err(StartError(format!("{} (it holds the metadata log)", error.detail))),
        None => Err(StartError("no log directory is configured: set log.dirs".to_owned())),
    }
}

/// Returns the cluster id on which the configuration and all formatted log directories agree. Generates one if none of
/// them has an id.
fn cluster_id(
    config: &LogManagerConfig,
    locked: &[(&PathBuf, Result<LockedDir, String>)],
    new_id: &mut dyn FnMut() -> Uuid,
) -> Result<String, StartError> {
    let mut known = config.cluster_id.clone().map(|id| (id, "the configuration".to_owned()));
    for (path, outcome) in locked {
        let Ok((_, Some(found))) = outcome else { continue };
        let source = format!("log directory {}", path.display());
        match &known {
            Some((id, from)) if *id != found.cluster_id => {
                return Err(StartError(format!(
                    "{source} belongs to cluster {}, but {from} has cluster id {id}: change the cluster id or use a \
                     different directory",
                    found.cluster_id
                )));
            }
            Some(_) => {}
            None => known = Some((found.cluster_id.clone(), source)),
        }
    }

    Ok(known.map_or_else(|| new_id().to_string(), |(id, _)| id))
}

fn check_ids(log_dirs: &[LogDir]) -> Result<(), StartError> {
    for (at, log_dir) in log_dirs.iter().enumerate() {
        if let Some(duplicate) = log_dirs.iter().skip(at + 1).find(|other| other.id == log_dir.id) {
            return Err(StartError(format!(
                "log directories {} and {} have the same directory.id {}: one is a copy of the other; remove the copy \
                 from log.dirs",
                log_dir.path.display(),
                duplicate.path.display(),
                log_dir.id
            )));
        }
    }

    Ok(())
}
