//! Checks whether a cluster is available and fully replicated.

use std::collections::BTreeMap;
use std::fmt::Display;

use futures_util::future::{join, join_all, join4};
use ottla_client::admin::{Metadata, PartitionDescription, Quorum, Reassignment};
use ottla_client::{Admin, ErrorCode, NodeId, Result, TopicPartition};
use schemars::JsonSchema;
use serde::Serialize;

use crate::brokers::{self, BrokerState, BrokerSummary};
use crate::elections::can_elect_preferred;
use crate::healing::Recommendation;
use crate::problems::{self, KINDS, Kind, Problem, Problems, UNKNOWN};
use crate::quorum::{QuorumStatus, Role};
use crate::reassign::{BalancerMode, BalancerStatus, read_moves};
use crate::topics::{min_insync_replicas, replication};
use crate::{DETAIL_TIMEOUT, Listing, broker_settings};

/// The result of one check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Check {
    /// What was checked, such as `offline_partitions`.
    pub check: &'static str,
    /// The result.
    pub status: Status,
    /// What is wrong with the subjects; `None` if the status is [`Status::Ok`].
    pub problem: Option<String>,
    /// The brokers, log directories or partitions that have the problem.
    pub subjects: Vec<String>,
    /// What the operator should do; `None` if the status is [`Status::Ok`].
    pub next_step: Option<&'static str>,
}

/// The result of a check, from the best to the worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// Nothing was found.
    Ok,
    /// Worth knowing, but nothing has failed.
    Notice,
    /// Clients are served, but the cluster tolerates fewer failures than it should.
    Degraded,
    /// Some requests fail.
    Failing,
}

/// Everything that the checks look at.
#[derive(Debug)]
struct Snapshot {
    metadata: Metadata,
    brokers: Vec<BrokerSummary>,
    problems: Problems,
    /// The fenced brokers that respond.
    running_fenced: Vec<i32>,
    quorum: Result<Quorum>,
    reassignments: BTreeMap<TopicPartition, Reassignment>,
    /// The `min.insync.replicas` of the topics that have two replicas, or one that is out of sync.
    min_isr: BTreeMap<String, usize>,
}

/// Runs all checks. If the cluster does not support or permit a request that a check needs, that check is omitted or
/// incomplete. A warning gives the reason, unless a quorum, reassignment or config request failed with
/// UNSUPPORTED_VERSION. Requests for the controller go through the [`forwarder`](crate::responsive::forwarder).
///
/// # Errors
/// Fails if no broker returns the metadata.
pub async fn check(admin: &Admin, forwarder: &Admin) -> Result<Listing<Check>> {
    let metadata = admin.metadata().await?;
    let brokers = brokers::survey(admin, &metadata, Some(&[])).await;
    Ok(check_with(admin, forwarder, metadata, brokers).await)
}

