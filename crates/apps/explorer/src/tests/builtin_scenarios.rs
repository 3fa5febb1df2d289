//! Checks that every built-in scenario meets its expectations.

use super::*;
use crate::contract::Detail;
use crate::scenarios;

/// Event kinds that need no cause: commands, timer-driven events and controller bookkeeping.
const ROOTS: &[&str] = &[
    "run.began",
    "command.given",
    "fault.injected",
    "fault.cleared",
    "producer.send",
    "heartbeat.received",
    "follower.caught_up",
    "lag.sampled",
    "share.sampled",
    "source.read",
    "source.stored",
    "log.rolled",
    "log.expired",
    "offsets.compacted",
    "metadata.appended",
    "scenario.step",
    "scenario.ended",
];

fn check(slug: &str, variant: Option<&str>, seed: Option<u64>) {
    let run =
        Run { v: 1, scenario: Some(slug.to_owned()), variant: variant.map(str::to_owned), seed, ..Run::default() };
    let name = format!("{slug} {variant:?} {seed:?}");
    let mut player = Player::new(run).unwrap();
    let ending = player
        .play_scenario()
        .cloned()
        .unwrap_or_else(|| panic!("{name} is stuck after {:?}", player.state().narration));
    assert!(!ending.expect.is_empty() && ending.expect.iter().all(|it| it.holds), "{name}: {ending:#?}");
    assert!(ending.results.iter().all(|it| !it.value.contains('{')), "{name}: {ending:#?}");
    for view in player.events(&[Filter::default()]) {
        let event = view.event;
        let kind = view.event.detail.kind();
        let is_intended = (slug, variant) == ("self-repair", Some("all")) && view.text.ends_with("CORRUPT_MESSAGE");
        assert!(is_intended || !["command.rejected", "node.failed"].contains(&kind), "{name}: {event:?}");
        assert!(!event.cause.is_empty() || ROOTS.contains(&kind), "{name}: no cause for {event:?}");
        assert_ne!(view.text, kind, "{name}: no description for {event:?}");
        if let Detail::ScenarioStep { text, highlight, .. } = &event.detail {
            let text = text.as_ref().unwrap_or_else(|| panic!("{name}: the preconditions fail in {event:?}"));
            assert!(text.iter().chain(highlight).all(|it| !it.contains('{')), "{name}: {event:?}");
        }
    }
    let times = Vec::from_iter(player.events(&[Filter::of_kind("scenario.step")]).map(|it| it.event.t_us));
    assert!(times.is_sorted_by(|a, b| a < b), "{name}: slow motion needs time between two steps: {times:?}");
}

fn check_all(seed: Option<u64>) {
    for (slug, spec) in scenarios::all() {
        check(slug, None, seed);
        spec.variants.iter().skip(1).for_each(|variant| check(slug, Some(&variant.id), seed));
    }
}

#[test]
fn every_scenario_meets_its_expectations() {
    check_all(None);
}

#[test]
fn scenarios_pass_with_another_seed() {
    check_all(Some(1));
}

#[test]
fn an_expectation_can_fail() {
    let mut spec = spec_with("/expect", json!([{ "that": "ledger.sent > 0", "description": "Something is sent." }]));
    spec["duration_us"] = SECOND.into();
    let verdict = player(spec).play_scenario().unwrap().expect[0].clone();
    assert_eq!((verdict.holds, verdict.found.as_str()), (false, "0"));
}

#[test]
fn scenario_does_not_end_if_trigger_never_fires() {
    let mut spec =
        spec_with("/steps", json!([{ "id": "never", "when": { "event": { "kinds": ["leader.elected"] } } }]));
    spec["duration_us"] = SECOND.into();
    assert_eq!(player(spec).play_scenario(), None);
}
