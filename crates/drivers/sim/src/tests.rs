//! End-to-end tests: simulations are deterministic, find no anomalies in the real code, and detect injected bugs.

use ottla_client_core::TransactionProtocol;
use ottla_protocol::messages::ApiKey;
use ottla_storage::CrashKind;

use crate::history::{MachineFault, OpKind, Operation, Outcome};
use crate::simulation::{GroupProtocol, PlannedTransactions};
use crate::{Feature, Features, InjectedBug, Plan, Simulation};

fn report(seed: u64, bug: InjectedBug) -> crate::Report {
    let plan = Plan { bug, keeps_events: true, ..Plan::of(seed) };
    Simulation::new(seed, plan).run()
}

#[test]
fn a_seed_gives_the_same_history_and_events_every_time() {
    let seeds = 0..8;
    let has = |predicate: fn(&Plan) -> bool| seeds.clone().any(|seed| predicate(&Plan::of(seed)));
    assert!(has(|plan| plan.recreates_topics) && has(|plan| plan.drops_fsyncs) && has(|plan| plan.fills_up));
    assert!(
        has(|plan| plan.has_disk_errors && plan.log_dirs.len() > 1) && has(|plan| plan.crash == CrashKind::Process)
    );
    for seed in seeds {
        let a = report(seed, InjectedBug::None);
        let b = report(seed, InjectedBug::None);
        assert_eq!(a.history, b.history, "seed {seed}");
        assert_eq!(a.events, b.events, "seed {seed}");
        assert!(a.history.operations.len() > 100, "seed {seed}: only {} operations", a.history.operations.len());
    }
}

#[test]
fn twenty_single_node_seeds_have_no_anomalies() {
    for seed in 0..20 {
        let report = report(seed, InjectedBug::None);
        assert!(
            report.anomalies.is_empty(),
            "{:#?}\nseed {seed}: run `ottla sim run --seed {seed} --events`",
            report.anomalies
        );
    }
}

#[test]
fn ten_cluster_seeds_have_no_anomalies_and_are_deterministic() {
    let run = |seed| Simulation::new(seed, Plan { keeps_events: true, ..Plan::of_cluster(seed, 1) }).run();
    for seed in 0..10 {
        let report = run(seed);
        let again = format!("seed {seed}: run `ottla sim run --seed {seed} --replicas 1 --events`");
        assert!(report.anomalies.is_empty(), "{:#?}\n{again}", report.anomalies);
        if seed < 2 {
            let second = run(seed);
            assert_eq!((report.history, report.events), (second.history, second.events), "{again}");
        }
    }
}