/// Like [`check`], for a caller that has just read the metadata of all topics and listed the brokers.
pub async fn check_with(
    admin: &Admin,
    forwarder: &Admin,
    metadata: Metadata,
    brokers: Listing<BrokerSummary>,
) -> Listing<Check> {
    let admin = admin.limited_to(DETAIL_TIMEOUT);
    // With three replicas and the usual minimum of two, only a topic that lags needs its config.
    let is_at_risk = |it: &PartitionDescription| it.isr.len() < it.replicas.len() || it.replicas.len() == 2;
    let at_risk = metadata.topics.iter().filter(|topic| topic.partitions.iter().any(is_at_risk));
    let at_risk = Vec::from_iter(at_risk.map(|topic| &*topic.name));
    let Listing { items: brokers, mut warnings } = brokers;
    let responding = brokers.iter().filter(|it| it.state == BrokerState::Up).map(|it| NodeId::new(it.id));
    let responding = Vec::from_iter(responding);
    let fenced = problems_of_fenced(&admin, &metadata, &brokers);
    let (configs, mut problems, fenced, settings) = join4(
        min_insync_replicas(&admin, at_risk.into_iter()),
        problems::read(&admin, responding.iter().copied()),
        fenced,
        Box::pin(broker_settings::differences(&admin, &responding)),
    )
    .await;
    warnings.extend(settings.warnings);
    let running_fenced = fenced.keys().copied().collect();
    problems.items.extend(fenced.into_values().flatten());
    problems.items.sort_by_key(|it| it.broker);
    let (quorum, reassignments) = join(forwarder.describe_quorum(), read_moves(forwarder)).await;
    let reassignments_error = if quorum.is_ok() { reassignments.as_ref().err() } else { None };
    let errors = [
        ("the quorum", quorum.as_ref().err().filter(|error| !error.is_retriable())),
        ("the reassignments", reassignments_error),
        ("min.insync.replicas", configs.values().find_map(|it| it.as_ref().err())),
    ];
    let errors = errors.into_iter().filter_map(|(what, error)| Some((what, error?)));
    let errors = errors.filter(|(_, error)| error.code() != Some(ErrorCode::UnsupportedVersion));
    warnings.extend(errors.map(|(what, error)| format!("cannot check {what}: {error}")));
    let min_isr = configs.into_iter().filter_map(|(topic, value)| Some((topic, value.ok()?))).collect();
    let (reassignments, balancer) = reassignments.unwrap_or_default();
    let mut notices = Vec::from_iter(check_settings(settings.items));
    if let Some(status) = balancer {
        notices.extend(check_restrictions(&status));
        if status.mode != BalancerMode::Off && brokers.len() > 1 {
            let recommendation = Box::pin(Recommendation::plan(&admin, &metadata, &reassignments, status)).await;
            notices.extend(check_healing(&recommendation));
        }
    }
    let snapshot = Snapshot { metadata, brokers, problems, running_fenced, quorum, reassignments, min_isr };
    Listing { items: [snapshot.evaluate(), notices].concat(), warnings }
}

/// Only a notice, because a rolling restart that changes a setting waits for a healthy cluster between its steps.
fn check_settings(differences: Vec<String>) -> Option<Check> {
    let check = Check::new("settings", Status::Notice, "not the same on all brokers", differences).advise(
        "Give all brokers the same settings, or finish the rolling restart. Until then, one broker can delete records \
         that the others would keep, or reject clients and other brokers.",
    );
    (check.status != Status::Ok).then_some(check)
}

/// Reminds of the operations that have begun, but not ended.
fn check_restrictions(status: &BalancerStatus) -> impl Iterator<Item = Check> + use<> {
    let names = |ids: &[i32]| Vec::from_iter(ids.iter().map(|id| format!("broker {id}")));
    let checks = [
        Check::new("maintenance", Status::Notice, "in maintenance", names(&status.maintenance)).advise(
            "End it with `ottla broker maintenance ID --end`. Until then, self-healing does not replace the broker.",
        ),
        Check::new("removals", Status::Notice, "being removed", names(&status.decommissioning))
            .advise("Finish the removal with `ottla broker remove ID`, or add --cancel."),
    ];
    checks.into_iter().filter(|it| it.status != Status::Ok)
}

fn check_healing(recommendation: &Recommendation) -> impl Iterator<Item = Check> + use<> {
    let Recommendation { mode, pause, obstacles, .. } = recommendation;
    let is_on = *mode == BalancerMode::On;
    let plan = if is_on {
        Check::new("healing", Status::Notice, "planned", recommendation.summary())
            .advise("The controller applies the plan. `ottla cluster heal --dry-run` shows it.")
    } else {
        Check::new("healing", Status::Notice, "recommended", recommendation.summary())
            .advise("Review and apply the plan with `ottla cluster heal`.")
    };
    let checks = [
        plan,
        Check::new("healing_blocked", Status::Notice, "cannot be healed", obstacles)
            .advise("Start the broker, or add one with enough disk space."),
        Check::new("healing_paused", Status::Notice, "self-healing waits", if is_on { pause.as_ref() } else { None })
            .advise("It continues by itself once the cause is gone."),
    ];
    checks.into_iter().filter(|it| it.status != Status::Ok)
}

