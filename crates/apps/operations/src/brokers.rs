//! The brokers of a cluster and their load.

use std::time::Duration;

use futures_util::future::join;
use ottla_client::admin::{BrokerDescription, LogDir, Metadata, Results};
use ottla_client::{Admin, Error, ErrorCode, NodeId, Result, TopicPartition};
use ottla_collections::OrdMap;
pub use ottla_extension::status::BrokerCondition;
use ottla_health::snapshot;
use schemars::JsonSchema;
use serde::Serialize;

use crate::reassign::balancer_status;
use crate::{DETAIL_TIMEOUT, Listing, total};

const STATUS_TIMEOUT: Duration = Duration::from_millis(300);
/// A log directory with less free space may fail the next batch of the default maximum size.
const MIN_FREE_BYTES: u64 = 1 << 20;

/// A broker that is registered or has replicas.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct BrokerSummary {
    /// The node id.
    pub id: i32,
    /// The advertised address as `host:port`; `None` if the cluster does not report it for a broker that is down.
    pub address: Option<String>,
    /// The rack, if it has one.
    pub rack: Option<String>,
    /// How well the broker works.
    pub state: BrokerCondition,
    /// Why it gets no new replicas or leaderships, if that is known.
    pub restriction: Option<Restriction>,
    /// The number of its replicas.
    pub replicas: usize,
    /// The number of partitions that it leads.
    pub leaders: usize,
    /// The size of its replicas.
    pub size_bytes: Option<u64>,
    /// The free space of its fullest log directory.
    pub free_bytes: Option<u64>,
    /// The paths of its log directories that have failed.
    pub offline_log_dirs: Vec<String>,
    /// Its log directories, for the health check.
    #[serde(skip)]
    pub log_dirs: Vec<snapshot::LogDir>,
}

/// How an operator has taken a broker out of service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Restriction {
    /// All its log directories are closed to new replicas, as after a drain.
    Cordoned,
    /// It leads a partition only if no other broker can.
    Maintenance,
    /// Its removal has begun.
    Removing,
}

/// Adds the conditions and restrictions that only the controller knows, unless it does not respond.
pub async fn add_statuses(brokers: &mut [BrokerSummary], forwarder: &Admin) {
    // The list of brokers is needed most while there is no controller.
    let forwarder = forwarder.limited_to(STATUS_TIMEOUT);
    let Ok(Some(balancer)) = balancer_status(&forwarder).await else { return };
    for broker in brokers {
        let status = balancer.broker(broker.id);
        broker.state = broker.state.max(status.condition);

        if status.is_being_removed {
            broker.restriction = Some(Restriction::Removing);
        } else if status.is_in_maintenance {
            broker.restriction = Some(Restriction::Maintenance);
        }
    }
}

/// Lists the brokers, sorted by id.
pub async fn list(admin: &Admin, metadata: &Metadata) -> Listing<BrokerSummary> {
    survey(admin, metadata, None).await
}

/// Like [`list`], for a client without DESCRIBE on the cluster. Sizes are unknown, and a live broker counts as up
/// unless `admin` avoids it.
#[must_use]
pub fn from_metadata(admin: &Admin, metadata: &Metadata) -> Vec<BrokerSummary> {
    summarize(metadata, &[], &unmeasured(admin, metadata))
}

/// Like [`list`], but measures the sizes of only the given partitions. Measuring every partition is slow on a large
/// cluster.
pub async fn survey(
    admin: &Admin,
    metadata: &Metadata,
    partitions: Option<&[TopicPartition]>,
) -> Listing<BrokerSummary> {
    let admin = &admin.limited_to(DETAIL_TIMEOUT);
    let (fenced, log_dirs) = join(admin.list_fenced_brokers(), admin.describe_log_dirs(partitions)).await;

    let warning = |(broker, dirs): (&NodeId, &Result<_>)| {
        Some(format!("cannot read the log directories of broker {broker}: {}", dirs.as_ref().err()?))
    };
    let (log_dirs, warnings) = match log_dirs {
        Ok(log_dirs) => {
            let warnings = log_dirs.iter().filter_map(warning).collect();
            (log_dirs, warnings)
        }
        // The lookup of the brokers has failed, which says nothing about any one of them.
        Err(error) => (unmeasured(admin, metadata), vec![format!("cannot read the log directories: {error}")]),
    };

    // Ignore an error in `fenced`, because an older cluster cannot list fenced brokers. Fenced brokers that have
    // replicas are still found through the replica lists.
    Listing { items: summarize(metadata, &fenced.unwrap_or_default(), &log_dirs), warnings }
}

