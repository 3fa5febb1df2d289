//! The transactional producer of one process. It records its transactions and batches in the history.

use std::sync::Arc;

use ottla_client_core::{
    Acks, Address, Client as _, GroupMetadata, PartitionOffset, ProduceError, Producer, ProducerConfig, ProducerEvent,
    TransactionEvent, TransactionProtocol, TransactionState,
};
use ottla_protocol::messages::{ApiKey, RequestBody, ResponseBody};

use crate::client::link::{Link, random_config};
use crate::client::sends::{FIRST_VERSION_WITH_ZSTD, SendRecorder};
use crate::client::{ClientEvent, ClientIo};
use crate::history::{OpKind, Outcome, ProducerIdentity, Transaction, TransactionInput};

/// The longest `transaction.timeout.ms` of any producer.
pub(crate) const TRANSACTION_TIMEOUT_MS_MAX: u32 = 4_000;

/// The minimum API versions for every producer. InitProducerId needs v3 to bump the epoch (KIP-360), and
/// TxnOffsetCommit needs v3 to name the group member (KIP-447).
const MIN_VERSIONS: &[(ApiKey, i16)] = &[
    (ApiKey::FindCoordinator, 1),
    (ApiKey::InitProducerId, 3),
    (ApiKey::AddPartitionsToTxn, 0),
    (ApiKey::AddOffsetsToTxn, 0),
    (ApiKey::Produce, FIRST_VERSION_WITH_ZSTD),
    (ApiKey::TxnOffsetCommit, 3),
    (ApiKey::EndTxn, 0),
];
const MIN_VERSIONS_V2: &[(ApiKey, i16)] =
    &[(ApiKey::ApiVersions, 3), (ApiKey::Produce, 12), (ApiKey::TxnOffsetCommit, 5), (ApiKey::EndTxn, 5)];

const VALID_CALL: &str = "the application checks the producer's state before each call";

/// The settings that a transactional application keeps across restarts.
#[derive(Debug, Clone)]
pub(crate) struct SessionSetup {
    pub(crate) bootstrap: Vec<Address>,
    pub(crate) transactional_id: Arc<str>,
    /// Each process picks one of these protocols.
    pub(crate) protocols: &'static [TransactionProtocol],
}

#[derive(Debug)]
struct OpenTransaction {
    invoked: u64,
    transaction: Transaction,
    /// The number of EndTxn requests that were sent to commit the transaction.
    commit_requests: u32,
}

#[derive(Debug)]
pub(super) struct Session {
    process: u32,
    started_at: u64,
    transactional_id: Arc<str>,
    producer: Producer,
    protocol: TransactionProtocol,
    link: Link,
    sends: SendRecorder,
    open: Option<OpenTransaction>,
}

impl Session {
    /// Creates a producer with a random config, and initializes it.
    pub(super) fn start(process: u32, setup: &SessionSetup, io: &mut ClientIo<'_>) -> Self {
        let protocol = *io.random.pick(setup.protocols);
        let is_v2 = protocol == TransactionProtocol::V2;
        let min_versions = [MIN_VERSIONS, if is_v2 { MIN_VERSIONS_V2 } else { &[] }].concat();
        let config = ProducerConfig {
            client: random_config(process, &setup.bootstrap, &min_versions, io),
            transactional_id: Some(setup.transactional_id.to_string()),
            transaction_timeout_ms: *io.random.pick(&[700, 2_000, TRANSACTION_TIMEOUT_MS_MAX]),
            enable_transaction_v2: is_v2,
            linger_ms: *io.random.pick(&[0, 5, 40]),
            batch_size: *io.random.pick(&[500, 16_384]),
            delivery_timeout_ms: *io.random.pick(&[1_500, 300_000]),
            ..ProducerConfig::default()
        };

        let mut producer = Producer::new(config, io.random.next()).expect("the generated config is valid");
        producer.init_transactions(io.clock()).expect(VALID_CALL);

        Self {
            process,
            started_at: io.now,
            transactional_id: Arc::clone(&setup.transactional_id),
            producer,
            protocol,
            link: Link::default(),
            sends: SendRecorder::new(process, Acks::All),
            open: None,
        }
    }

    pub(super) fn state(&self) -> TransactionState {
        self.producer.transaction_state().expect("the producer has a transactional id")
    }

    pub(super) fn next_deadline(&self) -> Option<u64> {
        self.producer.next_deadline()
    }

    /// Returns a duration in µs that is within 25% of the transaction timeout, and exceeds it about half the time.
    pub(super) fn random_stall_us(&self, io: &mut ClientIo<'_>) -> u64 {
        let timeout_us = u64::from(self.producer.config().transaction_timeout_ms) * 1000;
        io.random.between(timeout_us * 3 / 4, timeout_us * 5 / 4)
    }

    /// Begins a transaction and writes its first records.
    pub(super) fn begin(&mut self, input: Option<TransactionInput>, io: &mut ClientIo<'_>) {
        self.producer.begin_transaction(io.clock()).expect(VALID_CALL);

        let transaction = Transaction {
            transactional_id: Arc::clone(&self.transactional_id),
            protocol: self.protocol,
            producer: None,
            values: Vec::new(),
            input,
            commit_invoked: None,
        };
        self.open = Some(OpenTransaction { invoked: io.now, transaction, commit_requests: 0 });
        self.write(io);
    }