/// Returns the problems of each fenced broker that is still running.
async fn problems_of_fenced(
    admin: &Admin,
    metadata: &Metadata,
    brokers: &[BrokerSummary],
) -> BTreeMap<i32, Vec<Problem>> {
    let read = async |broker: &BrokerSummary| {
        let cluster_id = metadata.cluster_id.as_deref()?;
        Some((broker.id, problems::read_fenced(admin, cluster_id, broker.id, broker.address.as_deref()?).await?))
    };
    let fenced = brokers.iter().filter(|it| it.state == BrokerState::Down);
    join_all(fenced.map(read)).await.into_iter().flatten().collect()
}

/// Runs only the checks that need no permission on the cluster. Reassignments are not read, so a replica that a
/// reassignment is adding counts as out of sync.
pub async fn check_topics(admin: &Admin, metadata: Metadata) -> Vec<Check> {
    let snapshot = Snapshot {
        brokers: brokers::from_metadata(admin, &metadata),
        problems: problems::read(admin, metadata.brokers.iter().map(|it| it.id)).await,
        metadata,
        running_fenced: Vec::new(),
        quorum: Err(ErrorCode::ClusterAuthorizationFailed.into()),
        reassignments: BTreeMap::new(),
        min_isr: BTreeMap::new(),
    };
    let mut checks = snapshot.evaluate();
    checks.retain(|it| !matches!(it.check, "log_dirs" | "reassignments"));
    checks
}

impl Snapshot {
    fn evaluate(&self) -> Vec<Check> {
        let in_state = |state| {
            let brokers = self.brokers.iter().filter(move |it| it.state == state);
            brokers.filter(|it| !self.running_fenced.contains(&it.id)).map(|it| format!("broker {}", it.id))
        };
        let log_dirs = self
            .brokers
            .iter()
            .flat_map(|it| it.offline_log_dirs.iter().map(|dir| format!("{dir} on broker {}", it.id)));
        // A drained broker stays registered after it has stopped, so a broker that is down degrades the cluster only if
        // it has replicas.
        let is_missed = self.brokers.iter().any(|it| it.state == BrokerState::Down && it.replicas > 0);
        let down = if is_missed { Status::Degraded } else { Status::Notice };
        let mut checks = vec![
            Check::new("brokers", down, "down", in_state(BrokerState::Down))
                .advise("Start the broker. If it will not return, remove it with `ottla broker remove`."),
            Check::new("connections", Status::Failing, "not responding", in_state(BrokerState::Unreachable)).advise(
                "Check the broker's host and process, and read its log. If it is running, `ottla doctor` checks \
                 its advertised address.",
            ),
            Check::new("log_dirs", Status::Degraded, "failed", log_dirs)
                .advise("Repair the device, or remove the directory from log.dirs. Then restart the broker."),
        ];
        checks.extend(self.check_heartbeats());
        checks.extend(self.check_free_space());
        checks.extend(self.check_quorum());
        checks.extend(self.check_controller_disks());
        checks.extend(self.check_partitions());
        checks.extend(self.check_redundancy());
        checks.extend(self.check_voter_count());
        checks.extend(self.check_problems());
        checks
    }

    /// Names the topics that one node's failure would interrupt. A single broker cannot do better.
    fn check_redundancy(&self) -> Option<Check> {
        let topics = self.metadata.topics.iter().filter(|topic| {
            let needed = self.min_isr.get(&*topic.name).copied().unwrap_or(1);
            self.brokers.len() > 1 && topic.partitions.iter().any(|it| it.replicas.len() <= needed)
        });
        let check =
            Check::new("redundancy", Status::Notice, "would not survive the loss of a node", topics.map(|it| &it.name))
                .advise(
                    "Give them three replicas with `ottla partition replicate`, and set default.replication.factor=3.",
                );
        (check.status != Status::Ok).then_some(check)
    }

