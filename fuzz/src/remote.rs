//! Fuzzes the records of `__remote_log_metadata` and the objects of a remote segment.
//!
//! Input: the record that adds the segment, its manifest, its indexes and its batches, separated by [`SEPARATOR`].

use std::ops::Range;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use futures_util::{FutureExt as _, TryStreamExt as _};
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, Timestamp, Uuid};
use ottla_protocol::records::batches;
use ottla_storage::remote::{Bucket, Executor, Outcome, RemoteConfig, RemoteStorage};
use ottla_storage::{JournalConfig, LogManager, MemDisk};
use ottla_storage_api::log::{
    EpochCache, LogPrefix, LogRead, LogRestart, LogSearch, LogWrite, OffsetQuery, PendingBatch, Verification,
};
use ottla_storage_api::remote::{Lineage, RemoteJob, RemoteOutcome, RemoteRecord, RemoteSegment, SegmentState};

use crate::recovery::{LOG, batch, open_request, start};

const SEPARATOR: &[u8] = b"\n--\n";
const SUFFIXES: [&str; 3] = [".rsm-manifest", ".indexes", ".log"];

/// The objects of one segment, in the order of [`SUFFIXES`]. Also runs blocking work at once, and no read-ahead.
#[derive(Debug, Default)]
struct Store(Mutex<[Bytes; 3]>);

/// # Panics
/// If a read returns anything but whole batches of the segment, in order.
pub fn run(input: &[u8]) {
    let mut rest = input;
    let mut parts = Vec::new();
    for _ in 0..4 {
        let end = rest.windows(SEPARATOR.len()).position(|it| it == SEPARATOR).unwrap_or(rest.len());
        parts.push(Bytes::copy_from_slice(&rest[..end]));
        rest = rest.get(end + SEPARATOR.len()..).unwrap_or_default();
    }
    let Ok(Some(RemoteRecord::Added { segment, .. })) = RemoteRecord::from_value(parts.remove(0)) else { return };
    let (logs, execute) = connect(Arc::new(Store(Mutex::new(parts.try_into().expect("three parts remain")))));
    let lineage = Lineage::new([&segment], &segment.epochs, &segment.offsets);
    let Range { start, end } = segment.offsets.clone();
    for from in [start, start.next().min(Offset::new(end.get() - 1)), Offset::new(end.get() - 1)] {
        let read = LogRead {
            log: LOG,
            from,
            upper: end,
            max_bytes: 300,
            at_least_one: true,
            with_aborted: true,
            verification: Verification::Required,
        };
        let Ok(RemoteOutcome::Read(slice)) = execute(RemoteJob::Read(read, lineage.clone())) else { continue };
        let mut next = start;
        for found in batches(slice.records.in_memory().expect("remote records are in memory")) {
            let found = found.expect("a read returns whole batches");
            assert!(found.header().base_offset >= next);
            next = found.header().next_offset();
        }
        assert!(from < next && next == slice.next_offset && next <= end);
    }
    // A lookup searches only the records that the local log lacks.
    let empty = LogPrefix { end_offset: end, epochs: segment.epochs.clone(), producer_snapshot: Bytes::new() };
    let prefix = if let Ok(RemoteOutcome::Prefix(it)) = execute(RemoteJob::LoadPrefix(segment)) { it } else { empty };
    let _ = logs.restart(&LogRestart { log: LOG, log_start_offset: start, prefix });
    for query in [OffsetQuery::AtOrAfter(Timestamp::new(1002)), OffsetQuery::MaxTimestamp] {
        let search = LogSearch { log: LOG, query, upper: end, skips_damage: false };
        let _ = execute(RemoteJob::FindOffset(search, lineage.clone()));
    }
}

