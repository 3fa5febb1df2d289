//! The runtime that all coordinators share, like Kafka's `coordinator-common`.
//!
//! A coordinator stores its state in an internal topic. The state in one partition of that topic is a
//! [`Shard`], which the partition's leader serves. The [`Runtime`] gives each shard this lifecycle:
//!
//! - *Loading*, once this node leads the partition and its log is open: the log is replayed in chunks ([`loading`]).
//! - *Active*, once the whole log is replayed and committed.
//! - *Failed* instead, if the log is unreadable or has records that this version cannot decode.
//! - The shard is unloaded when the partition moves to another leader, goes offline or is deleted. It is unloaded and
//!   loaded again when the leader epoch changes. Its pending writes then fail with NOT_COORDINATOR.
//!
//! All shards use the same commit model. An operation reads the shard and queues a [`Write`], which consists of records
//! and a completion. The completion usually holds a response. Writes are appended in order and in batches ([`writes`]).
//! Once a write is below the high watermark, the shard receives its records and then its completion. A response
//! therefore never precedes the records that it depends on.
//!
//! A deposed coordinator cannot commit a write. So while [`Context::may_be_fenced`] is set, an operation that seems to
//! have taken effect already writes a record that changes nothing, instead of succeeding at once (ADR 0031).

mod append;
mod loading;
mod memory;
mod pacer;
mod runtime;
mod writes;

use alloc::string::String;
use core::fmt::Debug;

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset, ProducerId};
use ottla_protocol::records::{Compression, TransactionResult};
use ottla_protocol::wire::EncodeError;

use crate::config::NodeConfig;
use crate::context::Context;
use crate::interface::event::Cause;
use crate::primitives::deadlines::Deadlines;
use crate::primitives::time::Now;

pub(crate) use memory::ShardMemory;
pub(crate) use pacer::Pacer;
pub(crate) use runtime::Runtime;
pub(crate) use writes::{Write, WriteKind};

use writes::WriteQueue;

/// The state machine for one partition of a coordinator's topic. The runtime calls these methods.
pub(crate) trait Shard: Debug + Default {
    type Record: Record;
    /// The action to take when a write completes, usually a response to send.
    type Completion: Debug;
    type Timer: Debug + Ord + Clone;
    /// The state that all shards on a node share.
    type Shared: Debug;

    /// The name of the internal topic.
    const TOPIC: &'static str;

    fn write_options(config: &NodeConfig) -> WriteOptions;

    /// Applies an entry of the log during loading. Earlier records of a key may have been compacted or pruned.
    fn replay(&mut self, entry: LogEntry<Self::Record>, now: Now);

    /// Does the work for [`Self::on_loaded`] that is too much for one step. Called after the replay, until it returns
    /// `true`. It may return `false` only if `pacer` has postponed some work.
    fn prepare(&mut self, _pacer: &mut Pacer<Self>, _cx: &Context<'_>) -> bool {
        true
    }

    /// Called when the whole log has been replayed and the shard becomes active. `took_us` is the load time.
    fn on_loaded(shard: &mut ShardHandle<'_, Self>, took_us: u64, cx: &mut Context<'_>);

    /// Applies an entry that this shard wrote, once the entry is below the high watermark.
    fn on_committed(
        shard: &mut ShardHandle<'_, Self>,
        entry: LogEntry<Self::Record>,
        cause: Cause,
        cx: &mut Context<'_>,
    );

    /// Called for each record of a failed write. The record will never be passed to [`Self::on_committed`]. If the
    /// write failed because the shard is being unloaded, the record may still be in the log. After any other failure,
    /// it is not.
    fn on_discarded(shard: &mut ShardHandle<'_, Self>, record: Self::Record, cx: &mut Context<'_>);

    /// Reports the result of a write, exactly once. After a timeout, its records may still be committed.
    fn on_write_complete(
        shard: &mut ShardHandle<'_, Self>,
        completion: Self::Completion,
        result: Result<(), ErrorCode>,
        cx: &mut Context<'_>,
    );

    fn on_timer(shard: &mut ShardHandle<'_, Self>, timer: Self::Timer, cx: &mut Context<'_>);

    /// Called when the shard stops serving requests. The shard must fail its parked requests and drop its state. The
    /// results of its pending writes are reported afterwards.
    fn on_unloaded(shard: &mut ShardHandle<'_, Self>, cx: &mut Context<'_>);

    /// Asserts the invariants that span shards. Called after each load, in debug builds.
    fn check_invariants(_runtime: &Runtime<Self>) {}
}

/// A record of a coordinator's topic.
pub(crate) trait Record: Debug + Sized {
    /// Returns the key and the value. A value of `None` is a tombstone.
    fn encode(&self) -> Result<(Bytes, Option<Bytes>), EncodeError>;

    /// Decodes a record. Returns `Ok(None)` for a record type from a later Kafka version, and the loader skips that
    /// record. Returns an error message if the record is malformed.
    fn decode(key: Bytes, value: Option<Bytes>) -> Result<Option<Self>, String>;
}

/// An entry of a shard's log.
#[derive(Debug)]
pub(crate) enum LogEntry<R> {
    Record {
        record: R,
        offset: Offset,
        /// Set if the record is part of this producer's transaction. The record then takes effect only if the
        /// transaction commits.
        transaction: Option<ProducerId>,
    },
    /// The end of a producer's transaction (KIP-98).
    Marker { producer_id: ProducerId, result: TransactionResult },
}

/// How a coordinator's records are written.
#[derive(Debug, Clone, Copy)]
pub(crate) struct WriteOptions {
    pub(crate) compression: Compression,
    /// How long a write may stay uncommitted before its completion fails with COORDINATOR_NOT_AVAILABLE.
    pub(crate) timeout_ms: i64,
}

/// Gives one operation access to a shard and to the runtime's services.
pub(crate) struct ShardHandle<'a, S: Shard> {
    pub(crate) state: &'a mut S,
    pub(crate) shared: &'a mut S::Shared,
    pub(crate) timers: &'a mut Deadlines<S::Timer>,
    pub(crate) writes: &'a mut WriteQueue<S>,
    pub(crate) pacer: &'a mut Pacer<S>,
    pub(crate) log: LogId,
    /// The leader epoch of the partition, which is the coordinator epoch.
    pub(crate) epoch: LeaderEpoch,
}
