//! One attempt to repair a damaged range: asks one replica after the other, until the storage can use the batches.
//!
//! The request is a Fetch with the debugging replica id. Apache Kafka serves it like a consumer's, on the leader and on
//! followers alike. Either implementation returns only committed records, so a copy is part of the partition's history
//! whatever the state of its source. If no replica helps, a tiered log is repaired from remote storage.

use alloc::boxed::Box;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::Order as _;
use ottla_protocol::ErrorCode;
use ottla_protocol::fetch::DEBUGGING_REPLICA_ID;
use ottla_protocol::ids::{BrokerEpoch, LogId, NodeId, Offset};
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::{FetchRequest, ResponseBody};
use ottla_protocol::records::{BatchBuilder, BatchHeader, batches};
use ottla_storage_api::log::{
    DamagedRange, DiskJob, LogRead, LogRepair, ReadSlice, StorageError, Ticket, Verification,
};

use super::{Repairs, report_damage};
use crate::broker::shared::Shared;
use crate::context::Context;
use crate::interface::effect::Effect;
use crate::interface::event::DamageChange;
use crate::interface::peer::{Call, CallId, Link};
use crate::primitives::coverage;
use crate::replica::{Proposer, Replica};

/// The maximum size of one fetch, in bytes.
const MAX_FETCH_BYTES: u64 = 4 << 20;
/// Added to the size of the damaged bytes, because a replica that has compacted less needs more.
const EXTRA_FETCH_BYTES: u64 = 64 << 10;
/// How long to wait for one replica before the next one is asked.
const TIMEOUT_MS: i64 = 5_000;

/// An attempt in flight.
///
/// | state | fields | next |
/// |---|---|---|
/// | fetching | `call` is set | writing, or the next source |
/// | reading from remote storage | `remote_read` is set, and `call` is not | writing, or giving up |
/// | writing | the storage has a repair job | done, or the next source if nothing was repaired |
///
/// Invariant: each replica is asked at most once, and remote storage only after all of them.
#[derive(Debug)]
pub(super) struct Attempt {
    log: LogId,
    range: DamagedRange,
    /// The replicas that have not been asked. The last one is next.
    sources: Vec<NodeId>,
    /// The replica that was asked last.
    source: Option<NodeId>,
    /// The fetch in flight, if any.
    call: Option<CallId>,
    /// The read from remote storage, once it has been started.
    remote_read: Option<Ticket>,
    /// Whether all replicas that were asked have reported that they lack the range.
    is_lacking: bool,
    /// A replica whose batches are used only if all others lack the range, and those batches. It has given the records
    /// up or compacted them away, or may have records that are deleted by now.
    last_resort: Option<(NodeId, Bytes)>,
}

impl Repairs {
    pub(super) fn start_attempt(&mut self, log: LogId, range: DamagedRange, shared: &mut Shared, cx: &mut Context<'_>) {
        let Some((partition, replica)) = cx.image.partition(log).zip(shared.replicas.get(log)) else { return };

        let mut attempt = Attempt {
            log,
            range,
            sources: Vec::new(),
            source: None,
            call: None,
            remote_read: None,
            is_lacking: true,
            last_resort: None,
        };

        let offsets = &attempt.range.offsets;
        if offsets.end <= offsets.start.max(replica.log_start_offset()) || offsets.start >= replica.log_end_offset() {
            // No record has to be fetched, so the storage only removes the damaged bytes.
            coverage::REPAIR_OF_DELETED_RECORDS.hit();
            attempt.is_lacking = false;
            return self.write_repair(attempt, Bytes::new(), cx);
        }

        if may_copy(replica, &attempt.range) {
            attempt.sources.extend(partition.replicas.iter().filter(|node| **node != cx.config.node_id));
            // The in-sync replicas sort last, and are therefore asked first.
            attempt.sources.order_by_key(|node| partition.isr.contains(node));
            self.ask_next_source(attempt, shared, cx);
        }
    }

    /// Continues with the next replica, or else with remote storage, or else gives up.
    fn ask_next_source(&mut self, mut attempt: Attempt, shared: &mut Shared, cx: &mut Context<'_>) {
        if let Some(replica) = shared.replicas.get(attempt.log) {
            let broker_epoch = shared.epoch.map_or(0, BrokerEpoch::get);
            if self.fetch_from_replica(&mut attempt, replica, broker_epoch, cx)
                || read_from_store(&mut attempt, replica, cx)
            {
                self.attempt = Some(attempt);
                return;
            }
        }

        self.on_sources_exhausted(attempt, shared, cx);
    }

    /// Sends a fetch to the next replica that can be reached. Returns `false` if none is left.
    fn fetch_from_replica(
        &mut self,
        attempt: &mut Attempt,
        replica: &Replica,
        broker_epoch: i64,
        cx: &mut Context<'_>,
    ) -> bool {
        while let Some(source) = attempt.sources.pop() {
            let broker = cx.image.brokers.get(&source).filter(|broker| !broker.is_fenced);
            let listener = broker.and_then(|broker| broker.listener_for_brokers(&cx.config.replication.listener));
            let Some(listener) = listener else {
                attempt.is_lacking = false;
                continue;
            };

            self.last_call += 1;
            let id = CallId { link: Link::Repair, number: self.last_call };
            let body = fetch_request(replica, &attempt.range, broker_epoch).into();
            cx.effects.push(Effect::Call(Call { id, to: listener.to_peer(), timeout_ms: TIMEOUT_MS, body }.into()));

            attempt.source = Some(source);
            attempt.call = Some(id);
            return true;
        }

        false
    }

