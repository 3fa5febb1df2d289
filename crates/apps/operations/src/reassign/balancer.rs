//! What only Ottla's active controller knows about self-healing (ADR 0034).

use std::collections::BTreeMap;

use ottla_client::admin::Reassignment;
use ottla_client::{Admin, Result, TopicPartition};
use ottla_extension::balancer::BalancerStatus;

/// Returns the status, or `None` if the active controller runs Apache Kafka.
///
/// # Errors
/// Fails without DESCRIBE on the cluster, or if the controller does not respond in time.
pub async fn balancer_status(admin: &Admin) -> Result<Option<BalancerStatus>> {
    Ok(read_moves(admin).await?.1)
}

/// Returns the reassignments in progress, and the status at the same moment.
pub(crate) async fn read_moves(
    admin: &Admin,
) -> Result<(BTreeMap<TopicPartition, Reassignment>, Option<BalancerStatus>)> {
    admin.list_reassignments_and_balancer().await
}
