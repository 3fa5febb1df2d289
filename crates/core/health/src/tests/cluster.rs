//! The problems of nodes, storage, partitions and the backup.

use ottla_client_core::TopicPartition;
use ottla_collections::OrdSet;
use ottla_extension::loss::{Loss, LossCause};
use ottla_extension::problem::{
    Awaited, BackupProblem, DamageProblem, NodeProblem, Outlook, ReplicaProblem, ShareProblem, Stall, StallKind,
};
use ottla_extension::quorum::MemberStatus;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, PartitionId, PartitionName, Timestamp};

use crate::snapshot::{Broker, Liveness, LogDir, OutpacedMove, Partition, Quorum, Snapshot, Voter};
use crate::{Area, Health, Kind, Problem, Severity, Status, Subject, rules};

const GIB: u64 = 1 << 30;

/// Builds a snapshot.
#[derive(Clone)]
struct Cluster(Snapshot);

impl Cluster {
    /// Returns a healthy cluster of the brokers 1 to `count`, of which the first three are voters.
    fn of(count: i32) -> Self {
        let mut snapshot = Snapshot::default();
        for id in 1..=count {
            snapshot.brokers.insert(NodeId::new(id), Broker { liveness: Liveness::Up, log_dirs: Vec::new() });
        }
        Self(snapshot).voters(count.min(3))
    }

    fn voters(mut self, count: i32) -> Self {
        let voters = (1..=count).map(|id| Voter {
            node: NodeId::new(id),
            is_behind: false,
            has_hung_disk: false,
            is_static: false,
        });
        self.0.quorum = Quorum::Active(voters.collect());
        self
    }

    /// Adds a partition to `topic`. The first replica leads, and all are in sync.
    fn partition(mut self, topic: &str, replicas: &[i32], min_isr: usize) -> Self {
        let index = self.0.partitions.iter().rev().take_while(|other| *other.name.topic == *topic).count();
        self.0.partitions.push(Partition {
            name: TopicPartition::new(topic, i32::try_from(index).unwrap()),
            leader: Some(NodeId::new(replicas[0])),
            replicas: nodes(replicas),
            isr: nodes(replicas),
            adding: Vec::new(),
            is_moving: false,
            min_isr: Some(min_isr),
        });
        self
    }

    /// Changes the partition that was added last.
    fn with(mut self, change: impl FnOnce(&mut Partition)) -> Self {
        change(self.0.partitions.last_mut().unwrap());
        self
    }

    fn isr(self, ids: &[i32]) -> Self {
        self.with(|partition| partition.isr = nodes(ids))
    }

    fn adding(self, ids: &[i32]) -> Self {
        self.with(|partition| {
            partition.is_moving = true;
            partition.adding = nodes(ids);
        })
    }

    fn liveness(mut self, id: i32, liveness: Liveness) -> Self {
        self.0.brokers.get_mut(&NodeId::new(id)).unwrap().liveness = liveness;
        self
    }

    fn log_dir(mut self, id: i32, is_online: bool, usable_gib: u64) -> Self {
        let usable_bytes = Some(usable_gib * GIB);
        let log_dir = LogDir { path: "/data".into(), is_online, total_bytes: Some(50 * GIB), usable_bytes };
        self.0.brokers.get_mut(&NodeId::new(id)).unwrap().log_dirs.push(log_dir);
        self
    }

    /// Changes the voter `id`, if there is one.
    fn voter(mut self, id: i32, change: impl Fn(&mut Voter)) -> Self {
        if let Quorum::Active(voters) = &mut self.0.quorum {
            voters.iter_mut().filter(|voter| voter.node.get() == id).for_each(change);
        }
        self
    }

    fn report(mut self, id: i32, problem: NodeProblem) -> Self {
        self.0.reports.push((NodeId::new(id), problem));
        self
    }

    /// Removes a broker from all ISRs, and elects other leaders.
    fn drop_from_isrs(mut self, id: i32) -> Self {
        for partition in &mut self.0.partitions {
            partition.isr.retain(|node| node.get() != id);
            partition.leader = partition.isr.first().copied();
        }
        self
    }

