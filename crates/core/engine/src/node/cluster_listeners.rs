//! Compares a starting broker's listeners with those of its cluster.
//!
//! A Metadata response lists only the brokers that have the listener on which the request arrived. A broker that lacks
//! one of the cluster's listeners is still assigned partitions. To clients of the missing listener, the partitions that
//! this broker leads appear to have no leader.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::{Io, Node};
use crate::metadata::MetadataEventKind;
use crate::quorum::raft::Fatal;

impl Node {
    /// Warns if this broker lacks a listener that all other registered brokers have. This is normally not an error:
    /// Apache Kafka allows it, and it is unavoidable while a rolling restart removes a listener.
    ///
    /// # Errors
    ///
    /// Fails if a listener is missing, the broker has never registered, and `NodeConfig::requires_cluster_listeners` is
    /// set.
    pub(super) fn check_cluster_listeners(&mut self, io: &mut Io<'_>) -> Result<(), Fatal> {
        let node = self.config.node_id;
        let listeners = self.missing_listeners().join(", ");
        if !self.static_config.is_broker || listeners.is_empty() {
            return Ok(());
        }

        if self.static_config.requires_cluster_listeners && !self.metadata.image().brokers.contains_key(&node) {
            return Err(Fatal(format!(
                "broker {node} lacks listeners that all other brokers have: {listeners}. Clients of those listeners \
                 would be unable to reach its partitions. Set listeners, listener.security.protocol.map and \
                 inter.broker.listener.name to match the other brokers. To join without these listeners, use \
                 controller.quorum.bootstrap.servers instead of --join"
            )));
        }

        self.report(MetadataEventKind::ListenersMissing { node, listeners }, io);
        Ok(())
    }

    /// Fails if the broker has never registered and the cluster has other brokers, but `--join` could not compare
    /// defaults with them. Only the metadata log tells a node that has joined through a controller about those brokers.
    pub(super) fn check_cluster_defaults(&self) -> Result<(), Fatal> {
        let brokers = &self.metadata.image().brokers;
        if !self.static_config.has_unchecked_defaults
            || !self.static_config.is_broker
            || brokers.is_empty()
            || brokers.contains_key(&self.config.node_id)
        {
            return Ok(());
        }

        let active = brokers.values().filter(|broker| broker.is_active());
        let mut endpoints = active.filter_map(|it| it.endpoint_for_brokers(&self.config.replication.listener));
        let example = endpoints.next().map(|endpoint| format!(", such as {endpoint}")).unwrap_or_default();
        Err(Fatal(format!(
            "--join found no broker from which to read the cluster's defaults, such as log.retention.ms. With other \
             values, this broker could delete records. Point --join at a running broker{example}"
        )))
    }

    fn missing_listeners(&self) -> Vec<&str> {
        let others = self.metadata.image().brokers.iter().filter(|(id, _)| **id != self.config.node_id);
        let Some((_, first)) = others.clone().next() else { return Vec::new() };

        let is_common = |name: &&String| others.clone().all(|(_, broker)| broker.endpoints.contains_key(*name));
        let is_own =
            |name: &String| self.static_config.listeners.iter().any(|it| !it.is_controller && it.name == *name);
        first.endpoints.keys().filter(|name| !is_own(name)).filter(is_common).map(String::as_str).collect()
    }
}
