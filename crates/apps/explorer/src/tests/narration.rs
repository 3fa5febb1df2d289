//! Checks that a scenario's narration correctly describes the state on display, whatever the user does.

mod claims;

use ottla_collections::OrdSet;
use ottla_sim::random::Random;

use super::*;
use crate::contract::State;
use crate::scenarios;

fn text(player: &Player) -> Option<String> {
    Some(player.state().narration.as_ref()?.text.as_ref()?.join(" "))
}

fn narrated(text: &str, requires: &[&str]) -> Player {
    let step = json!({ "id": "only", "text": [text, "."], "requires": requires, "highlight": "cons:billing/C1" });
    player(spec_with("/steps", json!([step])))
}

#[test]
fn narrated_numbers_match_the_state_after_advancing_and_rewinding() {
    let mut player = narrated("{groups.billing.members.length|consumer} of {then.groups.billing.members.length}", &[]);
    player.run_for(SECOND);
    player.execute_slowly([set("group:billing", "members", 1)]);
    assert_eq!(text(&player).as_deref(), Some("1 consumer of 2 ."));
    player.go_to(0, None);
    assert_eq!(text(&player).as_deref(), Some("2 consumers of 2 ."));
}

#[test]
fn text_is_withheld_while_it_may_be_false() {
    for (interference, undo) in [
        (fault("slow", "broker:2"), heal("broker:2")),
        (set("prod:shop", "rate", 1), set("prod:shop", "rate", 0)),
        (json!({ "type": "remove", "target": "cons:billing/C1" }), set("group:billing", "members", 2)),
    ] {
        let mut player = narrated("Nothing is sent", &["producers.shop.rate == 0"]);
        player.execute_slowly([interference.clone()]);
        assert_eq!(text(&player), None, "{interference}");
        player.execute_slowly([undo]);
        assert!(text(&player).is_some(), "{interference}");
    }
    assert_eq!(text(&narrated("Offset {groups.billing.offsets.0.committed}", &[])), None);
}

#[test]
fn every_narrated_step_has_preconditions() {
    for (slug, spec) in scenarios::all() {
        for step in spec.steps.iter().filter(|step| step.text.is_some()) {
            assert!(!step.requires.is_empty(), "{slug}: {}", step.id);
        }
    }
}

/// Returns a command that the page offers for an entity of `state`.
fn interference(state: &State, random: &mut Random) -> Value {
    let broker = format!("broker:{}", random.pick(&state.brokers).id);
    let topic = random.pick(&state.topics);
    let mut commands = vec![
        heal("cluster"),
        heal("cluster"),
        fault(random.pick::<&str>(&["crash", "kill", "stop", "freeze", "hung_disk", "cut", "wipe"]), &broker),
        fault("kill", &broker),
        fault("crash", "ctrl:active"),
        set(&format!("topic:{}", topic.id), "partitions", topic.partitions.len() + 1),
    ];
    for producer in &state.producers {
        commands.push(json!({ "type": "send", "prod": producer.id }));
    }
    for group in &state.groups {
        let id = format!("group:{}", group.id);
        let member = format!("cons:{}/C{}", group.id, random.between(1, 3));
        commands.extend([
            json!({ "type": "add", "what": "member", "group": group.id }),
            json!({ "type": "remove", "target": member }),
            json!({ "type": "seek", "target": id, "to": "earliest" }),
            fault("crash", &member),
        ]);
    }
    random.pick(&commands).clone()
}

#[test]
fn narration_stays_true_under_random_commands() {
    let mut checked = 0;
    let mut false_claims = OrdSet::new();
    for (slug, spec) in scenarios::all() {
        for seed in seeds(3) {
            let mut random = Random::stream(seed, slug);
            let variant = (!spec.variants.is_empty()).then(|| random.pick(&spec.variants).id.clone());
            let mut player =
                Player::new(Run { v: 1, scenario: Some(slug.to_owned()), variant, ..Run::default() }).unwrap();
            while player.t_us() < spec.duration_us && player.state().ending.is_none() {
                if random.chance(1, 8) {
                    _ = player.command(serde_json::from_value(interference(player.state(), &mut random)).unwrap());
                    if random.chance(2, 3) {
                        player.run_for(random.below(SECOND));
                        player.execute(heal("cluster"));
                    }
                }
                let stop = vec![Filter::of_kind("scenario.step")];
                player.move_until_done(&Move { t_us: player.t_us() + SECOND, seq: None, stop });
                let Some(text) = text(&player) else { continue };
                for (claim, holds) in claims::check(&text, player.state()) {
                    checked += 1;
                    if !holds {
                        false_claims.insert(format!("{slug}, seed {seed}: {claim:?} in {text:?}"));
                    }
                }
            }
        }
    }
    assert!(false_claims.is_empty(), "{false_claims:#?}");
    assert!(checked > 100, "only {checked} claims were recognized");
}
