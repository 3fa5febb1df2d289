//! The planner's input: the brokers, their disks, and where the replicas are.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_extension::status::BrokerStatus;

use crate::partition::PartitionState;

/// Free space that is enough on any volume. Other programs often fill most of a large one, as on a workstation.
const AMPLE_BYTES: u64 = 10 << 30;
/// For how long a replica's growth is reserved on its target, in seconds.
const GROWTH_SECONDS: u64 = 300;

/// The brokers of a cluster, and where its replicas are.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Layout {
    /// The registered brokers. A replica may also be on a broker that is not registered.
    pub brokers: OrdMap<i32, Broker>,
    /// The partitions, sorted by topic and index.
    pub partitions: Vec<Placement>,
}

/// A registered broker.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Broker {
    /// `broker.rack`. Brokers without a rack count as one rack.
    pub rack: Option<String>,
    /// How well it works, and what operators have decided about it.
    pub status: BrokerStatus,
    /// Its online log directories, as far as it has reported them.
    pub disks: Vec<Disk>,
}

/// A log directory, and the volume that holds it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Disk {
    /// The size of the volume; 0 if it is unknown.
    pub total_bytes: u64,
    /// The free space of the volume.
    pub usable_bytes: u64,
    /// Whether the directory is closed to new replicas (KIP-1066).
    pub is_cordoned: bool,
    /// The partitions that have a replica here, as indexes into [`Layout::partitions`].
    pub partitions: Vec<usize>,
}

/// What a broker reports about one of its replicas.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Replica<'a> {
    /// The topic name.
    pub topic: &'a str,
    /// The partition index.
    pub partition: i32,
    /// The size on the local disk, without remote segments.
    pub size_bytes: u64,
    /// The rate at which producers write to it; 0 on a follower, or if it is unknown.
    pub bytes_per_second: u64,
}

/// Where the replicas of a partition are.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Placement {
    /// The topic name.
    pub topic: Arc<str>,
    /// The partition index.
    pub partition: i32,
    /// The brokers that have a replica, or will have one after the reassignment in progress. The first is the preferred
    /// leader.
    pub replicas: Vec<i32>,
    /// The number of replicas that the partition should grow to, or 0. Only the active controller knows it.
    pub wanted_replicas: usize,
    /// The brokers that are still copying the partition.
    pub copying: Vec<i32>,
    /// The brokers that lose their replica when the reassignment in progress ends.
    pub leaving: Vec<i32>,
    /// Whether the partition has no leader.
    pub is_offline: bool,
    /// Whether one of the replicas is in a failed log directory (KIP-858). Its broker may be up.
    pub has_offline_replica: bool,
    /// Which goals may move the partition.
    pub mobility: Mobility,
    /// The local size of the largest replica, if a broker has reported one.
    pub size_bytes: Option<u64>,
    /// The rate at which producers write to the partition; 0 if it is unknown.
    pub bytes_per_second: u64,
}

/// Which goals may move a partition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Mobility {
    /// All of them.
    #[default]
    Free,
    /// Only the evacuation of a broker, because the partition is already moving.
    Moving,
    /// None of them.
    Pinned,
}

impl Layout {
    /// Adds a log directory to a broker, and takes the sizes and rates of its replicas. Ignores the brokers and
    /// partitions that the layout does not have.
    pub fn add_disk<'a>(&mut self, broker: i32, mut disk: Disk, replicas: impl Iterator<Item = Replica<'a>>) {
        let Some(broker) = self.brokers.get_mut(&broker) else { return };

        for replica in replicas {
            let key = (replica.topic, replica.partition);
            let Ok(index) = self.partitions.binary_search_by(|it| (&*it.topic, it.partition).cmp(&key)) else {
                continue;
            };

            let placement = &mut self.partitions[index];
            placement.size_bytes = placement.size_bytes.max(Some(replica.size_bytes));
            placement.bytes_per_second = placement.bytes_per_second.max(replica.bytes_per_second);
            disk.partitions.push(index);
        }

        broker.disks.push(disk);
    }

    /// Pins the partitions whose size no broker has reported, because they could fill the disk that they move to.
    pub fn pin_unmeasured(&mut self) {
        for placement in self.partitions.iter_mut().filter(|it| it.size_bytes.is_none()) {
            placement.mobility = Mobility::Pinned;
        }
    }

    /// Returns the number of replicas on each broker that has any.
    #[must_use]
    pub fn replica_counts(&self) -> OrdMap<i32, usize> {
        let mut counts = OrdMap::new();
        for broker in self.partitions.iter().flat_map(|it| &it.replicas) {
            *counts.entry(*broker).or_default() += 1;
        }
        counts
    }
}

