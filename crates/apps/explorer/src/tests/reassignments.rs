//! Moving replicas, and removing brokers.

use super::*;

fn assignments(player: &Player) -> Vec<Vec<i32>> {
    player.state().partitions().map(|(_, it)| it.replicas.iter().map(|replica| replica.id).collect()).collect()
}

fn reassign(brokers: &[i32]) -> Value {
    json!({ "type": "reassign", "target": "part:orders/1", "brokers": brokers })
}

#[test]
fn new_replica_catches_up_before_the_old_one_is_removed() {
    let mut player = player(spec());
    player.execute_slowly([send(5), json!({ "type": "add", "what": "broker" })]);
    player.execute(reassign(&[4, 3, 1]));
    player.run_until("reassignment.started");
    let partition = player.partition();
    assert_eq!((&*partition.adding, &*partition.removing, partition.replicas.len()), (&[4][..], &[2][..], 4));
    assert_eq!(player.state().gauges()[0], ("UnderReplicatedPartitions", 0));
    player.run_until("log.deleted");
    assert_eq!(player.chain(), ["log.deleted", "reassignment.finished", "reassignment.started", "command.given"]);
    let partition = player.partition();
    assert_eq!((partition.leader, partition.records, partition.isr.len()), (Some(4), 5, 3));
    assert_eq!(
        player.events(&[Filter::of_kind("leader.elected")]).next().unwrap().text,
        "Broker 4 was elected leader of P1"
    );

    // The broker that deleted its log starts from an empty one when it gets the partition back.
    player.execute_slowly([reassign(&[2]), send(1)]);
    let partition = player.partition();
    let ledger = player.state().ledger;
    assert_eq!((partition.leader, partition.records, ledger.lost_acked, ledger.truncated), (Some(2), 6, 0, 0));
}

#[test]
fn reassigning_a_topic_changes_its_replication_factor() {
    let mut player = player(spec());
    player.execute_slowly([send(5), json!({ "type": "reassign", "target": "topic:orders", "rf": 2 })]);
    assert_eq!((player.state().topics[0].rf, assignments(&player)), (2, vec![vec![1, 2], vec![2, 3], vec![3, 1]]));
    let elections = [Filter::of_kind("leader.elected")];
    assert!(player.events(&elections).map(|it| it.text.ends_with("new leader epoch")).eq([true; 3]));
}

#[test]
fn lowering_the_replication_factor_drops_a_crashed_broker() {
    for rf in [1, 2] {
        let mut player = player(spec());
        player.execute_slowly([send(5), fault("crash", "broker:3")]);
        player.run_for(10 * SECOND);

        player.execute_slowly([json!({ "type": "reassign", "target": "topic:orders", "rf": rf })]);
        player.run_for(2 * SECOND);

        let assignments = assignments(&player);
        assert!(assignments.iter().all(|it| it.len() == rf && !it.contains(&3)), "{assignments:?}");
    }
}

#[test]
fn removed_broker_is_not_replaced_by_a_crashed_one() {
    let mut player = player(spec());
    let add = json!({ "type": "add", "what": "broker" });
    player.execute_slowly([send(5), add.clone(), add, fault("crash", "broker:4")]);

    player.execute_slowly([json!({ "type": "remove", "target": "broker:2" })]);
    player.run_for(2 * SECOND);

    assert_eq!(assignments(&player), [[1, 5, 3], [5, 3, 1], [3, 1, 5]]);
}

#[test]
fn removed_broker_hands_over_its_replicas_and_its_coordinators() {
    let mut player = player(spec());
    let remove = |broker: i32| json!({ "type": "remove", "target": format!("broker:{broker}") });
    player.execute_slowly([send(5), json!({ "type": "add", "what": "broker" }), remove(2), send(1), remove(1)]);
    player.run_for(2 * SECOND);
    assert_eq!(assignments(&player), [[4, 3], [4, 3], [3, 4]]);
    player.execute_slowly([remove(3), send(1)]);
    player.run_for(5 * SECOND);
    assert_eq!(player.state().brokers.len(), 1);
    assert_eq!((player.group("billing").processed, player.group("billing").lag), (7, Some(0)));
    assert_eq!((player.state().ledger.lost_acked, player.count("command.rejected")), (0, 0));
    assert!(player.command(serde_json::from_value(remove(4)).unwrap()).is_err());
}
