//! Opens what earlier versions have stored. `testdata/stored/README.md` describes the fixtures.

mod cluster;
mod contents;
mod fixture;
mod items;
mod node;

use std::fs;

use serde_json::json;

use self::fixture::Fixture;
use crate::testkit::{command, exit};

#[test]
fn a_killed_node_keeps_its_records_and_offsets() {
    for fixture in Fixture::all("plain") {
        fixture.contents.assert_in(&fixture.start("data", &[]));
    }
}

#[test]
fn a_killed_secure_node_keeps_its_transactions_schemas_users_and_acls() {
    for fixture in Fixture::all("secure") {
        let node = fixture.start("data", &["--secure"]);

        fixture.contents.assert_in(&node);
        fixture.contents.assert_logins(&node);
    }
}

#[test]
fn a_killed_cluster_keeps_its_holds_losses_and_share_groups() {
    for fixture in Fixture::all("cluster") {
        let contents = &fixture.contents;
        assert!(!contents.holds.is_empty() && !contents.losses.is_empty() && !contents.queues.is_empty());
        let cluster = fixture.start("data", &["--secure", "--nodes", "3"]);

        // The comparison proves a hold only after retention has had the chance to delete its records.
        contents.holds.iter().for_each(|hold| hold.await_retention(&cluster));
        contents.assert_in(&cluster);
        contents.assert_logins(&cluster);
        contents.losses.iter().for_each(|loss| loss.assert_in(&cluster));
        contents.queues.iter().for_each(|queue| queue.assert_in(&cluster));

        // These come last, because they move the groups.
        contents.holds.iter().for_each(|hold| hold.assert_ends_once_read(&cluster));
        contents.queues.iter().for_each(|queue| queue.assert_delivers_only_pending_jobs(&cluster));
    }
}

#[test]
fn a_node_reads_its_tiered_segments_and_restores_its_deleted_topics() {
    for fixture in Fixture::all("backup") {
        let node = fixture.start("data", &[&fixture.store_setting()]);
        fixture.contents.assert_in(&node);

        // This uploads the records that only the kept logs have.
        node.run("backup now");

        assert!(!fixture.contents.deleted_topics.is_empty());
        for (name, topic) in &fixture.contents.deleted_topics {
            // A version without kept logs cannot prove that its backup is complete. The comparison finds a real loss.
            let mut restore = node.command(&format!("restore --topic {name} --accept-loss"));
            let output = restore.arg(fixture.store_setting()).output().unwrap();
            assert!(output.status.success(), "{output:?}");

            topic.assert_in(&node, name);
        }
    }
}

#[test]
fn a_backup_restores_its_cluster() {
    for fixture in Fixture::all("backup") {
        let store = fixture.store_setting();
        let output = command(&["restore", &store, "--data", &fixture.path("restored")]).output().unwrap();
        assert!(output.status.success(), "{output:?}");

        // The source has users, so the restored node would otherwise require an authorizer.
        fs::remove_file(fixture.path("restored/ottla.restricted")).unwrap();

        fixture.contents.assert_in(&fixture.start("restored", &[&store]));
    }
}

#[test]
fn a_mirror_continues_with_its_settings_and_positions() {
    for fixture in Fixture::all("mirror") {
        let source = fixture.start("source", &[]);
        let destination = fixture.start("data", &[]);

        for (name, copy) in &fixture.contents.readable_copies {
            copy.assert_in(&destination, name);
        }

        let promotion = destination.run(&format!("mirror promote shop --settle 100ms {}", source.source_flags()));

        assert_eq!(promotion[0]["settings"]["excluded_topics"], json!(["excluded"]));
        assert_eq!(destination.output("topic describe excluded").status.code(), Some(exit::NOT_FOUND));
        fixture.contents.assert_in(&destination);
    }
}