/// Returns the anomalies expected for an injected bug. At least one must be reported for some seed.
const fn expected_anomalies(bug: InjectedBug) -> &'static [&'static str] {
    match bug {
        InjectedBug::None => &[],
        InjectedBug::FlushIsSkipped => &["recovery-lost-data"],
        InjectedBug::AppendIsSkipped => &["lost-write", "lost-tail"],
        InjectedBug::ReadIsCorrupted => &["corrupted-record"],
        InjectedBug::SearchOvershoots => &["timestamp-lookup"],
        InjectedBug::LogStartIsForgotten | InjectedBug::WatermarkRegresses => &["watermark-regress"],
        InjectedBug::ErasureIsSkipped => &["trimmed-bytes-remain"],
        InjectedBug::RetentionIsEarly => &["retention-overreach"],
        InjectedBug::HoldIsIgnored => &["held-record-deleted"],
        InjectedBug::OffsetIsOffByOne => &["offset-mismatch"],
        InjectedBug::RecoveryTruncatesTooMuch => &["lost-tail"],
        InjectedBug::ProducersAreForgotten => &["sequence-broken"],
        InjectedBug::FlushErrorIsIgnored => &["inconsistent-offset", "lost-write", "lost-tail", "recovery-lost-data"],
        InjectedBug::RecreatedTopicInheritsLog => &["inherited-offsets"],
        InjectedBug::DeletionIsForgotten => &["resurrected"],
        InjectedBug::CorruptReadIsEmpty => &["no-progress"],
        InjectedBug::DroppedFsyncEmptiesLog => &["offsets-out-of-order"],
        InjectedBug::DiskFullIsIgnored | InjectedBug::LogDirFailureIsIgnored => {
            &["lost-write", "lost-tail", "recovery-lost-data"]
        }
        InjectedBug::FreeSpaceIsNotSeen => &["wrong-response"],
        InjectedBug::KeysCollide => &["newest-record-compacted", "compacted-too-far", "transaction-compacted"],
        InjectedBug::RetentionIgnoresPolicy => &["retention-overreach"],
        InjectedBug::ReadSkips => &["poll-skip"],
        InjectedBug::ReadRepeats => &["nonmonotonic-poll"],
        InjectedBug::CommitIsForgotten => &["lost-commit"],
        InjectedBug::CommittedIsAhead => &["delivery-skip"],
        InjectedBug::NewPartitionsHaveNoOffset => &["new-partition-skipped"],
        InjectedBug::PartitionIsShared | InjectedBug::TaskIsShared => &["double-owner"],
        InjectedBug::ChangeIsForgotten => &["metadata-regress", "lost-config", "wrong-voters", "wrong-deletion"],
        InjectedBug::EpochRegresses => &["epoch-regress"],
        InjectedBug::FollowersAreNotAwaited => &["not-replicated"],
        InjectedBug::DivergenceIsHidden => &["divergence"],
        InjectedBug::TruncatesToHighWatermark | InjectedBug::ElectionsAreUnclean => &["lost-write", "lost-tail"],
        InjectedBug::LaggardsAreInSync => &["not-replicated", "lost-write", "lost-tail"],
        InjectedBug::FollowersForgetProducers => &["duplicate"],
        InjectedBug::CommitsAreNotAwaited => &["lost-commit"],
        InjectedBug::RestartedBrokersStayFenced => &["no-progress"],
        InjectedBug::RepairIsSkipped => &["unrepaired"],
        InjectedBug::ScrubIsSkipped => &["false-health"],
        InjectedBug::MarkerIsRepeated | InjectedBug::TimeoutOverridesCommit | InjectedBug::LateEndTxnIsAccepted => {
            &["torn-transaction"]
        }
        InjectedBug::MovedCoordinatorDropsMarkers => &["hanging-transaction"],
        InjectedBug::VerificationIsSkipped => &["zombie-write", "hanging-transaction", "marker-missing"],
        InjectedBug::LastStableOffsetIsHighWatermark => &["precommitted-read"],
        InjectedBug::AbortedIndexIsLost | InjectedBug::ShareIsolationIsIgnored => &["aborted-read"],
        InjectedBug::CompactionIgnoresTransactions => &["compaction-loss"],
        InjectedBug::CompactionDropsMarkers => &["poll-skip"],
        InjectedBug::ZombieOffsetsAreAccepted | InjectedBug::PendingOffsetsAreIgnored => &["not-exactly-once"],
        InjectedBug::PrincipalIsMixedUp => &["unauthorized"],
        InjectedBug::ReportsIgnoreAcls => &["leaked-report"],
        InjectedBug::RegistryAppendsUnconditionally => &["schema-id-reused"],
        InjectedBug::SchemasAreNotValidated => &["wrong-validation"],
        InjectedBug::RenewalReleases => &["double-acquire"],
        InjectedBug::AcceptanceIsForgotten => &["lost-acknowledgement"],
        InjectedBug::DeliveryCountIsStuck => &["delivery-count"],
        InjectedBug::ReleaseArchives => &["lost-record"],
        InjectedBug::DeadLetterIsDropped => &["wrong-dead-letter"],
        InjectedBug::ExpiredLockIsHonored => &["unlocked-acknowledgement"],
        InjectedBug::StartOffsetRegresses => &["start-offset-regress"],
        InjectedBug::OmissionsAreNotSent => &["divergence"],
        InjectedBug::HealingDropsReplicas => &["wrong-healing"],
        InjectedBug::StopIgnoresMinIsr => &["unsafe-stop"],
    }
}