    /// Does what the controller does after a node has died.
    fn kill(self, id: i32) -> Self {
        self.liveness(id, Liveness::Down).voter(id, |voter| voter.is_behind = true).drop_from_isrs(id)
    }

    fn health(&self) -> Health {
        Health::new(rules::of_cluster(&self.0), Vec::new())
    }

    /// Returns the kinds of all problems, including the effects.
    fn kinds(&self) -> Vec<Kind> {
        self.health().all().map(|problem| problem.kind).collect()
    }

    /// Returns the kinds of the problems that no other explains.
    fn causes(&self) -> Vec<Kind> {
        self.health().problems.iter().map(|problem| problem.kind).collect()
    }

    /// Returns the only problem of `kind`.
    #[track_caller]
    fn only(&self, kind: Kind) -> Problem {
        let mut found = Vec::from_iter(self.health().all().filter(|problem| problem.kind == kind).cloned());
        assert_eq!(found.len(), 1, "{found:#?}");
        found.remove(0)
    }

    /// Returns the topics that are the subjects of any of `kinds`, or whose partitions are.
    fn topics_with(&self, kinds: &[Kind]) -> OrdSet<String> {
        let mut topics = OrdSet::new();
        for problem in self.health().all().filter(|problem| kinds.contains(&problem.kind)) {
            for subject in &problem.subjects {
                if let Subject::Topic { topic } | Subject::Partition { topic, .. } = subject {
                    topics.insert(topic.to_string());
                }
            }
        }
        topics
    }

    fn topics_at_risk(&self) -> OrdSet<String> {
        self.topics_with(&[Kind::TooFewReplicas, Kind::MinIsrTooHigh, Kind::AtMinIsr])
    }

    fn stopped_topics(&self) -> OrdSet<String> {
        self.topics_with(&[Kind::OfflinePartitions, Kind::UnderMinIsr])
    }
}

fn nodes(ids: &[i32]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId::new).collect()
}

fn commands(problem: &Problem) -> Vec<&str> {
    problem.remedy.steps().iter().filter_map(|step| step.command.as_deref()).collect()
}

fn orders() -> Cluster {
    Cluster::of(3).partition("orders", &[1, 2, 3], 2)
}

fn orders_0() -> PartitionName {
    PartitionName { topic: "orders".into(), partition: PartitionId::new(0) }
}

fn replica_problem(is_leader: bool) -> ReplicaProblem {
    ReplicaProblem { name: orders_0(), is_leader, reason: "an I/O error".into(), awaited: None }
}

fn damage(outlook: Outlook, is_leader: bool) -> NodeProblem {
    let offsets = Offset::new(4)..Offset::new(10);
    NodeProblem::Damage(DamageProblem { name: orders_0(), is_leader, offsets, outlook, log_dir: Some("/data".into()) })
}

fn stall(kind: StallKind, is_current: bool) -> NodeProblem {
    NodeProblem::Stall(Stall { kind, follower: None, detail: "for 5 s".into(), is_current })
}

#[test]
fn a_healthy_cluster_has_no_problem() {
    for cluster in [orders().log_dir(1, true, 25), Cluster::of(1).partition("orders", &[1], 2)] {
        let health = cluster.health();
        assert_eq!((health.status, health.problems), (Status::Healthy, Vec::new()));
    }
}

#[test]
fn a_missing_fact_is_not_healthy_and_hides_no_failure() {
    let status = |cluster: Cluster| Health::new(rules::of_cluster(&cluster.0), vec!["denied".into()]).status;
    assert_eq!(status(orders()), Status::PartlyChecked);
    assert_eq!(status(orders().isr(&[1]).with(|partition| partition.min_isr = None)), Status::Degraded);
}

