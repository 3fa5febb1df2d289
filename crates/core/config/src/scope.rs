//! Looks up a config for a kind of resource.

use super::prefix::{is_security_property, unprefixed};
use super::{CLIENT_METRICS, ConfigKey, Cost, GROUP, Owner, UpdateMode, broker, cost, topic};

/// A kind of resource with its own config names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// A topic.
    Topic,
    /// One broker, or the defaults of all brokers.
    Broker,
    /// The log levels of a broker, which have no definitions.
    Logger,
    /// A group.
    Group,
    /// A client metrics subscription.
    ClientMetrics,
}

impl Scope {
    /// Returns the definition of a config, whose name may have the prefix of a listener.
    #[must_use]
    pub fn find(self, name: &str) -> Option<&'static ConfigKey> {
        match self {
            Self::Topic => topic::find(name),
            Self::Broker => broker::find(unprefixed(name)),
            Self::Logger => None,
            Self::Group => GROUP.iter().find(|key| key.name == name),
            Self::ClientMetrics => CLIENT_METRICS.iter().find(|key| key.name == name),
        }
    }

    /// Returns how Ottla updates a config, or `None` if it does not know the name.
    #[must_use]
    pub fn update_mode(self, name: &str) -> Option<UpdateMode> {
        // Every listener's property is dynamic, except that a client must not choose the URLs that a node reads OAuth
        // keys and tokens from (CVE-2025-27817).
        let key = unprefixed(name);
        if key != name && self.secures_listener(key) && !key.starts_with("sasl.oauthbearer.") {
            return Some(LISTENER_SECURITY);
        }

        self.find(name).map(|key| key.update)
    }

    /// Returns whose a config is. An unknown one, such as that of a plugin in Apache Kafka, counts as a setting.
    #[must_use]
    pub fn owner(self, name: &str) -> Owner {
        self.update_mode_in_any_broker(name).map_or(Owner::Portable, UpdateMode::owner)
    }

    /// Returns what a change of a config can cost. Nothing is known about the configs of plugins.
    #[must_use]
    pub fn cost(self, name: &str) -> Cost {
        self.update_mode_in_any_broker(name).map_or(Cost::Nothing, UpdateMode::cost)
    }

    /// Apache Kafka can update TLS and SASL properties that Ottla cannot, or does not have.
    fn update_mode_in_any_broker(self, name: &str) -> Option<UpdateMode> {
        match self.update_mode(name) {
            None | Some(UpdateMode::ReadOnly) if self.secures_listener(name) => Some(LISTENER_SECURITY),
            mode => mode,
        }
    }

    fn secures_listener(self, name: &str) -> bool {
        self == Self::Broker && is_security_property(name)
    }
}

const LISTENER_SECURITY: UpdateMode = UpdateMode::PerBroker(Owner::ThisCluster, cost::LISTENER_SECURITY);
