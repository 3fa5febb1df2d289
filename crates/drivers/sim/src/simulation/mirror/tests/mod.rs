//! Runs a few moves, and the public bug reports about other mirrors.

mod moves;

use std::time::Duration;

use ottla_admin::NewTopic;
use ottla_mirror::{Difference, Error, Failure, Phase, Problem, Status};
use ottla_protocol::ids::Offset;

use super::super::host::Host;
use super::super::network::Fault;
use super::testbed::TaskId;
use super::workload::{Application, COMPACTED, OUTPUT, TOPICS, TRIMMED};
use super::world::{DESTINATION, SOURCE, World};
use super::{Mirroring, NAME, SECOND_US, redpanda};

/// A move without faults, whose applications and mirror are running.
struct Running {
    mirroring: Mirroring,
    applications: Vec<TaskId>,
}

impl Running {
    fn with(prepare: impl Fn(&mut Mirroring) -> bool) -> Self {
        Self::with_source_of(1, prepare)
    }

    /// Returns the first move whose source has that many nodes, that `prepare` accepts, and that starts without a
    /// problem. The workload's trims can overtake open transactions, which rightly fails a copy.
    fn with_source_of(nodes: usize, prepare: impl Fn(&mut Mirroring) -> bool) -> Self {
        for mut mirroring in (0..100).map(|seed| Mirroring::new(seed, false)) {
            mirroring.settings.is_readable = false;
            if mirroring.testbed.clusters[SOURCE].machines.len() != nodes || !prepare(&mut mirroring) {
                continue;
            }
            mirroring.settings.throttle_bytes_per_second = None;

            let applications = mirroring.set_up().unwrap();
            let mut running = Self { mirroring, applications };
            running.wait(17);
            if running.mirroring.status().unwrap().unwrap().problems.is_empty() {
                return running;
            }
        }
        panic!("no seed has such a move");
    }

    fn new() -> Self {
        Self::with(|mirroring| !mirroring.facts.has_short_tombstones && !mirroring.testbed.hides_topic_ids)
    }

    fn wait(&mut self, seconds: u64) {
        self.mirroring.testbed.run_for(seconds * SECOND_US).unwrap();
    }

    /// Cuts a node of the source off from the other nodes. The mirror still reaches it.
    fn isolate(&mut self, at: usize, seconds: u64) {
        let source = &mut self.mirroring.testbed.clusters[SOURCE];
        let mut links = Vec::new();
        for other in (0..source.machines.len()).filter(|other| *other != at) {
            links.push((Host::Machine(at), Host::Machine(other)));
            links.push((Host::Machine(other), Host::Machine(at)));
        }
        source.apply_network_fault(at, &links, Fault::Blocked, source.now + seconds * SECOND_US);
    }

    fn stop_applications(&mut self) {
        self.applications.drain(..).for_each(|application| self.mirroring.testbed.kill(application));
    }

    /// Stops the mirror during `change` and the following 20 s. Returns its status after it has continued.
    fn interrupt(&mut self, change: impl FnOnce(&mut Mirroring)) -> Status {
        self.mirroring.kill_processes();
        change(&mut self.mirroring);
        self.wait(20);

        self.mirroring.start_process();
        self.wait(7);
        self.mirroring.status().unwrap().unwrap()
    }

    fn differences(&mut self) -> Vec<(String, Difference)> {
        let verify = self
            .mirroring
            .testbed
            .execute(60 * SECOND_US, async |world| ottla_mirror::verify(world, NAME, |_, _, _, _| {}).await);
        let comparisons = verify.unwrap().unwrap().unwrap().into_iter();
        comparisons
            .filter_map(|(partition, comparison)| Some((partition.topic.to_string(), comparison.difference?)))
            .collect()
    }

    fn finish(mut self) {
        self.stop_applications();
        self.mirroring.switch_over().unwrap();
    }
}

fn failed(topic: &str, failure: Failure) -> Problem {
    Problem::Failed { topic: topic.into(), failure }
}

#[test]
fn random_moves_have_no_anomalies() {
    for seed in 0..6 {
        assert_eq!(Mirroring::new(seed, false).run().anomalies, [], "seed {seed}");
    }
}

