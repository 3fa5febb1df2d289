//! AlterReplicaLogDirs.

use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Uuid;
use ottla_protocol::log::{DiskJob, DiskReport, LogDirUsage};
use ottla_protocol::messages::alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
use ottla_protocol::messages::{AlterReplicaLogDirsRequest, ResponseBody};

use crate::controller::tests::cluster::Cluster;
use crate::input::Input;
use crate::metadata::tests::driver::LOG_DIR;

#[test]
fn only_the_directory_that_holds_the_replica_is_accepted() {
    let mut cluster = Cluster::with(&[2], &[]);
    cluster.create("orders", &[&[1], &[2]]);
    let log_dir = |id, path: &str, is_online| LogDirUsage {
        id,
        path: path.into(),
        is_online,
        total_bytes: None,
        usable_bytes: None,
        logs: vec![],
    };
    let log_dirs = vec![
        log_dir(LOG_DIR, "/data", true),
        log_dir(Uuid::from_u128(7 << 64), "/other", true),
        log_dir(Uuid::from_u128(8 << 64), "/failed", false),
    ];
    for (path, partition, expected) in [
        ("/data", 0, ErrorCode::None),
        ("/data/", 0, ErrorCode::None),
        ("/data", 1, ErrorCode::ReplicaNotAvailable),
        ("/data", 2, ErrorCode::UnknownTopicOrPartition),
        ("/other", 0, ErrorCode::InvalidReplicaAssignment),
        ("/failed", 0, ErrorCode::KafkaStorageError),
        ("/absent", 0, ErrorCode::LogDirNotFound),
    ] {
        let topic =
            AlterReplicaLogDirTopic { name: "orders".into(), partitions: vec![partition], ..Default::default() };
        let dirs = vec![AlterReplicaLogDir { path: path.into(), topics: vec![topic], ..Default::default() }];
        let id = cluster.node.send(2, AlterReplicaLogDirsRequest { dirs, ..Default::default() });
        let Some(DiskJob::DescribeLogDirs(ticket)) = cluster.node.jobs.pop() else { panic!("no disk job") };
        cluster.node.step(Input::Disk(DiskReport::LogDirsDescribed(ticket, log_dirs.clone())));
        let Some(ResponseBody::AlterReplicaLogDirs(response)) = cluster.node.take_response(id) else {
            panic!("no response")
        };
        assert_eq!(response.results[0].partitions[0].error_code, expected.code(), "{path} {partition}");
    }
}