#[test]
fn each_partition_state_has_its_problem_and_status() {
    let led_by = |leader: Option<i32>| orders().with(|partition| partition.leader = leader.map(NodeId::new));
    let cases = [
        (led_by(Some(2)), &[Kind::MisplacedLeaders][..], Status::Healthy),
        (led_by(Some(2)).isr(&[2, 3]), &[Kind::UnderReplicated, Kind::AtMinIsr], Status::Degraded),
        (led_by(Some(2)).isr(&[2]), &[Kind::UnderMinIsr, Kind::UnderReplicated], Status::Failing),
        (led_by(None).isr(&[2]), &[Kind::OfflinePartitions], Status::Failing),
    ];

    for (cluster, kinds, status) in cases {
        assert_eq!((&cluster.kinds()[..], cluster.health().status), (kinds, status));
        assert_eq!(cluster.causes(), kinds[..1]);
    }
}

#[test]
fn a_replica_that_is_being_added_is_not_missing() {
    let moving = Cluster::of(4).partition("orders", &[4, 1, 2, 3], 2).isr(&[1, 2, 3]).adding(&[4]);
    assert_eq!(moving.kinds(), [Kind::Reassignments]);

    // The metadata was read before the reassignment began.
    assert_eq!(orders().adding(&[4]).kinds(), [Kind::Reassignments]);

    // Nor does it count toward the min ISR.
    let growing = Cluster::of(3).partition("orders", &[1, 2], 2).isr(&[1]).adding(&[2]);
    assert_eq!(growing.kinds(), [Kind::TooFewReplicas, Kind::Reassignments]);
}

#[test]
fn one_replica_on_three_brokers_is_a_warning_and_not_healthy_while_the_controller_adds_more() {
    let cases = [
        (2, false, Severity::Notice, Status::Healthy),
        (3, false, Severity::Warning, Status::Healthy),
        (3, true, Severity::Degraded, Status::Degraded),
    ];
    for (brokers, is_growing, severity, status) in cases {
        let mut cluster = Cluster::of(brokers).partition("orders", &[1], 1);
        cluster.0.is_growing = is_growing;

        let health = cluster.health();
        let problem = health.problems.iter().find(|problem| problem.kind == Kind::TooFewReplicas).unwrap();
        assert_eq!((problem.severity, health.status), (severity, status));
    }
}

#[test]
fn the_remedy_for_a_slow_move_raises_the_throttle_that_applies_to_it() {
    let remedy = |has_balancer_throttle| {
        let mut cluster = orders().adding(&[4]);
        let partition = TopicPartition::new("orders", 0);
        cluster.0.outpaced_moves =
            vec![OutpacedMove { partition, needed_bytes_per_second: 3 << 20, has_balancer_throttle }];
        commands(&cluster.only(Kind::SlowMoves)).join("")
    };

    assert_eq!(remedy(false), "ottla partition throttle 6MiB");
    assert_eq!(remedy(true), "ottla config set ottla.balancer.throttle.bytes.per.second=6291456 --cluster");
}

#[test]
fn a_broker_in_maintenance_is_not_expected_to_lead() {
    let mut cluster = orders().with(|partition| partition.leader = Some(NodeId::new(2)));
    cluster.0.maintenance = nodes(&[1]);
    assert_eq!(cluster.kinds(), [Kind::Maintenance]);
}

#[test]
fn one_dead_node_is_one_problem() {
    let cluster = orders().partition("orders", &[3, 1, 2], 2).partition("payments", &[2, 3, 1], 1).kill(3);
    assert_eq!(cluster.kinds(), [Kind::FencedBrokers, Kind::LaggingVoters, Kind::UnderReplicated, Kind::AtMinIsr]);
    assert_eq!(cluster.causes(), [Kind::FencedBrokers]);
    assert_eq!(cluster.health().status, Status::Degraded);
    assert_eq!(cluster.only(Kind::UnderReplicated).subjects.len(), 3);
}

#[test]
fn a_cause_is_as_severe_as_its_worst_effect_and_comes_before_the_notices() {
    let cluster = orders().partition("single", &[3], 1).kill(3);
    assert_eq!(cluster.causes(), [Kind::FencedBrokers, Kind::TooFewReplicas]);
    assert_eq!(cluster.only(Kind::FencedBrokers).severity, Severity::Failing);
    assert_eq!(cluster.health().status, Status::Failing);
}