    /// Ends an attempt that has found no intact copy.
    fn on_sources_exhausted(&mut self, mut attempt: Attempt, shared: &mut Shared, cx: &mut Context<'_>) {
        // A new leader may have missed a deletion that its followers have applied.
        if let Some(replica) = shared.replicas.get_mut(attempt.log)
            && attempt.is_lacking
            && let Some(start) = replica.followers_log_start()
            && start > attempt.range.offsets.start.max(replica.log_start_offset())
        {
            return replica.propose_log_start(Proposer::Repair, start, cx.effects);
        }

        if attempt.is_lacking
            && let Some((source, batch)) = attempt.last_resort.take()
        {
            self.write_repair(Attempt { source: Some(source), ..attempt }, batch, cx);
        } else {
            self.on_attempt_failed(attempt.log, attempt.range.offsets, attempt.is_lacking, &mut shared.replicas, cx);
        }
    }

    /// Handles a replica's response, or the request's failure (`None`).
    pub(crate) fn on_response(
        &mut self,
        call: CallId,
        body: Option<ResponseBody>,
        shared: &mut Shared,
        cx: &mut Context<'_>,
    ) {
        let Some(mut attempt) = self.attempt.take_if(|attempt| attempt.call == Some(call)) else { return };
        let data = match &body {
            Some(ResponseBody::Fetch(response)) => response.responses.first().and_then(|it| it.partitions.first()),
            _ => None,
        };
        let records = data.and_then(|data| data.records.as_ref()?.in_memory()).filter(|records| !records.is_empty());

        // The replica may have become a follower during the fetch, and a replacement log has other damage.
        let is_current = self.is_damaged(attempt.log)
            && shared.replicas.get(attempt.log).is_some_and(|replica| may_copy(replica, &attempt.range));

        if !is_current {
            return self.resume(shared, cx);
        }

        let is_outdated = data.zip(shared.replicas.get(attempt.log)).is_some_and(|(data, it)| is_outdated(data, it));
        if let Some(records) = records
            && is_outdated
        {
            attempt.last_resort = attempt.source.map(|source| (source, records.clone()));
            self.ask_next_source(attempt, shared, cx);
        } else if let Some(records) = records {
            self.on_batches_fetched(attempt, records, shared, cx);
        } else {
            let code = data.and_then(|data| ErrorCode::from_code(data.error_code));
            if !matches!(code, Some(ErrorCode::CorruptMessage | ErrorCode::OffsetOutOfRange)) {
                attempt.is_lacking = false;
            }
            self.ask_next_source(attempt, shared, cx);
        }

        self.resume(shared, cx);
    }

    /// Handles the records of a read from remote storage, or its failure (`None`).
    pub(crate) fn on_remote_read(
        &mut self,
        ticket: Ticket,
        read: Option<ReadSlice>,
        shared: &mut Shared,
        cx: &mut Context<'_>,
    ) {
        let Some(attempt) = self.attempt.take_if(|attempt| attempt.remote_read == Some(ticket)) else { return };

        // As for a fetch, the log may have been truncated or replaced in the meantime.
        let is_current = self.is_damaged(attempt.log)
            && shared.replicas.get(attempt.log).is_some_and(|it| remote_read(it, &attempt.range).is_some());
        if !is_current {
            return self.resume(shared, cx);
        }

        match read.as_ref().and_then(|read| read.records.in_memory()) {
            Some(records) => self.write_repair(attempt, records.clone(), cx),
            None => self.ask_next_source(Attempt { is_lacking: false, ..attempt }, shared, cx),
        }

        self.resume(shared, cx);
    }

    /// Writes the batches before the first empty one. Unless the topic is compacted, that one stands for records that
    /// were given up, and is used only if no other replica has them.
    fn on_batches_fetched(&mut self, mut attempt: Attempt, records: &Bytes, shared: &mut Shared, cx: &mut Context<'_>) {
        let is_compacted = shared.replicas.get(attempt.log).is_some_and(|it| it.config.log.cleanup_policy.compact);
        let is_empty = |header: &BatchHeader| !is_compacted && header.record_count == 0 && header.producer_id.is_none();
        let mut headers = batches(records).map_while(Result::ok).map(|batch| *batch.header()).peekable();
        if let Some(empty) = headers.next_if(is_empty) {
            attempt.last_resort = attempt.source.map(|source| (source, records.slice(..empty.size_bytes as usize)));
            return self.ask_next_source(attempt, shared, cx);
        }

        // The storage rejects a gap if this replica has never seen one. But the topic may once have been compacted.
        let log_start = shared.replicas.get(attempt.log).map_or(Offset::ZERO, Replica::log_start_offset);
        if let Some(first) = headers.peek()
            && first.base_offset > attempt.range.offsets.start.max(log_start)
        {
            let gap = BatchBuilder::new().base_offset(attempt.range.offsets.start).last_offset_delta(0).build();
            attempt.last_resort = attempt.source.map(|source| (source, gap));
        }

        let len: usize = headers.take_while(|header| !is_empty(header)).map(|it| it.size_bytes as usize).sum();
        self.write_repair(attempt, records.slice(..len), cx);
    }