    fn check_heartbeats(&self) -> Option<Check> {
        let brokers = self.running_fenced.iter().map(|id| format!("broker {id}"));
        let check = Check::new("heartbeats", Status::Degraded, "running, but fenced", brokers).advise(
            "Check the link between the broker and the active controller, and the broker's CPU limit. Other brokers \
             lead where they can, and the broker returns by itself.",
        );
        (check.status != Status::Ok).then_some(check)
    }

    fn check_free_space(&self) -> Option<Check> {
        let log_dirs = self
            .brokers
            .iter()
            .flat_map(|it| it.nearly_full_log_dirs.iter().map(|dir| format!("{dir} on broker {}", it.id)));
        let check = Check::new("free_space", Status::Notice, "more than 90% full", log_dirs)
            .advise("Enlarge the volume, shorten the retention of large topics, or move replicas away.");
        (check.status != Status::Ok).then_some(check)
    }

    fn check_quorum(&self) -> Option<Check> {
        match &self.quorum {
            Ok(quorum) => {
                let quorum = QuorumStatus::from(quorum);
                let behind = quorum.replicas.iter().filter(|it| it.role == Role::Follower && it.is_behind());
                let behind = behind.map(|it| format!("voter {}", it.node));
                let check = Check::new("quorum", Status::Degraded, "behind the active controller", behind);
                Some(
                    check.advise("Start the voter, or read its log. Do not stop another voter until it has caught up."),
                )
            }
            Err(error) if error.is_retriable() => {
                let check = Check::new("quorum", Status::Failing, "no active controller responds", [error]);
                Some(check.advise("Start a majority of the voters. If they are running, read their logs."))
            }
            Err(_) => None,
        }
    }

    /// Finds a quorum that needs every voter, although the cluster has enough nodes for three.
    fn check_voter_count(&self) -> Option<Check> {
        let voters = &self.quorum.as_ref().ok()?.voters;
        let names = voters.iter().map(|it| format!("voter {}", it.id));
        let check = Check::new("voters", Status::Notice, "the quorum cannot do without it", names)
            .advise("Three voters survive the loss of one. Start a node with --controller-port and --join.");
        (check.status != Status::Ok && voters.len() < 3 && self.brokers.len() >= 3).then_some(check)
    }

    /// Names the voters whose disks hang, except for those that report it themselves because they are brokers too.
    fn check_controller_disks(&self) -> Option<Check> {
        let has_reported = |id| self.problems.items.iter().any(|it| it.broker == id && it.kind == "hung_disk");
        let hung = self.quorum.as_ref().ok()?.voters.iter().filter(|it| it.has_hung_disk && !has_reported(it.id.get()));
        let voters = hung.map(|it| format!("voter {}", it.id));
        let check = Check::new("controller_disks", Status::Degraded, "has a metadata log that hangs", voters).advise(
            "Check the device of metadata.log.dir, and the kernel's log. Another voter leads if one can, and the voter \
             returns by itself once the disk works.",
        );
        (check.status != Status::Ok).then_some(check)
    }

