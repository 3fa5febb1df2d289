//! Log directories that an operator has arranged, or that Apache Kafka has used.

use std::fs;
use std::path::Path;

use super::cluster::wait_for_isr;
use crate::testkit::{Client, Node, Process, TempDir, batch, exit};

#[test]
fn partition_moved_by_hand_is_served_even_if_its_old_log_dir_is_removed() {
    let dir = TempDir::new("moved");
    let start = |log_dirs: &[&str]| {
        let log_dirs = log_dirs.iter().map(|name| dir.join(name)).collect::<Vec<_>>().join(",");
        Node::start_on(&log_dirs, &[&format!("--set=metadata.log.dir={}", dir.join("meta")), "--no-registry"])
    };
    let mut node = start(&["a"]);
    let mut client = Client::connect(node.kafka);
    client.create_topic("t", &[]);
    assert_eq!(client.produce("t", batch(&["a"])).unwrap(), Ok(0));
    for (from, to, log_dirs) in [("a", "b", &["a", "b"][..]), ("b", "a", &["a"])] {
        assert!(node.stop().success());
        fs::create_dir_all(dir.join(to)).unwrap();
        fs::rename(dir.path().join(from).join("t-0"), dir.path().join(to).join("t-0")).unwrap();
        node = start(log_dirs);
        let mut client = Client::connect(node.kafka);
        wait_for_isr(&mut client, "t", 1);
        assert_eq!(client.fetch_all("t").unwrap(), [(0, "a".into())]);
    }
}

#[test]
fn rejected_takeover_changes_no_file() {
    let dir = TempDir::new("takeover");
    let data = dir.join("data");
    assert!(Node::start_on(&data, &[]).stop().success());
    let path = Path::new(&data);
    fs::remove_file(path.join(".lock")).unwrap();
    fs::create_dir(path.join("t-0")).unwrap();
    let v0_message = b"\0\0\0\0\0\0\0\0\0\0\0\x0f\x51\xdf\x3a\x32\0\0\xff\xff\xff\xff\0\0\0\x01a";
    fs::write(path.join("t-0/00000000000000000000.log"), v0_message).unwrap();
    let modified = || [path, &path.join("__cluster_metadata-0")].map(|dir| dir.metadata().unwrap().modified().unwrap());
    let before = modified();
    Process::start(&["--data", &data]).assert_fails(exit::FAILURE, "message format v0 or v1");
    assert_eq!(modified(), before);
}