/// Returns a plan with only the features that trigger the bug, or `None` if the seed's settings rule it out.
fn plan_for_bug(bug: InjectedBug, seed: u64) -> Option<Plan> {
    let features: &[_] = match bug {
        InjectedBug::RecreatedTopicInheritsLog | InjectedBug::DeletionIsForgotten => &[Feature::RecreatedTopics],
        InjectedBug::CorruptReadIsEmpty | InjectedBug::DroppedFsyncEmptiesLog => &[Feature::DroppedFsyncs],
        InjectedBug::FlushIsSkipped => &[Feature::PowerLosses],
        InjectedBug::HoldIsIgnored => &[Feature::HeldRetention],
        InjectedBug::NewPartitionsHaveNoOffset => &[Feature::AddedPartitions],
        InjectedBug::FlushErrorIsIgnored => &[Feature::IoErrors, Feature::PowerLosses],
        // A flush would fail for a record that was never written, and so prevent its acknowledgement.
        InjectedBug::DiskFullIsIgnored => &[Feature::FullDisks, Feature::NoFlushes],
        InjectedBug::LogDirFailureIsIgnored => &[Feature::IoErrors, Feature::SeveralLogDirs, Feature::NoFlushes],
        InjectedBug::FreeSpaceIsNotSeen => &[Feature::FullDisks],
        InjectedBug::KeysCollide | InjectedBug::RetentionIgnoresPolicy => &[Feature::Compaction],
        InjectedBug::LogStartIsForgotten | InjectedBug::ErasureIsSkipped => {
            &[Feature::Crashes, Feature::DeletedRecords]
        }
        InjectedBug::ProducersAreForgotten => &[Feature::Crashes, Feature::LostRequests],
        _ => &[Feature::Crashes],
    };
    let plan = Plan { bug, fault_every_us: 700_000, ..Plan::new(seed, &Features::only(None, features)) };
    let is_applicable = match bug {
        InjectedBug::RetentionIgnoresPolicy | InjectedBug::RetentionIsEarly => {
            plan.topics[0].setting("retention.ms").is_some()
        }
        InjectedBug::PartitionIsShared | InjectedBug::EpochRegresses => plan.group.protocol == GroupProtocol::Consumer,
        _ => true,
    };
    is_applicable.then_some(plan)
}

fn assert_detected(bugs: impl Iterator<Item = &'static InjectedBug>) {
    for &bug in bugs {
        let mut reports = (0..300).filter_map(|seed| Some(Simulation::new(seed, plan_for_bug(bug, seed)?).run()));
        let is_found = reports.any(|report| report.anomalies.iter().any(|a| expected_anomalies(bug).contains(&a.name)));
        assert!(is_found, "{bug:?} was not detected in 300 seeds");
    }
}

// The list of bugs is split between two tests, so that they run in parallel.
#[test]
fn injected_bugs_at_even_indexes_are_detected_by_expected_check() {
    assert_detected(InjectedBug::ALL.iter().step_by(2));
}

#[test]
fn injected_bugs_at_odd_indexes_are_detected_by_expected_check() {
    assert_detected(InjectedBug::ALL.iter().skip(1).step_by(2));
}

#[test]
fn every_injected_replication_bug_is_detected_by_expected_check() {
    for bug in InjectedBug::CLUSTER_ONLY {
        let is_found = |seed| {
            let mut plan = Plan { bug: *bug, ..Plan::of_unstable_cluster(seed) };
            plan.flushes_before_ack &= *bug != InjectedBug::FollowersAreNotAwaited;
            let report = Simulation::new(seed, plan).run();
            report.anomalies.iter().any(|a| expected_anomalies(*bug).contains(&a.name))
        };
        assert!((0..50).any(is_found), "{bug:?} was not detected in 50 cluster seeds");
    }
}

#[test]
fn every_injected_repair_bug_is_detected_by_expected_check() {
    for &bug in InjectedBug::WITH_DAMAGE {
        let plans = (0..50).map(|seed| (seed, Plan { bug, ..Plan::of_cluster(seed, 3) }));
        let mut reports =
            plans.filter(|(_, plan)| plan.damages_logs).map(|(seed, plan)| Simulation::new(seed, plan).run());
        let is_found = reports.any(|report| report.anomalies.iter().any(|a| expected_anomalies(bug).contains(&a.name)));
        assert!(is_found, "{bug:?} was not detected in 50 cluster seeds");
    }
}

#[test]
fn healing_that_drops_replicas_is_detected_by_expected_check() {
    let bug = InjectedBug::HealingDropsReplicas;
    let features = Features::only(Some(3), &[Feature::SelfHealing, Feature::Crashes]);
    let plan = |seed| Plan { bug, work_us: 4_000_000, fault_every_us: 500_000, ..Plan::new(seed, &features) };

    let mut anomalies = (0..10).flat_map(|seed| Simulation::new(seed, plan(seed)).run().anomalies);
    assert!(anomalies.any(|it| expected_anomalies(bug).contains(&it.name)), "{bug:?} was not detected in 10 seeds");
}

