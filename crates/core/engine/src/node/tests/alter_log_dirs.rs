//! AlterReplicaLogDirs, and the moves that it starts.

use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, NodeId, PartitionId, Uuid};
use ottla_protocol::messages::alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
use ottla_protocol::messages::{
    AlterReplicaLogDirsRequest, DeleteTopicsRequest, DescribeLogDirsRequest, RequestBody, ResponseBody,
};
use ottla_storage_api::log::{
    DiskJob, DiskReport, LogDirUsage, LogMove, MoveProgress, MoveReport, MoveStep, ScannedFuture, StorageError,
    StorageErrorKind,
};

use crate::controller::tests::cluster::Cluster;
use crate::interface::input::Input;
use crate::metadata::tests::create;
use crate::metadata::tests::driver::{LOG_DIR, alter_config_request};

const B: Uuid = Uuid::from_u128(7 << 100);
const C: Uuid = Uuid::from_u128(8 << 100);
const DIRS: [(Uuid, &str); 3] = [(LOG_DIR, "/a"), (B, "/b"), (C, "/c")];

/// Node 1 with three log directories, and `orders-0` in the first. `orders-1` is on another broker.
struct Fixture {
    cluster: Cluster,
    log: LogId,
    offline: Option<Uuid>,
}

impl Fixture {
    fn new() -> Self {
        let mut cluster = Cluster::with(&[2], &[("log.dirs", "/a,/b,/c")]);
        let topic_id = cluster.create("orders", &[&[1], &[2]]);
        cluster.node.log_dirs = DIRS.map(|(id, _)| (id, true)).to_vec();
        cluster.node.crash(false);
        Self { cluster, log: LogId { topic_id, partition: PartitionId::new(0) }, offline: None }
    }

    /// Returns a fixture in which the controller has accepted `B`, and the swap is in flight.
    fn swapping() -> Self {
        let mut f = Self::new();
        assert_eq!(f.alter("/b"), ErrorCode::None);
        f.complete(B, MoveStep::Copy, copied(0, true));
        assert_eq!(f.assigned(), B);
        f
    }

    fn request(&mut self, body: impl Into<RequestBody>) -> ResponseBody {
        let node = &mut self.cluster.node;
        let id = node.send(2, body);
        let Some(DiskJob::DescribeLogDirs(ticket)) = node.jobs.pop() else { panic!("no disk job") };
        let usage = |(id, path): (Uuid, &str)| LogDirUsage {
            id,
            path: path.into(),
            is_online: self.offline != Some(id),
            total_bytes: None,
            usable_bytes: None,
            logs: Vec::from_iter((id == LOG_DIR).then_some((self.log, 500))),
        };
        node.step(Input::Disk(DiskReport::LogDirsDescribed(ticket, DIRS.map(usage).to_vec())));
        node.take_response(id).unwrap()
    }

    fn alter(&mut self, path: &str) -> ErrorCode {
        self.alter_partition(path, "orders", 0)
    }

    fn alter_partition(&mut self, path: &str, topic: &str, partition: i32) -> ErrorCode {
        let topic = AlterReplicaLogDirTopic { name: topic.into(), partitions: vec![partition], ..Default::default() };
        let dirs = vec![AlterReplicaLogDir { path: path.into(), topics: vec![topic], ..Default::default() }];
        let response = self.request(AlterReplicaLogDirsRequest { dirs, ..Default::default() });
        let ResponseBody::AlterReplicaLogDirs(response) = response else { panic!("{response:?}") };
        ErrorCode::from_code(response.results[0].partitions[0].error_code).unwrap()
    }

    /// Returns the size of the replica in each directory, and whether it is a future replica.
    fn describe(&mut self) -> Vec<Option<(i64, bool)>> {
        let response = self.request(DescribeLogDirsRequest { topics: None, ..Default::default() });
        let ResponseBody::DescribeLogDirs(response) = response else { panic!("{response:?}") };
        let partitions = response.results.iter().map(|dir| dir.topics.first().map(|topic| &topic.partitions[0]));
        partitions.map(|it| it.map(|it| (it.partition_size, it.is_future_key))).collect()
    }

    fn take_job(&mut self) -> Option<LogMove> {
        let mut moves = self.cluster.node.jobs.drain(..).filter(|job| matches!(job, DiskJob::Move(_)));
        let Some(DiskJob::Move(job)) = moves.next() else { return None };
        assert_eq!(moves.next(), None);
        Some(job)
    }

    /// Asserts that this is the job in flight, and reports its result.
    fn complete(&mut self, target: Uuid, step: MoveStep, result: Result<MoveReport, StorageError>) {
        assert_eq!(self.take_job().map(|job| (job.log, job.target, job.step)), Some((self.log, target, step)));
        self.cluster.node.step(Input::Disk(DiskReport::Moved(self.log, result)));
    }