    /// Returns one check for the reports that are missing, followed by one for each kind of problem that was reported.
    /// Returns nothing for a cluster of Apache Kafka brokers, which cannot report their problems.
    fn check_problems(&self) -> Vec<Check> {
        let Problems { items, is_supported, missing } = &self.problems;
        if !is_supported && missing.is_empty() {
            return Vec::new();
        }
        let missing = missing.iter().map(|(broker, error)| format!("broker {broker} ({error})"));
        let reports = Check::new("broker_reports", Status::Degraded, "may have unreported problems", missing)
            .advise("Check again. If the report is still missing, read the broker's log.");
        let found = KINDS.iter().chain([&UNKNOWN]).filter_map(|&Kind { check, problem, next_step, .. }| {
            let mut of_kind = Vec::from_iter(items.iter().filter(|it| it.presentation().check == check));
            // Long lists are abbreviated, so name first what affects clients.
            of_kind.sort_by_key(|it| !it.fails_requests);
            let status = if of_kind.first()?.fails_requests { Status::Failing } else { Status::Degraded };
            Some(Check::new(check, status, problem, of_kind.into_iter().map(Problem::subject)).advise(next_step))
        });
        [reports].into_iter().chain(found).collect()
    }

    fn check_partitions(&self) -> [Check; 5] {
        let matching = |is_match: &dyn Fn(&TopicPartition, &PartitionDescription) -> bool| {
            Vec::from_iter(self.metadata.partitions().filter(|(name, it)| is_match(name, it)).map(|(name, _)| name))
        };
        let counts = |name: &TopicPartition, it: &PartitionDescription| replication(it, self.reassignments.get(name));
        let offline = matching(&|_, it| it.leader.is_none());
        let under_replicated = matching(&|name, it| counts(name, it).is_under_replicated());
        let under_min_isr = matching(&|name, it| {
            self.min_isr.get(&*name.topic).is_some_and(|min| counts(name, it).is_under_min_isr(*min))
        });
        let unchecked = Vec::from_iter(under_replicated.iter().filter(|it| !self.min_isr.contains_key(&*it.topic)));
        let min_isr = if under_min_isr.is_empty() {
            Check::new("min_isr", Status::Notice, "could not be checked", unchecked)
                .advise("Check as a user with DESCRIBE_CONFIGS on these topics.")
        } else {
            Check::new("min_isr", Status::Failing, "too few in-sync replicas for acks=all", under_min_isr)
                .advise("Restore the brokers that `ottla topic describe` shows outside the ISR.")
        };
        let misplaced = matching(&|name, it| can_elect_preferred(it) && !self.reassignments.contains_key(name));
        [
            Check::new("offline_partitions", Status::Failing, "no leader", offline).advise(
                "Start the brokers that `ottla topic describe` lists as replicas. If they are lost for good, run \
                 `ottla partition elect --unclean TOPIC`, which loses the records that only they had. \
                 `ottla restore --topic` can get them from a backup. If the controller has logged \
                 `recovery.disputed`, force the election after you have stopped any broker whose disk was restored.",
            ),
            min_isr,
            Check::new("replication", Status::Degraded, "under-replicated", under_replicated).advise(
                "Wait if a broker has just returned. Otherwise read the logs of the brokers that \
                 `ottla topic describe` shows outside the ISR.",
            ),
            Check::new("preferred_leaders", Status::Notice, "led by another replica", misplaced)
                .advise("Run `ottla partition elect`, or wait for the automatic election."),
            Check::new("reassignments", Status::Notice, "moving", self.reassignments.keys())
                .advise("Follow the moves with `ottla partition status`."),
        ]
    }
}

impl Check {
    /// Creates a check that has `status` if there are subjects, and is ok otherwise.
    fn new(check: &'static str, status: Status, problem: &str, subjects: impl IntoIterator<Item: Display>) -> Self {
        let subjects: Vec<_> = subjects.into_iter().map(|subject| subject.to_string()).collect();
        let (status, problem) = if subjects.is_empty() { (Status::Ok, None) } else { (status, Some(problem.into())) };
        Self { check, status, problem, subjects, next_step: None }
    }

    /// Adds the next step, unless the check is ok.
    fn advise(self, next_step: &'static str) -> Self {
        Self { next_step: (self.status != Status::Ok).then_some(next_step), ..self }
    }
}

#[cfg(test)]
mod tests {
    use ottla_client::PartitionId;
    use ottla_client::admin::{QuorumReplica, TopicDescription};
    use ottla_protocol::ids::LeaderEpoch;

