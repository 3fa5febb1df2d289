//! What responses depend on besides the state.

use crate::config::Level;

/// The settings of the node that serves a request.
#[derive(Debug, Clone, Default)]
pub struct NodeSettings {
    pub(crate) cluster_id: String,
    /// The level of a config that has none.
    pub(crate) default_level: Level,
}

impl NodeSettings {
    /// Returns the settings of a node in the Kafka cluster `cluster_id`.
    ///
    /// # Errors
    /// `default_level` is not the name of a compatibility level, in any case.
    pub fn new(cluster_id: String, default_level: &str) -> Result<Self, String> {
        Ok(Self { cluster_id, default_level: Level::parse(default_level).map_err(|error| error.message)? })
    }
}