#[test]
fn random_seeds_keep_a_replica_away_until_it_misses_a_tombstone() {
    let bug = InjectedBug::OmissionsAreNotSent;
    let features = Features::only(Some(3), &[Feature::ExpiringTombstones]);
    let plan = |seed| Plan { bug, ..Plan::new(seed, &features) };

    let mut anomalies = (0..10).flat_map(|seed| Simulation::new(seed, plan(seed)).run().anomalies);
    assert!(anomalies.any(|it| expected_anomalies(bug).contains(&it.name)), "{bug:?} was not detected in 10 seeds");
}

#[test]
fn every_injected_access_or_schema_bug_is_detected_by_expected_check() {
    for &bug in InjectedBug::WITH_PROBES {
        let plan = |seed| Plan { bug, ..Plan::new(seed, &Features::only(Some(3), &[Feature::Acls, Feature::Schemas])) };
        let mut anomalies = (0..10).flat_map(|seed| Simulation::new(seed, plan(seed)).run().anomalies);
        assert!(anomalies.any(|it| expected_anomalies(bug).contains(&it.name)), "{bug:?} was not detected in 10 seeds");
    }
}

#[test]
fn every_injected_share_group_bug_is_detected_by_expected_check() {
    let has_every_feature = |plan: &Plan| {
        plan.transactions.is_some()
            && plan.share_group.is_some_and(|it| it.rules.is_read_committed && it.rules.has_dead_letters)
    };
    for &bug in InjectedBug::WITH_SHARE_GROUP {
        let plans =
            (0..).map(|seed| (seed, Plan { bug, ..Plan::of(seed) })).filter(|(_, plan)| has_every_feature(plan));
        let mut anomalies = plans.take(10).flat_map(|(seed, plan)| Simulation::new(seed, plan).run().anomalies);
        assert!(anomalies.any(|it| expected_anomalies(bug).contains(&it.name)), "{bug:?} was not detected in 10 seeds");
    }
}

#[test]
fn every_injected_administration_or_streams_bug_is_detected_by_all_expected_checks() {
    use Feature::{AddedPartitions, ConfigChanges, DeletedGroups, StreamsGroup, VoterChanges};
    let features =
        Features::only(Some(1), &[AddedPartitions, ConfigChanges, DeletedGroups, StreamsGroup, VoterChanges]);
    for bug in [InjectedBug::ChangeIsForgotten, InjectedBug::TaskIsShared] {
        let mut missing = expected_anomalies(bug).to_vec();
        let is_detected = (0..10).any(|seed| {
            let mut plan = Plan { bug, work_us: 8_000_000, ..Plan::new(seed, &features) };
            plan.topics[0].partitions = 3;
            let anomalies = Simulation::new(seed, plan).run().anomalies;
            missing.retain(|name| anomalies.iter().all(|anomaly| anomaly.name != *name));
            missing.is_empty()
        });
        assert!(is_detected, "{bug:?} was not reported as {missing:?} in 10 seeds");
    }
}

/// Returns a plan with the transactional clients and faults that trigger the bug, or `None` if the bug cannot occur
/// with the seed's topics.
fn plan_for_transaction_bug(bug: InjectedBug, seed: u64) -> Option<Plan> {
    let moves_coordinators = bug == InjectedBug::MovedCoordinatorDropsMarkers;
    let late_apis: &[_] = match bug {
        InjectedBug::MarkerIsRepeated | InjectedBug::LateEndTxnIsAccepted => &[ApiKey::EndTxn],
        InjectedBug::VerificationIsSkipped => &[ApiKey::Produce],
        _ => &[],
    };
    let protocols: &[_] = match bug {
        InjectedBug::VerificationIsSkipped => &[TransactionProtocol::Original],
        _ => &[TransactionProtocol::V2],
    };
    let transactions = PlannedTransactions {
        protocols,
        has_rival: true,
        copiers: 2,
        copiers_stall_often: matches!(
            bug,
            InjectedBug::ZombieOffsetsAreAccepted | InjectedBug::PendingOffsetsAreIgnored
        ),
        late_apis,
        late_one_in: 4,
        moves_coordinators,
        ..PlannedTransactions::of(seed)
    };
    let plan = Plan::new(seed, &Features::of(seed, moves_coordinators.then_some(3), &[Feature::Transactions]));
    let is_applicable = bug != InjectedBug::CompactionIgnoresTransactions || plan.topics[0].is_compacted();
    is_applicable.then(|| Plan { bug, has_faults: moves_coordinators, ..plan.with_transactions(transactions) })
}

