//! The engine under Kafka's own time-outs and under faults that last. The fault simulator has neither.

use super::*;

#[test]
fn no_broker_is_fenced_because_the_active_controller_falls_silent() {
    for seed in 0..40 {
        let mut player = player(
            json!({ "v": 1, "name": "", "seed": seed, "cluster": { "brokers": 7, "controllers": 3 }, "topics": [] }),
        );
        player.give(fault(["crash", "freeze"][seed % 2], "ctrl:active"));
        player.until("ctrl.elected");
        let elected_us = player.t_us();
        // Half a session is left to spare.
        player.pass(player.state().brokers[0].session_us / 2);
        assert!(player.state().brokers.iter().all(|it| it.heard_us > Some(elected_us)), "seed {seed}");
    }
}

#[test]
fn followers_that_are_cut_off_stay_out_of_the_isr() {
    for min_isr in ["1", "2", "3"] {
        let mut player = player(spec_with("/topics/0/config/min.insync.replicas", min_isr));
        player.give(json!({ "type": "fault", "fault": "cut", "target": "broker:1", "from": "brokers" }));
        player.give(json!({ "type": "send", "prod": "shop", "partition": 0 }));
        player.until("isr.shrunk");
        player.pass(40 * SECOND);
        assert_eq!(player.events(&[Filter::of_kind("isr.expanded")]).count(), 0, "min.insync.replicas={min_isr}");
    }
}
