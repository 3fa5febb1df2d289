//! Stepping, rewinding and branching.

use super::*;

fn busy() -> Player {
    player(spec_with("/producers/0/rate", 50))
}

#[test]
fn run_depends_on_seed_but_not_on_pauses() {
    let mut at_once = busy();
    let mut in_steps = busy();
    at_once.run_for(2 * SECOND);
    (0..40).for_each(|_| in_steps.run_until("log.copied"));
    (0..300).for_each(|_| in_steps.run_for(1_237));
    in_steps.go_to(2 * SECOND, None);
    assert_eq!((at_once.digest(), at_once.state()), (in_steps.digest(), in_steps.state()));
    let mut other = Player::new(Run { seed: Some(8), ..at_once.saved() }).unwrap();
    other.run_for(2 * SECOND);
    assert_ne!(other.digest(), at_once.digest());
}

#[test]
fn rewinding_restores_earlier_states() {
    let mut player = busy();
    let mut seen = Vec::new();
    // Positions around and between checkpoints.
    for seq in [500, 4095, 4096, 4097, 6000, 8192, 8193] {
        player.go_to(60 * SECOND, Some(seq));
        seen.push((player.t_us(), seq, player.digest(), player.state().clone()));
    }
    for (t_us, seq, digest, state) in seen.iter().rev().chain(seen.iter().step_by(3)) {
        player.go_to(*t_us, Some(*seq));
        assert_eq!((&player.digest(), player.state()), (digest, state), "after event {seq}");
    }
}

#[test]
fn stepping_back_retraces_steps_to_start() {
    let mut player = busy();
    let step = |t_us| Move { t_us, seq: None, stop: vec![Filter::of_kind("producer.")] };
    let first = player.seq();
    let mut visited = Vec::new();
    for _ in 0..20 {
        visited.push(player.seq());
        assert_eq!(player.move_to(&step(SECOND)), StopReason::Event);
    }
    for seq in visited.into_iter().rev() {
        assert_eq!(player.move_to(&step(0)), if seq == first { StopReason::Time } else { StopReason::Event });
        assert_eq!(player.seq(), seq);
    }
}

#[test]
fn command_after_rewinding_discards_later_commands_only_if_it_is_accepted() {
    let mut player = busy();
    player.run_for(SECOND);
    player.execute(fault("kill", "broker:1"));
    player.run_for(SECOND);
    let future = player.digest();

    player.go_to(SECOND / 2, None);
    player.command(serde_json::from_value(fault("kill", "broker:9")).unwrap()).unwrap_err();
    player.go_to(2 * SECOND, None);
    assert_eq!(player.digest(), future);

    player.go_to(SECOND / 2, None);
    player.run_until("producer.send");
    player.execute(fault("kill", "broker:2"));
    player.go_to(2 * SECOND, None);
    let running: Vec<bool> = player.state().brokers.iter().map(|it| it.is_running).collect();
    assert_eq!((running, player.saved().commands.len()), (vec![true, false, true], 1));
    assert_eq!(player.replayed().digest(), player.digest());
}

#[test]
fn a_run_ends_at_the_event_limit() {
    let flood = json!({ "at_us": 1, "cmd": { "type": "send", "prod": "shop", "count": 500 } });
    let mut player = player(spec_with("/script", vec![flood; 1000]));
    assert_eq!(player.move_until_done(&Move { t_us: u64::MAX, ..Move::default() }), StopReason::Limit);
    assert!(player.seq() < crate::contract::LIMITS.events + 5_000, "{} events", player.seq());
}

#[test]
fn a_run_ends_before_retries_or_batches_fill_the_memory() {
    let retries = json!({ "enable.idempotence": "false", "batch.size": "1000000", "request.timeout.ms": "20", "retry.backoff.max.ms": "1" });
    for config in [retries, json!({ "batch.size": "1" })] {
        let mut player = player(spec_with("/producers/0/config", config.clone()));
        player.execute(fault("freeze", "broker:2"));
        for _ in 0..10 {
            player.execute(
                json!({ "type": "send", "prod": "shop", "partition": 0, "value": "v".repeat(256), "count": 500 }),
            );
        }
        assert_eq!(
            player.move_until_done(&Move { t_us: 6 * SECOND, ..Move::default() }),
            StopReason::Limit,
            "{config}"
        );
    }
}

#[test]
fn a_run_ends_before_compaction_fills_the_memory() {
    let config = json!({ "cleanup.policy": "compact", "segment.ms": "500", "min.cleanable.dirty.ratio": "0" });
    let mut player = player(spec_with("/topics/0/config", config));
    player.execute(set("prod:shop", "keys", json!({ "dist": "counter", "prefix": "k".repeat(250), "from": 0 })));
    player.execute(set("prod:shop", "rate", 10));
    player.execute(json!({ "type": "send", "prod": "shop", "count": 500 }));
    assert_eq!(player.move_until_done(&Move { t_us: 60 * SECOND, ..Move::default() }), StopReason::Limit);
}
