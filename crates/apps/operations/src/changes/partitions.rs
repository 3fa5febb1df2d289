//! Changes the leaders of partitions.

use ottla_client::admin::{Election, Results};
use ottla_client::{Admin, Error, NodeId, Result, TopicPartition};

use crate::elections::{self, LeaderChange};
use crate::plan::{Approved, ChangePlan, Facts};

/// Elects the leaders of these partitions, and no others.
#[derive(Debug)]
pub struct Elections {
    /// The kind of the elections.
    pub election: Election,
    /// The result of [`elections::plan`].
    pub changes: Vec<LeaderChange>,
}

impl ChangePlan for Elections {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<()> {
        let metadata = admin.metadata_with_hidden_topics().await?;
        for change in &self.changes {
            let name = change.topic_partition();
            let is_same = metadata.partition(&name).is_some_and(|current| {
                let preferred = current.replicas.first().copied().map(NodeId::get);
                current.leader.map(NodeId::get) == change.leader
                    && change.new_leader.is_none_or(|planned| preferred == Some(planned))
            });
            facts.require(is_same, || format!("the leader or the replicas of {name} have changed"));
        }
        Ok(())
    }
}

impl Approved<Elections> {
    /// Runs the elections. A partition that no longer needs one counts as a success.
    pub async fn apply(self, admin: &Admin) -> Results<TopicPartition, ()> {
        let partitions = self.changes.iter().map(LeaderChange::topic_partition).collect();
        elections::run(admin, self.election, partitions).await
    }
}
