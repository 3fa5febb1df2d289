//! Changes the leaders of partitions, their running moves, and their log directories.

use ottla_client::admin::{ConfigResource, Election, Results};
use ottla_client::{Admin, Error, NodeId, Result, TopicPartition};
use ottla_collections::OrdMap;
use ottla_config::broker;

use crate::elections::{self, LeaderChange};
use crate::failure;
use crate::log_dirs::{self, DirMove};
use crate::plan::{Approved, ChangePlan, Facts};
use crate::reassign::{Move, throttle};

const DIR_THROTTLE: &str = broker::REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND.name;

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

/// Cancels these moves, and discards what they have copied.
#[derive(Debug)]
pub struct MoveCancellation(pub Vec<Move>);

impl ChangePlan for MoveCancellation {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<()> {
        let running = OrdMap::from_iter(Move::list(admin).await?.into_iter().map(|it| (it.topic_partition(), it.to)));
        for planned in &self.0 {
            let name = planned.topic_partition();
            facts.require(running.get(&name) == Some(&planned.to), || format!("that move of {name} has ended"));
        }
        Ok(())
    }
}

impl Approved<MoveCancellation> {
    /// Cancels the moves.
    pub async fn apply(self, admin: &Admin) -> Results<TopicPartition, ()> {
        let Self(MoveCancellation(moves)) = self;
        let targets = Vec::from_iter(moves.iter().map(|it| (it.topic_partition(), None)));
        admin.alter_partition_reassignments(targets).await
    }
}

/// Changes the [`throttle`] of moves.
#[derive(Debug)]
pub enum ThrottleEdit {
    /// Limits these moves to this many bytes per second for each broker, whether or not they have started.
    Set(Vec<Move>, u64),
    /// Removes the throttles of all moves of these topics, running or ended.
    Remove(Vec<String>),
}

impl Approved<ThrottleEdit> {
    /// Changes the configs, and returns how many partitions have lost a throttle.
    ///
    /// # Errors
    /// Fails if a config cannot be read or changed. Some changes may have been made.
    pub async fn apply(self, admin: &Admin) -> Result<usize> {
        match self.0 {
            ThrottleEdit::Set(moves, rate) => throttle::set(admin, &moves, rate).await.map(|()| 0),
            ThrottleEdit::Remove(topics) => throttle::remove_all(admin, &topics).await,
        }
    }
}

/// Closes a running broker's log directory, or [all of them](log_dirs::ALL_LOG_DIRS), to new replicas.
#[derive(Debug)]
pub struct Cordon {
    /// The broker's id.
    pub broker: i32,
    /// The directory.
    pub path: String,
}

impl Approved<Cordon> {
    /// Cordons the directory.
    ///
    /// # Errors
    /// Fails if the cluster's `metadata.version` is below 4.3.
    pub async fn apply(self, admin: &Admin) -> Result<()> {
        log_dirs::cordon(admin, self.broker, &self.path, true).await
    }
}

/// Moves replicas between the log directories of one broker.
#[derive(Debug)]
pub struct DirMoves {
    /// The broker's id.
    pub broker: i32,
    /// The result of [`log_dirs::plan`].
    pub moves: Vec<DirMove>,
}

impl ChangePlan for DirMoves {
    type Client = Admin;
    type Error = failure::Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<(), failure::Error> {
        let dirs = log_dirs::read(admin, self.broker).await?;
        for planned in &self.moves {
            let name = planned.topic_partition();
            let is_hosted = dirs.iter().any(|dir| dir.replica_bytes.contains_key(&name));
            facts.require(is_hosted, || format!("broker {} no longer has {name}", self.broker));

            let is_open = dirs.iter().any(|dir| dir.path == planned.to && dir.is_online && !dir.is_cordoned);
            facts.require(is_open, || format!("{} no longer takes replicas", planned.to));
        }
        Ok(())
    }
}

impl Approved<DirMoves> {
    /// Starts the moves.
    ///
    /// # Errors
    /// Stops at the first directory that the broker rejects.
    pub async fn apply(&self, admin: &Admin) -> Result<()> {
        let mut by_target = OrdMap::<&str, Vec<TopicPartition>>::new();
        for planned in &self.moves {
            by_target.entry(&planned.to).or_default().push(planned.topic_partition());
        }

        for (path, partitions) in by_target {
            admin.alter_replica_log_dirs(NodeId::new(self.broker), path, &partitions).await?;
        }
        Ok(())
    }

    /// Limits the broker's copying to this many bytes per second, or removes the limit.
    ///
    /// # Errors
    /// Fails without ALTER_CONFIGS on the cluster.
    pub async fn throttle(&self, admin: &Admin, bytes_per_second: Option<u64>) -> Result<()> {
        let values = [(DIR_THROTTLE.to_owned(), bytes_per_second.map(|rate| rate.to_string()))];
        admin.alter_configs(&ConfigResource::Broker(NodeId::new(self.broker)), &values).await
    }
}
