//! Measures free space for metrics and health checks, which must respond while a volume hangs.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use ottla_collections::OrdSet;
use ottla_storage::DiskSpace;
use parking_lot::Mutex;

/// A local file system responds from memory, but a network file system sends a request to its server.
const TIMEOUT: Duration = Duration::from_millis(500);

/// Runs each measurement on a thread of its own.
#[derive(Debug, Default)]
pub(super) struct SpaceProbe {
    /// The paths with an overdue measurement. They are skipped, so that hung threads do not pile up.
    overdue: Arc<Mutex<OrdSet<PathBuf>>>,
}

impl SpaceProbe {
    /// Returns the result of `measure`, or `None` if it takes too long.
    pub(super) fn run(
        &self,
        path: &Path,
        measure: impl FnOnce(&Path) -> Option<DiskSpace> + Send + 'static,
    ) -> Option<DiskSpace> {
        if self.overdue.lock().contains(path) {
            return None;
        }

        let (sender, result) = mpsc::channel();
        let overdue = Arc::clone(&self.overdue);

        let measured = path.to_owned();
        let probe = move || {
            let _ = sender.send(measure(&measured));
            overdue.lock().remove(&measured);
        };
        thread::Builder::new().name("ottla-space".to_owned()).spawn(probe).ok()?;

        match result.recv_timeout(TIMEOUT) {
            Ok(space) => space,
            Err(RecvTimeoutError::Disconnected) => None,
            Err(RecvTimeoutError::Timeout) => {
                // Under the lock, the thread either has sent its result or will still remove the path.
                let mut overdue = self.overdue.lock();
                let late = result.try_recv();
                if late.is_err() {
                    overdue.insert(path.to_owned());
                }
                late.ok()?
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_volume_that_hangs_is_skipped_until_it_responds() {
        let probe = SpaceProbe::default();
        let path = Path::new("/hung");
        let (release, gate) = mpsc::channel::<()>();
        assert!(probe.run(path, move |_| gate.recv().ok().and(None)).is_none());
        assert!(probe.run(path, |_| unreachable!("the first measurement still hangs")).is_none());
        assert!(probe.overdue.lock().contains(path));

        drop(release);
        let space = DiskSpace { total_bytes: 2, usable_bytes: 1 };
        let is_measured = |_| {
            thread::yield_now();
            probe.run(path, move |_| Some(space)).is_some()
        };
        assert!((0..10_000_000).any(is_measured));
    }
}
