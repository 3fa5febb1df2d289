//! Moves replicas between brokers.
//!
//! [`Layout::read`] takes a snapshot of the cluster, from which [`Layout::plan_move`], [`Layout::plan_drain`] and
//! [`Layout::plan_balance`] compute a [`Plan`] without I/O. The approved plan hands the moves to the controller, which
//! executes them whether or not the client stays connected, and [`Progress::read`] follows them. [`throttle`] limits
//! their rate.

mod assignments;
mod balancer;
mod layout;
mod plan;
mod progress;
mod status;
pub mod throttle;

use ottla_client::admin::{Election, Results};
use ottla_client::{Admin, NodeId, TopicPartition};

pub use ottla_extension::balancer::{BalancerMode, BalancerStatus, VoterReplacement};

pub use self::assignments::Assignments;
pub use self::balancer::balancer_status;
pub(crate) use self::balancer::read_moves;
pub use self::layout::Layout;
pub(crate) use self::layout::{disk_of, name_of, partition_state};
pub use self::plan::{BrokerLoad, Move, Plan, PlanError};
pub use self::progress::Progress;
pub use self::status::MoveStatus;
use crate::plan::{Approved, ChangePlan, Facts};
use crate::{elections, ids};

impl ChangePlan for Plan {
    type Client = Admin;
    type Error = ottla_client::Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> ottla_client::Result<()> {
        let Assignments { metadata, running, .. } =
            Assignments::read(admin, admin.metadata_with_hidden_topics()).await?;
        for planned in &self.moves {
            let name = planned.topic_partition();
            let replicas = match running.get(&name) {
                Some(reassignment) => Some(ids(&reassignment.replicas)),
                None => metadata.partition(&name).map(|partition| ids(&partition.replicas)),
            };
            facts.require(replicas.as_ref() == Some(&planned.from), || format!("the replicas of {name} have changed"));

            for broker in planned.added() {
                let is_running = metadata.brokers.iter().any(|it| it.id.get() == broker);
                facts.require(is_running, || format!("broker {broker} has stopped"));
            }
        }
        Ok(())
    }
}

impl Approved<Plan> {
    /// Starts all moves, and returns for each whether the controller accepted it. Their throttle, if any, must be set
    /// first.
    pub async fn apply(&self, admin: &Admin) -> Results<TopicPartition, ()> {
        let target = |it: &Move| (it.topic_partition(), Some(it.to.iter().copied().map(NodeId::new).collect()));
        let targets = Vec::from_iter(self.moves.iter().map(target));

        // Right after a move, a broker's metadata can still list both the old and the new replicas.
        if self.moves.iter().all(|it| it.from.len() == it.to.len()) {
            admin.alter_partition_reassignments_keeping_replication_factor(targets).await
        } else {
            admin.alter_partition_reassignments(targets).await
        }
    }

    /// Lets a controller that runs Ottla throttle the moves that have started, given the `results` of [`Self::apply`].
    ///
    /// # Errors
    /// Fails if a config cannot be changed. Some changes may have been made.
    pub async fn delegate(&self, admin: &Admin, results: &Results<TopicPartition, ()>) -> ottla_client::Result<()> {
        let has_started = |it: &&Move| results.get(&it.topic_partition()).is_some_and(Result::is_ok);
        let started = Vec::from_iter(self.moves.iter().filter(has_started).cloned());
        throttle::delegate(admin, &started).await
    }

    /// Elects the preferred leaders once the moves are complete, because a move keeps a leader that is still a replica.
    pub async fn elect_leaders(&self, admin: &Admin) -> Results<TopicPartition, ()> {
        let partitions = self.moves.iter().map(Move::topic_partition).collect();
        elections::run(admin, Election::Preferred, partitions).await
    }
}
