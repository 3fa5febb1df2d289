//! Topics whose names differ only in case, on a file system that ignores case.

use std::os::unix::fs::symlink;

use ottla_protocol::ids::{LogId, Uuid};
use ottla_storage_api::log::StorageErrorKind;

use crate::support::*;

#[test]
fn colliding_topic_does_not_overwrite_an_existing_log() {
    let harness = Harness::real("case");
    let node = harness.start();
    open(&node, config());
    append(&node, vec![batch(0, &[1, 2])]).unwrap();
    let records = read_all(&node, at(0));
    node.stop(1).unwrap();
    drop(node);
    // Use symbolic links to imitate a case-insensitive file system, unless the test already runs on one.
    let add_alias = |name: &str| {
        let alias = harness.root.join("d0").join(name.to_uppercase());
        if !alias.exists() {
            symlink(name, alias).unwrap();
        }
    };
    add_alias("meta.properties");
    let node = harness.start();
    // Add this alias only after the node has started. Otherwise the startup scan would list the directory under two
    // names, which a case-insensitive file system never does.
    add_alias("t-0");
    let colliding = open_request(LogId { topic_id: Uuid::from_u128(78), ..LOG }, "T", config());
    let open_colliding = || node.open(&colliding).map(drop).unwrap_err();
    assert_eq!(open_colliding().kind, StorageErrorKind::Offline);
    open(&node, config());
    assert!(open_colliding().detail.contains("ignores case"));
    assert_eq!(read_all(&node, at(0)), records);
}