    fn cordon(&mut self, broker: &str, paths: Option<&str>) -> ErrorCode {
        let response = self.cluster.node.call(1, alter_config_request(4, broker, "cordoned.log.dirs", paths));
        ErrorCode::from_code(response.responses[0].error_code).unwrap()
    }

    /// Returns the replica's directory according to the controller.
    fn assigned(&self) -> Uuid {
        self.cluster.node.image().partition(self.log).unwrap().directory_of(NodeId::new(1)).unwrap()
    }
}

fn copied(bytes: u64, is_caught_up: bool) -> Result<MoveReport, StorageError> {
    Ok(MoveReport::Copied(MoveProgress { copied_bytes: bytes, size_bytes: bytes, is_caught_up, ..Default::default() }))
}

fn swapped() -> Result<MoveReport, StorageError> {
    Ok(MoveReport::Swapped { progress: MoveProgress::default(), error: None })
}

fn failed(kind: StorageErrorKind, log_dir: Uuid) -> Result<MoveReport, StorageError> {
    Err(StorageError { kind, log_dir: Some(log_dir), detail: "broken".into() })
}

#[test]
fn requests_that_start_no_move_get_the_errors_of_apache_kafka() {
    let mut f = Fixture { offline: Some(C), ..Fixture::new() };
    for (path, topic, partition, expected) in [
        ("/a", "orders", 0, ErrorCode::None),
        ("/a/", "orders", 0, ErrorCode::None),
        ("/a", "orders", 1, ErrorCode::ReplicaNotAvailable),
        ("/a", "orders", 2, ErrorCode::UnknownTopicOrPartition),
        ("/a", &"x".repeat(214), 0, ErrorCode::InvalidTopicException),
        ("/b", "orders", 0, ErrorCode::KafkaStorageError),
        ("/c", "orders", 0, ErrorCode::KafkaStorageError),
        ("/absent", "orders", 0, ErrorCode::LogDirNotFound),
    ] {
        assert_eq!(f.alter_partition(path, topic, partition), expected, "{path} {topic}-{partition}");
        assert_eq!(f.take_job(), None);
    }
}

#[test]
fn replica_is_created_in_the_directory_that_was_requested_for_it() {
    let mut f = Fixture::new();
    assert_eq!(f.alter_partition("/c", "new", 0), ErrorCode::UnknownTopicOrPartition);
    f.log.topic_id = f.cluster.create("new", &[&[1]]);
    assert_eq!((f.assigned(), f.take_job()), (C, None));
}

#[test]
fn swap_waits_until_the_copy_has_caught_up_and_the_controller_has_accepted_the_directory() {
    let mut f = Fixture::new();
    assert_eq!(f.alter("/b"), ErrorCode::None);
    f.complete(B, MoveStep::Copy, copied(200, false));
    assert_eq!((f.describe(), f.assigned()), (vec![Some((500, false)), Some((200, true)), None], LOG_DIR));
    f.cluster.node.holds_flushes = true;
    f.complete(B, MoveStep::Copy, copied(300, true));
    assert_eq!(f.take_job(), None);
    f.cluster.node.holds_flushes = false;
    f.cluster.node.flush();
    f.complete(B, MoveStep::Swap, copied(300, false));
    f.complete(B, MoveStep::Copy, copied(300, true));
    f.complete(B, MoveStep::Swap, swapped());
    assert_eq!((f.describe(), f.assigned(), f.take_job()), (vec![None, Some((500, false)), None], B, None));
}

#[test]
fn throttle_delays_steps_until_it_is_raised() {
    let mut f = Fixture::new();
    let set_rate = |f: &mut Fixture, rate| {
        f.cluster.node.call(1, alter_config_request(4, "1", "replica.alter.log.dirs.io.max.bytes.per.second", rate));
    };
    set_rate(&mut f, Some("100"));
    f.alter("/b");
    f.complete(B, MoveStep::Copy, copied(4096, false));
    f.cluster.node.advance_with_ticks(2000);
    assert_eq!(f.take_job(), None);
    set_rate(&mut f, None);
    f.cluster.node.advance_with_ticks(200);
    assert!(f.take_job().is_some_and(|job| job.max_bytes > 1 << 20));
}

#[test]
fn future_log_is_discarded_only_after_the_controller_has_the_old_directory_again() {
    let mut f = Fixture::swapping();
    f.alter("/c");
    f.cluster.node.holds_flushes = true;
    f.complete(B, MoveStep::Swap, copied(0, false));
    assert_eq!((f.take_job(), f.describe()), (None, vec![Some((500, false)), None, Some((0, true))]));
    f.cluster.node.flush();
    assert_eq!(f.assigned(), LOG_DIR);
    f.complete(B, MoveStep::Discard, Ok(MoveReport::Discarded));
    f.complete(C, MoveStep::Copy, copied(0, false));
}

