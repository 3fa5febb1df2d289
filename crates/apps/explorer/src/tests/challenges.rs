//! Checks that every challenge is won by its solution, and not by less.

use super::*;
use crate::contract::{Challenge, Detail, TimedCommand};
use crate::scenarios;

fn challenges() -> impl Iterator<Item = (&'static str, Challenge)> {
    scenarios::challenges().map(|(slug, spec)| (slug, spec.challenge.unwrap()))
}

fn attempt(slug: &str, seed: Option<u64>, commands: Vec<TimedCommand>) -> Player {
    Player::new(Run { v: 1, scenario: Some(slug.to_owned()), seed, commands, ..Run::default() }).unwrap()
}

/// Plays to the verdict, and returns the reason for a loss.
fn failure(player: &mut Player) -> Option<String> {
    let goals = &player.play_scenario().expect("a challenge always ends").expect;
    goals.iter().find(|goal| !goal.holds).map(|goal| goal.found.clone())
}

#[test]
fn solutions_win_even_if_played_slowly_with_another_seed() {
    for (slug, Challenge { solution, hints, .. }) in challenges() {
        assert_eq!(hints.len(), 3, "{slug}");
        let delayed = (1..).zip(solution.clone()).map(|(n, it)| TimedCommand { at_us: it.at_us + n * 600_000, ..it });
        for (seed, commands) in [(Some(1), delayed.collect()), (None, solution)] {
            let mut player = attempt(slug, seed, commands);
            assert_eq!(failure(&mut player), None, "{slug}, seed {seed:?}");
            assert_eq!(player.count("command.rejected") + player.count("node.failed"), 0, "{slug}");
            for step in player.events(&[Filter::of_kind("scenario.step")]) {
                assert!(matches!(step.event.detail, Detail::ScenarioStep { text: Some(_), .. }), "{slug}: {step:?}");
            }
        }
    }
}

#[test]
fn doing_nothing_loses_with_a_reason() {
    for (slug, _) in challenges() {
        let reason = failure(&mut attempt(slug, None, Vec::new())).expect(slug);
        assert!(reason.ends_with('.') && !reason.contains('{'), "{slug}: {reason}");
    }
}

/// Leaves out each move of a solution in turn. The last move is also replaced with each option that is not needed.
#[test]
fn near_misses_lose() {
    let mut wins = Vec::new();
    for (slug, Challenge { solution, options, .. }) in challenges() {
        let without = |at: usize| [&solution[..at], &solution[at + 1..]].concat();
        let (last, rest) = solution.split_last().unwrap();
        let decoys = options.into_iter().filter(|option| solution.iter().all(|it| it.cmd != option.cmd));
        let replaced = decoys.map(|option| [rest, &[TimedCommand { at_us: last.at_us, cmd: option.cmd }]].concat());
        for commands in (0..solution.len()).map(without).filter(|it| !it.is_empty()).chain(replaced) {
            let moves = json!(commands);
            wins.extend(failure(&mut attempt(slug, None, commands)).is_none().then(|| format!("{slug}: {moves}")));
        }
    }
    assert!(wins.is_empty(), "{wins:#?}");
}

#[test]
fn a_stopped_follower_does_not_stall_the_producer_for_long() {
    for kind in ["crash", "freeze", "slow"] {
        let mut player = attempt("stall-a-producer", None, Vec::new());
        player.execute(fault(kind, "broker:3"));
        assert!(failure(&mut player).is_some(), "{kind}");
    }
}

#[test]
fn rules_apply_until_the_verdict_and_a_rewind_returns_a_move() {
    let mut player = attempt("stall-a-producer", None, Vec::new());
    let rejection = |player: &mut Player, command| player.command(serde_json::from_value(command).unwrap()).err();
    for cheat in [fault("wipe", "broker:1"), fault("cut", "prod:checkout"), set("prod:checkout", "linger.ms", 25_000)] {
        assert!(rejection(&mut player, cheat).unwrap().msg.contains("does not allow"));
    }
    player.run_for(SECOND);
    player.execute(fault("crash", "broker:2"));
    assert!(rejection(&mut player, heal("broker:2")).unwrap().msg.contains("no moves left"));
    player.go_to(0, None);
    player.execute(fault("cut", "broker:3"));
    player.play_scenario();
    player.execute(heal("cluster"));
}

#[test]
fn an_unclean_election_is_rejected_while_the_crashed_leader_has_a_session() {
    let mut player = attempt("lose-an-ack", None, Vec::new());
    player.execute(fault("crash", "broker:1"));
    let elect = json!({ "type": "elect", "target": "part:orders/0", "unclean": true });
    assert!(player.command(serde_json::from_value(elect).unwrap()).unwrap_err().msg.contains("until its session"));
}

#[test]
fn a_link_cannot_smuggle_in_a_forbidden_command() {
    let cmd = serde_json::from_value(json!({ "type": "seek", "target": "group:billing", "to": "earliest" })).unwrap();
    let mut player = attempt("charge-twice", None, vec![TimedCommand { at_us: 5 * SECOND, cmd }]);
    assert!(failure(&mut player).is_some());
    assert_eq!(player.count("command.rejected"), 1);
}
