//! Verifies with the transaction coordinator that a partition belongs to a producer's transaction (KIP-890).
//!
//! The partition's leader runs this check before it appends the transaction's first records. Otherwise a write that
//! arrives after the transaction's marker would open a transaction that no coordinator ever ends. With
//! `transaction.version` 2, the same request adds the partition to the transaction.

use alloc::collections::VecDeque;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, NodeId, ProducerIdAndEpoch};
use ottla_protocol::messages::add_partitions_to_txn_request::{AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction};
use ottla_protocol::messages::add_partitions_to_txn_response::AddPartitionsToTxnResult;
use ottla_protocol::messages::{AddPartitionsToTxnRequest, RequestBody, ResponseBody};

use crate::api::ENTRIES_PER_STEP;
use crate::calls::leader_calls::{CallItem, LeaderCalls};
use crate::config::NodeConfig;
use crate::context::{Context, Timer};
use crate::interface::event::PartitionName;
use crate::interface::input::RequestId;
use crate::interface::peer::{CallId, Link};
use crate::metadata::{Image, TRANSACTION_TOPIC, coordinator_log};
use crate::primitives::time::Mono;

/// What a producer's request version implies about its transaction protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ClientProtocol {
    /// The producer adds partitions itself, and does not support TRANSACTION_ABORTABLE.
    Original,
    /// The producer adds partitions itself, and supports TRANSACTION_ABORTABLE.
    Abortable,
    /// `transaction.version` 2: the leader adds the partition.
    ImplicitAdd,
}

impl ClientProtocol {
    /// `first_implicit_version` is the API's first version for `transaction.version` 2. TRANSACTION_ABORTABLE was
    /// introduced one version earlier.
    pub(crate) const fn of(version: i16, first_implicit_version: i16) -> Self {
        match first_implicit_version - version {
            ..=0 => Self::ImplicitAdd,
            1 => Self::Abortable,
            _ => Self::Original,
        }
    }

    /// Returns whether a transaction's first write to a partition must wait for the coordinator.
    pub(crate) fn needs_coordinator(self, config: &NodeConfig) -> bool {
        self == Self::ImplicitAdd || config.transactions.is_verification_enabled
    }
}

/// The request that waits for a verification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WriteRequest {
    Produce(RequestId),
    TxnOffsetCommit(RequestId),
}

/// The partitions of one request that need verification.
#[derive(Debug)]
pub(crate) struct Verification {
    pub(crate) requester: WriteRequest,
    pub(crate) transactional_id: String,
    pub(crate) producer: ProducerIdAndEpoch,
    pub(crate) protocol: ClientProtocol,
    pub(crate) partitions: Vec<PartitionName>,
    pub(crate) started_at: Mono,
}

/// Why a partition was not verified.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum VerificationError {
    /// The write is not part of the transaction. The producer gets this code.
    Rejected(ErrorCode),
    /// The coordinator could not decide, and the code gives the reason. The producer must get a retriable error.
    Unavailable(ErrorCode),
}

/// The result for each partition of a verification, in order.
pub(crate) type Verdicts = Vec<Result<(), VerificationError>>;

/// The verifications in progress.
#[derive(Debug, Default)]
pub(crate) struct Verifier {
    calls: LeaderCalls<Verification>,
    finished: VecDeque<(WriteRequest, Verdicts)>,
    is_stopping: bool,
}

impl Verifier {
    pub(crate) fn submit(&mut self, verification: Verification) {
        if self.is_stopping {
            self.fail(&verification, ErrorCode::CoordinatorNotAvailable);
        } else {
            self.calls.push(verification);
        }
    }

    /// Returns whether [`Self::poll`] has anything to do.
    pub(crate) fn has_queued_work(&self) -> bool {
        !self.finished.is_empty() || self.calls.has_unsent()
    }

    /// Returns the next finished verification, if any. If none has finished, sends the queued verifications first.
    pub(crate) fn poll(&mut self, cx: &mut Context<'_>) -> Option<(WriteRequest, Verdicts)> {
        if self.finished.is_empty() && self.calls.has_unsent() {
            for verification in self.calls.send(cx) {
                self.fail(&verification, ErrorCode::CoordinatorNotAvailable);
            }
        }
        self.finished.pop_front()
    }

    /// Handles an AddPartitionsToTxn response, or the request's failure (`None`).
    pub(crate) fn on_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &mut Context<'_>) {
        let results: OrdMap<&str, &AddPartitionsToTxnResult> = match body {
            Some(ResponseBody::AddPartitionsToTxn(response)) => {
                response.results_by_transaction.iter().map(|it| (it.transactional_id.as_str(), it)).collect()
            }
            _ => OrdMap::new(),
        };

