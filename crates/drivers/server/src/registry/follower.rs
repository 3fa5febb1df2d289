//! Follows the registry's topic, and applies its committed records to the local state.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, Offset, TopicId};
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::{FetchRequest, ResponseBody};
use ottla_protocol::records::{
    BatchError, BatchView, MAX_DECOMPRESSED_BYTES, REGISTRY_CLIENT_ID, RecordIter, Records, batches,
};
use ottla_registry::Change;
use tokio::time::{Instant, sleep};

use super::topic::{BROKER_TIMEOUT_MS, Bound, Leader, WRITE_HEADER, WriteId, error_code, send, unexpected_response};
use super::{RETRY_BACKOFF, Registry, Replica};
use crate::peers::Reconnecting;

/// Limits the size of a Fetch response, and thus how long applying it holds the state's write lock.
const FETCH_MAX_BYTES: i32 = 256 * 1024;
/// A full fetch that creates no session (KIP-227).
const SESSIONLESS: i32 = -1;
/// How long fetches must keep failing before a warning is logged. The value is longer than a normal failover.
const WARN_AFTER: Duration = Duration::from_secs(15);
/// An interruption shorter than this never causes a reload.
const MIN_STALE_AFTER: Duration = Duration::from_secs(60);

/// A position in the topic. Equal positions imply equal states.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Position {
    pub(super) topic_id: TopicId,
    pub(super) next_offset: Offset,
    /// The leader epoch of the last batch. The leader uses it to detect log divergence.
    last_epoch: Option<LeaderEpoch>,
}

/// What other tasks can observe of the follower.
#[derive(Debug, Default)]
pub(super) struct Progress {
    /// `None` if there is no topic.
    pub(super) position: Option<Position>,
    /// See [`Replica::is_loaded`].
    pub(super) is_loaded: bool,
    /// The number of applied records that no Ottla registry wrote.
    pub(super) foreign_records: u64,
    /// The write that this node's writer is waiting for. The follower clears it when it applies that write.
    pub(super) awaited_write: Option<WriteId>,
    /// Why the last fetch failed, if it did.
    pub(super) error: Option<String>,
}

/// The decoded records of one Fetch response.
struct Fetched {
    changes: Vec<Change>,
    writes: Vec<WriteId>,
    foreign_records: u64,
    end: Position,
}

impl Registry {
    /// Runs until the node's runtime shuts down.
    pub(super) async fn follow(self: Arc<Self>) {
        self.needs_follower.notified().await;
        let (mut client, mut last_success, mut has_warned) =
            (Reconnecting::new(REGISTRY_CLIENT_ID, &self.topic.endpoints), Instant::now(), false);
        loop {
            let result = match self.topic.leader() {
                Ok(Some(leader)) => Box::pin(self.fetch_and_apply(&mut client, &leader, last_success)).await,
                Ok(None) => {
                    self.reset(None).await;
                    self.needs_follower.notified().await;
                    Ok(())
                }
                Err(error) => Err(error),
            };
            // Update the error without notifying receivers, because no task waits for it to change.
            self.progress.send_if_modified(|progress| {
                progress.error = result.clone().err();
                false
            });
            let Err(error) = result else {
                (last_success, has_warned) = (Instant::now(), false);
                continue;
            };
            if last_success.elapsed() >= WARN_AFTER && !std::mem::replace(&mut has_warned, true) {
                tracing::warn!(topic = self.topic.name(), error, "The schema registry cannot read its topic; retrying");
            }
            sleep(RETRY_BACKOFF).await;
        }
    }

    async fn fetch_and_apply(
        self: &Arc<Self>,
        client: &mut Reconnecting,
        leader: &Leader,
        last_success: Instant,
    ) -> Result<(), String> {
        let (position, is_loaded) = {
            let progress = self.progress.borrow();
            (progress.position, progress.is_loaded)
        };
        let Some(position) = position.filter(|position| position.topic_id == leader.topic_id) else {
            return self.reload(client, leader).await;
        };
        let max_wait_ms = if is_loaded { BROKER_TIMEOUT_MS } else { 0 };
        let data = fetch(client, self.topic.name(), leader, position, max_wait_ms).await?;
        let code = error_code(data.error_code);
        if code == ErrorCode::OffsetOutOfRange || data.diverging_epoch.end_offset >= 0 {
            tracing::error!(topic = self.topic.name(), "The schema registry's topic has lost records; reloading it");
            return self.reload(client, leader).await;
        }
        if code != ErrorCode::None {
            return Err(format!("Fetch at offset {} failed with {code}", position.next_offset));
        }
        if self.may_have_missed_tombstones(last_success.elapsed()) {
            return self.reload(client, leader).await;
        }
        let records = data.records.as_ref().and_then(Records::in_memory).cloned().unwrap_or_default();
        if records.is_empty() && is_loaded {
            return Ok(());
        }
        let high_watermark = Offset::new(data.high_watermark);
        let apply = move |registry: &Self| decode(&records, position).map(|it| registry.apply(it, high_watermark));
        self.blocking(apply).await.unwrap_or(Ok(()))
    }

    /// Discards the state, and continues at the start of the log.
    async fn reload(self: &Arc<Self>, client: &mut Reconnecting, leader: &Leader) -> Result<(), String> {
        let next_offset = self.topic.list_offset(client, leader, Bound::LogStart).await?;
        self.reset(Some(Position { topic_id: leader.topic_id, next_offset, last_epoch: None })).await;
        Ok(())
    }

