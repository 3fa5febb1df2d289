//! A log directory: its ownership, checkpoints and online state.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{LogId, NodeId, PartitionId, Uuid};
use ottla_storage_api::log::{StorageError, StorageErrorKind};
use parking_lot::Mutex;

use super::checkpoints::Checkpoints;
use super::reserve::Reserve;
use super::{LogManagerConfig, failed_flush};
use crate::disk::create_dir_durably;
use crate::files::checkpoint::{self, CLEANER_OFFSETS, Offsets};
use crate::files::properties::{self, MetaProperties};
use crate::files::{clean_shutdown, names, partition_metadata};
use crate::journal::{Journal, JournalConfig};
use crate::log::Checkpointed;
use crate::{Disk, DiskLock, Entry};

/// The file that the process which uses a log directory keeps locked.
pub(super) const LOCK: &str = ".lock";

/// Why a log directory cannot be used.
pub(super) enum LogDirError {
    /// The node must not start: the directory is locked, belongs to another node, or has an invalid `meta.properties`.
    Fatal(String),
    /// The directory is offline, but the node can run without it.
    Offline(String),
}

/// The lock on a log directory, and its `meta.properties` if it has been formatted.
pub(super) type LockedDir = (Box<dyn DiskLock>, Option<MetaProperties>);

/// The directory of a future log.
#[derive(Debug, Clone)]
pub(super) struct FutureDir {
    pub(super) name: String,
    /// Whether it may have `partition.metadata` and entries in the checkpoints.
    pub(super) has_topic_id: bool,
    /// The bytes that its move has yet to copy.
    pub(super) pending_bytes: u64,
}

impl FutureDir {
    /// Returns the name that the directory gets when the future log is promoted.
    pub(super) fn partition_dir(&self) -> &str {
        names::without_suffix(&self.name)
    }
}

/// One of the directories in `log.dirs`, or `metadata.log.dir`.
#[derive(Debug)]
pub(super) struct LogDir {
    pub(super) path: PathBuf,
    pub(super) id: Uuid,
    /// The message of the error that took the directory offline.
    offline: Mutex<Option<String>>,
    _lock: Option<Box<dyn DiskLock>>,
    pub(super) checkpoints: Checkpoints,
    /// The content of `cleaner-offset-checkpoint`.
    pub(super) cleaned: Mutex<Offsets>,
    /// `Some` if the directory had a clean shutdown marker at startup. The inner value is the marker's broker epoch.
    pub(super) clean_shutdown: Option<Option<i64>>,
    /// Partition directories found at startup that have not been opened yet.
    pub(super) unopened: Mutex<OrdSet<String>>,
    /// The directory names of the logs that the startup scan found and that have not been opened yet.
    pub(super) scanned: Mutex<OrdMap<LogId, String>>,
    /// The future logs, by the id of the log that is being moved here.
    pub(super) futures: Mutex<OrdMap<LogId, FutureDir>>,
    /// Locked before the topic id of a directory in `unopened` is read, and held until that directory has been renamed.
    /// Otherwise a new log could take the directory's name in between, and the new log's directory would be renamed by
    /// mistake.
    pub(super) renaming: Mutex<()>,
    /// Present if the file system ignores case, as macOS does by default. Held while a log is created, because topics
    /// such as `Orders` and `orders` would map to the same directories.
    pub(super) case_insensitive_creation: Option<Mutex<()>>,
    /// The number of open logs. It is cached because counting them again whenever a log is created would take quadratic
    /// time.
    pub(super) open_logs: AtomicUsize,
    pub(super) journal: Arc<Journal>,
    pub(super) reserve: Reserve,
}