/// Returns the brokers that have a full log directory, as far as they respond. The controller learns of one only after
/// a write has failed.
pub(crate) async fn list_full(admin: &Admin) -> Vec<i32> {
    let described = admin.limited_to(DETAIL_TIMEOUT).describe_log_dirs(Some(&[])).await.unwrap_or_default();
    let full = described.iter().filter(|(_, dirs)| dirs.as_ref().is_ok_and(|dirs| is_full(dirs)));
    full.map(|(broker, _)| broker.get()).collect()
}

fn is_full(dirs: &[LogDir]) -> bool {
    dirs.iter().filter_map(|dir| dir.usable_bytes).any(|free_bytes| free_bytes < MIN_FREE_BYTES)
}

/// Stands for the responses of brokers whose log directories are unknown.
fn unmeasured(admin: &Admin, metadata: &Metadata) -> Results<NodeId, Vec<LogDir>> {
    let rejected = metadata.brokers.iter().map(|it| (it.id, Err(ErrorCode::ClusterAuthorizationFailed.into())));
    let avoided = admin.avoided_brokers().map(|broker| (broker, Err(Error::Unresponsive { broker, connection: None })));
    rejected.chain(avoided).collect()
}

fn summarize(
    metadata: &Metadata,
    fenced: &[BrokerDescription],
    log_dirs: &Results<NodeId, Vec<LogDir>>,
) -> Vec<BrokerSummary> {
    let mut brokers = OrdMap::<NodeId, BrokerSummary>::new();
    for broker in fenced.iter().chain(&metadata.brokers) {
        let address = if broker.host.contains(':') {
            format!("[{}]:{}", broker.host, broker.port)
        } else {
            format!("{}:{}", broker.host, broker.port)
        };
        brokers.insert(
            broker.id,
            BrokerSummary { address: Some(address), rack: broker.rack.clone(), ..Default::default() },
        );
    }

    for (_, partition) in metadata.partitions() {
        for replica in &partition.replicas {
            let broker = brokers.entry(*replica).or_default();
            broker.replicas += 1;
            broker.leaders += usize::from(partition.leader == Some(*replica));
        }
    }

    for id in metadata.brokers.iter().map(|it| it.id) {
        let broker = brokers.entry(id).or_default();
        broker.state = match log_dirs.get(&id) {
            Some(Ok(dirs)) => {
                broker.size_bytes = total(dirs.iter().flat_map(|dir| dir.replica_bytes.values().copied().map(Some)));
                broker.free_bytes = dirs.iter().filter_map(|dir| dir.usable_bytes).min();
                broker.offline_log_dirs = dirs.iter().filter(|it| !it.is_online).map(|it| it.path.clone()).collect();
                broker.log_dirs = dirs.iter().map(log_dir_facts).collect();

                let is_closed =
                    dirs.iter().any(|it| it.is_cordoned) && dirs.iter().all(|it| it.is_cordoned || !it.is_online);
                broker.restriction = is_closed.then_some(Restriction::Cordoned);
                if is_full(dirs) { BrokerCondition::Full } else { BrokerCondition::Up }
            }
            // A rejection is still a response, so the broker is up.
            Some(Err(Error::Broker { .. })) => BrokerCondition::Up,
            Some(Err(_)) => BrokerCondition::Unreachable,
            // The broker has left the cluster since the metadata was read.
            None => BrokerCondition::Down,
        };
    }

    brokers.into_iter().map(|(id, broker)| BrokerSummary { id: id.get(), ..broker }).collect()
}

fn log_dir_facts(dir: &LogDir) -> snapshot::LogDir {
    let LogDir { is_online, total_bytes, usable_bytes, .. } = *dir;
    snapshot::LogDir { path: dir.path.clone(), is_online, total_bytes, usable_bytes }
}
