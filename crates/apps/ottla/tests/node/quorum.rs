//! Changes to the metadata quorum, and recovery of a voter that lost its log.

use super::cluster::{create_topic, join_as, start_first_node, wait_for_isr, wait_for_voters};
use crate::testkit::{Client, Node, Process, TempDir, batch, exit, free_port, start_command};

const CONTROLLER: [&str; 2] = ["--controller-port", "0"];

#[test]
fn a_voter_that_lost_its_metadata_log_recovers_and_votes_again() {
    let dir = TempDir::new("lost-metadata");
    let first = start_first_node(&dir);
    let [second, third] = ["2", "3"].map(|id| join_as(&CONTROLLER, &first, &dir, id));
    let mut client = Client::connect(second.kafka);
    wait_for_voters(&mut client, 3);
    create_topic(&mut client, "orders", &[3]);
    let mut producer = Client::connect(third.kafka);
    while producer.produce("orders", batch(&["a"])).unwrap().is_err() {}
    assert_eq!(third.stop().code(), Some(exit::SUCCESS));
    std::fs::remove_dir_all(dir.join("3/__cluster_metadata-0")).unwrap();

    let third = join_as(&CONTROLLER, &first, &dir, "3");
    assert!(third.lines.find("voter.recovering").is_some());
    assert!(third.lines.find("voter.recovered").is_some());
    let mut consumer = Client::connect(third.kafka);
    wait_for_isr(&mut consumer, "orders", 1);
    assert_eq!(consumer.fetch_all("orders").unwrap().len(), 1, "the node must keep its partitions");
    // With node 2 down, the quorum has a majority only if the recovered node 3 votes.
    second.kill();
    create_topic(&mut Client::connect(first.kafka), "after", &[1, 3]);
}

#[test]
fn static_voters_grow_from_one_to_three_without_forming_a_second_quorum() {
    let dir = TempDir::new("static-voters");
    let first_port = free_port();
    let address = |id: u32| format!("127.0.0.1:{}", first_port + id - 1);
    let args = |id: u32, count: u32| {
        let listed: Vec<String> = (1..=count).map(|voter| format!("{voter}@{}", address(voter))).collect();
        let settings = [
            format!("node.id={id}"),
            format!("log.dirs={}", dir.join(&id.to_string())),
            format!("listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://{}", address(id)),
            format!("controller.quorum.voters={}", listed.join(",")),
            "ottla.cluster.id=AAAAAAAAQACAAAAAAAAAAQ".to_owned(),
        ];
        settings.map(|setting| format!("--set={setting}"))
    };
    let start = |id, count| Node::start(&args(id, count).each_ref().map(String::as_str));
    let first = start(1, 1);
    create_topic(&mut Client::connect(first.kafka), "orders", &[1]);
    assert_eq!(first.stop().code(), Some(exit::SUCCESS));

    // Nodes 2 and 3 are a majority of the new voter list. They must not form their own quorum while node 1, the only
    // node with the metadata, is down.
    let newcomers = [2, 3].map(|id| Process::spawn(start_command(&["--http-port=0"]).args(args(id, 3))));
    for newcomer in &newcomers {
        newcomer.lines.expect("ctrl.missing");
    }
    let first = start(1, 3);
    assert!(first.lines.find("voters.differ").is_some());
    let mut client = Client::connect(first.kafka);
    wait_for_voters(&mut client, 3);
    wait_for_isr(&mut client, "orders", 1);
}