#[test]
fn a_seed_determines_the_whole_move() {
    assert_eq!(Mirroring::new(3, true).run().events, Mirroring::new(3, true).run().events);
}

/// redpanda#30996, apache/kafka#23091 and KAFKA-10332.
#[test]
fn a_copy_follows_trims_and_new_partitions_and_counts_what_it_has_missed() {
    let mut running = Running::new();
    let status = running.interrupt(|mirroring| mirroring.add_partitions().unwrap());

    let trimmed = status.topics.iter().find(|topic| &*topic.name == TRIMMED).unwrap();
    assert!(trimmed.overtaken > 0 && trimmed.partitions > 1, "{trimmed:?}");
    assert_eq!((status.problems, running.differences()), (vec![], vec![]));
    running.finish();
}

/// apache/kafka#23091. The new topic grows beyond the end of the copy before the mirror continues.
#[test]
fn a_recreated_topic_fails_its_copy_with_and_without_topic_ids() {
    for hides_topic_ids in [false, true] {
        let mut running =
            Running::with(|it| it.testbed.hides_topic_ids == hides_topic_ids && !it.facts.has_short_tombstones);
        let status = running.interrupt(|mirroring| mirroring.recreate_topic(COMPACTED).unwrap());

        assert!(matches!(&status.problems[..], [Problem::Failed { topic, .. }] if &**topic == COMPACTED), "{status:?}");
        running.finish();
    }
}

/// An isolated broker keeps listing the leader epochs and the partitions of before, as a re-created topic would have.
#[test]
fn stale_metadata_without_topic_ids_fails_no_copy() {
    let mut running = Running::with_source_of(3, |it| it.testbed.hides_topic_ids);

    // Only the isolation of a leader causes an election.
    let source = &running.mirroring.testbed.clusters[SOURCE];
    let output = running.mirroring.testbed.find_log(SOURCE, OUTPUT, 0).unwrap();
    let isolated = source.leader_of(output.topic_id, 0).unwrap();
    running.isolate(isolated, 60);
    running.wait(10);

    // A request may go to the isolated node.
    for _ in 0..5 {
        running.mirroring.add_partitions().unwrap();
    }
    running.wait(50);

    let problems = running.mirroring.status().unwrap().unwrap().problems;
    assert!(!problems.iter().any(|problem| matches!(problem, Problem::Failed { .. })), "{problems:?}");
    running.finish();
}

#[test]
fn a_truncation_fails_the_copy_although_the_log_has_grown_back() {
    let mut running = Running::new();
    let status = running.interrupt(|mirroring| mirroring.cut_power(SOURCE).unwrap());

    assert!(status.problems.contains(&failed("input", Failure::Truncated { partition: 0 })), "{status:?}");
    assert!(
        running
            .differences()
            .iter()
            .any(|(topic, difference)| topic == "input" && matches!(difference, Difference::Unequal(_)))
    );
}

#[test]
fn a_promoted_topic_can_be_restored_after_its_deletion() {
    let mut running = Running::with(|it| it.testbed.bucket.is_some() && !it.facts.has_short_tombstones);
    let ids = |it: &Running| TOPICS.map(|topic| it.mirroring.testbed.find_log(DESTINATION, topic, 0).unwrap());
    let copies = ids(&running);

    running.stop_applications();
    running.mirroring.switch_over().unwrap();
    assert_ne!(ids(&running), copies);
}

