//! A registered broker (KIP-631).

use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{BrokerEpoch, Uuid};
use ottla_protocol::messages::RegisterBrokerRecord;
use ottla_protocol::messages::register_broker_record::{BrokerEndpoint, BrokerFeature};

use crate::interface::peer;

/// A broker's advertised address for one listener.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Endpoint {
    /// The advertised host.
    pub host: String,
    /// The advertised port.
    pub port: u16,
    /// Kafka's security protocol id. 0 is PLAINTEXT.
    pub security_protocol: i16,
}

impl Endpoint {
    pub(crate) fn to_peer(&self) -> peer::Endpoint {
        peer::Endpoint { host: self.host.clone(), port: self.port }
    }
}

/// The feature by which a registration shows that its broker runs Ottla. It is never finalized, and its range includes
/// level 0, so Apache Kafka's controllers accept it. Its highest level is the broker's [memory](memory_level).
pub(crate) const OTTLA_BROKER: &str = "ottla.broker";
const MEMORY_UNIT_BYTES: u64 = 16 << 20;

/// Encodes `ottla.memory.max.bytes` as a level of [`OTTLA_BROKER`], rounded down.
pub(crate) fn memory_level(bytes: u64) -> i16 {
    i16::try_from(bytes / MEMORY_UNIT_BYTES).unwrap_or(i16::MAX)
}

/// A registered broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Broker {
    /// Identifies the broker process that registered.
    pub incarnation_id: Uuid,
    /// The broker epoch, which is the offset of the registration record.
    pub epoch: BrokerEpoch,
    /// Endpoints by listener name.
    pub endpoints: OrdMap<String, Endpoint>,
    /// The minimum and maximum supported level of each feature.
    pub features: OrdMap<String, (i16, i16)>,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// Whether the broker is fenced.
    pub is_fenced: bool,
    /// Whether the broker is in controlled shutdown.
    pub is_in_controlled_shutdown: bool,
    /// The `directory.id` of each online log directory.
    pub log_dirs: Vec<Uuid>,
    /// Log directories that accept no new partitions (KIP-1066), or `None` if the broker has not reported any list.
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
}

impl Broker {
    /// Returns whether the broker is unfenced and not in controlled shutdown.
    #[must_use]
    pub const fn is_active(&self) -> bool {
        !self.is_fenced && !self.is_in_controlled_shutdown
    }

    /// Returns whether the broker is Ottla, and not Apache Kafka.
    #[must_use]
    pub fn runs_ottla(&self) -> bool {
        self.features.contains_key(OTTLA_BROKER)
    }

    /// Returns the broker's memory limit in bytes, or `None` if it has registered none, like Apache Kafka.
    pub(crate) fn memory_bytes(&self) -> Option<u64> {
        let &(_, level) = self.features.get(OTTLA_BROKER)?;
        (level > 0).then(|| u64::from(level.unsigned_abs()) * MEMORY_UNIT_BYTES)
    }

    /// Returns the endpoint for inter-broker connections. `listener` is the local `inter.broker.listener.name`.
    #[must_use]
    pub fn endpoint_for_brokers(&self, listener: &str) -> Option<peer::Endpoint> {
        self.listener_for_brokers(listener).map(Endpoint::to_peer)
    }

    /// Like [`Self::endpoint_for_brokers`], but without copying the host name.
    pub(crate) fn listener_for_brokers(&self, listener: &str) -> Option<&Endpoint> {
        // Fall back to any PLAINTEXT listener, because the broker may use different listener names.
        let plain = || self.endpoints.values().find(|endpoint| endpoint.security_protocol == 0);
        self.endpoints.get(listener).or_else(plain)
    }

    /// Returns the endpoint of the named listener.
    pub(crate) fn endpoint_at(&self, listener: &str) -> Option<peer::Endpoint> {
        self.endpoints.get(listener).map(Endpoint::to_peer)
    }

    pub(super) fn from_record(record: &RegisterBrokerRecord) -> Self {
        let endpoint = |e: &BrokerEndpoint| {
            (e.name.clone(), Endpoint { host: e.host.clone(), port: e.port, security_protocol: e.security_protocol })
        };

        let feature = |f: &BrokerFeature| (f.name.clone(), (f.min_supported_version, f.max_supported_version));
        Self {
            incarnation_id: record.incarnation_id,
            epoch: BrokerEpoch::new(record.broker_epoch),
            endpoints: record.end_points.iter().map(endpoint).collect(),
            features: record.features.iter().map(feature).collect(),
            rack: record.rack.clone(),
            is_fenced: record.fenced,
            is_in_controlled_shutdown: record.in_controlled_shutdown,
            log_dirs: record.log_dirs.clone(),
            cordoned_log_dirs: record.cordoned_log_dirs.clone(),
        }
    }

    pub(super) fn to_record(&self, broker_id: i32) -> RegisterBrokerRecord {
        let endpoint = |(name, e): (&String, &Endpoint)| BrokerEndpoint {
            name: name.clone(),
            host: e.host.clone(),
            port: e.port,
            security_protocol: e.security_protocol,
            ..Default::default()
        };

        let feature = |(name, (min, max)): (&String, &(i16, i16))| BrokerFeature {
            name: name.clone(),
            min_supported_version: *min,
            max_supported_version: *max,
            ..Default::default()
        };
        RegisterBrokerRecord {
            broker_id,
            incarnation_id: self.incarnation_id,
            broker_epoch: self.epoch.get(),
            end_points: self.endpoints.iter().map(endpoint).collect(),
            features: self.features.iter().map(feature).collect(),
            rack: self.rack.clone(),
            fenced: self.is_fenced,
            in_controlled_shutdown: self.is_in_controlled_shutdown,
            log_dirs: self.log_dirs.clone(),
            cordoned_log_dirs: self.cordoned_log_dirs.clone(),
            ..Default::default()
        }
    }
}
