//! Divides the process's file descriptor limit (`RLIMIT_NOFILE`) between log files and connections.
//!
//! Each gets a fixed share, so that connections cannot starve partitions of descriptors or vice versa.

mod disk;
mod space;

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_storage::{FileLimits, FileStats, OpenFiles};
use rustix::process::{Resource, getrlimit};

pub(crate) use disk::RetryingDisk;

/// The smallest budget of a node. With much less, the nodes of a cluster cannot connect to each other.
const MIN_TOTAL: usize = 64;
/// The maximum number of descriptors kept in reserve. It is enough for every disk thread to hold a few files, and for
/// the connections to other nodes.
const MAX_RESERVE: usize = 1024;
/// The cap on the number of cached log files, and separately on the number of retained ones. Keeping more files open
/// costs kernel memory without any benefit.
const MAX_LOG_FILES: usize = 65_536;
/// The cap on the connections of each HTTP port, which bounds the memory of their buffers.
const MAX_HTTP_CONNECTIONS: usize = 4096;

/// The number of descriptors that one node may use for each purpose. What is left of `total` is the reserve, which
/// covers listeners, connections to other nodes, directory locks, and the files that running disk jobs open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Shares {
    /// The node's part of the process's limit.
    pub(crate) total: usize,
    pub(crate) files: FileLimits,
    pub(crate) http_connections: usize,
    pub(crate) registry_connections: usize,
    /// Connections from other nodes, in addition to `client_connections`.
    pub(crate) node_connections: usize,
    pub(crate) client_connections: usize,
}

impl Shares {
    fn from_total(total: usize) -> Self {
        let part = |divisor: usize| (total / divisor).max(1);
        let files = FileLimits { cached: part(4).min(MAX_LOG_FILES), retained: part(16).min(MAX_LOG_FILES) };
        let http_connections = part(32).min(MAX_HTTP_CONNECTIONS);
        let node_connections = part(32);

        let registry_connections = http_connections;
        let reserve = part(4).min(MAX_RESERVE);
        let others =
            reserve + files.cached + files.retained + http_connections + registry_connections + node_connections;
        let client_connections = total.saturating_sub(others).max(1);
        Self { total, files, http_connections, registry_connections, node_connections, client_connections }
    }
}

/// One node's descriptor budget and its use.
#[derive(Debug)]
pub struct Descriptors {
    pub(crate) shares: Shares,
    pub(crate) open_files: Arc<OpenFiles>,
    /// Disk operations that had to wait for a descriptor.
    waits: AtomicU64,
}

impl Descriptors {
    /// Computes the budget from the current soft limit, of which each of `nodes` nodes gets an equal part.
    ///
    /// # Errors
    /// The limit is too low for that many nodes.
    pub(crate) fn from_process_limit(nodes: usize) -> io::Result<Arc<Self>> {
        let limit = getrlimit(Resource::Nofile).current.and_then(|limit| usize::try_from(limit).ok());
        let limit = limit.unwrap_or(usize::MAX);

        let needed = nodes.saturating_mul(MIN_TOTAL);
        if limit < needed {
            let message = format!("the open file limit is {limit}; raise it to at least {needed} with `ulimit -n`");
            return Err(io::Error::other(message));
        }
        Ok(Self::new(limit / nodes))
    }

    fn new(total: usize) -> Arc<Self> {
        // Cap the total even if the limit is infinite, because descriptors are C ints.
        let shares = Shares::from_total(total.min(i32::MAX.unsigned_abs() as usize));
        Arc::new(Self { shares, open_files: OpenFiles::new(shares.files), waits: AtomicU64::new(0) })
    }

    pub(crate) fn file_stats(&self) -> FileStats {
        self.open_files.stats()
    }

    /// Returns the number of disk operations that have had to wait for a descriptor since startup.
    pub(crate) fn waits(&self) -> u64 {
        self.waits.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn some_descriptors_stay_in_reserve_for_any_open_file_limit() {
        for total in [MIN_TOTAL, 256, 1024, 4096, 65_536, 1 << 20, 1 << 30] {
            let Shares { files, http_connections, registry_connections, node_connections, client_connections, .. } =
                Shares::from_total(total);
            let used = files.cached
                + files.retained
                + http_connections
                + registry_connections
                + node_connections
                + client_connections;
            assert_eq!(total - used, (total / 4).min(MAX_RESERVE), "limit {total}");
            assert!(client_connections >= total / 3, "limit {total}");
        }
    }
}