#[test]
fn replica_moves_back_if_the_cancellation_comes_during_the_swap() {
    let mut f = Fixture::swapping();
    f.alter("/a");
    f.complete(B, MoveStep::Swap, swapped());
    f.complete(LOG_DIR, MoveStep::Copy, copied(0, false));
}

#[test]
fn full_or_failed_target_ends_the_move_and_leaves_the_replica_online() {
    for kind in [StorageErrorKind::Full, StorageErrorKind::Io] {
        let mut f = Fixture::swapping();
        f.complete(B, MoveStep::Swap, failed(kind, B));
        f.complete(B, MoveStep::Discard, Ok(MoveReport::Discarded));
        assert_eq!((f.assigned(), f.take_job()), (LOG_DIR, None), "{kind:?}");
        assert_eq!(f.cluster.node.image().partition(f.log).unwrap().leader, Some(NodeId::new(1)), "{kind:?}");
    }
}

#[test]
fn damage_pauses_the_move() {
    let mut f = Fixture::swapping();
    f.complete(B, MoveStep::Swap, failed(StorageErrorKind::Corrupt, LOG_DIR));
    assert_eq!(f.take_job(), None);
    f.cluster.node.advance_with_ticks(1100);
    f.complete(B, MoveStep::Swap, swapped());
}

#[test]
fn future_log_of_a_deleted_topic_is_discarded_after_the_step_in_flight() {
    let mut f = Fixture::swapping();
    let topic_names = vec!["orders".into()];
    f.cluster.node.call(5, DeleteTopicsRequest { topic_names, timeout_ms: 1000, ..Default::default() });
    f.complete(B, MoveStep::Swap, copied(0, false));
    f.complete(B, MoveStep::Discard, Ok(MoveReport::Discarded));
    assert_eq!(f.take_job(), None);
}

#[test]
fn restart_resumes_a_move_and_discards_a_future_log_without_a_replica() {
    for (partition, step) in [(0, MoveStep::Copy), (1, MoveStep::Discard)] {
        let mut f = Fixture::new();
        f.log.partition = PartitionId::new(partition);
        f.cluster.node.futures = vec![ScannedFuture { log: f.log, log_dir: B, path: "/b".into() }];
        f.cluster.node.crash(false);
        assert_eq!(f.take_job().map(|job| (job.target, job.step)), Some((B, step)));
    }
}

#[test]
fn failed_source_is_reported_to_the_controller_and_its_future_log_is_kept() {
    let mut f = Fixture::swapping();
    f.complete(B, MoveStep::Swap, swapped());
    f.alter("/c");
    f.complete(C, MoveStep::Copy, copied(0, true));
    f.complete(C, MoveStep::Swap, failed(StorageErrorKind::Io, B));
    assert_eq!((f.assigned(), f.take_job()), (B, None));
    assert_eq!(f.cluster.node.image().partition(f.log).unwrap().leader, None);
}

#[test]
fn cordoned_directories_get_no_new_replicas_even_after_a_restart() {
    let mut f = Fixture::new();
    assert_eq!(f.cordon("1", Some("/a/,/b")), ErrorCode::None);
    for topic in ["before", "after"] {
        let response = f.request(DescribeLogDirsRequest::default());
        let ResponseBody::DescribeLogDirs(response) = response else { panic!("{response:?}") };
        assert_eq!(Vec::from_iter(response.results.iter().map(|dir| dir.is_cordoned)), [true, true, false]);
        assert_eq!((f.alter("/a"), f.alter("/b")), (ErrorCode::None, ErrorCode::InvalidReplicaAssignment));
        let topic_id = f.cluster.create(topic, &[&[1], &[1]]);
        let partitions = &f.cluster.node.image().topics.by_id(topic_id).unwrap().partitions;
        assert!(partitions.iter().all(|partition| partition.directory_of(NodeId::new(1)) == Some(C)));
        f.cluster.node.crash(false);
    }
    assert_eq!(f.cordon("1", Some("*")), ErrorCode::None);
    let mut on_both_brokers = create("wide", 1);
    on_both_brokers.topics[0].replication_factor = 2;
    let response = f.cluster.node.call(7, on_both_brokers.clone());
    assert_eq!(response.topics[0].error_code, ErrorCode::InvalidReplicationFactor.code());
    assert_eq!(f.cordon("1", None), ErrorCode::None);
    assert_eq!(f.cluster.node.call(7, on_both_brokers).topics[0].error_code, 0);
}

#[test]
fn only_a_broker_cordons_its_own_directories() {
    let mut f = Fixture::new();
    assert_eq!(f.cordon("1", Some("/a,/absent")), ErrorCode::InvalidRequest);
    assert_eq!(f.cordon("2", Some("/a")), ErrorCode::InvalidConfig);
    assert_eq!(f.cordon("2", Some("")), ErrorCode::None);
}
