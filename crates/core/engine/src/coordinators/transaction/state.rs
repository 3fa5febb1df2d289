//! The state of one transactional id, and its transitions. A transition returns the next state without modifying the
//! current one.
//!
//! | state | request | next state |
//! |---|---|---|
//! | none, `Empty` or complete | InitProducerId | `Empty`, with a new epoch |
//! | `Empty`, `Ongoing` or complete | add partitions | `Ongoing` |
//! | `Ongoing` | EndTxn | `PrepareCommit` or `PrepareAbort`; KIP-890 also bumps the epoch |
//! | `Ongoing` | InitProducerId, or the timeout | `PrepareAbort`, with a new epoch that fences the producer |
//! | `Empty` or complete | EndTxn that aborts, with KIP-890 | `PrepareAbort`, with a new epoch |
//! | prepared | all markers are written | `CompleteCommit` or `CompleteAbort` |

use alloc::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{PartitionId, ProducerEpoch, ProducerId, ProducerIdAndEpoch, Timestamp, TopicId};
use ottla_protocol::records::TransactionResult;
use ottla_protocol::transaction::TransactionState;

/// The highest epoch that a producer gets. `i16::MAX` is reserved for markers, whose epoch may be one above the
/// producer's.
const MAX_PRODUCER_EPOCH: ProducerEpoch = ProducerEpoch::new(i16::MAX - 1);

/// The `transaction.version` in which every transaction has its own epoch (KIP-890).
pub(super) const EPOCH_BUMP_VERSION: i16 = 2;

/// Partitions by topic name.
pub(super) type Partitions = OrdMap<Arc<str>, OrdSet<PartitionId>>;

/// The state of a transactional id.
///
/// The [module's table](self) has the transitions. Invariants:
///
/// - Only an open or a prepared transaction has partitions.
/// - A prepared result is final: the only next state is the completion with the same result.
/// - The epoch of a producer id never decreases. Once its epochs are exhausted, the id is replaced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Transaction {
    pub(super) state: TransactionState,
    pub(super) producer: ProducerIdAndEpoch,
    /// The previous producer id, which was replaced because its epochs were exhausted.
    pub(super) previous_producer_id: Option<ProducerId>,
    /// The producer id that replaces the current one when the prepared transaction completes.
    pub(super) next_producer_id: Option<ProducerId>,
    /// The epoch that goes with `next_producer_id`, if it is not 0. Only Apache Kafka sets it, for a producer that has
    /// restarted and kept its open transaction (KIP-939).
    pub(super) next_producer_epoch: Option<ProducerEpoch>,
    /// The id and epoch before the last bump, if the producer may still hold them (KIP-360).
    pub(super) last_producer: Option<ProducerIdAndEpoch>,
    pub(super) timeout_ms: i32,
    /// The partitions of the open or prepared transaction.
    pub(super) partitions: Partitions,
    /// With backups, all ids that the topics of `partitions` have had during the transaction.
    pub(super) topic_ids: OrdSet<TopicId>,
    /// When the latest transaction began.
    pub(super) started_at: Option<Timestamp>,
    pub(super) updated_at: Timestamp,
    /// The `transaction.version` that was used for the last change to the latest transaction.
    pub(super) version: i16,
}

/// The inputs of a transition that do not come from the request.
pub(super) struct Environment<'a> {
    pub(super) now: Timestamp,
    /// The cluster's `transaction.version`.
    pub(super) cluster_version: i16,
    /// Allocates a producer id. Returns `None` until the broker has a block of ids.
    pub(super) new_producer_id: &'a mut dyn FnMut() -> Option<ProducerId>,
}

impl Environment<'_> {
    fn producer_id(&mut self) -> Result<ProducerId, ErrorCode> {
        (self.new_producer_id)().ok_or(ErrorCode::CoordinatorLoadInProgress)
    }
}

/// What a valid request does.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Transition {
    /// The request has already taken effect.
    Unchanged,
    /// The request succeeds once this state is committed.
    Write(Transaction),
    /// The open transaction must be aborted first, by writing this state. The coordinator runs the request again once
    /// the abort has completed.
    Fence(Transaction),
}

impl Transaction {
    /// Creates the state of a new transactional id.
    pub(super) fn new(timeout_ms: i32, env: &mut Environment<'_>) -> Result<Self, ErrorCode> {
        Ok(Self {
            state: TransactionState::Empty,
            producer: ProducerIdAndEpoch { id: env.producer_id()?, epoch: ProducerEpoch::new(0) },
            previous_producer_id: None,
            next_producer_id: None,
            next_producer_epoch: None,
            last_producer: None,
            timeout_ms,
            partitions: Partitions::new(),
            topic_ids: OrdSet::new(),
            started_at: None,
            updated_at: env.now,
            version: 0,
        })
    }

    /// Returns the id and epoch for the producer's next transaction.
    pub(super) fn next_producer(&self) -> ProducerIdAndEpoch {
        let epoch = self.next_producer_epoch.unwrap_or(ProducerEpoch::new(0));
        self.next_producer_id.map_or(self.producer, |id| ProducerIdAndEpoch { id, epoch })
    }

