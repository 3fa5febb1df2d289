//! Scripted reads and lookups of records in remote storage. Most reproduce a bug that another implementation has had.

use ottla_extension::problem::NodeProblem;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, Offset, PartitionId, Timestamp};
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::{FetchRequest, ListOffsetsRequest, RequestBody, ResponseBody};
use ottla_protocol::records::batches;

use super::super::bucket::StoreFault;
use super::super::machine::ADMIN;
use super::super::network::Fault;
use super::super::probes::Purpose;
use super::scenarios::SECOND_US;
use super::tiering::{FOREVER_US, plan};
use super::{Plan, Simulation};
use crate::simulation::{Host, PlannedTransactions};

/// A partition's error code, the size of its records, and the offset after them.
type Fetched = (i16, usize, Option<i64>);

impl Simulation {
    /// Returns one node without clients. Both partitions have only remote records, and nothing is cached.
    fn with_remote_records() -> Self {
        let mut sim = Self::tiered(plan(1, &[]));
        sim.stop_clients();
        sim.assert_caught_up();
        sim.restart();
        sim.run_for(SECOND_US);
        let other = LogId { partition: PartitionId::new(1), ..sim.log() };
        assert!(sim.machines[0].local_start_of(other) > Some(Offset::ZERO));
        sim
    }

    fn restart(&mut self) {
        self.stop(0);
        self.run_until("the node is back", Self::is_healthy);
    }

    pub(super) fn await_response(&mut self) -> ResponseBody {
        self.run_until("the node responds", |sim| !sim.probes.responses.is_empty());
        self.probes.responses.pop().unwrap()
    }

    /// Sends a fetch of the first partitions, at these `offsets`.
    fn send_fetch(&mut self, offsets: &[i64], max_bytes: i32) {
        let partition = |(partition, from): (i32, &i64)| FetchPartition {
            partition,
            fetch_offset: *from,
            partition_max_bytes: 1000,
            ..Default::default()
        };
        let partitions = (0..).zip(offsets).map(partition).collect();
        let topics = vec![FetchTopic { topic: "topic-0".into(), partitions, ..Default::default() }];
        let request = FetchRequest { max_wait_ms: 400, min_bytes: 1, max_bytes, topics, ..Default::default() };
        self.probe(0, ADMIN, Purpose::Script, 12, &request.into());
    }

    fn await_fetched(&mut self) -> Vec<Fetched> {
        let ResponseBody::Fetch(response) = self.await_response() else { panic!("not a fetch response") };
        let partitions = response.responses[0].partitions.iter().map(|it| {
            let bytes = it.records.as_ref().and_then(|it| it.in_memory()).map_or(&[][..], |bytes| bytes);
            (it.error_code, bytes.len(), batches(bytes).flatten().last().map(|it| it.header().next_offset().get()))
        });
        partitions.collect()
    }

    fn fetch(&mut self, offsets: &[i64], max_bytes: i32) -> Vec<Fetched> {
        self.send_fetch(offsets, max_bytes);
        self.await_fetched()
    }

    fn offset_at(&mut self, timestamp: i64) -> i64 {
        let partitions = vec![ListOffsetsPartition { timestamp, ..Default::default() }];
        let topics = vec![ListOffsetsTopic { name: "topic-0".into(), partitions, ..Default::default() }];
        let request: RequestBody = ListOffsetsRequest { replica_id: -1, topics, ..Default::default() }.into();
        self.probe(0, ADMIN, Purpose::Script, 7, &request);
        let ResponseBody::ListOffsets(response) = self.await_response() else { panic!("not a lookup's response") };
        assert_eq!(response.topics[0].partitions[0].error_code, 0);
        response.topics[0].partitions[0].offset
    }

    fn downloaded_bytes(&self) -> u64 {
        self.tiering.bucket.store().downloaded_bytes
    }
}

/// KAFKA-14915, KAFKA-19462, KAFKA-19795 and KAFKA-19763.
#[test]
fn one_fetch_serves_several_remote_partitions_within_its_size_limit() {
    for (max_bytes, served) in [(1 << 20, 2), (1, 1)] {
        let mut sim = Simulation::with_remote_records();
        // The reads outlast this request, so both are ready for the next.
        sim.break_store(StoreFault::Slow, None, FOREVER_US);
        assert_eq!(sim.fetch(&[0, 0], max_bytes), [(0, 0, None); 2]);
        sim.run_for(4 * SECOND_US);
        let fetched = sim.fetch(&[0, 0], max_bytes);
        assert_eq!(fetched.iter().filter(|(_, size, _)| *size > 0).count(), served, "{fetched:?}");
    }
}