    fn write_repair(&mut self, attempt: Attempt, records: Bytes, cx: &mut Context<'_>) {
        let job = LogRepair { log: attempt.log, from: attempt.range.offsets.start, records };
        cx.effects.push(Effect::Disk(DiskJob::Repair(job)));
        self.attempt = Some(Attempt { call: None, ..attempt });
    }

    /// Handles the result of writing a replica's batches. Returns the log, whose damage may have changed.
    pub(crate) fn on_written(
        &mut self,
        result: &Result<u64, StorageError>,
        shared: &mut Shared,
        cx: &mut Context<'_>,
    ) -> Option<LogId> {
        let attempt = self.attempt.take_if(|attempt| attempt.call.is_none())?;
        let log = attempt.log;
        let offsets = attempt.range.offsets.clone();

        // The storage may have repaired only the beginning of the range.
        let ranges = shared.replicas.get(log).map(|replica| replica.derived().damage().ranges).unwrap_or_default();
        let next_damage = ranges.iter().map(|range| range.offsets.start).find(|start| *start >= offsets.start);
        let repaired_to = next_damage.map_or(offsets.end, |start| start.min(offsets.end));

        match *result {
            Ok(bytes) if bytes > 0 || (repaired_to > offsets.start && attempt.source.is_some()) => {
                let change =
                    DamageChange::Repaired { offsets: offsets.start..repaired_to, source: attempt.source, bytes };
                report_damage(log, change, &shared.replicas, cx);
            }
            Ok(_) => self.ask_next_source(attempt, shared, cx),
            Err(_) => {}
        }

        Some(log)
    }
}

/// Starts the attempt's only read from remote storage. Returns `false` if it has had that read, or if the store lacks
/// the range.
fn read_from_store(attempt: &mut Attempt, replica: &Replica, cx: &mut Context<'_>) -> bool {
    if attempt.remote_read.is_some() {
        return false;
    }
    let Some(read) = remote_read(replica, &attempt.range) else { return false };

    coverage::REPAIR_READS_REMOTE_STORAGE.hit();
    let ticket = cx.tickets.next();
    cx.effects.push(Effect::Remote(ticket, Box::new(replica.remote_read(read))));

    attempt.source = None;
    attempt.call = None;
    attempt.remote_read = Some(ticket);
    true
}

/// Returns whether other replicas can repair a range. A follower's uncommitted records may have diverged, and must not
/// be mixed with committed ones.
fn may_copy(replica: &Replica, range: &DamagedRange) -> bool {
    replica.is_leader() || range.offsets.end <= replica.high_watermark()
}

/// Returns whether the source of a response may have missed a tombstone or a marker that `replica` no longer has.
fn is_outdated(source: &PartitionData, replica: &Replica) -> bool {
    let omitted_end = replica.derived().omissions().end.min(replica.log_end_offset());
    Offset::from_wire(source.high_watermark).is_some_and(|high_watermark| high_watermark < omitted_end)
}

/// Returns the read of a damaged range, if remote storage has its first record.
fn remote_read(replica: &Replica, range: &DamagedRange) -> Option<LogRead> {
    let log = replica.log;
    let from = range.offsets.start.max(replica.log_start_offset());
    let upper = range.offsets.end;
    replica.lineage()?.contiguous_from(from).next()?;

    let max_bytes = u32::try_from(MAX_FETCH_BYTES).expect("the constant is small");
    Some(LogRead {
        log,
        from,
        upper,
        max_bytes,
        at_least_one: true,
        with_aborted: false,
        verification: Verification::Required,
    })
}

fn fetch_request(replica: &Replica, range: &DamagedRange, replica_epoch: i64) -> FetchRequest {
    let max_bytes = range.size_bytes.map_or(MAX_FETCH_BYTES, |size| MAX_FETCH_BYTES.min(size + EXTRA_FETCH_BYTES));
    let max_bytes = i32::try_from(max_bytes).expect("the size is at most `MAX_FETCH_BYTES`");
    let partition = FetchPartition {
        partition: replica.log.partition.get(),
        current_leader_epoch: replica.leader_epoch().get(),
        fetch_offset: range.offsets.start.max(replica.log_start_offset()).get(),
        partition_max_bytes: max_bytes,
        ..Default::default()
    };

    FetchRequest {
        replica_state: ReplicaState { replica_id: DEBUGGING_REPLICA_ID, replica_epoch, ..Default::default() },
        max_bytes,
        topics: Vec::from([FetchTopic {
            topic_id: replica.log.topic_id,
            partitions: Vec::from([partition]),
            ..Default::default()
        }]),
        ..Default::default()
    }
}
