//! Power loss, and damage to stored records.

use super::*;
use crate::contract::DamageStatus;

fn corrupt(broker: i32) -> Value {
    json!({ "type": "corrupt", "target": format!("rep:orders/1@{broker}"), "offset": 0 })
}

#[test]
fn acknowledged_records_are_lost_only_if_every_replica_loses_power_before_a_flush() {
    for (flush_messages, brokers, flushed, lost) in [(1000, 1, 0, 0), (1000, 3, 0, 5), (1, 3, 5, 0)] {
        let mut player = player(spec_with("/topics/0/config/flush.messages", flush_messages.to_string()));
        player.execute_slowly([send(5)]);
        assert!(player.partition().replicas.iter().all(|it| it.flushed == Some(flushed)));
        (1..=brokers).for_each(|broker| player.execute(fault("power_loss", &format!("broker:{broker}"))));
        assert_eq!(player.partition().replica(1).unwrap().leo, Some(flushed));
        player.run_for(SECOND);
        player.execute(heal("cluster"));
        player.run_for(20 * SECOND);
        assert_eq!((player.state().ledger.lost_acked, player.partition().isr.len()), (lost, 3));
        assert_eq!((player.partition().records, player.count("node.failed")), (5 - lost, 0));
    }
}

#[test]
fn damage_is_found_by_a_read_and_repaired_from_an_intact_replica() {
    let mut player = player(spec());
    player.execute_slowly([send(2), send(2), corrupt(2), corrupt(3)]);
    let status = |player: &Player| player.partition().replica(2).unwrap().damage.map(|it| (it.from, it.to, it.status));
    assert_eq!(status(&player), Some((0, 2, DamageStatus::Undetected)));
    player.execute(json!({ "type": "seek", "target": "group:billing", "to": "earliest" }));
    player.run_until("log.repaired");
    assert_eq!(player.chain(), ["log.repaired", "log.damage_found", "log.corrupted", "command.given"]);
    player.run_for(2 * SECOND);
    assert_eq!((status(&player), player.group("billing").processed), (None, 8));

    player.execute_slowly([corrupt(1), corrupt(2)]);
    let seek = json!({ "type": "seek", "target": "group:billing", "to": "earliest" });
    player.execute_slowly([seek]);
    player.run_for(10 * SECOND);
    assert_eq!(status(&player), Some((0, 2, DamageStatus::Unrepairable)));
}