/// Returns an uploaded segment, and the same without checksums, as Aiven's plugin writes it.
pub fn seeds() -> Vec<Vec<u8>> {
    let store = Arc::new(Store::default());
    let (logs, execute) = connect(Arc::clone(&store));
    let written: Vec<_> = (0..4).map(|n| PendingBatch { base_offset: Offset::new(2 * n), ..batch(n) }).collect();
    let offsets = Offset::ZERO..Offset::new(8);
    let now = Timestamp::new(1003);
    let segment = Arc::new(RemoteSegment {
        log: LOG,
        topic: "t".into(),
        id: Uuid::from_u128(1 << 70),
        size_bytes: written.iter().map(|it| it.bytes.len()).sum::<usize>().try_into().expect("the batches are small"),
        max_timestamp: now,
        epochs: EpochCache::from_entries([(LeaderEpoch::new(0), Offset::ZERO)]),
        has_abort_markers: false,
        broker: NodeId::new(1),
        created_at: now,
        offsets,
    });
    let written = written.into_iter().map(|it| PendingBatch { leader_epoch: LeaderEpoch::new(0), ..it }).collect();
    logs.append(&LogWrite::new(LOG, written, now)).expect("the disk has no faults");
    logs.update_high_watermark(LOG, segment.offsets.end);
    execute(RemoteJob::Upload(Arc::clone(&segment), None)).expect("the segment matches the log");
    let record = segment.to_record(SegmentState::CopyStarted, segment.broker, now, Offset::ZERO, false);
    let [manifest, indexes, log] = store.0.lock().expect("nothing has panicked").clone();
    let plain = String::from_utf8_lossy(&manifest).replace("ottlaChecksums", "ignored");
    [&manifest, plain.as_bytes()].map(|manifest| [&record, manifest, &indexes, &log].join(SEPARATOR)).into()
}

/// Returns a node with an empty tiered log, and a function that executes its jobs.
fn connect(store: Arc<Store>) -> (Arc<LogManager>, impl Fn(RemoteJob) -> Outcome<RemoteOutcome>) {
    let logs = Arc::new(start(&MemDisk::new(1), JournalConfig::NONE).expect("the log directory is new"));
    let mut open = open_request(false);
    Arc::make_mut(&mut open.config).tiering = Some(Default::default());
    logs.open(&open).expect("a new log can be opened");
    let (key_prefix, cluster_id) = Default::default();
    let config =
        RemoteConfig { key_prefix, cluster_id, node_id: NodeId::new(1), chunk_bytes: 1 << 20, cache_bytes: 1 << 24 };
    let storage = RemoteStorage::new(config, Arc::clone(&store) as _, store, Arc::clone(&logs));
    (logs, move |job| Arc::clone(&storage).execute(job).now_or_never().expect("the store has no latency"))
}

fn index_of(key: &str) -> usize {
    SUFFIXES.iter().position(|suffix| key.ends_with(suffix)).expect("a segment has three objects")
}

impl Bucket for Store {
    fn get<'a>(&'a self, key: &'a str, range: Option<Range<u64>>) -> BoxFuture<'a, Outcome<Option<Bytes>>> {
        let object = self.0.lock().expect("nothing has panicked")[index_of(key)].clone();
        let [start, end] = range.map_or([0, u64::MAX], |it| [it.start, it.end]);
        let [start, end] = [start, end].map(|at| usize::try_from(at).unwrap_or(usize::MAX).min(object.len()));
        async move { Ok(Some(object.slice(start..end))) }.boxed()
    }

    fn put<'a>(&'a self, key: &'a str, content: BoxStream<'a, Outcome<Bytes>>) -> BoxFuture<'a, Outcome<()>> {
        async move {
            let parts: Vec<Bytes> = content.try_collect().await?;
            self.0.lock().expect("nothing has panicked")[index_of(key)] = parts.concat().into();
            Ok(())
        }
        .boxed()
    }

    fn create<'a>(&'a self, _: &'a str, _: Bytes) -> BoxFuture<'a, Outcome<bool>> {
        unreachable!("no job of this target writes to the catalog")
    }

    fn list_after<'a>(&'a self, _: &'a str, _: &'a str) -> BoxFuture<'a, Outcome<Vec<String>>> {
        unreachable!("no job of this target lists objects")
    }

    fn list<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Outcome<Vec<(String, u64)>>> {
        unreachable!("no job of this target lists objects")
    }

    fn list_dirs<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Outcome<Vec<String>>> {
        unreachable!("no job of this target lists objects")
    }

    fn delete<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Outcome<()>> {
        unreachable!("no job of this target deletes objects")
    }
}

impl Executor for Store {
    fn spawn(&self, _: BoxFuture<'static, ()>) {}

    fn run_blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        async move { work() }.boxed()
    }
}
