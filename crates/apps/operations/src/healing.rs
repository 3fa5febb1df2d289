//! The plan of self-healing, computed by a client with the same planner as in the controller (ADR 0034).

use std::collections::BTreeMap;

use ottla_client::admin::{Metadata, Reassignment};
use ottla_client::{Admin, TopicPartition};
use ottla_collections::{OrdMap, OrdSet};
use ottla_planner::{Blocked, Disk, Goals, Obstacle, Pause};

use crate::failure::{Error, Failure, Rejection};
use crate::plan::{Approved, ChangePlan, Facts};
use crate::reassign::{Assignments, BalancerMode, BalancerStatus, Layout, Plan, VoterReplacement};
use crate::text::plural;
use crate::units::format_bytes;
use crate::{total, voters};

/// What self-healing would do now.
#[derive(Debug, Clone)]
pub struct Recommendation {
    /// `ottla.balancer.mode`.
    pub mode: BalancerMode,
    /// Why nothing may move now.
    pub pause: Option<String>,
    /// The brokers that cause the pause, if any do.
    pub awaited_brokers: Vec<i32>,
    /// The moves, each with its reason.
    pub plan: Plan,
    /// The voter to replace.
    pub voter: Option<VoterReplacement>,
    /// What cannot be healed, as one sentence per broker and cause.
    pub obstacles: Vec<String>,
    /// The brokers that those obstacles concern.
    pub blocked_brokers: OrdSet<i32>,
    /// The rate at which the controller would move the replicas.
    pub throttle_bytes_per_second: u64,
}

impl Recommendation {
    /// Reads the cluster and plans. `forwarder` sends the request to the controller.
    ///
    /// # Errors
    /// Fails if the active controller runs Apache Kafka, or does not respond in time.
    pub async fn read(admin: &Admin, forwarder: &Admin) -> Result<Self, Error> {
        let assignments = Assignments::read(forwarder, admin.metadata_with_hidden_topics()).await?;
        let Some(status) = assignments.balancer else {
            let rejection = Rejection::new(Failure::Unsupported, "only a controller that runs Ottla heals its cluster");
            return Err(rejection.hint("use `ottla partition balance` and `ottla broker drain`").into());
        };
        Ok(Self::plan(admin, &assignments.metadata, &assignments.running, status).await)
    }

    /// Like [`Self::read`], for a caller that has read the metadata and the reassignments.
    pub(crate) async fn plan(
        admin: &Admin,
        metadata: &Metadata,
        running: &BTreeMap<TopicPartition, Reassignment>,
        status: BalancerStatus,
    ) -> Self {
        let mut recommendation = Self {
            mode: status.mode,
            pause: status.pause.clone(),
            awaited_brokers: Vec::new(),
            plan: Plan::default(),
            voter: None,
            obstacles: Vec::new(),
            blocked_brokers: OrdSet::new(),
            throttle_bytes_per_second: status.throttle_bytes_per_second,
        };

        if recommendation.pause.is_some() {
            return recommendation;
        }

        recommendation.voter = status.voter;
        let mut layout = Layout::new(metadata, running, Some(status.clone()), None);
        // Most of the time there is nothing to heal, which the free space shows without the size of every replica.
        layout.add_details(admin, Some(&[])).await;

        let goals = match ottla_planner::prepare_healing(&mut layout.inner, &status) {
            Ok(goals) if goals == Goals::default() => return recommendation,
            Ok(goals) => goals,
            Err(pause) => {
                let awaited_brokers = awaited_brokers(&layout.inner, &pause);
                return Self { pause: Some(pause.to_string()), awaited_brokers, ..recommendation };
            }
        };

        layout.inner.brokers.values_mut().for_each(|it| it.disks.clear());
        layout.add_details(admin, None).await;
        layout.inner.pin_unmeasured();

        let percent = u64::from(status.max_disk_percent);
        let mut full = brokers_to_relieve(&layout.inner, percent);

        // Planning takes long on a large cluster, and would delay the runtime's other tasks.
        let planned = tokio::task::spawn_blocking(move || layout.plan(&goals)).await;
        let (plan, blocked) = planned.expect("the planner does not panic");
        if !plan.moves.is_empty() {
            recommendation.pause = status.last_pause;
        }

        let loses_replica = |id: &i32| plan.moves.iter().any(|it| it.from.contains(id) && !it.to.contains(id));
        full.retain(|id| running.is_empty() && !loses_replica(id));

        let blocked_brokers = blocked.iter().map(|it| it.broker).chain(full.iter().copied()).collect();
        let mut obstacles = describe_obstacles(&blocked);
        let describe = |id| format!("a disk of broker {id} is more than {percent}% full, and no replica can leave it");
        obstacles.extend(full.into_iter().map(describe));
        Self { plan, obstacles, blocked_brokers, ..recommendation }
    }