#[test]
fn every_injected_transaction_bug_is_detected_by_expected_check() {
    for &bug in InjectedBug::TRANSACTIONAL {
        let mut reports =
            (0..300).filter_map(|seed| Some(Simulation::new(seed, plan_for_transaction_bug(bug, seed)?).run()));
        let is_found = reports.any(|report| report.anomalies.iter().any(|a| expected_anomalies(bug).contains(&a.name)));
        assert!(is_found, "{bug:?} was not detected in 300 seeds");
    }
}

#[test]
fn some_seeds_cause_fatal_disk_failure() {
    let broke = |seed| {
        let events = report(seed, InjectedBug::None).events;
        events.iter().any(|event| event.contains("\"fault\":"))
            && events.iter().any(|event| event.contains("\"fatal\":"))
    };
    assert!((0..20).any(broke));
}

#[test]
fn some_seeds_recreate_topics() {
    let most = |seed| {
        let incarnations = report(seed, InjectedBug::None).history.incarnations;
        incarnations.iter().filter(|incarnation| incarnation.topic == incarnations[0].topic).count()
    };
    assert!((0..20).any(|seed| most(seed) > 2));
}

#[test]
fn some_seeds_compact_logs() {
    let is_compacted =
        |seed| report(seed, InjectedBug::None).events.iter().any(|event| event.contains("log.compacted"));
    assert!((0..20).any(is_compacted));
}

/// Returns whether a member was evicted from its group and later rejoined.
fn evicts_and_readmits_member(seed: u64) -> bool {
    let history = report(seed, InjectedBug::None).history;
    let mut membership_ops = history.operations.iter().filter(|op| matches!(op.kind, OpKind::JoinOrHeartbeat { .. }));
    let Some(lost) = membership_ops.find(|op| op.error == Some("UNKNOWN_MEMBER_ID")) else { return false };
    membership_ops.any(|op| op.process == lost.process && op.outcome == Outcome::Ok)
}

#[test]
fn some_seeds_evict_and_readmit_member_for_every_protocol() {
    for protocol in [GroupProtocol::Classic, GroupProtocol::Consumer, GroupProtocol::Both] {
        let is_applicable = |seed: &u64| Plan::of(*seed).group.protocol == protocol;
        assert!((0..100).filter(is_applicable).any(evicts_and_readmits_member), "{protocol:?}");
    }
}

#[test]
fn some_seeds_lose_records_to_dropped_fsyncs() {
    let is_applicable = |seed: &u64| Plan::of(*seed).drops_fsyncs;
    assert!(
        (0..60).filter(is_applicable).any(|seed| !report(seed, InjectedBug::None)
            .history
            .excuses
            .record()
            .losses
            .is_empty())
    );
}

/// Returns whether, within one fault window of this kind, a storage error was followed by an acknowledged write.
fn keeps_serving(seed: u64, kind: MachineFault) -> bool {
    let mut history = report(seed, InjectedBug::None).history;
    let windows = history.excuses.record().fault_windows.clone();
    windows.iter().filter(|window| window.kind == kind).any(|window| {
        let is_during = |op: &&Operation| op.invoked > window.from && op.completed < window.until;
        let mut during = history.operations.iter().filter(is_during);
        during.any(|op| op.error == Some("KAFKA_STORAGE_ERROR"))
            && during.any(|op| op.outcome == Outcome::Ok && matches!(op.kind, OpKind::Send { acks: 1 | -1, .. }))
    })
}

#[test]
fn some_seeds_keep_serving_after_log_dir_failure() {
    let is_applicable = |seed: &u64| Plan::of(*seed).log_dirs.len() > 1 && Plan::of(*seed).has_disk_errors;
    assert!((0..60).filter(is_applicable).any(|seed| keeps_serving(seed, MachineFault::DiskFailed)));
}

#[test]
fn some_seeds_recover_from_full_disk() {
    assert!((0..60).filter(|seed| Plan::of(*seed).fills_up).any(|seed| keeps_serving(seed, MachineFault::DiskFull)));
}