        for verification in self.calls.complete(call) {
            let verdicts = verification.verdicts(results.get(verification.transactional_id.as_str()).copied());
            // Retry on CONCURRENT_TRANSACTIONS. An Apache Kafka coordinator returns that error until the markers of the
            // producer's previous transaction are written.
            let is_early = verdicts.contains(&Err(VerificationError::Unavailable(ErrorCode::ConcurrentTransactions)));
            let may_wait = cx.now.mono < verification.started_at.plus_ms(cx.config.transactions.concurrent_wait_ms);
            if is_early && may_wait && verification.protocol == ClientProtocol::ImplicitAdd {
                self.calls.retry(verification, cx);
            } else {
                self.finished.push_back((verification.requester, verdicts));
            }
        }
    }

    pub(crate) fn on_timer(&mut self, cx: &mut Context<'_>) {
        self.calls.on_timer(cx);
    }

    /// Fails the pending verifications whose coordinator is one of these brokers.
    pub(crate) fn give_up_on(&mut self, brokers: &[NodeId], image: &Image) {
        let coordinator_of = |it: &Verification| image.partition(it.log(image)?)?.leader;
        for verification in self.calls.remove_where(|it| coordinator_of(it).is_some_and(|node| brokers.contains(&node)))
        {
            self.fail(&verification, ErrorCode::CoordinatorNotAvailable);
        }
    }

    /// Fails all pending and future verifications, so that their requests do not delay the shutdown.
    pub(crate) fn stop(&mut self) {
        self.is_stopping = true;
        for verification in self.calls.remove_where(|_| true) {
            self.fail(&verification, ErrorCode::CoordinatorNotAvailable);
        }
    }

    fn fail(&mut self, verification: &Verification, code: ErrorCode) {
        let verdicts = alloc::vec![Err(VerificationError::Unavailable(code)); verification.partitions.len()];
        self.finished.push_back((verification.requester, verdicts));
    }
}

impl Verification {
    fn verdicts(&self, result: Option<&AddPartitionsToTxnResult>) -> Verdicts {
        let mut codes = OrdMap::new();
        for topic in result.into_iter().flat_map(|result| &result.topic_results) {
            let results = topic.results_by_partition.iter();
            codes.extend(results.map(|it| ((topic.name.as_str(), it.partition_index), it.partition_error_code)));
        }

        let verdict = |name: &PartitionName| {
            let code = codes.get(&(&*name.topic, name.partition.get())).copied().and_then(ErrorCode::from_code);
            self.verdict(code.unwrap_or(ErrorCode::NetworkException))
        };
        self.partitions.iter().map(verdict).collect()
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "all other errors are passed through")]
    fn verdict(&self, code: ErrorCode) -> Result<(), VerificationError> {
        Err(match code {
            ErrorCode::None => return Ok(()),
            // Replace PRODUCER_FENCED with INVALID_PRODUCER_EPOCH, so that the producer can recover by aborting. If the
            // producer really is fenced, the coordinator rejects the abort with PRODUCER_FENCED.
            ErrorCode::ProducerFenced => VerificationError::Rejected(ErrorCode::InvalidProducerEpoch),
            ErrorCode::TransactionAbortable if self.protocol == ClientProtocol::Original => {
                VerificationError::Rejected(ErrorCode::InvalidTxnState)
            }
            ErrorCode::ConcurrentTransactions
            | ErrorCode::CoordinatorLoadInProgress
            | ErrorCode::CoordinatorNotAvailable
            | ErrorCode::NotCoordinator
            | ErrorCode::NetworkException
            // These errors are retriable: the topic may be so new that the coordinator's metadata does not have it yet.
            | ErrorCode::UnknownTopicOrPartition
            | ErrorCode::OperationNotAttempted => VerificationError::Unavailable(code),
            code => VerificationError::Rejected(code),
        })
    }
}

impl CallItem for Verification {
    const LINK: Link = Link::Verification;
    const TIMER: Timer = Timer::Verifications;
    const TIMEOUT_MS: i64 = 10_000;

    fn retry_backoff_ms(config: &NodeConfig) -> i64 {
        config.transactions.concurrent_retry_backoff_ms
    }

    fn log(&self, image: &Image) -> Option<LogId> {
        coordinator_log(image, TRANSACTION_TOPIC, &self.transactional_id)
    }

    /// Takes at most one verification per transactional id, because the response identifies results only by that id.
    /// Further verifications for the same id stay queued.
    fn take_batch(queue: &mut VecDeque<Self>) -> Vec<Self> {
        let mut batch = Vec::new();
        let mut ids = OrdSet::new();
        let mut partitions = 0;
        for verification in core::mem::take(queue) {
            if partitions < ENTRIES_PER_STEP && ids.insert(verification.transactional_id.clone()) {
                partitions += verification.partitions.len();
                batch.push(verification);
            } else {
                queue.push_back(verification);
            }
        }

        batch
    }

    fn request(batch: &[Self]) -> RequestBody {
        let transactions = batch.iter().map(|verification| {
            let mut topics = OrdMap::<&str, Vec<i32>>::new();
            for name in &verification.partitions {
                topics.entry(&name.topic).or_default().push(name.partition.get());
            }

            let topic = |(name, partitions): (&str, _)| AddPartitionsToTxnTopic {
                name: name.to_string(),
                partitions,
                ..Default::default()
            };
            AddPartitionsToTxnTransaction {
                transactional_id: verification.transactional_id.clone(),
                producer_id: verification.producer.id.get(),
                producer_epoch: verification.producer.epoch.get(),
                verify_only: verification.protocol != ClientProtocol::ImplicitAdd,
                topics: topics.into_iter().map(topic).collect(),
                ..Default::default()
            }
        });
        AddPartitionsToTxnRequest { transactions: transactions.collect(), ..Default::default() }.into()
    }
}