    /// Returns whether there is something to apply.
    #[must_use]
    pub fn has_changes(&self) -> bool {
        !self.plan.moves.is_empty() || self.voter.is_some()
    }

    /// Describes the changes, as one phrase per reason.
    #[must_use]
    pub fn summary(&self) -> Vec<String> {
        let mut sizes = OrdMap::<&str, Vec<Option<u64>>>::new();
        for planned in &self.plan.moves {
            sizes.entry(planned.reason.as_deref().unwrap_or_default()).or_default().push(planned.size_bytes);
        }

        let moves = sizes.into_iter().map(|(reason, sizes)| {
            let partitions = plural(sizes.len(), "partition");
            let size = total(sizes).map(|bytes| format!(" ({})", format_bytes(bytes))).unwrap_or_default();
            format!("move {partitions}{size} because {reason}")
        });

        let voter = self.voter.map(|VoterReplacement { dead, spare }| match spare {
            Some(spare) => format!("replace voter {dead} with node {spare}"),
            None => format!("remove voter {dead}"),
        });
        voter.into_iter().chain(moves).collect()
    }
}

impl ChangePlan for Recommendation {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<(), Error> {
        self.plan.check_facts(admin, facts).await?;

        // The planner's choice of moves depends on the sizes of the partitions, so only the need for them is a fact.
        let current = Box::pin(Self::read(admin, admin)).await?;
        facts.require(current.pause.is_none(), || "self-healing has paused".to_owned());
        facts.require(current.voter == self.voter, || "the voters have changed".to_owned());
        let needs_moves = self.plan.moves.is_empty() || !current.plan.moves.is_empty();
        facts.require(needs_moves, || "the moves are no longer needed".to_owned());
        Ok(())
    }
}

impl Approved<Recommendation> {
    /// Returns the moves.
    pub fn moves(&self) -> Approved<Plan> {
        Approved(self.plan.clone())
    }

    /// Replaces the dead voter, if there is one.
    ///
    /// # Errors
    /// Fails if the quorum has changed, or the controller rejects a step.
    pub async fn replace_voter(&self, admin: &Admin) -> Result<(), Error> {
        let Some(VoterReplacement { dead, spare }) = self.voter else { return Ok(()) };
        if let Some(spare) = spare {
            voters::add(admin, spare, None).await?;
        }
        voters::remove(admin, dead).await
    }
}

fn awaited_brokers(layout: &ottla_planner::Layout, pause: &Pause) -> Vec<i32> {
    match *pause {
        Pause::Silent(broker) => vec![broker],
        Pause::TooManyDown { .. } => {
            let failed = layout.brokers.iter().filter(|(_, broker)| broker.status.condition.is_outage());
            failed.map(|(id, _)| *id).collect()
        }
    }
}

/// Returns the brokers with a disk above the limit. A volume that other files have filled does not count.
fn brokers_to_relieve(layout: &ottla_planner::Layout, percent: u64) -> Vec<i32> {
    let replica_bytes = |disk: &Disk| disk.partitions.iter().filter_map(|it| layout.partitions[*it].size_bytes).sum();
    let is_full = |disk: &Disk| (1..=replica_bytes(disk)).contains(&disk.bytes_above(percent));
    layout.brokers.iter().filter(|(_, broker)| broker.disks.iter().any(is_full)).map(|(id, _)| *id).collect()
}

fn describe_obstacles(blocked: &[Blocked]) -> Vec<String> {
    let mut counts = OrdMap::<_, usize>::new();
    for entry in blocked {
        *counts.entry((entry.broker, entry.obstacle)).or_default() += 1;
    }

    let describe = |((broker, obstacle), count)| {
        let cause = match obstacle {
            Obstacle::NoBroker => "there is no other broker to take them",
            Obstacle::NoSpace => "no other broker has enough disk space",
            Obstacle::Pinned => "they are offline, excluded, or being moved by an operator",
        };
        format!("{} of broker {broker} cannot be replaced, because {cause}", plural(count, "replica"))
    };
    counts.into_iter().map(describe).collect()
}