    /// Writes a few records to random partitions.
    pub(super) fn write(&mut self, io: &mut ClientIo<'_>) {
        let Some(open) = &mut self.open else { return };
        for _ in 0..=io.random.below(3) {
            let tp = io.random_partition();
            let padding = usize::try_from(io.random.below(300)).unwrap_or(0);
            open.transaction.values.push(self.sends.send(&mut self.producer, &tp, padding, io));
        }
    }

    pub(super) fn send_offsets(&mut self, offsets: Vec<PartitionOffset>, group: GroupMetadata, io: &ClientIo<'_>) {
        self.producer.send_offsets_to_transaction(io.clock(), offsets, group).expect(VALID_CALL);
    }

    pub(super) fn commit(&mut self, io: &ClientIo<'_>) {
        self.producer.commit_transaction(io.clock()).expect(VALID_CALL);
    }

    pub(super) fn abort(&mut self, io: &ClientIo<'_>) {
        self.producer.abort_transaction(io.clock()).expect(VALID_CALL);
    }

    /// Passes an event to the producer. Returns the transaction's outcome if the event ended the transaction.
    pub(super) fn step(&mut self, event: &ClientEvent, io: &mut ClientIo<'_>) -> Option<Outcome> {
        self.producer.step(io.clock(), self.link.input(event));
        self.process_output(event, io)
    }

    /// Executes the producer's effects and records its events. Returns the outcome of the transaction if it has ended.
    pub(super) fn process_output(&mut self, cause: &ClientEvent, io: &mut ClientIo<'_>) -> Option<Outcome> {
        let requests = self.link.execute(&mut self.producer, io);
        self.sends.on_requests(&requests, &self.link);

        if let Some(open) = &mut self.open
            && requests.iter().any(|sent| matches!(&sent.body, RequestBody::EndTxn(request) if request.committed))
        {
            open.transaction.commit_invoked.get_or_insert(io.now);
            open.commit_requests += 1;
        }

        let mut outcome = None;
        while let Some(event) = self.producer.poll_event() {
            self.sends.on_event(&event, cause, io);
            match (event, &mut self.open) {
                (ProducerEvent::Sent { producer: Some(identity), .. }, Some(open)) => {
                    open.transaction.producer =
                        Some(ProducerIdentity { id: identity.id.get(), epoch: identity.epoch.get() });
                }
                (ProducerEvent::Transaction(event), _) => outcome = self.on_event(event, cause, io).or(outcome),
                _ => {}
            }
        }

        outcome
    }

    /// Ends the process as a crash would: closes its connections without ending the open transaction.
    pub(super) fn exit(mut self, io: &mut ClientIo<'_>) {
        let may_be_committed = self.open.as_ref().is_some_and(|open| open.commit_requests > 0);
        self.record(if may_be_committed { Outcome::Unknown } else { Outcome::Fail }, None, io);
        self.link.close(io);
        self.sends.abandon(io);
    }

    fn on_event(&mut self, event: TransactionEvent, cause: &ClientEvent, io: &mut ClientIo<'_>) -> Option<Outcome> {
        match event {
            TransactionEvent::Initialized { producer_id, epoch, protocol } => {
                self.protocol = protocol;
                let producer = Some(ProducerIdentity { id: producer_id.get(), epoch: epoch.get() });
                self.record_init(Outcome::Ok, None, producer, io);
                None
            }
            TransactionEvent::Committed => self.record(Outcome::Ok, None, io),
            TransactionEvent::Aborted => self.record(Outcome::Fail, None, io),
            TransactionEvent::Fatal(error) => {
                let Some(open) = &self.open else {
                    self.record_init(Outcome::Unknown, Some(error), None, io);
                    return None;
                };

                // An EndTxn error proves only that the last commit request failed. An earlier one may have succeeded.
                let is_rejected =
                    matches!(cause, ClientEvent::Frame { body, .. } if matches!(**body, ResponseBody::EndTxn(_)));
                let may_be_committed = open.commit_requests > u32::from(is_rejected);
                self.record(if may_be_committed { Outcome::Unknown } else { Outcome::Fail }, Some(error), io)
            }
            TransactionEvent::OffsetsSent | TransactionEvent::AbortRequired(_) => None,
        }
    }

    fn record(&mut self, outcome: Outcome, error: Option<ProduceError>, io: &mut ClientIo<'_>) -> Option<Outcome> {
        let OpenTransaction { invoked, transaction, .. } = self.open.take()?;
        let kind = OpKind::Transaction(Box::new(transaction));
        io.record(self.process, invoked, outcome, error.map(ProduceError::name), kind);
        Some(outcome)
    }

    fn record_init(
        &self,
        outcome: Outcome,
        error: Option<ProduceError>,
        producer: Option<ProducerIdentity>,
        io: &mut ClientIo<'_>,
    ) {
        let kind = OpKind::InitTransactions { transactional_id: Arc::clone(&self.transactional_id), producer };
        io.record(self.process, self.started_at, outcome, error.map(ProduceError::name), kind);
    }
}
