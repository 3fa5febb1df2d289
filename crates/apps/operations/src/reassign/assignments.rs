//! Reads where the replicas are, together with the reassignments that change that.

use std::collections::BTreeMap;

use ottla_client::admin::{Metadata, Reassignment};
use ottla_client::{Admin, Result, TopicPartition};
use ottla_extension::balancer::BalancerStatus;

use super::balancer::read_moves;
use super::plan::Move;

/// The metadata of a cluster, and the reassignments that explain it.
///
/// During a reassignment, the metadata lists both the old and the new replicas. Without the reassignment, that looks like
/// a larger replication factor.
#[derive(Debug)]
pub struct Assignments {
    /// The brokers and the topics.
    pub metadata: Metadata,
    /// The reassignments that were in progress just before or just after the metadata was read.
    pub running: BTreeMap<TopicPartition, Reassignment>,
    /// `None` unless the active controller runs Ottla.
    pub balancer: Option<BalancerStatus>,
}

impl Assignments {
    /// Lists the reassignments before and after it awaits `metadata`, because one can end or start in the meantime.
    /// `forwarder` sends those requests to the controller.
    ///
    /// # Errors
    /// Fails without DESCRIBE on the cluster, or if a broker or the controller does not respond in time.
    pub async fn read(forwarder: &Admin, metadata: impl Future<Output = Result<Metadata>>) -> Result<Self> {
        let (mut running, _) = read_moves(forwarder).await?;
        let metadata = metadata.await?;
        let (later, balancer) = read_moves(forwarder).await?;

        running.extend(later);
        Ok(Self { metadata, running, balancer })
    }

    /// Returns the reassignments as moves.
    #[must_use]
    pub fn moves(&self) -> Vec<Move> {
        Move::of_reassignments(&self.running, self.balancer.as_ref())
    }
}
