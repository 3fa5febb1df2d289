//! Client quotas: which rate applies to which client (KIP-13, KIP-55, KIP-124, KIP-599, KIP-612).

mod throttler;

use alloc::collections::BTreeMap;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use core::fmt;
use core::net::IpAddr;

pub use throttler::{Throttler, TokenBucket};

coded_enum! {
    /// What a quota limits. The code only orders the variants; requests and records use the name.
    QuotaKey: u8 {
        /// Produced bytes per second, on each broker.
        ProducerByteRate = 0, "producer_byte_rate";
        /// Fetched bytes per second, on each broker.
        ConsumerByteRate = 1, "consumer_byte_rate";
        /// The share of one thread's time that requests may use, in percent, on each broker.
        RequestPercentage = 2, "request_percentage";
        /// Partitions created or deleted per second, in the whole cluster.
        ControllerMutationRate = 3, "controller_mutation_rate";
        /// New connections per second from one IP address, on each broker.
        ConnectionCreationRate = 4, "connection_creation_rate";
    }
}

/// The name of a user, a client id or an IP address in a quota.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum EntityName {
    /// The default entity, which applies to every name without a quota of its own. It is null on the wire.
    Default,
    /// One name.
    Named(String),
}

impl EntityName {
    /// Returns the name as it appears on the wire.
    #[must_use]
    pub fn to_wire(&self) -> Option<String> {
        if let Self::Named(name) = self { Some(name.clone()) } else { None }
    }
}

impl From<Option<String>> for EntityName {
    fn from(name: Option<String>) -> Self {
        name.map_or(Self::Default, Self::Named)
    }
}

/// The clients that a quota applies to: a user, a client id, both, or an IP address.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct QuotaEntity {
    /// The principal's name, without its type.
    pub user: Option<EntityName>,
    /// `client.id`.
    pub client_id: Option<EntityName>,
    /// The IP address.
    pub ip: Option<EntityName>,
}

impl QuotaEntity {
    /// The entity type of `user` on the wire.
    pub const USER: &'static str = "user";
    /// The entity type of `client_id` on the wire.
    pub const CLIENT_ID: &'static str = "client-id";
    /// The entity type of `ip` on the wire.
    pub const IP: &'static str = "ip";

    /// Builds an entity from its types and names on the wire. Returns `None` if a type is unknown or repeated.
    pub fn from_parts<'a>(parts: impl IntoIterator<Item = (&'a str, Option<String>)>) -> Option<Self> {
        let mut entity = Self::default();
        for (entity_type, name) in parts {
            let field = match entity_type {
                Self::USER => &mut entity.user,
                Self::CLIENT_ID => &mut entity.client_id,
                Self::IP => &mut entity.ip,
                _ => return None,
            };
            if field.replace(name.into()).is_some() {
                return None;
            }
        }

        Some(entity)
    }

    /// Returns the type and name of each part that is set.
    pub fn parts(&self) -> impl Iterator<Item = (&'static str, &EntityName)> {
        let fields = [(Self::USER, &self.user), (Self::CLIENT_ID, &self.client_id), (Self::IP, &self.ip)];
        fields.into_iter().filter_map(|(entity_type, name)| Some((entity_type, name.as_ref()?)))
    }
}

impl fmt::Display for QuotaEntity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (entity_type, name)) in self.parts().enumerate() {
            let name = if let EntityName::Named(name) = name { name } else { "<default>" };
            write!(f, "{}{entity_type}={name}", if index == 0 { "" } else { "," })?;
        }
        Ok(())
    }
}

/// A quota as it applies to one client.
#[derive(Debug, Clone, PartialEq)]
pub struct Limit {
    /// The quota's value, in the unit of its key.
    pub rate: f64,
    /// Identifies the clients that share the quota. The entity contains no [`EntityName::Default`].
    pub bucket: (QuotaKey, QuotaEntity),
}

/// All quotas of a cluster. Keys are stored by name, so that keys from a later version of Kafka are preserved.
///
/// Clones share their entries, because a node keeps the published version while it applies the next change.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Quotas(BTreeMap<Arc<QuotaEntity>, Arc<BTreeMap<String, f64>>>);

impl Quotas {
    /// Sets a quota, or removes it if `value` is `None`.
    pub fn set(&mut self, entity: QuotaEntity, key: &str, value: Option<f64>) {
        if let Some(value) = value {
            Arc::make_mut(self.0.entry(Arc::new(entity)).or_default()).insert(key.into(), value);
        } else if let Some(values) = self.0.get_mut(&entity) {
            Arc::make_mut(values).remove(key);
            if values.is_empty() {
                self.0.remove(&entity);
            }
        }
    }

