//! The content of records, and the results that groups compute from it.

use super::*;
use crate::contract::Detail;

fn player_with(result: &str) -> Player {
    let mut spec = spec_with("/groups/0/result", result);
    spec["producers"][0]["value"] = json!("+10");
    player(spec)
}

fn put(key: &str, value: impl Into<Value>) -> Value {
    json!({ "type": "send", "prod": "shop", "key": key, "value": value.into() })
}

/// Returns the key, the actual and the expected entry of each row.
fn rows(player: &Player) -> Value {
    let result = player.group("billing").result.as_ref().unwrap();
    assert_eq!(result.wrong, result.rows.iter().filter(|row| row.actual != row.expected).count());
    result.rows.iter().map(|row| json!([row.key, row.actual, row.expected])).collect()
}

#[test]
fn reprocessing_makes_a_balance_wrong_unless_it_is_idempotent() {
    for (is_idempotent, ann, bob) in [(false, 12, 14), (true, 6, 7)] {
        let mut player = player_with("balances");
        let rewind = json!({ "type": "seek", "target": "group:billing", "to": "earliest" });
        player.execute(set("group:billing", "is_idempotent", is_idempotent));
        player.execute_slowly([put("bob", r#"{"amount":7}"#), put("ann", "+10"), put("ann", "-4"), put("ann", "tea")]);
        assert_eq!(rows(&player), json!([["ann", 6, 6], ["bob", 7, 7]]));
        player.execute_slowly([rewind]);
        assert_eq!(rows(&player), json!([["ann", ann, 6], ["bob", bob, 7]]));
        assert_eq!(player.replayed().state(), player.state());
    }
}

#[test]
fn lag_leaves_a_total_right_but_skipped_records_do_not() {
    let mut spec = spec_with("/producers/0/value", "+10");
    spec["groups"][0] = json!({
        "id": "billing", "topic": "orders", "members": 1, "commit": "before", "process_us": 800_000, "result": "total",
    });
    let mut player = player(spec);
    player.execute_slowly([send(3)]);
    assert_eq!(rows(&player), json!([[null, 10, 10]]));
    player.execute(fault("crash", "cons:billing/C1"));
    assert_eq!(rows(&player), json!([[null, 10, 30]]));
}

#[test]
fn aborted_records_are_noticed_whether_they_are_read_before_or_after_the_abort() {
    let mut spec = pipeline_spec();
    [1, 2].into_iter().for_each(|at| spec["groups"][at]["result"] = json!("total"));
    let late = json!({ "id": "late", "topic": "invoices", "members": 1, "result": "total" });
    let mut player = player(spec);
    let has_aborted = |player: &Player, id| player.group(id).result.as_ref().unwrap().has_aborted_records;
    player.execute_slowly([send(2)]);
    assert!(!has_aborted(&player, "audit"));
    // Push the aborted records out of the tail before the last group starts.
    player.execute_slowly([json!({ "type": "abort", "target": "txn:invoicer-C1" }), send(60)]);
    player.run_for(8 * SECOND);
    player.execute(json!({ "type": "add", "what": "group", "spec": late }));
    player.run_for(5 * SECOND);
    assert_eq!(["ledger", "audit", "late"].map(|id| has_aborted(&player, id)), [false, true, true]);
}

#[test]
fn tombstone_deletes_a_key_from_the_table() {
    let mut player = player_with("table");
    player.execute_slowly([put("ann", "Oslo"), put("bob", "Rome"), put("ann", "Lima"), put("bob", Value::Null)]);
    assert_eq!(rows(&player), json!([["ann", "Lima", "Lima"], ["bob", null, null]]));
    let cells = player.state().partitions().flat_map(|(_, it)| it.replicas[0].tail.clone());
    assert_eq!(cells.filter(|cell| cell.is_tombstone).map(|cell| cell.rec).collect::<Vec<_>>(), [Some(4)]);
}

#[test]
fn headers_take_up_space_in_the_batch() {
    let sizes = [json!({}), json!({ "source": "web" })].map(|headers| {
        let mut player = player_with("total");
        player.execute(json!({ "type": "send", "prod": "shop", "headers": headers }));
        let filters = [Filter::of_kind("producer.batched")];
        let Detail::Batched { bytes, .. } = player.events(&filters).next().unwrap().event.detail else { panic!() };
        bytes
    });
    // The key and the value each follow a length of one byte.
    assert_eq!(sizes[1] - sizes[0], "source".len() + "web".len() + 2);
}
