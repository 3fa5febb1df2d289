//! The applications that use the clients.

use std::collections::BTreeSet;

use ottla_client_core::{
    Admin, BatchId, Client, ClientConfig, Consumer, ConsumerConfig, GroupMetadata, Now, PartitionOffset, Producer,
    ProducerConfig, ProducerEvent, Record, Target, TopicPartition, TransactionState,
};
use ottla_protocol::ids::{NodeId, Offset};
use ottla_protocol::messages::MetadataRequest;

use super::broker::TOPIC;

/// The number of workloads that the first byte of an input selects from.
pub const WORKLOAD_COUNT: u8 = 7;
const BOOTSTRAP: (&str, &str) = ("bootstrap.servers", "b:9092");

pub(super) trait Workload {
    fn client(&mut self) -> &mut dyn Client;
    /// Handles the client's events and makes the next calls.
    fn act(&mut self, now: Now);
    fn close(&mut self, now: Now);
    /// Returns the number of batches, records or requests that have succeeded.
    fn successes(&self) -> usize;
}

pub(super) fn select(selector: u8, now: Now) -> Box<dyn Workload> {
    match selector % WORKLOAD_COUNT {
        0 => Box::new(Administering::new()),
        1 => Box::new(Producing::new(("delivery.timeout.ms", "2000"))),
        2 => Box::new(Producing::new(("transactional.id", "id"))),
        3 => Box::new(Consuming::new(now, ("partition.assignment.strategy", "range"))),
        4 => Box::new(Consuming::new(now, ("partition.assignment.strategy", "cooperative-sticky"))),
        5 => Box::new(Consuming::new(now, ("isolation.level", "read_committed"))),
        _ => Box::new(Consuming::new(now, ("group.protocol", "consumer"))),
    }
}

struct Administering {
    admin: Admin,
    token: u64,
    is_waiting: bool,
    successes: usize,
}

impl Administering {
    fn new() -> Self {
        let mut config = ClientConfig::default();
        config.set(BOOTSTRAP.0, BOOTSTRAP.1).expect("the setting is valid");
        Self {
            admin: Admin::new(config, 1).expect("the settings are valid"),
            token: 0,
            is_waiting: false,
            successes: 0,
        }
    }
}

impl Workload for Administering {
    fn client(&mut self) -> &mut dyn Client {
        &mut self.admin
    }

    fn act(&mut self, now: Now) {
        while let Some(event) = self.admin.poll_event() {
            assert!(self.is_waiting && event.token == self.token, "a request completes once");
            self.is_waiting = false;
            self.successes += usize::from(event.result.is_ok());
        }
        if !self.is_waiting {
            self.token = self.token + 1;
            self.is_waiting = true;
            let target = if self.token.is_multiple_of(2) { Target::Broker(NodeId::new(1)) } else { Target::Any };
            self.admin.send(now, self.token, target, MetadataRequest::default().into());
        }
    }

    fn close(&mut self, _: Now) {
        self.admin.close();
    }

    fn successes(&self) -> usize {
        self.successes
    }
}

struct Producing {
    producer: Producer,
    incomplete: BTreeSet<BatchId>,
    successes: usize,
}

impl Producing {
    fn new(setting: (&str, &str)) -> Self {
        let mut config = ProducerConfig::default();
        for (key, value) in [BOOTSTRAP, ("linger.ms", "2"), setting] {
            config.set(key, value).expect("the setting is valid");
        }
        let mut producer = Producer::new(config, 1).expect("the settings are valid");
        producer.combine_lingering_batches();
        Self { producer, incomplete: BTreeSet::new(), successes: 0 }
    }

    /// Returns whether the records were accepted.
    fn append(&mut self, now: Now) -> bool {
        let records = [Record::new(TOPIC).key("key"), Record::new(TOPIC), Record::new(TOPIC).partition(1)];
        records
            .iter()
            .all(|record| self.producer.append(now, record).map(|it| self.incomplete.insert(it.batch)).is_ok())
    }

    fn commit(&mut self, now: Now) {
        let partition = TopicPartition::new(TOPIC, 0);
        let offset = PartitionOffset { partition, topic_id: None, offset: Offset::new(1), leader_epoch: None };
        let group = GroupMetadata { group_id: "g".into(), member: None };
        // Ignore the results: both calls return an error if the transaction has already failed.
        let _ = self.producer.send_offsets_to_transaction(now, [offset], group);
        let _ = self.producer.commit_transaction(now);
    }
}

impl Workload for Producing {
    fn client(&mut self) -> &mut dyn Client {
        &mut self.producer
    }

    fn act(&mut self, now: Now) {
        while let Some(event) = self.producer.poll_event() {
            self.successes += usize::from(matches!(event, ProducerEvent::Acked { .. }));
            let batch = match event {
                ProducerEvent::Acked { batch, .. } => Some(batch.id),
                ProducerEvent::Failed { batch, .. } => batch,
                _ => None,
            };
            assert!(batch.is_none_or(|batch| self.incomplete.remove(&batch)), "a batch completes once");
        }
        let result = match self.producer.transaction_state() {
            Some(TransactionState::Uninitialized) => self.producer.init_transactions(now),
            Some(TransactionState::Ready) => self.producer.begin_transaction(now),
            Some(TransactionState::AbortRequired(_)) => self.producer.abort_transaction(now),
            _ => Ok(()),
        };
        result.expect("the call is valid in this state");
        if self.append(now) && self.producer.transaction_state().is_some() {
            self.commit(now);
        }
    }

    fn close(&mut self, now: Now) {
        self.producer.close(now);
    }

    fn successes(&self) -> usize {
        self.successes
    }
}

struct Consuming {
    consumer: Consumer,
    successes: usize,
}

impl Consuming {
    fn new(now: Now, setting: (&str, &str)) -> Self {
        let mut config = ConsumerConfig::default();
        let intervals = [("heartbeat.interval.ms", "20"), ("auto.commit.interval.ms", "30")];
        for (key, value) in [BOOTSTRAP, ("group.id", "g"), setting].into_iter().chain(intervals) {
            config.set(key, value).expect("the setting is valid");
        }
        let mut consumer = Consumer::new(config, 1).expect("the settings are valid");
        consumer.subscribe(now, [TOPIC]);
        Self { consumer, successes: 0 }
    }
}

impl Workload for Consuming {
    fn client(&mut self) -> &mut dyn Client {
        &mut self.consumer
    }

    fn act(&mut self, now: Now) {
        self.successes += self.consumer.poll(now, usize::MAX).len();
        while self.consumer.poll_event().is_some() {}
    }

    fn close(&mut self, now: Now) {
        self.consumer.close(now);
    }

    fn successes(&self) -> usize {
        self.successes
    }
}