#[test]
fn independent_faults_stay_separate() {
    let cluster = Cluster::of(5).partition("orders", &[1, 2, 4], 1).partition("payments", &[1, 2, 3], 1);
    assert_eq!(cluster.clone().kill(4).kill(3).causes(), [Kind::FencedBrokers; 2]);

    // The dead broker has no replica of the partition that lags.
    assert_eq!(cluster.clone().isr(&[1, 2]).kill(4).causes(), [Kind::FencedBrokers, Kind::UnderReplicated]);

    // It has one, but that explains only one of the two missing replicas.
    assert_eq!(cluster.clone().isr(&[1, 3]).kill(3).causes(), [Kind::FencedBrokers, Kind::UnderReplicated]);

    let with_damage = cluster.kill(3).report(2, damage(Outlook::Repairing, false));
    assert_eq!(with_damage.causes(), [Kind::FencedBrokers, Kind::DamagedRecords]);
}

#[test]
fn a_sick_disk_explains_the_replicas_that_it_takes_out_of_sync() {
    let lagging = orders().drop_from_isrs(3).report(3, NodeProblem::ReplicaWithdrawn(replica_problem(false)));
    assert_eq!(lagging.causes(), [Kind::WithdrawnReplicas]);
    assert_eq!(lagging.clone().log_dir(3, false, 25).causes(), [Kind::FailedLogDirs]);

    let full = lagging.clone().log_dir(3, true, 0).report(3, NodeProblem::LogDirFull("/data".into()));
    assert_eq!(full.causes(), [Kind::FullDisks]);

    let hung = lagging.liveness(3, Liveness::Fenced).report(3, stall(StallKind::HungLogDir, true));
    assert_eq!(hung.causes(), [Kind::HungDisks]);
}

#[test]
fn a_disk_is_reported_before_it_is_full() {
    let cluster = orders().log_dir(1, true, 4);
    assert_eq!((cluster.kinds(), cluster.health().status), (vec![Kind::LowDiskSpace], Status::Healthy));
}

#[test]
fn a_stopped_broker_degrades_the_cluster_only_while_it_has_replicas() {
    let cluster = Cluster::of(5).partition("orders", &[1, 2, 4], 1);
    assert_eq!(cluster.clone().kill(4).health().status, Status::Degraded);

    let drained = cluster.kill(5);
    assert_eq!((drained.kinds(), drained.health().status), (vec![Kind::FencedBrokers], Status::Healthy));
}

#[test]
fn the_removal_of_a_dead_broker_is_advised_only_if_its_replicas_can_be_replaced() {
    let removal = |cluster: Cluster| commands(&cluster.kill(3).only(Kind::FencedBrokers)).join("");
    assert_eq!(removal(Cluster::of(4).partition("orders", &[1, 2, 3], 2)), "ottla broker remove 3");
    assert_eq!(removal(orders()), "");
    assert_eq!(removal(Cluster::of(4).partition("single", &[3], 1)), "");
}

#[test]
fn a_fenced_broker_that_responds_is_not_called_down() {
    let fenced = orders().drop_from_isrs(3).liveness(3, Liveness::Fenced);
    assert!(fenced.only(Kind::FencedBrokers).sentence.contains("is running"));

    let isolated = fenced.report(3, NodeProblem::NoController);
    assert_eq!(isolated.causes(), [Kind::NoController]);
    assert_eq!(isolated.only(Kind::NoController).subjects, Subject::nodes(&nodes(&[3])));
}

#[test]
fn a_lost_quorum_is_one_problem() {
    let mut cluster = orders().liveness(1, Liveness::Unresponsive).liveness(2, Liveness::Unresponsive);
    assert_eq!(cluster.causes(), [Kind::UnresponsiveBrokers; 2]);

    cluster.0.quorum = Quorum::Leaderless;
    let cluster = cluster.report(3, NodeProblem::NoController);
    assert_eq!((cluster.causes(), cluster.health().status), (vec![Kind::NoController], Status::Failing));
    assert!(cluster.only(Kind::NoController).remedy.to_string().contains("nodes 1 and 2"));
}

