//! Transactions: markers, the last stable offset, and the ways in which a transaction ends.

use super::*;
use crate::contract::Partition;
use crate::contract::TransactionStatus::{self, AbortMarker, Aborted, CommitMarker, Committed, Open};

const PROCESSOR: &str = "cons:invoicer/C1";

fn invoices(player: &Player) -> &Partition {
    &player.state().topics[1].partitions[0]
}

/// Returns the status of every entry of `invoices`, which must be the same on all replicas.
fn statuses(player: &Player) -> Vec<TransactionStatus> {
    let replicas = &invoices(player).replicas;
    assert!(replicas.iter().all(|replica| replica.tail == replicas[0].tail));
    replicas[0].tail.iter().filter_map(|cell| cell.txn).collect()
}

fn abort(target: &str) -> Value {
    json!({ "type": "abort", "target": target })
}

#[test]
fn open_transaction_blocks_only_read_committed_consumers() {
    let mut player = player(pipeline_spec());
    player.execute_slowly([send(2)]);
    assert_eq!(statuses(&player), [Open, Open]);
    assert_eq!((invoices(&player).lso, invoices(&player).hw), (0, 2));
    assert_eq!((player.group("ledger").processed, player.group("audit").processed), (0, 2));
    assert_eq!(player.group("invoicer").lag, Some(2));

    player.run_for(2 * SECOND);
    assert_eq!(statuses(&player), [Committed, Committed, CommitMarker]);
    assert_eq!((invoices(&player).lso, invoices(&player).records), (3, 2));
    assert_eq!((player.group("ledger").processed, player.state().transactions[0].committed), (2, 1));
    assert!(player.state().groups.iter().all(|group| group.lag == Some(0)), "a marker does not count as lag");
}

#[test]
fn every_way_to_abort_keeps_the_output_exactly_once() {
    for (interruption, wait_s, recovery) in [
        (abort(PROCESSOR), 0, None),
        (abort("txn:invoicer-C1"), 0, None),
        (fault("crash", PROCESSOR), 1, Some(heal(PROCESSOR))),
        (fault("crash", PROCESSOR), 12, Some(heal(PROCESSOR))),
        (fault("freeze", PROCESSOR), 12, Some(heal(PROCESSOR))),
    ] {
        let name = format!("{interruption} for {wait_s} s");
        let mut player = player(pipeline_spec());
        player.execute_slowly([send(2), interruption]);
        player.run_for(wait_s * SECOND);
        player.execute_slowly(recovery);
        player.run_for(20 * SECOND);
        assert_eq!(statuses(&player), [Aborted, Aborted, AbortMarker, Committed, Committed, CommitMarker], "{name}");
        assert!(invoices(&player).replicas[0].tail.iter().all(|cell| !cell.is_duplicate), "{name}");
        let effects = |id| (player.group(id).processed, player.group(id).applied_twice);
        assert_eq!([effects("ledger"), effects("audit"), effects("invoicer")], [(2, 0), (4, 2), (4, 2)], "{name}");
        assert_eq!(player.count("txn.timed_out"), usize::from(wait_s > 10), "{name}");
    }
}

#[test]
fn output_without_transactions_is_duplicated_after_a_crash() {
    let mut spec = pipeline_spec();
    spec["groups"][0]["is_transactional"] = false.into();
    let mut player = player(spec);
    player.execute_slowly([send(2), fault("crash", PROCESSOR), heal(PROCESSOR)]);
    player.run_for(5 * SECOND);
    let duplicates: Vec<_> = invoices(&player).replicas[0].tail.iter().map(|cell| cell.is_duplicate).collect();
    assert_eq!(duplicates, [false, false, true, true]);
    assert_eq!((player.group("ledger").applied_twice, player.state().transactions.len()), (2, 0));
}

#[test]
fn manual_transaction_commits_only_the_processed_records() {
    let mut spec = pipeline_spec();
    spec["groups"][0]["commit"] = "manual".into();
    let mut player = player(spec);
    assert!(player.command(serde_json::from_value(abort(PROCESSOR)).unwrap()).is_err());
    player.execute_slowly([send(3), to(PROCESSOR, "poll", 3), to(PROCESSOR, "process", 2)]);
    player.execute(to(PROCESSOR, "commit", 1));
    let offsets =
        |player: &Player| player.group("invoicer").offset(1).map(|at| (at.pending, at.committed, at.position));
    assert_eq!(offsets(&player), Some((Some(2), None, Some(3))));
    player.run_for(SECOND);
    assert_eq!(offsets(&player), Some((None, Some(2), Some(3))));
    player.execute_slowly([to(PROCESSOR, "process", 1), abort(PROCESSOR)]);
    assert_eq!(offsets(&player), Some((None, Some(2), Some(2))));
}

#[test]
fn source_connector_resends_the_rows_after_its_stored_offset() {
    let mut spec = spec_with("/producers/0/source", "orders table");
    spec["producers"][0]["rate"] = 10.into();
    spec["producers"][0]["limit"] = 60.into();
    let mut player = player(spec);
    player.run_until("source.stored");
    player.run_for(SECOND);
    player.run_until("producer.acked");
    let before = player.state().producers[0].source.clone().unwrap();
    player.execute_slowly([fault("crash", "prod:shop")]);
    player.run_for(5 * SECOND);
    player.execute_slowly([heal("prod:shop")]);
    let resent = (before.read - before.stored) as usize;
    assert!(resent > 0);
    assert_eq!((player.group("billing").processed, player.group("billing").applied_twice), (60 + resent, resent));
}

#[test]
fn busy_source_connector_still_stores_its_offset() {
    let mut spec = spec_with("/producers/0/source", "orders table");
    spec["producers"][0]["rate"] = 100.into();
    let mut player = player(spec);
    player.execute(set("cluster", "latency_us", 50_000));
    player.run_for(3 * SECOND);
    assert!(player.state().producers[0].source.as_ref().unwrap().stored > 0);
}

#[test]
fn manual_commands_never_panic_in_any_state_of_a_transaction() {
    let commands = [
        to(PROCESSOR, "process", 1),
        to(PROCESSOR, "commit", 1),
        abort(PROCESSOR),
        abort("txn:invoicer-C1"),
        fault("stop", PROCESSOR),
    ];
    let mut spec = pipeline_spec();
    spec["groups"][0]["commit"] = "manual".into();
    spec["groups"][0]["is_static"] = false.into();
    spec["groups"].as_array_mut().unwrap().truncate(1);
    for (first, has_transaction) in commands.iter().flat_map(|first| [(first, false), (first, true)]) {
        let mut player = player(spec.clone());
        player.execute_slowly([send(3), to(PROCESSOR, "poll", 3)]);
        player.execute_slowly(has_transaction.then(|| commands[0].clone()));
        for command in [first].into_iter().chain(commands.iter().cycle().take(40)) {
            _ = player.command(serde_json::from_value(command.clone()).unwrap());
            player.run_for(200);
        }
        assert_eq!(player.count("node.failed"), 0);
    }
}
