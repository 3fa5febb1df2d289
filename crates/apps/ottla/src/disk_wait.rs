//! Waits for the log directories before the main thread first reads them. If that thread waited for a disk that hangs,
//! it could neither log the cause nor handle a signal.

use std::path::Path;
use std::time::Duration;
use std::{fs, thread};

use ottla_server::config::NodeConfig;
use tokio::sync::oneshot;
use tokio::time::timeout;

const WARNING_INTERVAL: Duration = Duration::from_secs(5);

/// Returns once every log directory has responded. The node itself reports a directory that is missing or has failed.
pub(crate) async fn for_log_dirs(config: &NodeConfig) {
    for log_dir in config.log_dirs.iter().chain([&config.metadata_log_dir]) {
        let file = Path::new(log_dir).join("meta.properties");
        let (done, mut is_done) = oneshot::channel::<()>();

        // If the thread cannot be spawned, the closure is dropped, which ends the wait too.
        let _ = thread::Builder::new().name("ottla-disk-wait".to_owned()).spawn(move || drop((fs::read(file), done)));
        while timeout(WARNING_INTERVAL, &mut is_done).await.is_err() {
            tracing::warn!("Waiting for {log_dir}, which does not respond; check the device and the kernel's log");
        }
    }
}