/// The controller may have fenced one of the two dead nodes before the other died.
#[test]
fn without_a_controller_the_failing_partitions_are_named_and_no_stale_isr_is_a_fact() {
    for fenced in [None, Some(3)] {
        let mut cluster = orders().partition("orders", &[2, 3, 1], 2).partition("local", &[1], 1);
        cluster = cluster.liveness(2, Liveness::Unresponsive).liveness(3, Liveness::Unresponsive);
        if let Some(id) = fenced {
            cluster = cluster.kill(id);
        }
        cluster.0.quorum = Quorum::Leaderless;

        let health = cluster.health();
        let records = "Applications cannot read or write orders-1, and cannot write to orders-0.";
        assert_eq!(health.impact, [records, "Topics, configs, users and ACLs cannot be changed."]);
        assert_eq!(health.problems[0].kind, Kind::NoController);
        assert!(health.problems[0].remedy.to_string().contains("nodes 2 and 3"));

        let of_partitions = health.all().filter(|problem| problem.area == Area::Partitions);
        let kinds = Vec::from_iter(of_partitions.map(|problem| problem.kind));
        assert_eq!(kinds, [Kind::OfflinePartitions, Kind::BlockedPartitions]);
        assert!(health.all().all(|problem| !problem.sentence.contains("would")), "{health:#?}");
    }
}

#[test]
fn writes_that_have_stopped_are_not_called_at_risk() {
    let cluster = orders().isr(&[1, 2]).partition("orders", &[1, 2, 3], 2).isr(&[1]);
    assert!(!cluster.kinds().contains(&Kind::AtMinIsr));
    assert_eq!(cluster.health().impact, ["Applications cannot write to orders-1."]);

    let failing_over = orders().kill(3).liveness(2, Liveness::Unresponsive);
    assert!(!failing_over.kinds().contains(&Kind::AtMinIsr));
}

#[test]
fn the_impact_names_what_applications_do_and_not_the_internal_topics() {
    assert_eq!(orders().kill(3).health().impact, [""; 0]);

    let cluster = orders().partition("__consumer_offsets", &[3], 1).partition("_schemas", &[3], 1);
    let expected = [
        "Applications cannot read or write 2 partitions of single, _schemas.",
        "Some groups cannot rebalance or commit offsets.",
    ];
    assert_eq!(cluster.partition("single", &[3], 1).kill(3).health().impact, expected);
}

#[test]
fn the_recovery_of_a_lost_quorum_is_advised_on_the_survivor_with_the_best_log() {
    // Each survivor is a node and the end of its log. Node 6 is no voter.
    let advice = |survivors: &[(i32, i64)], is_static| {
        let mut cluster = Cluster::of(6);
        cluster.0.quorum = Quorum::Leaderless;
        for &(node, end_offset) in survivors {
            let status = MemberStatus {
                log_dir: format!("/data {node}").into(),
                last_epoch: 1,
                end_offset: Offset::new(end_offset),
                voters: nodes(&[1, 2, 3, 4, 5]),
                is_static,
                can_vote: node != 6,
                has_leader: false,
            };
            cluster = cluster.report(node, NodeProblem::Leaderless(status));
        }
        cluster.only(Kind::NoController).remedy.to_string()
    };

    assert!(advice(&[(1, 8), (2, 9), (6, 9)], false).contains("`ottla recover --data '/data 2' --lost 3,4,5`"));
    assert!(advice(&[(6, 9)], false).contains("stop a surviving controller"));
    for without_command in [advice(&[(1, 9), (2, 9), (3, 9)], false), advice(&[(1, 9)], true), advice(&[], false)] {
        assert!(!without_command.contains("ottla recover"), "{without_command}");
    }
}

#[test]
fn the_hung_disk_of_a_voter_is_named_once() {
    let hung = orders().voter(1, |voter| voter.has_hung_disk = true);
    assert_eq!(hung.report(1, stall(StallKind::HungLogDir, true)).kinds(), [Kind::HungDisks]);

    let dedicated = orders().voters(5).voter(5, |voter| voter.has_hung_disk = true);
    assert_eq!((dedicated.kinds(), dedicated.health().status), (vec![Kind::HungDisks], Status::Degraded));
}

