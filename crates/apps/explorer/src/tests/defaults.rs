//! Tests the engine with Kafka's default timeouts and long-lasting faults, neither of which the fault simulator covers.

use super::*;

#[test]
fn controller_failover_does_not_fence_brokers() {
    for seed in 0..40 {
        let mut player = player(
            json!({ "v": 1, "name": "", "seed": seed, "cluster": { "brokers": 7, "controllers": 3 }, "topics": [] }),
        );
        player.execute(fault(["crash", "freeze"][seed % 2], "ctrl:active"));
        player.run_until("ctrl.elected");
        let elected_us = player.t_us();
        // Every broker must reach the new controller within half a session timeout.
        player.run_for(player.state().brokers[0].session_us / 2);
        assert!(player.state().brokers.iter().all(|it| it.last_heartbeat_us > Some(elected_us)), "seed {seed}");
    }
}

#[test]
fn isolated_followers_stay_out_of_isr() {
    for min_isr in ["1", "2", "3"] {
        let mut player = player(spec_with("/topics/0/config/min.insync.replicas", min_isr));
        player.execute(json!({ "type": "fault", "fault": "cut", "target": "broker:1", "from": "brokers" }));
        player.execute(json!({ "type": "send", "prod": "shop", "partition": 0 }));
        player.run_until("isr.shrunk");
        player.run_for(40 * SECOND);
        assert_eq!(player.events(&[Filter::of_kind("isr.expanded")]).count(), 0, "min.insync.replicas={min_isr}");
    }
}
