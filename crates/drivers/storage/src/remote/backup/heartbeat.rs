//! Shows whether the cluster of a backup is running, without comparing the clocks of two machines.

use bytes::Bytes;
use ottla_protocol::ids::Uuid;
use ottla_storage_api::remote::MAX_HEARTBEAT_INTERVAL_MS;

use super::Backup;
use crate::remote::bucket::Outcome;

const NAME: &str = "heartbeat";
/// A busy cluster misses short intervals, so an observer assumes at least this one.
const MIN_INTERVAL_MS: u64 = 1000;
/// An observer looks twice per interval, for two and a half intervals.
const OBSERVATIONS: usize = 5;

impl Backup {
    pub(in crate::remote) async fn write_heartbeat(&self, id: Uuid, interval_ms: i64) -> Outcome<()> {
        self.bucket.put_bytes(&self.key(NAME), format!("{interval_ms} {id}\n").into()).await
    }

    /// Returns whether the cluster writes to its backup. Takes up to 25 s, for which it calls `sleep` with times in ms.
    /// A cluster that is paused or cannot reach the store counts as not running.
    ///
    /// # Errors
    /// A request has failed.
    pub async fn is_cluster_running(&self, mut sleep: impl AsyncFnMut(u64)) -> Outcome<bool> {
        let heartbeat = self.bucket.get(&self.key(NAME), None).await?;
        let next_entry = self.list_entries(0).await?.pop().unwrap_or(0).saturating_add(1);

        let max_ms = MAX_HEARTBEAT_INTERVAL_MS.unsigned_abs();
        let interval_ms = heartbeat.as_ref().and_then(interval_of).unwrap_or(max_ms).clamp(MIN_INTERVAL_MS, max_ms);
        for _ in 0..OBSERVATIONS {
            sleep(interval_ms / 2).await;
            if self.bucket.get(&self.key(NAME), None).await? != heartbeat
                || !self.list_entries(next_entry).await?.is_empty()
            {
                return Ok(true);
            }
        }

        Ok(false)
    }
}

fn interval_of(heartbeat: &Bytes) -> Option<u64> {
    str::from_utf8(heartbeat).ok()?.split_once(' ')?.0.parse().ok()
}