/// Returns a loss in a partition of `orders`, which was detected at the time `offset`.
fn loss(partition: i32, offset: i64, cause: LossCause) -> NodeProblem {
    let name = PartitionName { partition: PartitionId::new(partition), ..orders_0() };
    let detected_at = Timestamp::new(offset);
    let loss = Loss { leader_epoch: LeaderEpoch::new(2), offset: Offset::new(offset), cause, detected_at };
    NodeProblem::RecordsLost { name, loss }
}

#[test]
fn the_losses_of_a_topic_are_one_problem_that_one_command_clears() {
    let health =
        orders().report(1, loss(1, 9, LossCause::Unflushed)).report(2, loss(0, 7, LossCause::Unflushed)).health();

    let [problem] = &health.problems[..] else { panic!("{:?}", health.problems) };
    assert!(problem.sentence.ends_with("orders-0 from offset 7, orders-1 from offset 9."), "{}", problem.sentence);
    assert_eq!(commands(problem), ["ottla config set ottla.losses.acknowledged.until=9 --cluster"]);
}

#[test]
fn a_reported_problem_is_failing_only_if_it_affects_clients() {
    let failing = [
        NodeProblem::NoController,
        NodeProblem::AccessOnHold,
        NodeProblem::LogDirFull("/data".into()),
        NodeProblem::CoordinatorFailed(replica_problem(true)),
        NodeProblem::ReplicaOffline(replica_problem(true)),
        damage(Outlook::Repairing, true),
        damage(Outlook::Unrepairable, false),
        loss(0, 7, LossCause::MissingRecords(Offset::new(10))),
        stall(StallKind::HungLogDir, true),
        stall(StallKind::Unreachable, true),
    ];
    let degraded = [
        NodeProblem::VoterRecovering,
        NodeProblem::MetadataDamaged,
        NodeProblem::ReplicaOffline(replica_problem(false)),
        NodeProblem::ReplicaWithdrawn(replica_problem(false)),
        NodeProblem::RestoreUnfinished(orders_0()),
        NodeProblem::RemoteStorageFailing("403".into()),
        NodeProblem::RemoteStorageReadOnly,
        NodeProblem::Tiering(replica_problem(true)),
        NodeProblem::BackupOverdue(backup_problem("no store", None)),
        NodeProblem::DeletedTopicIncomplete(backup_problem("orders", None)),
        NodeProblem::Unknown { kind: "new".into() },
        loss(0, 7, LossCause::Unflushed),
        loss(0, 7, LossCause::UncleanElection),
        damage(Outlook::Repairing, false),
        stall(StallKind::HungLogDir, false),
        stall(StallKind::Unreachable, false),
        stall(StallKind::Slow, true),
        stall(StallKind::BrokenLink, true),
        stall(StallKind::Follower, true),
    ];

    for (reports, status) in [(&failing[..], Status::Failing), (&degraded, Status::Degraded)] {
        for report in reports {
            assert_eq!(orders().report(1, report.clone()).health().status, status, "{report:?}");
        }
    }
}

#[test]
fn a_missing_report_is_not_healthy() {
    let mut cluster = orders();
    cluster.0.missing_reports.push((NodeId::new(1), "timed out".into()));
    assert_eq!((cluster.kinds(), cluster.health().status), (vec![Kind::UnknownProblems], Status::Degraded));
}

#[test]
fn records_are_given_up_only_if_no_stopped_replica_may_have_them() {
    let cluster = orders().report(1, damage(Outlook::Unrepairable, true));
    let repair = ["ottla log repair /data/orders-0 --offset 4"];
    assert_eq!(commands(&cluster.only(Kind::UnrepairableRecords)), repair);
    assert_eq!(commands(&cluster.clone().liveness(1, Liveness::Fenced).only(Kind::UnrepairableRecords)), repair);

    let problem = cluster.kill(3).only(Kind::DamagedRecords);
    assert!(commands(&problem).is_empty() && problem.remedy.to_string().contains("Start broker 3"), "{problem}");
}