    /// Handles InitProducerId. `own` is the current id and epoch of a producer that is recovering from an error
    /// (KIP-360). It is `None` for a new producer instance, which fences its predecessor.
    pub(super) fn init(
        &self,
        own: Option<ProducerIdAndEpoch>,
        timeout_ms: i32,
        env: &mut Environment<'_>,
    ) -> Result<Transition, ErrorCode> {
        // A producer is behind if it missed the last epoch bump, because it lost the response or its transaction timed
        // out.
        let is_behind = own.is_some() && own == self.last_producer;

        // Reject a fenced producer first, so that it cannot abort its successor's transaction.
        if own.is_some_and(|own| own != self.next_producer() && !is_behind) {
            return Err(ErrorCode::ProducerFenced);
        }
        if self.state == TransactionState::Ongoing {
            return Ok(Transition::Fence(Self { last_producer: own, ..self.fence(env) }));
        }

        self.check_not_prepared()?;

        let mut next = Self {
            state: TransactionState::Empty,
            last_producer: own,
            timeout_ms,
            started_at: None,
            updated_at: env.now,
            ..self.clone()
        };

        let epoch = if is_behind { self.producer.epoch } else { bump(self.producer.epoch) };
        if epoch <= MAX_PRODUCER_EPOCH {
            next.producer.epoch = epoch;
        } else {
            next.producer = ProducerIdAndEpoch { id: env.producer_id()?, epoch: ProducerEpoch::new(0) };
            next.previous_producer_id = Some(self.producer.id);
        }

        Ok(Transition::Write(next))
    }

    /// Moves a new producer beyond every epoch that lost records of this log may have issued. The partitions remember
    /// those, and would fence it. Keeping the producer id lets them abort the transactions that were forgotten too.
    pub(super) const fn skip_forgotten_epochs(&mut self) {
        self.producer.epoch = MAX_PRODUCER_EPOCH;
    }

    /// Checks that `producer` may write to this id's current or next transaction.
    pub(super) fn check_writer(&self, producer: ProducerIdAndEpoch) -> Result<(), ErrorCode> {
        if producer.id != self.producer.id && Some(producer.id) != self.next_producer_id {
            return Err(ErrorCode::InvalidProducerIdMapping);
        }
        if producer != self.next_producer() || producer.epoch > MAX_PRODUCER_EPOCH {
            return Err(ErrorCode::ProducerFenced);
        }
        self.check_not_prepared()
    }

    /// Adds partitions to the open transaction. Begins a new transaction if none is open.
    pub(super) fn add_partitions(
        &self,
        producer: ProducerIdAndEpoch,
        partitions: &Partitions,
        version: i16,
        now: Timestamp,
    ) -> Result<Transition, ErrorCode> {
        self.check_writer(producer)?;
        let is_open = self.state == TransactionState::Ongoing;
        let is_added = |(topic, ids): (&Arc<str>, &OrdSet<_>)| ids.iter().all(|id| self.includes(topic, *id));
        if is_open && partitions.iter().all(is_added) {
            return Ok(Transition::Unchanged);
        }

        let mut next = Self {
            state: TransactionState::Ongoing,
            last_producer: None,
            started_at: if is_open { self.started_at } else { Some(now) },
            updated_at: now,
            version,
            ..self.clone()
        };

        for (topic, ids) in partitions {
            next.partitions.entry(topic.clone()).or_default().extend(ids);
        }

        Ok(Transition::Write(next))
    }

    /// Returns whether a commit without any partition has been prepared.
    pub(super) fn is_empty_commit(&self) -> bool {
        self.state == TransactionState::PrepareCommit && self.partitions.is_empty()
    }

    pub(super) fn includes(&self, topic: &str, partition: PartitionId) -> bool {
        self.partitions.get(topic).is_some_and(|ids| ids.contains(&partition))
    }

    /// Handles EndTxn without KIP-890. Consecutive transactions share an epoch, so the epoch cannot identify a retry.
    /// Instead, a request counts as a retry if the last transaction has completed with the requested result.
    pub(super) fn end(
        &self,
        producer: ProducerIdAndEpoch,
        result: TransactionResult,
        now: Timestamp,
    ) -> Result<Transition, ErrorCode> {
        if producer.id != self.producer.id {
            Err(ErrorCode::InvalidProducerIdMapping)
        } else if producer.epoch != self.producer.epoch {
            Err(ErrorCode::ProducerFenced)
        } else if self.state == TransactionState::Ongoing {
            Ok(Transition::Write(Self { version: 0, ..self.prepare(result, now) }))
        } else {
            self.retry_end(result)
        }
    }

