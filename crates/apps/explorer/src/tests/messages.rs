//! Inspecting and dropping the messages on the network.

use super::*;
use crate::contract::{Message, MessageFilter};

fn filter(filter: Value) -> MessageFilter {
    serde_json::from_value(filter).unwrap()
}

fn drop_command(message: &Value) -> Value {
    json!({ "type": "drop", "message": message })
}

/// Returns the latest matching message, and its fields as `name=value`.
fn latest(player: &Player, message: Value, t_us: u64) -> (Message, Vec<String>) {
    let (messages, fields) = player.messages(&filter(message), t_us, 1).unwrap();
    let fields = fields.into_iter().map(|it| format!("{}={}", it.name, it.value.unwrap_or_default()));
    (messages.into_iter().next().unwrap(), fields.collect())
}

#[test]
fn record_is_visible_in_the_produce_request_and_in_the_fetch_responses() {
    let mut player = player(spec());
    player.execute_slowly([send(1)]);
    let (request, fields) = latest(&player, json!({ "from": "prod:shop", "api": "Produce" }), SECOND);
    assert_eq!((request.is_response, &*request.recs), (false, &[1][..]));
    for field in ["acks=-1", "transactional_id=null", "base_sequence=0", "key=\"user-42\""] {
        assert!(fields.iter().any(|it| it == field), "{field} is not in {fields:?}");
    }
    let (_, fields) = latest(&player, json!({ "to": "prod:shop", "api": "Produce" }), SECOND);
    assert!(fields.iter().any(|it| it == "error_code=0 (NONE)"), "{fields:?}");
    let (fetched, _) = latest(&player, json!({ "to": "group:billing", "rec": 1 }), SECOND);
    assert_eq!((fetched.api, fetched.is_response), ("Fetch", true));
    assert_eq!(player.messages(&filter(json!({ "rec": 1 })), SECOND, 9).unwrap().0.len(), 4);
}

#[test]
fn message_that_the_log_has_forgotten_is_found_by_a_replay() {
    let mut player = player(spec());
    player.execute_slowly([send(1)]);
    let first = latest(&player, json!({ "rec": 1 }), SECOND);
    player.run_for(15 * SECOND);
    assert_eq!(player.messages(&filter(json!({ "rec": 1 })), player.t_us(), 1).unwrap().0, []);
    assert_eq!(latest(&player, json!({ "rec": 1 }), SECOND), first);
}

#[test]
fn dropped_ack_causes_a_duplicate_only_without_idempotence() {
    for (is_idempotent, stored_twice) in [("true", 0), ("false", 1)] {
        let mut player = player(spec_with("/producers/0/config", json!({ "enable.idempotence": is_idempotent })));
        player.execute(drop_command(&json!({ "to": "prod:shop", "api": "Produce" })));
        player.execute(send(1));
        player.run_until("producer.retry");
        assert_eq!(player.chain(), ["producer.retry", "message.dropped", "command.given"]);
        player.run_for(SECOND);
        assert_eq!((player.state().ledger.acked, player.state().ledger.stored_twice), (1, stored_twice));
        assert_eq!(player.replayed().digest(), player.digest());
    }
}

#[test]
fn request_that_is_dropped_after_a_rewind_never_arrives() {
    let mut player = player(spec_with("/producers/0/config", json!({ "acks": "0" })));
    player.execute_slowly([send(1)]);
    let request = json!({ "from": "prod:shop", "api": "Produce" });
    let sent_us = latest(&player, request.clone(), SECOND).0.sent_us;
    player.go_to(sent_us, None);
    player.execute_slowly([drop_command(&request)]);
    assert_eq!((player.count("message.dropped"), player.count("log.appended")), (1, 0));
    assert_eq!(latest(&player, request, sent_us).0.dropped_us, Some(sent_us));
    assert_eq!(player.replayed().digest(), player.digest());
}

#[test]
fn drop_of_an_unknown_api_or_entity_is_rejected() {
    let mut player = player(spec());
    for message in [json!({ "api": "Publish" }), json!({ "to": "broker:9" })] {
        assert!(player.command(serde_json::from_value(drop_command(&message)).unwrap()).is_err(), "{message}");
    }
}