    /// Whether compaction may have removed a tombstone during `interruption`, the time since the last successful fetch.
    fn may_have_missed_tombstones(&self, interruption: Duration) -> bool {
        let retention = || self.topic.describe().map_or(0, |(_, config)| config.log.delete_retention_ms.unsigned_abs());
        interruption > MIN_STALE_AFTER && interruption > Duration::from_millis(retention() / 2)
    }

    fn apply(&self, fetched: Fetched, high_watermark: Offset) {
        let Fetched { changes, writes, foreign_records, end } = fetched;
        let mut replica = self.replica.write();
        changes.into_iter().for_each(|change| replica.state.apply(change));
        replica.position = Some(end);
        replica.is_loaded |= end.next_offset >= high_watermark;
        let is_loaded = replica.is_loaded;
        drop(replica);
        self.progress.send_modify(|progress| {
            (progress.position, progress.is_loaded) = (Some(end), is_loaded);
            progress.foreign_records += foreign_records;
            progress.awaited_write.take_if(|id| writes.contains(id));
        });
    }

    /// Discards the state.
    async fn reset(self: &Arc<Self>, position: Option<Position>) {
        self.blocking(move |registry| {
            let discarded =
                std::mem::replace(&mut *registry.replica.write(), Replica { position, ..Replica::default() });
            registry.progress.send_modify(|progress| {
                *progress = Progress { position, awaited_write: progress.awaited_write, ..Progress::default() };
            });
            drop(discarded);
        })
        .await;
    }

    /// Runs a task that may wait for the write lock. Unlike `on_thread`, it does not queue behind requests.
    /// Returns `None` if the runtime is shutting down.
    async fn blocking<T: Send + 'static>(
        self: &Arc<Self>,
        task: impl FnOnce(&Self) -> T + Send + 'static,
    ) -> Option<T> {
        let (registry, span) = (Arc::clone(self), tracing::Span::current());
        tokio::task::spawn_blocking(move || span.in_scope(|| task(&registry))).await.ok()
    }
}

/// Waits for committed records at `position`.
async fn fetch(
    client: &mut Reconnecting,
    name: &str,
    leader: &Leader,
    position: Position,
    max_wait_ms: i32,
) -> Result<PartitionData, String> {
    let partition = FetchPartition {
        current_leader_epoch: leader.epoch.get(),
        fetch_offset: position.next_offset.get(),
        last_fetched_epoch: position.last_epoch.map_or(-1, LeaderEpoch::get),
        partition_max_bytes: FETCH_MAX_BYTES,
        ..Default::default()
    };
    let (topic, topic_id) = (name.to_owned(), leader.topic_id);
    let request = FetchRequest {
        max_wait_ms,
        min_bytes: 1,
        max_bytes: FETCH_MAX_BYTES,
        session_epoch: SESSIONLESS,
        topics: vec![FetchTopic { topic, topic_id, partitions: vec![partition], ..Default::default() }],
        ..Default::default()
    };
    let ResponseBody::Fetch(response) = send(client, &leader.endpoint, &request.into()).await? else {
        return Err(unexpected_response());
    };
    response.responses.into_iter().flat_map(|topic| topic.partitions).next().ok_or_else(unexpected_response)
}

/// Decodes the batches that follow `start`.
///
/// # Errors
/// A batch is corrupt. Skipping it could lead to an id being issued twice.
fn decode(records: &Bytes, start: Position) -> Result<Fetched, String> {
    let mut fetched = Fetched { changes: Vec::new(), writes: Vec::new(), foreign_records: 0, end: start };
    // A response may end with part of a batch.
    for batch in batches(records).take_while(|batch| !matches!(batch, Err(BatchError::Incomplete { .. }))) {
        let decoded = batch.map_err(Into::into).and_then(|batch| fetched.add(&batch));
        decoded.map_err(|error| format!("the batch at offset {} is corrupt: {error}", fetched.end.next_offset))?;
    }
    Ok(fetched)
}

impl Fetched {
    fn add(&mut self, batch: &BatchView<'_>) -> Result<(), Box<dyn std::error::Error>> {
        batch.check_crc()?;
        let (header, body) = (batch.header(), batch.decompressed(MAX_DECOMPRESSED_BYTES)?);
        for record in RecordIter::new(header, &body).filter(|_| !header.attributes.is_control()) {
            let record = record?;
            // The log can start in the middle of a batch.
            if record.offset < self.end.next_offset {
                continue;
            }
            let write = record.headers().find(|header| header.key == WRITE_HEADER);
            match write.and_then(|header| header.value?.try_into().ok()) {
                Some(id) if self.writes.last() == Some(&id) => {}
                Some(id) => self.writes.push(id),
                None => self.foreign_records += 1,
            }
            let change = Change::decode(record.key.unwrap_or_default(), record.value, record.timestamp.get());
            if let Some(error) = change.as_ref().map_or_else(Some, Change::defect) {
                tracing::warn!(offset = %record.offset, %error, "The schema registry cannot read a record");
            }
            self.changes.extend(change.ok());
        }
        self.end = Position { next_offset: header.next_offset(), last_epoch: header.leader_epoch, ..self.end };
        Ok(())
    }
}