    use super::*;

    fn nodes(ids: &[i32]) -> Vec<NodeId> {
        ids.iter().copied().map(NodeId::new).collect()
    }

    /// A cluster with one partition and a `min.insync.replicas` of 2.
    fn snapshot(leader: i32, replicas: &[i32], isr: &[i32]) -> Snapshot {
        let partition = PartitionDescription {
            id: PartitionId::new(0),
            leader: NodeId::from_wire(leader),
            replicas: nodes(replicas),
            isr: nodes(isr),
            ..Default::default()
        };
        let topic = TopicDescription { name: "t".into(), id: None, is_internal: false, partitions: vec![partition] };
        Snapshot {
            metadata: Metadata { topics: vec![topic], ..Default::default() },
            brokers: Vec::new(),
            problems: Problems::default(),
            running_fenced: Vec::new(),
            quorum: Err(ErrorCode::UnsupportedVersion.into()),
            reassignments: BTreeMap::new(),
            min_isr: [("t".into(), 2)].into(),
        }
    }

    fn findings(snapshot: &Snapshot) -> Vec<&'static str> {
        let checks = snapshot.evaluate();
        assert!(checks.iter().all(|it| it.next_step.is_some() == (it.status != Status::Ok)), "{checks:?}");
        checks.into_iter().filter(|it| it.status != Status::Ok).map(|it| it.check).collect()
    }

    #[test]
    fn each_partition_state_has_its_finding() {
        assert!(findings(&snapshot(1, &[1, 2, 3], &[1, 2, 3])).is_empty());
        assert!(findings(&snapshot(1, &[1], &[1])).is_empty());
        assert_eq!(findings(&snapshot(2, &[1, 2, 3], &[1, 2, 3])), ["preferred_leaders"]);
        assert_eq!(findings(&snapshot(2, &[1, 2, 3], &[2, 3])), ["replication"]);
        assert_eq!(findings(&snapshot(2, &[1, 2, 3], &[2])), ["min_isr", "replication"]);
        assert_eq!(findings(&snapshot(-1, &[1, 2, 3], &[2])), ["offline_partitions"]);
    }

    #[test]
    fn a_replica_that_is_being_added_is_not_missing() {
        let mut snapshot = Snapshot { min_isr: [("t".into(), 1)].into(), ..snapshot(1, &[2, 1], &[1]) };
        let reassignment = Reassignment { replicas: nodes(&[2, 1]), adding: nodes(&[2]), removing: nodes(&[1]) };
        snapshot.reassignments.insert(TopicPartition::new("t", 0), reassignment);
        assert_eq!(findings(&snapshot), ["reassignments"]);
        // The leader counts the new replica when it caps `min.insync.replicas`, and so rejects writes.
        snapshot.min_isr.insert("t".into(), 2);
        assert_eq!(findings(&snapshot), ["min_isr", "reassignments"]);
    }

    #[test]
    fn a_reported_problem_is_failing_if_it_affects_clients() {
        let damage = |broker, fails_requests| Problem {
            broker,
            kind: "damaged_records".into(),
            topic: Some("t".into()),
            partition: Some(0),
            detail: Some("offsets 4 to 9".into()),
            fails_requests,
        };
        let last_check = |items| {
            let problems = Problems { items, is_supported: true, missing: Vec::new() };
            Snapshot { problems, ..snapshot(1, &[1, 2], &[1, 2]) }.evaluate().pop().unwrap()
        };
        assert_eq!(last_check(vec![damage(2, false)]).status, Status::Degraded);
        let check = last_check(vec![damage(2, false), damage(1, true)]);
        assert_eq!((check.status, &*check.subjects[0]), (Status::Failing, "t-0 on broker 1 (offsets 4 to 9)"));
        assert_eq!(last_check(vec![Problem { kind: "new".into(), ..damage(2, false) }]).check, "other_problems");
    }

    #[test]
    fn topics_that_need_every_replica_are_listed_if_there_are_several_brokers() {
        let cluster = |brokers, replicas: &[i32]| {
            let broker = BrokerSummary { state: BrokerState::Up, ..Default::default() };
            findings(&Snapshot { brokers: vec![broker; brokers], ..snapshot(1, replicas, replicas) })
        };
        assert_eq!([cluster(3, &[1]), cluster(3, &[1, 2])], [["redundancy"]; 2]);
        assert!(cluster(3, &[1, 2, 3]).is_empty() && cluster(1, &[1]).is_empty());
    }

    #[test]
    fn a_missing_report_is_not_ok() {
        let missing = vec![(NodeId::new(1), ErrorCode::BrokerNotAvailable.into())];
        let snapshot = Snapshot { problems: Problems { missing, ..Default::default() }, ..snapshot(1, &[1], &[1]) };
        assert_eq!(findings(&snapshot), ["broker_reports"]);
    }

    #[test]
    fn an_unknown_min_isr_is_not_ok() {
        let snapshot = Snapshot { min_isr: BTreeMap::new(), ..snapshot(1, &[1, 2], &[1]) };
        assert_eq!(findings(&snapshot), ["min_isr", "replication"]);
    }

    #[test]
    fn a_stopped_broker_degrades_the_cluster_only_while_it_has_replicas() {
        for (replicas, status) in [(1, Status::Degraded), (0, Status::Notice)] {
            let brokers = vec![BrokerSummary { state: BrokerState::Down, replicas, ..Default::default() }];
            assert_eq!(Snapshot { brokers, ..snapshot(1, &[1], &[1]) }.evaluate()[0].status, status);
        }
    }

    #[test]
    fn a_fenced_broker_that_responds_is_not_called_down() {
        let brokers = vec![BrokerSummary { id: 2, state: BrokerState::Down, ..Default::default() }];
        let down = Snapshot { brokers, ..snapshot(1, &[1], &[1]) };
        assert_eq!(findings(&down), ["brokers"]);
        assert_eq!(findings(&Snapshot { running_fenced: vec![2], ..down }), ["heartbeats"]);
    }

    #[test]
    fn the_hung_disk_of_a_voter_is_named_once() {
        let id = NodeId::new(1);
        let voter = QuorumReplica {
            id,
            directory_id: None,
            log_end_offset: None,
            last_fetch: None,
            last_caught_up: None,
            has_hung_disk: true,
        };
        let quorum = Quorum {
            leader: id,
            leader_epoch: LeaderEpoch::new(1),
            high_watermark: None,
            voters: vec![voter],
            observers: Vec::new(),
        };
        let dedicated = Snapshot { quorum: Ok(quorum), ..snapshot(1, &[1], &[1]) };
        assert_eq!(findings(&dedicated), ["controller_disks"]);
        let items = vec![Problem { broker: 1, kind: "hung_disk".into(), ..Default::default() }];
        let problems = Problems { items, is_supported: true, missing: Vec::new() };
        assert_eq!(findings(&Snapshot { problems, ..dedicated }), ["hung_disks"]);
    }

    #[test]
    fn a_disk_is_reported_before_it_is_full() {
        let brokers = vec![BrokerSummary {
            state: BrokerState::Up,
            nearly_full_log_dirs: vec!["/data".into()],
            ..Default::default()
        }];
        assert_eq!(findings(&Snapshot { brokers, ..snapshot(1, &[1], &[1]) }), ["free_space"]);
    }

    #[test]
    fn a_quorum_that_does_not_respond_is_failing() {
        let snapshot = Snapshot { quorum: Err(ErrorCode::RequestTimedOut.into()), ..snapshot(1, &[1], &[1]) };
        assert_eq!(findings(&snapshot), ["quorum"]);
    }
}