#[test]
fn a_failing_store_is_one_problem_that_keeps_each_distinct_reason() {
    let cluster = orders()
        .report(1, NodeProblem::RemoteStorageFailing("timed out".into()))
        .report(1, NodeProblem::BackupOverdue(backup_problem("the store fails", None)))
        .report(1, NodeProblem::Tiering(replica_problem(true)))
        .report(1, NodeProblem::DeletedTopicIncomplete(backup_problem("the end of payments", None)))
        .report(2, NodeProblem::RemoteStorageFailing("timed out".into()))
        .report(2, NodeProblem::DeletedTopicIncomplete(backup_problem("the end of refunds", None)))
        .report(3, NodeProblem::RemoteStorageFailing("403".into()));
    assert_eq!(cluster.causes(), [Kind::RemoteStorageFailing]);

    let sentences = String::from_iter(cluster.health().all().map(|problem| &*problem.sentence));
    for expected in [
        "Brokers 1 and 2 cannot use the object store: timed out.",
        "Broker 3 cannot use the object store: 403.",
        "the end of payments",
        "the end of refunds",
    ] {
        assert!(sentences.contains(expected), "{sentences}");
    }
}

fn backup_problem(reason: &str, awaited: Option<Awaited>) -> BackupProblem {
    BackupProblem { reason: reason.into(), awaited }
}

#[test]
fn what_waits_for_a_dead_broker_is_its_effect() {
    let cluster = orders().partition("single", &[3], 1);
    let name = PartitionName { topic: "single".into(), partition: PartitionId::new(0) };
    let broker_3 = Some(Awaited::Brokers(nodes(&[3])));
    let writes = Some(Awaited::Writes("single".into()));
    let dead_letters = ShareProblem {
        group: "workers".into(),
        name: orders_0(),
        reason: "no leader".into(),
        missing_topic: None,
        awaited: writes.clone(),
    };

    for (report, kind) in [
        (NodeProblem::BackupOverdue(backup_problem("late", Some(Awaited::Leader(name)))), Kind::BackupOverdue),
        (NodeProblem::BackupOverdue(backup_problem("late", broker_3.clone())), Kind::BackupOverdue),
        (NodeProblem::DeletedTopicIncomplete(backup_problem("the end", broker_3)), Kind::IncompleteDeletedTopics),
        (NodeProblem::Tiering(ReplicaProblem { awaited: writes, ..replica_problem(true) }), Kind::TieringFailing),
        (NodeProblem::DeadLettersFailing(dead_letters), Kind::DeadLettersFailing),
    ] {
        let cluster = cluster.clone().report(1, report);
        assert!(cluster.clone().kill(2).causes().contains(&kind), "{kind:?}");

        let health = cluster.kill(3).health();
        let root = health.problems.iter().find(|root| root.with_effects().any(|problem| problem.kind == kind));
        assert_eq!(root.unwrap().kind, Kind::FencedBrokers, "{kind:?}");
    }
}

#[test]
fn the_reports_of_a_backup_that_waits_for_a_running_broker_are_one_problem() {
    let report = NodeProblem::BackupOverdue(backup_problem("another store", Some(Awaited::Brokers(nodes(&[3])))));
    assert_eq!(orders().report(1, report.clone()).report(2, report).causes(), [Kind::BackupOverdue]);
}

/// Compares the warning with what the loss of each node really does, for every small partition.
#[test]
fn exactly_the_topics_that_the_loss_of_one_node_would_stop_are_named_beforehand() {
    let all = [1, 2, 3, 4];
    let mut cluster = Cluster::of(5);
    for replicas in 1..=all.len() {
        for min_isr in 1..=all.len() + 1 {
            for in_sync in 1..=replicas {
                for prefix in ["", "__"] {
                    let topic = format!("{prefix}replicas-{replicas}-min-{min_isr}-isr-{in_sync}");
                    cluster = cluster.partition(&topic, &all[..replicas], min_isr).isr(&all[..in_sync]);
                }
            }
        }
    }

    let mut would_stop = OrdSet::new();
    for id in all {
        would_stop.extend(cluster.clone().kill(id).stopped_topics());
    }

    let stopped = cluster.stopped_topics();
    let at_risk = OrdSet::from_iter(cluster.topics_at_risk().difference(&stopped).cloned());
    assert_eq!(at_risk, OrdSet::from_iter(would_stop.difference(&stopped).cloned()));
    for topic in ["1-min-1-isr-1", "2-min-2-isr-2", "3-min-3-isr-3", "3-min-5-isr-3", "3-min-2-isr-2", "3-min-1-isr-1"]
    {
        assert!(at_risk.contains(&format!("replicas-{topic}")) && at_risk.contains(&format!("__replicas-{topic}")));
    }
    assert!(!at_risk.contains("replicas-3-min-2-isr-3"));
}

