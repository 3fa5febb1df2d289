//! Brokers, the metadata quorum and reassignments.

use ottla_operations::brokers::{self, BrokerSummary};
use ottla_operations::quorum::QuorumStatus;
use ottla_operations::reassign::{Move, Progress};
use schemars::JsonSchema;
use serde::Serialize;

use super::{List, Needs as _, NoQuery, Result, Routes, User};

/// The reassignments that are in progress.
#[derive(Serialize, JsonSchema)]
struct Reassignments {
    moves: Vec<Move>,
    /// The total of `moves`. The cluster does not remember completed moves.
    progress: Progress,
}

pub(super) fn routes(routes: &mut Routes) {
    routes.get("brokers", "Lists the brokers", list);
    routes.get("quorum", "Describes the metadata quorum", quorum);
    routes.get("reassignments", "Lists the running reassignments", reassignments);
}

async fn list(user: User, _: NoQuery) -> Result<List<BrokerSummary>> {
    Ok(brokers::list(user.admin(), &user.admin().metadata().await?).await.into())
}

async fn quorum(user: User, _: NoQuery) -> Result<QuorumStatus> {
    Ok(QuorumStatus::from(&user.session.controller_admin.describe_quorum().await.needs("DESCRIBE on the cluster")?))
}

async fn reassignments(user: User, _: NoQuery) -> Result<Reassignments> {
    let admin = &user.session.controller_admin;
    let moves = Move::list_running(admin).await.needs("DESCRIBE on the cluster")?;
    let progress = if moves.is_empty() { Progress::default() } else { Progress::read(admin, &moves).await? };
    Ok(Reassignments { moves, progress })
}