    /// Handles EndTxn with KIP-890, where the end of a transaction bumps the epoch. A request with the previous epoch
    /// is a retry, and a request with the current epoch refers to the next transaction.
    pub(super) fn end_with_bump(
        &self,
        producer: ProducerIdAndEpoch,
        result: TransactionResult,
        env: &mut Environment<'_>,
    ) -> Result<Transition, ErrorCode> {
        if self.has_ended_with_bump(producer) {
            // A producer never asks for a commit after its own abort, so the coordinator has aborted the transaction.
            // Applications recover from this error, but not from INVALID_TXN_STATE (KAFKA-20785).
            let decided = self.state.completed_result().or_else(|| self.state.prepared_result());
            if result == TransactionResult::Commit && decided == Some(TransactionResult::Abort) {
                return Err(ErrorCode::ProducerFenced);
            }
            return self.retry_end(result);
        }

        // The producer may end an empty transaction while the markers of the previous one are still being written. This
        // check then returns CONCURRENT_TRANSACTIONS, so the request waits for the markers.
        self.check_writer(producer)?;

        // Ending an empty transaction still bumps the epoch, which fences writes that are in flight.
        let next_producer_id = if self.producer.epoch >= MAX_PRODUCER_EPOCH { Some(env.producer_id()?) } else { None };
        Ok(Transition::Write(Self {
            next_producer_id,
            next_producer_epoch: None,
            version: EPOCH_BUMP_VERSION,
            ..self.prepare(result, env.now).with_bumped_epoch()
        }))
    }

    /// Returns whether the latest transaction has ended with an epoch bump, and `producer` is the id and epoch from
    /// before.
    fn has_ended_with_bump(&self, producer: ProducerIdAndEpoch) -> bool {
        let has_ended = !matches!(self.state, TransactionState::Empty | TransactionState::Ongoing);
        if !has_ended || self.version < EPOCH_BUMP_VERSION {
            return false;
        }

        let was_bumped =
            producer.id == self.producer.id && producer.epoch.get().checked_add(1) == Some(self.producer.epoch.get());
        let was_replaced = Some(producer.id) == self.previous_producer_id
            && producer.epoch == MAX_PRODUCER_EPOCH
            && self.producer.epoch == ProducerEpoch::new(0);
        was_bumped || was_replaced
    }

    fn retry_end(&self, result: TransactionResult) -> Result<Transition, ErrorCode> {
        if self.state.completed_result() == Some(result) {
            Ok(Transition::Unchanged)
        } else if self.state.prepared_result() == Some(result) {
            Err(ErrorCode::ConcurrentTransactions)
        } else {
            Err(ErrorCode::InvalidTxnState)
        }
    }

    /// Aborts the open transaction with a new epoch, so that the markers fence the producer on every partition.
    pub(super) fn fence(&self, env: &mut Environment<'_>) -> Self {
        let next = self.prepare(TransactionResult::Abort, env.now).with_bumped_epoch();
        // With KIP-890, the producer can learn its new id and epoch from an EndTxn response and continue with them. If
        // this bump exhausts the epochs, the new producer id must therefore be allocated now. If no id is available,
        // the next InitProducerId allocates it.
        let needs_id = env.cluster_version >= EPOCH_BUMP_VERSION && next.producer.epoch > MAX_PRODUCER_EPOCH;
        let next_producer_id = if needs_id { env.producer_id().ok() } else { None };
        Self { next_producer_id, next_producer_epoch: None, version: env.cluster_version, ..next }
    }

    /// Returns the state after all markers of the prepared transaction are written.
    pub(super) fn complete(&self, now: Timestamp) -> Self {
        let state = match self.state.prepared_result().expect("only a prepared transaction completes") {
            TransactionResult::Commit => TransactionState::CompleteCommit,
            TransactionResult::Abort => TransactionState::CompleteAbort,
        };
        let replaced_id = self.next_producer_id.is_some().then_some(self.producer.id);

        Self {
            state,
            producer: self.next_producer(),
            previous_producer_id: replaced_id.or(self.previous_producer_id),
            next_producer_id: None,
            next_producer_epoch: None,
            partitions: Partitions::new(),
            topic_ids: OrdSet::new(),
            updated_at: now,
            ..*self
        }
    }

    fn prepare(&self, result: TransactionResult, now: Timestamp) -> Self {
        assert!(self.state.prepared_result().is_none(), "the result of {:?} is already final", self.producer);

        let state = match result {
            TransactionResult::Commit => TransactionState::PrepareCommit,
            TransactionResult::Abort => TransactionState::PrepareAbort,
        };

        let started_at = if self.state == TransactionState::Ongoing { self.started_at } else { Some(now) };
        Self { state, started_at, updated_at: now, ..self.clone() }
    }

    const fn with_bumped_epoch(mut self) -> Self {
        self.last_producer = Some(self.producer);
        self.producer.epoch = bump(self.producer.epoch);
        self
    }

    const fn check_not_prepared(&self) -> Result<(), ErrorCode> {
        if self.state.prepared_result().is_some() { Err(ErrorCode::ConcurrentTransactions) } else { Ok(()) }
    }
}

const fn bump(epoch: ProducerEpoch) -> ProducerEpoch {
    ProducerEpoch::new(epoch.get().saturating_add(1))
}