#[test]
fn one_weak_partition_puts_its_topic_at_risk() {
    let named = OrdSet::from(["orders".to_owned()]);
    assert_eq!(orders().partition("orders", &[2], 2).topics_at_risk(), named);

    let unknown_min_isr = Cluster::of(3).partition("orders", &[2], 1).with(|partition| partition.min_isr = None);
    assert_eq!(unknown_min_isr.topics_at_risk(), named);

    let growing = Cluster::of(3).partition("orders", &[1, 2, 3], 1).isr(&[1]).adding(&[2, 3]);
    assert_eq!(growing.topics_at_risk(), named);
}

#[test]
fn the_remedy_for_a_topic_at_risk_leaves_a_replica_to_spare() {
    let remedy = |brokers, replicas: &[i32], min_isr| {
        let health = Cluster::of(brokers).partition("orders", replicas, min_isr).health();
        assert_eq!(health.status, Status::Healthy);
        commands(health.problems.last().unwrap()).join("")
    };

    let replicate = "ottla partition replicate --topic orders --replication-factor";
    assert_eq!(remedy(2, &[1], 1), format!("{replicate} 2"));
    assert_eq!(remedy(5, &[1], 1), format!("{replicate} 3"));
    assert_eq!(remedy(3, &[1, 2], 2), format!("{replicate} 3"));
    assert_eq!(remedy(5, &[1, 2], 3), format!("{replicate} 4"));
    assert_eq!(remedy(3, &[1, 2, 3], 5), "ottla config set min.insync.replicas=2 --topic orders");
}

#[test]
fn a_quorum_that_cannot_lose_a_voter_puts_every_topic_at_risk() {
    for count in [1, 2] {
        assert!(orders().voters(count).only(Kind::TooFewVoters).sentence.contains("every topic"));
    }

    let mut unreachable = orders().voters(1);
    unreachable.0.waiting_voters = vec![NodeId::new(2)];
    assert_eq!(unreachable.health().status, Status::Degraded);

    let sentence = |count| orders().voters(count).kill(3).only(Kind::LaggingVoters).sentence;
    assert!(sentence(3).contains("every topic") && sentence(4).contains("every topic"));
    assert!(!sentence(5).contains("every topic"));
}

#[test]
fn the_list_and_its_texts_do_not_grow_with_the_number_of_topics() {
    const TOPICS: usize = 5000;

    for (replicas, min_isr) in [(&[3][..], 1), (&[1, 2, 3], 2), (&[1, 2, 3], 3)] {
        let mut cluster = Cluster::of(3);
        for index in 0..TOPICS {
            cluster = cluster.partition(&format!("topic-{index}"), replicas, min_isr);
        }

        let health = cluster.kill(3).health();
        assert!(health.all().count() <= 5, "{} problems", health.all().count());
        assert!(health.all().any(|problem| problem.subjects.len() == TOPICS));
        assert!(health.all().all(|problem| problem.to_string().len() < 1000));
    }
}

#[test]
fn only_commands_that_connect_select_the_cluster() {
    let mut health = orders().partition("single", &[1], 1).report(1, damage(Outlook::Unrepairable, true)).health();
    health.select_cluster("-b host:9092");

    let found = Vec::from_iter(health.all().flat_map(commands));
    let replicate = "ottla partition replicate --topic single --replication-factor 3 -b host:9092";
    assert_eq!(found, ["ottla log repair /data/orders-0 --offset 4", replicate]);
}
