//! Tests of consumer group membership and offset commits.

use ottla_client_core::{Consumer, ConsumerConfig, ConsumerEvent, Producer, ProducerConfig, ProducerRecord};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::CreatePartitionsRequest;
use ottla_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use ottla_sim::random::Random;

use crate::cluster::{App, Cluster};

const PROTOCOLS: [&str; 2] = ["group.protocol=classic", "group.protocol=consumer group.remote.assignor=range"];

fn assignments(it: &Cluster) -> Vec<Vec<i32>> {
    it.apps.iter().map(|app| app.consumer.assignment().map(|it| it.partition.get()).collect()).collect()
}

/// Returns the number of partitions in each revocation, and whether they were lost.
fn revoked(app: &App) -> Vec<(usize, bool)> {
    let revoked = app.events.iter().filter_map(|event| {
        let ConsumerEvent::Revoked { partitions, is_lost } = event else { return None };
        Some((partitions.len(), *is_lost))
    });
    revoked.collect()
}

fn add_partition(it: &mut Cluster) {
    let topic = CreatePartitionsTopic { name: "t".into(), count: 2, assignments: None, ..Default::default() };
    it.send_admin_request(CreatePartitionsRequest { topics: vec![topic], timeout_ms: 1_000, ..Default::default() });
}

#[test]
fn rebalance_moves_partitions_without_duplicates() {
    for (settings, expected, revoked_count) in [
        (PROTOCOLS[0], [vec![0, 1], vec![2]], 3),
        (PROTOCOLS[1], [vec![0, 1], vec![2]], 1),
        ("partition.assignment.strategy=roundrobin", [vec![0, 2], vec![1]], 3),
        ("partition.assignment.strategy=sticky", [vec![0, 1], vec![2]], 3),
        ("partition.assignment.strategy=cooperative-sticky", [vec![0, 1], vec![2]], 1),
    ] {
        let mut it = Cluster::new(3);
        for _ in 0..2 {
            it.join(settings);
            it.write(20);
        }
        assert_eq!(assignments(&it), expected, "{settings}");
        assert_eq!(revoked(&it.apps[0]), [(revoked_count, false)], "{settings}");
        it.call(0, Consumer::close);
        assert!(it.apps[0].consumer.is_closed(), "{settings}");
        it.write(20);
        assert_eq!(it.apps[0].records.len() + it.apps[1].records.len(), 60, "{settings}");
    }
}

#[test]
fn idle_consumer_stays_in_group_and_stuck_consumer_leaves() {
    for protocol in PROTOCOLS {
        let mut it = Cluster::new(2);
        (0..2).for_each(|_| it.join(&format!("{protocol} max.poll.interval.ms=1000")));
        it.write(9);
        assert!(!it.apps[1].events.contains(&ConsumerEvent::Stalled));
        it.apps[1].is_stuck = true;
        it.call(1, Consumer::wakeup);
        assert_eq!(
            assignments(&it),
            [vec![0, 1], vec![1]],
            "{protocol}: the stuck consumer only learns of the loss at its next poll"
        );
        let commit = it.call(1, Consumer::commit);
        assert!(it.apps[1].events.contains(&ConsumerEvent::CommitFailed { commit, error: ErrorCode::UnknownMemberId }));
        it.apps[1].is_stuck = false;
        it.run_for(3_000);
        assert_eq!((revoked(&it.apps[1]), assignments(&it)), (vec![(1, true)], vec![vec![0], vec![1]]), "{protocol}");
    }
}

#[test]
fn a_static_member_restarts_without_a_rebalance() {
    for protocol in PROTOCOLS {
        let mut it = Cluster::new(2);
        let [a, b] = ["a", "b"].map(|name| format!("{protocol} group.instance.id={name}"));
        it.join(&a);
        it.join(&b);
        it.call(0, Consumer::close);
        it.join(&a);
        assert_eq!((revoked(&it.apps[1]), assignments(&it)), (vec![], vec![vec![], vec![1], vec![0]]), "{protocol}");
        it.call(2, Consumer::close_and_leave);
        assert_eq!(assignments(&it)[1], [0, 1], "{protocol}");
    }
}

#[test]
fn duplicate_instance_id_fences_first_consumer() {
    let mut it = Cluster::new(1);
    (0..2).for_each(|_| it.join("group.instance.id=a"));
    assert!(it.apps[0].consumer.is_closed());
    assert_eq!(assignments(&it), [vec![], vec![0]]);
}

#[test]
fn added_partitions_are_assigned() {
    for protocol in PROTOCOLS {
        let mut it = Cluster::new(1);
        it.join(&format!("{protocol} metadata.max.age.ms=2000"));
        add_partition(&mut it);
        it.run_for(3_000);
        assert_eq!(assignments(&it), [[0, 1]], "{protocol}");
    }
}

#[test]
fn static_group_leader_notices_a_partition_added_during_its_restart() {
    let mut it = Cluster::new(1);
    it.join("group.instance.id=a");
    it.call(0, Consumer::close);
    add_partition(&mut it);
    it.join("group.instance.id=a");
    assert_eq!(assignments(&it)[1], [0, 1]);
}

#[test]
fn idle_consumer_auto_commits_only_changed_offsets() {
    let mut it = Cluster::new(1);
    it.write(3);
    it.join("auto.commit.interval.ms=5000");
    for count in [0, 1, 1] {
        assert_eq!(it.apps[0].events.iter().filter(|it| matches!(it, ConsumerEvent::Committed { .. })).count(), count);
        it.run_for(5_000);
    }
}

#[test]
fn pending_commits_survive_coordinator_restart() {
    let mut it = Cluster::new(1);
    it.join("");
    it.write(1);
    (1..3).for_each(|broker| it.sim.kill(broker));
    let commits = it.call(0, |consumer, now| (0..1025).map(|_| consumer.commit(now)).collect::<Vec<_>>());
    (1..3).for_each(|broker| it.sim.boot(broker));
    it.run_for(30_000);
    assert!(it.apps[0].events.contains(&ConsumerEvent::Committed { commit: commits[1024] }));
}

/// This test needs no assertions of its own: an overflow panics, and `Cluster::run_for` fails if a client's deadline
/// does not advance.
#[test]
fn no_extreme_setting_makes_a_client_overflow_or_spin() {
    for seed in 0..30 {
        let mut it = Cluster::new(2);
        let mut random = Random::stream(seed, "settings");
        let mut producer = ProducerConfig { client: it.config.clone(), ..Default::default() };
        let mut consumer = ConsumerConfig { client: it.config.clone(), group_id: "g".into(), ..Default::default() };
        for key in producer.entries().into_keys().chain(consumer.entries().into_keys()) {
            let value = random.pick(&["0", "1", "2147483647", "consumer", "earliest", "false", "-1", "4294967295"]);
            // A rejected value leaves the default in place.
            let _ = (producer.set(key, value), consumer.set(key, value));
        }
        // Disable transactions. A transactional producer would reject every record, since no transaction is open.
        producer.transactional_id = None;
        it.producer = Producer::new(producer, seed).unwrap();
        Consumer::new(consumer, seed).into_iter().for_each(|consumer| it.add(consumer));
        for token in 0..8 {
            it.producer.send(it.now(), token, ProducerRecord::new("t"));
            it.run_for(100);
            if token == 6 {
                it.sim.kill(1);
            }
        }
    }
}
