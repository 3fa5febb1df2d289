//! Cordons log directories (KIP-1066), and moves replicas between the directories of one broker (KIP-113).

use std::cmp::Reverse;
use std::path::Path;

use ottla_client::admin::{ConfigResource, LogDir};
use ottla_client::{Admin, ErrorCode, NodeId, TopicPartition};
use ottla_collections::Order as _;
use ottla_config::broker;
use serde::Serialize;

use crate::failure::{Error, Failure, Rejection};
use crate::reassign::disk_of;
use crate::text::abbreviate;

/// Stands for every log directory of a broker.
pub const ALL_LOG_DIRS: &str = "*";
const LOG_DIRS: &str = broker::LOG_DIRS.name;
const CORDONED: &str = broker::CORDONED_LOG_DIRS.name;

/// The move of a replica to another log directory of its broker.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct DirMove {
    /// The topic name.
    pub topic: String,
    /// The partition index.
    pub partition: i32,
    /// The path of the target directory.
    pub to: String,
    /// The size of the replica.
    pub size_bytes: u64,
}

impl DirMove {
    /// Returns the partition that moves.
    #[must_use]
    pub fn topic_partition(&self) -> TopicPartition {
        TopicPartition::new(&*self.topic, self.partition)
    }
}

/// Closes a running broker's log directory, or [all of them](ALL_LOG_DIRS), to new replicas, or opens it again.
///
/// # Errors
/// Fails if the cluster's `metadata.version` is below 4.3.
pub(crate) async fn cordon(admin: &Admin, broker: i32, path: &str, is_cordoned: bool) -> ottla_client::Result<()> {
    let resource = ConfigResource::Broker(NodeId::new(broker));
    let names = [LOG_DIRS, CORDONED].map(str::to_owned);
    let configs = admin.describe_named_configs([resource.clone()], &names).await.remove(&resource);
    let configs = configs.transpose()?.unwrap_or_default();
    let list = |name: &str| {
        let value = configs.iter().find(|it| it.name == name).and_then(|it| it.value.as_deref()).unwrap_or_default();
        Vec::from_iter(value.split(',').map(str::trim).filter(|entry| !entry.is_empty()))
    };

    // A broker describes its directories by their absolute paths, but the config must spell them as `log.dirs` does.
    let is_same = |it: &&str| !it.starts_with('/') && Path::new(path).ends_with(it.trim_start_matches(['.', '/']));
    let entry = list(LOG_DIRS).into_iter().filter(|it| path != ALL_LOG_DIRS && is_same(it)).max_by_key(|it| it.len());
    let entry = entry.unwrap_or(path);
    let mut cordoned = list(CORDONED);
    if cordoned.contains(&entry) == is_cordoned {
        return Ok(());
    }

    cordoned.retain(|it| *it != entry);
    if is_cordoned && entry == ALL_LOG_DIRS && !cordoned.is_empty() {
        // Apache Kafka accepts no other entry beside `*`. Where it can stay, the end of a drain leaves it in place.
        if admin.edit_config_list(&resource, CORDONED, entry, true).await.is_ok() {
            return Ok(());
        }
        cordoned.clear();
    }

    if is_cordoned {
        cordoned.push(entry);
    }
    let value = (!cordoned.is_empty()).then(|| cordoned.join(","));
    admin.alter_configs(&resource, &[(CORDONED.to_owned(), value)]).await
}

/// Returns the log directories of a running broker.
///
/// # Errors
/// Fails if the broker is not running, or without DESCRIBE on the cluster.
pub async fn read(admin: &Admin, broker: i32) -> Result<Vec<LogDir>, Error> {
    let mut all = admin.describe_log_dirs(None).await?;
    let absent = || Rejection::new(Failure::NotFound, format!("broker {broker} is not running"));
    Ok(all.remove(&NodeId::new(broker)).ok_or_else(absent)??)
}

/// Returns the directory with this path.
///
/// # Errors
/// Fails if there is none, or if it has failed.
pub fn find<'a>(dirs: &'a [LogDir], path: &str) -> Result<&'a LogDir, Error> {
    let Some(dir) = dirs.iter().find(|it| it.path.trim_end_matches('/') == path.trim_end_matches('/')) else {
        let paths = abbreviate(&Vec::from_iter(dirs.iter().map(|it| &it.path)));
        let rejection = Rejection::new(Failure::NotFound, format!("the broker has no log directory {path}"));
        return Err(rejection.why(format!("it has {paths}")).code(ErrorCode::LogDirNotFound).into());
    };

    if dir.is_online {
        return Ok(dir);
    }

    let rejection = Rejection::new(Failure::Conflict, format!("{path} has failed"));
    let hint = "repair it, and restart the broker. If it is lost, remove it from log.dirs: the broker then copies the \
                partitions that have another replica";
    Err(rejection.hint(hint).into())
}

/// Plans to move the `selected` replicas out of `source`, each to the open directory with the most space, or to `only`.
/// A replica that is already being copied keeps its target.
///
/// # Errors
/// Fails if no directory can take a replica without becoming nearly full.
pub fn plan(
    dirs: &[LogDir],
    source: &LogDir,
    only: Option<&LogDir>,
    is_selected: impl Fn(&TopicPartition) -> bool,
) -> Result<Vec<DirMove>, Error> {
    let is_open = |it: &&LogDir| it.is_online && !it.is_cordoned && it.path != source.path;
    let open = dirs.iter().filter(is_open).filter(|dir| only.is_none_or(|only| only.path == dir.path));

    // Each directory with its remaining space, and its number of replicas.
    let mut targets = Vec::from_iter(open.map(|it| (it, disk_of(it).capacity_bytes(), it.replica_bytes.len())));
    let mut replicas = Vec::from_iter(source.replica_bytes.iter().filter(|(name, _)| is_selected(name)));
    replicas.order_by_key(|(_, size_bytes)| Reverse(**size_bytes));

    let mut moves = Vec::new();
    for (name, &size_bytes) in replicas {
        let rank = |(dir, capacity, count): &&mut (&LogDir, u64, usize)| {
            (dir.replica_bytes.contains_key(name), *capacity >> 30, Reverse(*count))
        };

        let fitting = targets.iter_mut().filter(|it| it.0.replica_bytes.contains_key(name) || it.1 > size_bytes);
        let Some((dir, capacity_bytes, count)) = fitting.max_by_key(rank) else {
            let rejection = Rejection::new(Failure::Conflict, format!("no other log directory can take {name}"))
                .why("the others are missing, cordoned or too full")
                .hint("add a directory to log.dirs, or move the replicas to other brokers with `ottla broker drain`");
            return Err(rejection.into());
        };

        *capacity_bytes = capacity_bytes.saturating_sub(size_bytes);
        *count += 1;

        let to = dir.path.clone();
        moves.push(DirMove { topic: name.topic.to_string(), partition: name.partition.get(), to, size_bytes });
    }

    moves.order_by(|a, b| (&a.topic, a.partition).cmp(&(&b.topic, b.partition)));
    Ok(moves)
}
