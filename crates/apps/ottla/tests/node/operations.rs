//! The commands that add, remove and maintain nodes, and self-healing, with one process per node.

use serde_json::Value;

use super::cluster::{create_topic, join_as, start_first_node, wait_for_isr, wait_for_voters};
use crate::testkit::{Client, Node, Process, TempDir, batch, command, exit, node_command, wait_until};

const CONTROLLER: [&str; 2] = ["--controller-port", "0"];

/// Combined nodes with the ids from 1. The topic `orders` has one record on the brokers 2, 3 and 1.
struct Nodes {
    nodes: Vec<Node>,
    dir: TempDir,
}

impl Nodes {
    fn start(count: usize) -> Self {
        let dir = TempDir::new("operations");
        let mut nodes = vec![start_first_node(&dir)];
        for id in 2..=count {
            nodes.push(join_as(&CONTROLLER, &nodes[0], &dir, &id.to_string()));
        }
        let mut client = Client::connect(nodes[1].kafka);
        wait_for_voters(&mut client, count);
        create_topic(&mut client, "orders", &[2, 3, 1]);
        wait_until(|| client.produce("orders", batch(&["a"])).unwrap().is_ok());
        let it = Self { nodes, dir };
        // The result must not depend on how full the disk of this machine is.
        it.succeed("config set --cluster ottla.balancer.max.disk.percent=100 ottla.balancer.interval.ms=200");
        it
    }

    /// Returns the exit code, and everything that the command printed.
    fn run(&self, line: &str) -> (i32, String) {
        let mut command = command(&Vec::from_iter(line.split(' ')));
        let output = command.env("OTTLA_BOOTSTRAP", self.nodes[0].kafka.to_string()).output().unwrap();
        (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    }

    #[track_caller]
    fn succeed(&self, line: &str) -> String {
        let (code, text) = self.run(line);
        assert_eq!(code, exit::SUCCESS, "{line}: {text}");
        text
    }

    #[track_caller]
    fn fail(&self, line: &str, expected: i32, message: &str) {
        let (code, text) = self.run(line);
        assert!(code == expected && text.contains(message), "{line} exited with {code}: {text}");
    }

    /// Returns the leader and the replicas of `orders`.
    fn orders(&self) -> (i32, Vec<i32>) {
        let topics = Client::connect(self.nodes[0].kafka).metadata().unwrap().topics;
        let partition = &topics.iter().find(|it| it.name.as_deref() == Some("orders")).unwrap().partitions[0];
        (partition.leader_id, partition.replica_nodes.clone())
    }

    fn broker_count(&self) -> usize {
        let report: Value = serde_json::from_str(&self.succeed("broker list -q -o json")).unwrap();
        report["items"].as_array().unwrap().len()
    }

    fn await_no_voter(&self, node: i32) {
        wait_until(|| self.run(&format!("cluster voter remove {node} --dry-run")).1.contains("not a voter"));
    }

    fn await_health(&self, text: &str) {
        wait_until(|| self.run("cluster health").1.contains(text));
    }
}

#[test]
fn a_live_and_a_dead_node_are_removed_with_one_command_each() {
    let it = Nodes::start(5);
    it.succeed("broker remove 2 --dry-run");
    it.fail("broker remove 2", exit::UNSAFE, "needs confirmation");
    assert_eq!(it.orders().1, [2, 3, 1]);

    it.succeed("broker remove 2 --yes --no-wait");
    it.await_health("being removed");
    it.succeed("broker remove 2 --yes");
    assert!(it.nodes[1].wait().success());
    let restart = ["--data", &it.dir.join("2"), "--controller-port=0", "--join", &it.nodes[0].join_address()];
    Process::start(&restart).assert_fails(exit::FAILURE, "has been removed from the cluster");
    it.await_no_voter(2);
    assert!(it.succeed("broker remove 2 --yes").contains("nothing to remove"));

    it.nodes[2].kill();
    wait_for_isr(&mut Client::connect(it.nodes[0].kafka), "orders", 2);
    it.succeed("broker remove 3 --yes");
    it.await_no_voter(3);
    wait_until(|| it.broker_count() == 3 && it.run("cluster health").0 == exit::SUCCESS);
    assert_eq!(it.succeed("consume orders --from earliest -e -q"), "a\n");
    it.fail("broker remove 4 --yes", exit::CONFLICT, "replica");
}

#[test]
fn maintenance_hands_leaderships_over_and_back_and_admits_one_broker() {
    let mut it = Nodes::start(3);
    assert!(it.succeed("broker maintenance 2").contains("safe to stop"));
    wait_until(|| it.orders().0 != 2);
    it.fail("broker maintenance 3", exit::CONFLICT, "already in maintenance");
    it.await_health("Broker 2 is in maintenance");

    assert!(it.nodes[1].stop().success());
    it.nodes[1] = join_as(&CONTROLLER, &it.nodes[0], &it.dir, "2");
    for _ in 0..2 {
        it.succeed("broker maintenance 2 --end");
    }
    wait_until(|| it.orders() == (2, vec![2, 3, 1]));

    create_topic(&mut Client::connect(it.nodes[0].kafka), "single", &[3]);
    it.await_health("single");
    it.fail("broker maintenance 3", exit::UNSAFE, "single-0");
    it.succeed("partition replicate --yes");
    wait_until(|| it.run("broker maintenance 3 --dry-run").0 == exit::SUCCESS);
}

#[test]
fn a_spare_controller_replaces_a_dead_voter_and_takes_its_replicas() {
    let mut it = Nodes::start(3);
    let spare = [&CONTROLLER[..], &["--set=controller.quorum.auto.join.enable=false"]].concat();
    it.nodes.push(join_as(&spare, &it.nodes[0], &it.dir, "4"));
    wait_until(|| it.run("cluster voter add 4").0 == exit::SUCCESS);
    it.succeed("cluster voter remove 4 --yes");
    it.await_no_voter(4);
    it.succeed("config set --cluster ottla.balancer.mode=recommend ottla.balancer.node.timeout.ms=500");
    it.nodes[1].kill();
    wait_for_isr(&mut Client::connect(it.nodes[0].kafka), "orders", 2);
    it.await_health("ottla cluster heal");
    wait_until(|| it.run("cluster voter remove 3 --dry-run").0 == exit::UNSAFE);
    assert!(it.orders().1.contains(&2), "this mode only recommends");

    it.succeed("config unset --cluster ottla.balancer.mode --yes");
    wait_until(|| it.orders().1 == [4, 3, 1]);
    it.await_no_voter(2);
    // Nodes 1 and 4 are a majority only after the replacement.
    it.nodes[2].kill();
    wait_until(|| it.run("config set --cluster ottla.balancer.mode=off").0 == exit::SUCCESS);
}

#[test]
fn an_emptied_disk_stays_cordoned_after_a_cancelled_drain() {
    let dir = TempDir::new("operations");
    let mut start = node_command(&["--data", "one,two"]);
    let it = Nodes { nodes: vec![Node::spawn(start.current_dir(dir.path()))], dir };
    it.succeed("topic create orders --partitions 4");
    let emptied = it.dir.path().canonicalize().unwrap().join("one");
    it.succeed(&format!("broker empty-dir 1 {} --yes", emptied.display()));
    assert!(it.dir.path().join("two/orders-0").exists() && it.dir.path().join("two/orders-1").exists());
    it.succeed("config set --broker 1 cordoned.log.dirs=one,*");
    it.succeed("broker remove 1 --cancel");
    assert!(it.succeed("config get --broker 1 cordoned.log.dirs -o json").contains(r#""value":"one""#));
}
