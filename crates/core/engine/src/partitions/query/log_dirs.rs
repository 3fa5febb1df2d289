//! DescribeLogDirs: lists the replicas and free space of each log directory (API key 35; KIP-113, KIP-827).

use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::tags::{WANTS_WRITE_RATES_TAG, WRITE_RATE_TAG};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, Uuid};
use ottla_protocol::messages::describe_log_dirs_response::{
    DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use ottla_protocol::messages::{DescribeLogDirsRequest, DescribeLogDirsResponse};
use ottla_storage_api::log::LogDirUsage;

use crate::metadata::Image;
use crate::primitives::time::Mono;
use crate::replica::{Replica, Replicas};

/// The copy of a replica in the log directory that it is moving to.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FutureReplica {
    pub(crate) log: LogId,
    pub(crate) log_dir: Uuid,
    pub(crate) size_bytes: u64,
    /// The number of offsets that have yet to be copied. `None` if the replica is offline.
    pub(crate) offset_lag: Option<i64>,
}

/// Builds the response from the storage's description of the log directories.
pub(crate) fn describe_log_dirs(
    request: &DescribeLogDirsRequest,
    dirs: Vec<LogDirUsage>,
    cordoned: &[Uuid],
    futures: impl Iterator<Item = FutureReplica>,
    replicas: &Replicas,
    image: &Image,
    now: Mono,
) -> DescribeLogDirsResponse {
    let requested = request.topics.as_ref().map(|topics| {
        let pairs = topics.iter().flat_map(|t| t.partitions.iter().map(move |p| (t.topic.as_str(), *p)));
        pairs.collect::<OrdSet<_>>()
    });

    let mut topics: OrdMap<Uuid, OrdMap<&str, Vec<DescribeLogDirsPartition>>> = OrdMap::new();
    let mut add = |log_dir, log: LogId, size_bytes, partition| {
        let topic = image.topics.by_id(log.topic_id);
        let partition_index = log.partition.get();
        let is_requested = |name: &&str| requested.as_ref().is_none_or(|it| it.contains(&(*name, partition_index)));
        if let Some(name) = topic.map(|topic| &*topic.name).filter(is_requested) {
            let partition =
                DescribeLogDirsPartition { partition_index, partition_size: to_wire(size_bytes), ..partition };
            topics.entry(log_dir).or_default().entry(name).or_default().push(partition);
        }
    };

    let wants_rates = WANTS_WRITE_RATES_TAG.is_in(&request.unknown_tagged_fields);
    for dir in &dirs {
        for (log, size_bytes) in &dir.logs {
            // A move may have completed since the storage described the log. Tools would take a replica in its old
            // directory and without a future replica for a cancelled move.
            let replica = replicas.get(*log).filter(|replica| replica.is_online());
            let mut partition = DescribeLogDirsPartition::default();
            if wants_rates && let Some(rate @ 1..) = replica.map(|it| it.written_bytes_per_second(now)) {
                WRITE_RATE_TAG.write(&rate, &mut partition.unknown_tagged_fields);
            }
            add(replica.and_then(Replica::log_dir).unwrap_or(dir.id), *log, *size_bytes, partition);
        }
    }

    for FutureReplica { log, log_dir, size_bytes, offset_lag } in futures {
        let offset_lag = offset_lag.unwrap_or(-1);
        add(
            log_dir,
            log,
            size_bytes,
            DescribeLogDirsPartition { offset_lag, is_future_key: true, ..Default::default() },
        );
    }

    let results = dirs.into_iter().map(|dir| DescribeLogDirsResult {
        is_cordoned: cordoned.contains(&dir.id),
        ..describe(topics.remove(&dir.id).unwrap_or_default(), dir)
    });
    DescribeLogDirsResponse { results: results.collect(), ..Default::default() }
}

fn describe(topics: OrdMap<&str, Vec<DescribeLogDirsPartition>>, dir: LogDirUsage) -> DescribeLogDirsResult {
    if !dir.is_online {
        return DescribeLogDirsResult {
            error_code: ErrorCode::KafkaStorageError.code(),
            log_dir: dir.path,
            ..Default::default()
        };
    }

    let topics = topics
        .into_iter()
        .map(|(name, partitions)| DescribeLogDirsTopic { name: name.into(), partitions, ..Default::default() })
        .collect();
    DescribeLogDirsResult {
        log_dir: dir.path,
        topics,
        total_bytes: dir.total_bytes.map_or(-1, to_wire),
        usable_bytes: dir.usable_bytes.map_or(-1, to_wire),
        ..Default::default()
    }
}

fn to_wire(bytes: u64) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}