/// KAFKA-19599.
#[test]
fn a_fetch_waits_while_the_list_of_segments_is_being_loaded() {
    let mut sim = Simulation::with_remote_records();
    sim.restart();
    assert!(sim.machines[0].node().unwrap().remote_storage().partitions.iter().all(|it| it.segments == 0));
    let fetches = (1..).find(|_| sim.fetch(&[0], 1 << 20)[0].2.is_some() || sim.now > 60 * SECOND_US).unwrap();
    assert!(fetches <= 3, "{fetches} fetches");
}

/// Redpanda's issue 15422.
#[test]
fn a_reader_continues_after_a_segment_that_is_deleted_during_its_download() {
    let mut sim = Simulation::with_remote_records();
    let start = sim.local_start().unwrap();
    sim.produce(Timestamp::new(sim.wall()));
    sim.await_local_deletion();
    sim.break_store(StoreFault::Slow, None, FOREVER_US);
    sim.send_fetch(&[0], 1 << 20);
    sim.delete_records(start);
    sim.heal_store();
    assert_eq!(sim.await_fetched()[0].2, None);
    sim.assert_caught_up();
    assert_eq!(sim.fetch(&[0], 1 << 20)[0].0, ErrorCode::OffsetOutOfRange.code());
    assert_eq!(sim.fetch(&[start.get()], 1 << 20)[0].2, Some(start.get() + 10));
}

/// KAFKA-15802, and Redpanda's issues 28642 and 16479.
#[test]
fn lookups_by_timestamp_cross_the_tiers_and_use_only_the_finished_segment_that_they_need() {
    let mut sim = Simulation::with_remote_records();
    let remote_at = sim.wall() + 100_000;
    let local_at = sim.wall() + 200_000;
    let remote = sim.produce(Timestamp::new(remote_at)).get();
    sim.await_local_deletion();
    let before = sim.downloaded_bytes();
    assert_eq!(sim.offset_at(remote_at), remote);
    assert!((1..3000).contains(&(sim.downloaded_bytes() - before)), "only one small segment is downloaded");

    sim.break_store(StoreFault::Hang, None, FOREVER_US);
    let local = sim.produce(Timestamp::new(local_at)).get();
    let requests = sim.tiering.bucket.store().requests;
    sim.run_until("the upload has started", |sim| sim.tiering.bucket.store().requests > requests);
    let found = [remote_at - 1, remote_at, remote_at + 1, local_at, local_at + 1].map(|at| sim.offset_at(at));
    assert_eq!(found, [remote, remote, local, local, -1]);
}

/// KAFKA-16780, and the plugin's issues 479 and 584.
#[test]
fn reads_outlast_their_fetches_and_download_each_byte_once() {
    let mut sim = Simulation::tiered(plan(1, &[]).with_transactions(PlannedTransactions::of(0)));
    sim.await_local_deletion();
    sim.drain();
    sim.break_store(StoreFault::Slow, None, FOREVER_US);
    while !sim.is_done() {
        assert!(sim.step() && sim.now < 30 * SECOND_US, "the readers make no progress");
    }
    let store = sim.tiering.bucket.store();
    let stored_bytes: u64 = store.objects.values().map(|it| it.len() as u64).sum();
    assert!((10_000..=stored_bytes).contains(&store.downloaded_bytes), "{} of {stored_bytes}", store.downloaded_bytes);
}

#[test]
fn a_read_continues_if_local_retention_deletes_the_marker_that_it_needs() {
    let plan = plan(1, &[]).with_transactions(PlannedTransactions::of(0));
    let mut sim = Simulation::tiered(Plan { work_us: 10 * SECOND_US, ..plan });
    sim.break_store(StoreFault::Slow, None, FOREVER_US);
    let report = sim.run();
    assert_eq!(report.history.operations.iter().find(|op| op.error == Some("KAFKA_STORAGE_ERROR")), None);
}

#[test]
fn a_damaged_download_is_no_longer_reported_once_the_object_can_be_read() {
    let mut sim = Simulation::tiered(plan(1, &[]));
    sim.drain();
    sim.break_store(StoreFault::Corrupt, None, FOREVER_US);
    let is_reported =
        |sim: &Simulation| sim.machines[0].node().unwrap().problems().any(|it| matches!(it, NodeProblem::Tiering(_)));
    sim.run_until("a read fails", is_reported);
    sim.heal_store();
    // No client repeats the read.
    let links: Vec<_> = (0..sim.clients.len()).map(|client| (Host::Client(client), Host::Machine(0))).collect();
    sim.apply_network_fault(0, &links, Fault::Blocked, FOREVER_US);
    sim.run_until("the problem is gone", |sim| !is_reported(sim));
}
