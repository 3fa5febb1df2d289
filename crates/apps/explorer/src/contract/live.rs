//! The state of the real cluster, which the console's server reports in the same format as a simulation's.

use serde::Serialize;

use super::state::State;

/// The response body of `api/v1/state`. A group that consumes several topics appears in `state` once per topic.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "Live"))]
pub struct LiveState {
    pub v: u32,
    /// The node's uptime.
    pub t_us: u64,
    pub cluster: LiveCluster,
    pub state: State,
    pub omitted: Omitted,
}

/// The cluster's identity, as the responding node reports it.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct LiveCluster {
    pub id: String,
    pub version: &'static str,
    /// The id of the responding node.
    pub node: i32,
    /// The address for a client's `bootstrap.servers`. Empty if this node is not a broker.
    pub bootstrap: String,
}

/// The numbers of entities that were left out to bound the size of the state.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Omitted {
    pub topics: usize,
    pub partitions: usize,
    pub groups: usize,
}
