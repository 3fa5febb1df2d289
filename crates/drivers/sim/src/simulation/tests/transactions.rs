//! Reproduces the transaction failures that Jepsen found in Apache Kafka, Redpanda and Bufstream, on a cluster with
//! replication factor 3. The checkers verify the history at the end.

use std::sync::Arc;

use ottla_client_core::TransactionProtocol::{self, Original, V2};
use ottla_protocol::messages::ApiKey;

use super::super::coordinator_faults::CoordinatorFault;
use super::{Plan, Simulation};
use crate::checkers;
use crate::history::{History, LateRequest, Outcome};
use crate::simulation::{PlannedTopic, PlannedTransactions};

const SECOND_US: u64 = 1_000_000;

impl Simulation {
    /// Returns a healthy cluster in which a copier (a consume-transform-produce client) has committed a transaction.
    fn transacting(protocols: &'static [TransactionProtocol], late_apis: &'static [ApiKey]) -> Self {
        let configs = vec![("min.insync.replicas", "2".to_owned())];
        let topic = PlannedTopic { name: Arc::from("topic-0"), partitions: 3, replication_factor: 3, configs };
        let transactions = PlannedTransactions {
            protocols,
            has_rival: false,
            copiers: 2,
            copiers_stall_often: false,
            late_apis,
            late_one_in: 3,
            ..PlannedTransactions::of(0)
        };
        let plan = Plan {
            machines: 3,
            voters: 3,
            topics: vec![topic],
            ..Plan::of_scenario(0).with_transactions(transactions)
        };
        let mut sim = Self::new(0, plan);
        sim.run_until("a copier commits", |sim| {
            sim.history.transactions().any(|(op, it)| op.outcome == Outcome::Ok && it.input.is_some())
        });
        assert!(sim.history.transactions().all(|(op, it)| op.outcome != Outcome::Ok || it.protocol == protocols[0]));
        sim
    }

    /// Runs until `count` late requests have arrived while a later transaction of their producer was open.
    fn await_late_requests(&mut self, count: usize) {
        let is_hit = |history: &History, late: &LateRequest| {
            history.transactions().any(|(op, it)| {
                it.producer.is_some_and(|producer| producer.id == late.producer.id)
                    && late.duplicate_of.is_some_and(|sent| sent < op.invoked)
                    && (op.invoked..it.commit_invoked.unwrap_or(op.completed)).contains(&late.arrived)
            })
        };
        for _ in 0..60 {
            self.run_for(SECOND_US);
            let late_requests = self.history.excuses.record().late_requests.clone();
            if late_requests.iter().filter(|late| is_hit(&self.history, late)).count() >= count {
                return;
            }
        }
        panic!("fewer than {count} late requests arrived during a later transaction");
    }

    /// Drains the clients, and asserts that there are no anomalies even without the checkers' exception for late
    /// requests (see `checkers/transactions.rs`).
    fn verify_strictly(mut self) {
        self.drain();
        let report = self.run();
        assert_eq!(report.anomalies, []);
        assert_eq!(checkers::check(&report.history.with(|it| it.late_requests.clear())), []);
    }
}

#[test]
fn late_end_txn_does_not_end_the_next_transaction() {
    let mut sim = Simulation::transacting(&[V2], &[ApiKey::EndTxn]);
    sim.await_late_requests(10);
    sim.verify_strictly();
}

/// Reproduces KAFKA-17754. The test shows that a late EndTxn has an effect, and that the checkers therefore need their
/// exception for late requests.
#[test]
fn late_end_txn_tears_a_transaction_of_the_original_protocol() {
    let mut sim = Simulation::transacting(&[Original], &[ApiKey::EndTxn]);
    sim.await_late_requests(10);
    sim.drain();
    let report = sim.run();
    assert_eq!(report.anomalies, []);
    let unexcused = checkers::check(&report.history.with(|it| it.late_requests.clear()));
    assert!(unexcused.iter().any(|anomaly| anomaly.name == "torn-transaction"), "{unexcused:?}");
}

#[test]
fn late_produce_does_not_join_the_next_transaction() {
    for protocols in [&[Original], &[V2]] {
        let mut sim = Simulation::transacting(protocols, &[ApiKey::Produce]);
        sim.await_late_requests(10);
        sim.verify_strictly();
    }
}

#[test]
fn new_coordinator_writes_the_markers_of_a_prepared_transaction() {
    const ABSENCE_US: u64 = 8 * SECOND_US;
    for protocols in [&[Original], &[V2]] {
        for fault in [CoordinatorFault::Crash(ABSENCE_US), CoordinatorFault::Partition(ABSENCE_US)] {
            let mut sim = Simulation::transacting(protocols, &[]);
            sim.coordinator_fault = Some(fault);
            sim.run_until("a coordinator ends a transaction", |sim| sim.coordinator_fault.is_none());
            let open = sim.ledger.open_transactions();
            let lost_at = sim.now;
            assert!(!open.is_empty());
            sim.run_until("the markers are written", |sim| sim.ledger.open_transactions().is_disjoint(&open));
            assert!(sim.now < lost_at + ABSENCE_US, "the markers waited for the old coordinator");
            sim.drain();
            assert_eq!(sim.run().anomalies, []);
        }
    }
}