impl LogDir {
    /// Creates and locks a log directory, and checks that it belongs to this node.
    pub(super) fn lock(disk: &dyn Disk, path: &Path, node_id: NodeId) -> Result<LockedDir, LogDirError> {
        let offline = |action: &str, error: &io::Error| {
            LogDirError::Offline(format!("cannot {action} log directory {}: {error}", path.display()))
        };
        create_dir_durably(disk, path).map_err(|e| offline("create", &e))?;

        let fatal = |reason: String| LogDirError::Fatal(format!("log directory {} {reason}", path.display()));
        let lock = disk.lock(&path.join(LOCK)).map_err(|error| {
            if error.kind() == io::ErrorKind::WouldBlock {
                fatal(
                    "is in use by another process: stop that process, or configure a different directory for this node"
                        .to_owned(),
                )
            } else {
                offline("lock", &error)
            }
        })?;

        let found = properties::read(disk, path).map_err(|error| {
            if error.kind() == io::ErrorKind::InvalidData {
                fatal(format!("cannot be used: {error}; repair the file or configure a different directory"))
            } else {
                offline("read meta.properties of", &error)
            }
        })?;

        if let Some(found) = &found
            && found.node_id != node_id
        {
            let owner = found.node_id;
            return Err(fatal(format!(
                "belongs to node {owner}, but this is node {node_id}: add --join if node {owner} has joined a \
                 cluster; otherwise set node.id={owner} or configure a different directory for this node"
            )));
        }

        // Never format a directory that has a `quorum-state` file, which shows that the directory was formatted before.
        // Formatting it again would give a voter a new directory id, and could change the cluster id.
        let quorum_state =
            path.join(names::partition_dir(names::METADATA_TOPIC, PartitionId::new(0))).join(names::QUORUM_STATE);
        if found.is_none() && disk.file_len(&quorum_state).is_ok() {
            let reason = "has a metadata log but no meta.properties: restore that file, or use another, empty \
                 directory to start without its data";
            return Err(fatal(reason.to_owned()));
        }

        Ok((lock, found))
    }

    /// Loads a locked log directory: replays its journal, removes its clean shutdown marker and reads its checkpoints.
    pub(super) fn load(
        disk: &Arc<dyn Disk>,
        path: &Path,
        id: Uuid,
        lock: Box<dyn DiskLock>,
        config: &LogManagerConfig,
        salt: u32,
    ) -> io::Result<Self> {
        // Before any log is read, rewrite the segments that a failed fsync may have affected, and replay the journal.
        failed_flush::rewrite_unflushed_segments(disk.as_ref(), path)?;

        let journal = Journal::start(disk, path, config.journal, salt)?;
        let disk = disk.as_ref();
        let reserve = Reserve::open(disk, path, config.reserve_bytes)?;

        let clean_shutdown = clean_shutdown::take(disk, path)?;
        let entries = disk.list(path)?;
        let futures = find_futures(disk, path, &entries)?;
        let promotable: OrdSet<_> =
            futures.values().filter(|it| it.has_topic_id).map(FutureDir::partition_dir).collect();

        let unopened: OrdSet<String> = entries
            .into_iter()
            .filter(|entry| entry.is_dir && matches!(names::parse_dir(&entry.name), names::DirName::Partition(..)))
            .map(|entry| entry.name)
            .collect();

        // Treat an unreadable checkpoint as empty. Without recovery points, recovery after an unclean shutdown scans
        // each log from the start.
        let read = |name: &str| checkpoint::read_offsets(disk, &path.join(name)).unwrap_or_default();
        Ok(Self {
            path: path.to_owned(),
            id,
            offline: Mutex::new(None),
            _lock: Some(lock),
            checkpoints: Checkpoints::load(read, |name| unopened.contains(name) || promotable.contains(name)),
            cleaned: Mutex::new(read(CLEANER_OFFSETS)),
            clean_shutdown,
            unopened: Mutex::new(unopened),
            futures: Mutex::new(futures),
            scanned: Mutex::default(),
            renaming: Mutex::new(()),
            case_insensitive_creation: disk
                .file_len(&path.join(properties::NAME.to_uppercase()))
                .is_ok()
                .then(Mutex::default),
            open_logs: AtomicUsize::new(0),
            journal,
            reserve,
        })
    }