    /// Returns the quota that is set on exactly this entity.
    #[must_use]
    pub fn get(&self, entity: &QuotaEntity, key: &str) -> Option<f64> {
        self.0.get(entity)?.get(key).copied()
    }

    /// Returns each entity that has quotas, with its values by key.
    pub fn iter(&self) -> impl Iterator<Item = (&QuotaEntity, &BTreeMap<String, f64>)> {
        self.0.iter().map(|(entity, values)| (&**entity, &**values))
    }

    /// Returns whether no quota is set.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the most specific quota for a client, in Kafka's order of precedence. The user is matched first, then
    /// the client id. For both, an exact name takes precedence over the default.
    #[must_use]
    pub fn for_client(&self, key: QuotaKey, user: &str, client_id: &str) -> Option<Limit> {
        let named = |name: &str| EntityName::Named(name.into());
        let choices = |name| [Some(named(name)), Some(EntityName::Default), None].into_iter();
        let mut entities = choices(user)
            .flat_map(|user| choices(client_id).map(move |client_id| (user.clone(), client_id)))
            .map(|(user, client_id)| QuotaEntity { user, client_id, ip: None });
        let (rate, entity) = entities.find_map(|entity| Some((self.get(&entity, key.name())?, entity)))?;
        let user = entity.user.map(|_| named(user));

        let client_id = entity.client_id.map(|_| named(client_id));
        Some(Limit { rate, bucket: (key, QuotaEntity { user, client_id, ip: None }) })
    }

    /// Returns the connection rate quota for an address.
    #[must_use]
    pub fn for_ip(&self, address: IpAddr) -> Option<Limit> {
        let key = QuotaKey::ConnectionCreationRate;
        let mut entities = spellings(address).chain([ip_entity(None)]);
        let rate = entities.find_map(|entity| self.get(&entity, key.name()))?;
        Some(Limit { rate, bucket: (key, ip_entity(Some(address.to_canonical().to_string()))) })
    }

    /// If an entity's IP address already has a quota, returns the entity with the stored spelling of that address. All
    /// spellings of an address thus refer to one entity. Records keep the client's spelling, because Apache Kafka
    /// compares names as text.
    #[must_use]
    pub fn as_stored(&self, entity: QuotaEntity) -> QuotaEntity {
        if self.0.contains_key(&entity) {
            return entity;
        }
        let address = entity.ip.as_ref().and_then(|name| name.to_wire()?.parse().ok());
        address.into_iter().flat_map(spellings).find(|it| self.0.contains_key(it)).unwrap_or(entity)
    }
}

/// Returns the entities that name an address. An IPv6 address may be spelled as in Rust or as in Java.
fn spellings(address: IpAddr) -> impl Iterator<Item = QuotaEntity> {
    let address = address.to_canonical();
    let uncompressed = match address {
        IpAddr::V4(_) => None,
        IpAddr::V6(address) => Some(address.segments().map(|segment| alloc::format!("{segment:x}")).join(":")),
    };
    [address.to_string()].into_iter().chain(uncompressed).map(|name| ip_entity(Some(name)))
}

fn ip_entity(name: Option<String>) -> QuotaEntity {
    QuotaEntity { ip: Some(name.into()), ..QuotaEntity::default() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_most_specific_quota_applies_and_defaults_are_not_shared() {
        let key = QuotaKey::ProducerByteRate;
        let choices = |name: &str| [Some(EntityName::Named(name.into())), Some(EntityName::Default), None];
        let entities = choices("ann")
            .into_iter()
            .flat_map(|user| choices("app").map(|client_id| QuotaEntity { user: user.clone(), client_id, ip: None }));
        let ranked: alloc::vec::Vec<_> = entities.take(8).zip((1..).map(f64::from)).collect();
        let mut quotas = Quotas::default();
        ranked.iter().for_each(|(entity, rank)| quotas.set(entity.clone(), key.name(), Some(*rank)));
        assert_eq!(quotas.for_client(QuotaKey::ConsumerByteRate, "ann", "app"), None);
        for (entity, rank) in ranked {
            let Limit { rate, bucket: (_, bucket) } = quotas.for_client(key, "ann", "app").unwrap();
            assert_eq!(rate, rank);
            assert_eq!(bucket.user, entity.user.as_ref().map(|_| EntityName::Named("ann".into())));
            assert_eq!(bucket.client_id, entity.client_id.as_ref().map(|_| EntityName::Named("app".into())));
            quotas.set(entity, key.name(), None);
        }
        assert!(quotas.is_empty());
    }
}
