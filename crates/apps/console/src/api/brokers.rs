//! Brokers, the metadata quorum and reassignments.

use ottla_access::acl::Operation;
use ottla_operations::brokers::{self, BrokerSummary};
use ottla_operations::quorum::QuorumStatus;
use ottla_operations::reassign::{Move, Progress};
use ottla_operations::responsive::missing_controller;
use schemars::JsonSchema;
use serde::Serialize;

use super::{ApiError, List, NoQuery, Result, Routes, User};

/// The reassignments that are in progress.
#[derive(Serialize, JsonSchema)]
struct Reassignments {
    moves: Vec<Move>,
    /// The total of `moves`. The cluster does not remember completed moves.
    progress: Progress,
}

pub(super) fn routes(routes: &mut Routes) {
    routes.report("brokers", "Lists the brokers", list);
    routes.report("quorum", "Describes the metadata quorum", quorum);
    routes.report("reassignments", "Lists the running reassignments", reassignments);
}

async fn list(user: User, _: NoQuery) -> Result<List<BrokerSummary>> {
    let mut brokers = brokers::list(user.admin(), &user.admin().metadata_with_hidden_topics().await?).await;
    if user.may_on_cluster(Operation::Describe) {
        brokers::add_statuses(&mut brokers.items, user.forwarder()).await;
    }
    Ok(brokers.into())
}

async fn quorum(user: User, _: NoQuery) -> Result<QuorumStatus> {
    Ok(QuorumStatus::from(&user.forwarder().describe_quorum().await.map_err(|error| explain(&user, error))?))
}

async fn reassignments(user: User, _: NoQuery) -> Result<Reassignments> {
    let moves = Move::list_running(user.admin(), user.forwarder()).await.map_err(|error| explain(&user, error))?;
    let progress = if moves.is_empty() { Progress::default() } else { Progress::read(user.admin(), &moves).await? };
    Ok(Reassignments { moves, progress })
}

/// Converts the error of a request to the controller.
fn explain(user: &User, error: ottla_client::Error) -> ApiError {
    match missing_controller(user.forwarder(), &error) {
        Some(message) => ApiError::no_controller(message),
        None => ApiError::from(error).needs("DESCRIBE on the cluster"),
    }
}