#[test]
fn a_log_of_redpanda_is_promoted_with_its_gaps_in_the_middle_and_at_the_end() {
    const GAPPED: &str = "gapped";
    let mut running = Running::new();
    running.mirroring.kill_processes();
    let create = async |world: &World| world.admin(SOURCE).create_topic(NewTopic::new(GAPPED).partitions(1)).await;
    running.mirroring.testbed.execute(10 * SECOND_US, create).unwrap().unwrap().unwrap();
    let log = running.mirroring.testbed.find_log(SOURCE, GAPPED, 0).unwrap();
    let hidden = [2, 6].map(Offset::new);
    running.mirroring.testbed.disguise = Box::new(move |response| redpanda::disguise(response, log.topic_id, &hidden));

    // The mirror meets each gap at the end of the log first.
    running.mirroring.start_process();
    for end in [2, 4, 6, 8] {
        let write = running.mirroring.testbed.execute(SECOND_US, async |world| world.produce((GAPPED, 0), None).await);
        assert_eq!(write.unwrap(), Some(Some(end)));
        running.wait(15);
    }

    let status = running.mirroring.status().unwrap().unwrap();
    let topic = status.topics.iter().find(|topic| &*topic.name == GAPPED).unwrap();
    assert_eq!((topic.copied, topic.empty, topic.lag), (6, 2, Some(0)));
    assert_eq!((status.problems, status.stale_groups.len(), running.differences()), (vec![], 0, vec![]));

    running.stop_applications();
    running.mirroring.switch_over().unwrap();
    assert_eq!(running.mirroring.read_log(DESTINATION, GAPPED, 0).unwrap().offsets, 0..8);
    assert_eq!(running.differences(), []);
}

#[test]
fn compaction_that_overtakes_a_copy_fails_it() {
    let mut running =
        Running::with(|mirroring| mirroring.facts.has_short_tombstones && !mirroring.testbed.hides_topic_ids);
    let status = running.interrupt(|_| {});

    assert_eq!(status.problems, [failed(COMPACTED, Failure::OvertakenByCompaction { partition: 0 })]);
    running.finish();
}

#[test]
fn a_promotion_is_refused_while_applications_run_and_the_copy_continues() {
    let mut running = Running::new();
    let standstill = running.mirroring.testbed.execute(60 * SECOND_US, async |world| {
        ottla_mirror::await_standstill(world, NAME, Duration::from_secs(3), false).await
    });

    let Some(Err(Error::Blocked(reasons))) = standstill.unwrap() else { panic!("the source is busy") };
    for activity in ["still receives records", "still receives commits"] {
        assert!(reasons.iter().any(|reason| reason.contains(activity)), "{reasons:?}");
    }
    running.finish();
}

#[test]
fn a_write_after_the_check_stops_the_promotion_and_the_waiting_process_continues() {
    let mut running = Running::new();
    running.stop_applications();
    running.wait(6);
    let standstill = running.mirroring.testbed.execute(60 * SECOND_US, async |world| {
        ottla_mirror::await_standstill(world, NAME, Duration::from_secs(3), false).await
    });
    let standstill = standstill.unwrap().unwrap().unwrap();

    running.applications.push(running.mirroring.testbed.spawn(|world| Application::Processor.run(world)));
    running.wait(1);
    let promotion = running
        .mirroring
        .testbed
        .execute(60 * SECOND_US, async |world| ottla_mirror::promote(world, NAME, standstill).await);
    assert!(matches!(promotion, Ok(Some(Err(Error::Blocked(_))))));

    let refused = running.mirroring.status().unwrap().unwrap();
    // It notices the fence at its next save, takes over, and shows progress with the save after that.
    running.wait(15);
    let later = running.mirroring.status().unwrap().unwrap();
    assert!(later.phase == Phase::Copying && later.source_seen_at > refused.source_seen_at, "{later:?}");
}

/// redpanda#27487, and CL-Transaction of cluster-schema-linking-examples.
#[test]
fn a_failover_of_a_lagging_mirror_has_no_open_transaction_and_no_commit_ahead() {
    let mut running = Running::new();
    running.mirroring.settings.throttle_bytes_per_second = Some(1_500);
    let status = running.interrupt(|_| {});

    assert!(status.lag > Some(0) && status.groups == 1, "{status:?}");
    running.mirroring.fail_over().unwrap();
}

#[test]
fn the_checks_and_verify_notice_a_write_after_the_promotion() {
    let mut running = Running::new();
    running.stop_applications();
    running.mirroring.switch_over().unwrap();
    assert_eq!(running.differences(), []);

    running.mirroring.testbed.spawn(|world| Application::Processor.run(world));
    running.wait(2);
    assert_eq!(running.mirroring.check_equality().unwrap_err().name, "wrong-copy");
    assert!(matches!(running.differences()[..], [(_, Difference::WrittenAfterPromotion(_)), ..]));
}