    /// Creates a log directory that is offline from startup.
    pub(super) fn new_offline(disk: &Arc<dyn Disk>, path: &Path, id: Uuid, reason: String) -> Self {
        Self {
            path: path.to_owned(),
            id,
            offline: Mutex::new(Some(reason)),
            _lock: None,
            checkpoints: Checkpoints::load(|_| Offsets::new(), |_| false),
            cleaned: Mutex::default(),
            clean_shutdown: None,
            unopened: Mutex::default(),
            futures: Mutex::default(),
            scanned: Mutex::default(),
            renaming: Mutex::new(()),
            case_insensitive_creation: None,
            open_logs: AtomicUsize::new(0),
            journal: Journal::absent(disk, path, JournalConfig::NONE, 0),
            reserve: Reserve::default(),
        }
    }

    pub(super) fn is_online(&self) -> bool {
        self.offline.lock().is_none()
    }

    /// Fails if the log directory is offline.
    pub(super) fn check_online(&self) -> Result<(), StorageError> {
        match &*self.offline.lock() {
            None => Ok(()),
            Some(reason) => Err(StorageError {
                kind: StorageErrorKind::Offline,
                log_dir: Some(self.id),
                detail: format!("log directory {} is offline after an earlier error: {reason}", self.path.display()),
            }),
        }
    }

    /// Adds this log directory's context to a job's error.
    ///
    /// An I/O error takes the directory offline. A full disk does not: jobs that need no space still work, and the
    /// others succeed once space is freed.
    pub(super) fn handle_error(&self, disk: &dyn Disk, mut error: StorageError) -> StorageError {
        error.log_dir = Some(self.id);
        match error.kind {
            StorageErrorKind::Io => {
                self.offline.lock().get_or_insert_with(|| {
                    failed_flush::write_marker(disk, &self.path);
                    error.detail.clone()
                });
            }
            StorageErrorKind::Full => {
                self.reserve.mark_short();

                let free = disk.space(&self.path).map_or_else(
                    |_| "free space unknown".to_owned(),
                    |space| format!("{} bytes are free", space.usable_bytes),
                );
                error.detail = format!(
                    "log directory {} is full ({free}): {} No acknowledged data is lost, and reads still work. Free \
                     up space on the volume to resume writes.",
                    self.path.display(),
                    error.detail
                );
            }
            StorageErrorKind::Corrupt
            | StorageErrorKind::Offline
            | StorageErrorKind::Missing
            | StorageErrorKind::Remote
            | StorageErrorKind::RemoteCorrupt => {}
        }

        error
    }

    /// Drops the checkpoint entries of a future log, unless they are those of a partition directory.
    pub(super) fn remove_checkpoints_of(&self, future: &FutureDir) {
        if future.has_topic_id && !self.unopened.lock().contains(future.partition_dir()) {
            self.checkpoints.remove(future.partition_dir());
        }
    }

    /// Returns the checkpointed state of one log.
    pub(super) fn checkpointed(&self, key: &(Arc<str>, PartitionId)) -> Checkpointed {
        Checkpointed { is_clean: self.clean_shutdown.is_some(), ..self.checkpoints.get(key) }
    }
}

/// Returns the future logs among `entries`. The id in a name is the topic id, or random if Apache Kafka chose it.
fn find_futures(disk: &dyn Disk, log_dir: &Path, entries: &[Entry]) -> io::Result<OrdMap<LogId, FutureDir>> {
    let mut futures = OrdMap::new();
    for Entry { name, .. } in entries.iter().filter(|entry| entry.is_dir) {
        if let Some((partition, id)) = names::parse_future_dir(name) {
            let topic_id = partition_metadata::read(disk, &log_dir.join(name))?;
            let future = FutureDir { name: name.clone(), has_topic_id: topic_id.is_some(), pending_bytes: 0 };
            futures.insert(LogId { topic_id: topic_id.unwrap_or(id), partition }, future);
        }
    }

    Ok(futures)
}