impl Broker {
    /// Returns whether a plan may add replicas to this broker.
    #[must_use]
    pub fn accepts_replicas(&self) -> bool {
        self.status.accepts_replicas() && self.has_open_disk()
    }

    /// Returns whether a plan may add a replica that a partition needs, if no other broker accepts it.
    #[must_use]
    pub fn is_last_resort(&self) -> bool {
        self.status.is_last_resort() && self.has_open_disk()
    }

    /// Returns whether one of its log directories is not cordoned, or none is known.
    #[must_use]
    pub fn has_open_disk(&self) -> bool {
        self.disks.is_empty() || self.disks.iter().any(|disk| !disk.is_cordoned)
    }
}

impl Disk {
    /// Returns whether less than a tenth of the volume is free, and less than 10 GiB.
    #[must_use]
    pub fn is_nearly_full(&self) -> bool {
        self.usable_bytes < self.reserve_bytes()
    }

    /// Returns whether the free space is less than twice that of a [nearly full](Self::is_nearly_full) volume.
    #[must_use]
    pub fn is_getting_full(&self) -> bool {
        self.usable_bytes / 2 < self.reserve_bytes()
    }

    /// Returns how many bytes can be added before the volume is *tight*: its free space is less than three times that
    /// of a [nearly full](Self::is_nearly_full) one.
    #[must_use]
    pub fn bytes_until_tight(&self) -> u64 {
        if self.total_bytes == 0 { u64::MAX } else { self.usable_bytes.saturating_sub(3 * self.reserve_bytes()) }
    }

    /// Returns how many bytes can be added before the volume is [nearly full](Self::is_nearly_full).
    #[must_use]
    pub fn capacity_bytes(&self) -> u64 {
        if self.total_bytes == 0 { u64::MAX } else { self.usable_bytes.saturating_sub(self.reserve_bytes()) }
    }

    /// Returns how many bytes can be added before more than `percent` of the volume is in use.
    pub(crate) fn bytes_below(&self, percent: u64) -> u64 {
        if self.total_bytes == 0 { u64::MAX } else { self.share_bytes(percent).saturating_sub(self.used_bytes()) }
    }

    /// Returns how many bytes are in use beyond `percent` of the volume.
    #[must_use]
    pub fn bytes_above(&self, percent: u64) -> u64 {
        self.used_bytes().saturating_sub(self.share_bytes(percent))
    }

    fn reserve_bytes(&self) -> u64 {
        AMPLE_BYTES.min(self.total_bytes / 10)
    }

    fn used_bytes(&self) -> u64 {
        self.total_bytes.saturating_sub(self.usable_bytes)
    }

    fn share_bytes(&self, percent: u64) -> u64 {
        (u128::from(self.total_bytes) * u128::from(percent) / 100).try_into().unwrap_or(u64::MAX)
    }
}

impl From<PartitionState> for Placement {
    /// Returns the placement without its size and write rate, which [`Layout::add_disk`] adds.
    fn from(state: PartitionState) -> Self {
        Self {
            partition: state.partition,
            replicas: state.target_replicas(),
            wanted_replicas: 0,
            copying: state.adding.iter().copied().filter(|broker| !state.isr.contains(broker)).collect(),
            is_offline: state.leader.is_none(),
            has_offline_replica: state.has_offline_replica,
            mobility: if state.is_moving() { Mobility::Moving } else { Mobility::Free },
            leaving: state.removing,
            topic: state.topic,
            size_bytes: None,
            bytes_per_second: 0,
        }
    }
}

impl Placement {
    /// Returns the size, or 0 if it is unknown. The limit keeps all sums in range, whatever the brokers report.
    pub(crate) fn known_bytes(&self) -> u64 {
        self.size_bytes.unwrap_or(0).min(1 << 46)
    }

    /// Returns the space that a new replica needs.
    pub(crate) fn needed_bytes(&self) -> u64 {
        self.known_bytes().saturating_add(self.bytes_per_second.saturating_mul(GROWTH_SECONDS))
    }
}
