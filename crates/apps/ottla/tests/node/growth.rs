//! A cluster that is started as `docs/operate/cluster.md` says survives the loss of any machine, even the first.

use std::fs;
use std::process::Command;

use rustix::process::Signal;
use serde_json::Value;

use crate::testkit::{Node, Process, TempDir, command, exit, free_port, problem_kinds, start_command, wait_until};

const GUIDE: &str = include_str!("../../../../../docs/operate/cluster.md");
const SCHEMA: &str = r#"{"type": "string"}"#;

/// Machines on which the guide's commands run. Each has its own working directory and ports.
struct Machines {
    dir: TempDir,
    /// The guide's commands for the first node and for the others.
    commands: [&'static str; 2],
    /// The ports for clients and for HTTP.
    ports: [[String; 2]; 4],
}

impl Machines {
    fn new(is_secure: bool) -> Self {
        let starts = GUIDE.lines().filter(|line| line.starts_with("ottla start"));
        let commands = Vec::from_iter(starts.filter(|line| line.contains("--secure") == is_secure));
        let ports = std::array::from_fn(|_| std::array::from_fn(|_| free_port().to_string()));
        Self { dir: TempDir::new("growth"), commands: commands.try_into().unwrap(), ports }
    }

    fn address(&self, machine: usize) -> String {
        format!("localhost:{}", self.ports[machine - 1][0])
    }

    fn command(&self, machine: usize, flags: &[&str]) -> Command {
        let line = self.commands[usize::from(machine > 1)];
        let line = line.replace("0.0.0.0", "localhost").replace("node-1:9092", &self.address(1));
        let [port, http_port] = &self.ports[machine - 1];
        let mut args = Vec::from_iter(line.split(' ').skip(2));
        args.extend(["--port", port, "--http-port", http_port]);
        args.extend(flags);

        let home = self.dir.join(&machine.to_string());
        fs::create_dir_all(&home).unwrap();
        let mut command = start_command(&args);
        command.current_dir(home).env("XDG_CONFIG_HOME", self.dir.path());
        command
    }

    fn start(&self, machine: usize) -> Node {
        if machine > 1 && self.commands[1].contains("join.bundle") {
            self.copy_bundle(1, machine);
        }
        Node::spawn(&mut self.command(machine, &[]))
    }

    fn copy_bundle(&self, from: usize, to: usize) {
        fs::create_dir_all(self.dir.join(&to.to_string())).unwrap();
        let bundle = self.dir.join(&format!("{from}/ottla-data/security/join.bundle"));
        fs::copy(bundle, self.dir.join(&format!("{to}/join.bundle"))).unwrap();
    }

    fn destroy(&self, machine: usize, node: &Node) {
        node.kill();
        fs::remove_dir_all(self.dir.join(&machine.to_string())).unwrap();
    }

    /// Runs a command against a node, as the admin if the cluster has one. Returns its output if it succeeds.
    fn try_run(&self, machine: usize, args: &[&str]) -> Option<String> {
        let mut command = command(args);
        command.args(["--bootstrap", &self.address(machine)]);
        if self.dir.path().join("admin.properties").exists() {
            command.args(["--config", &self.dir.join("admin.properties")]);
        }

        let output = command.output().unwrap();
        eprint!("{}", String::from_utf8_lossy(&output.stderr));
        output.status.success().then(|| String::from_utf8(output.stdout).unwrap())
    }

    #[track_caller]
    fn run(&self, machine: usize, args: &[&str]) -> String {
        self.try_run(machine, args).unwrap_or_else(|| panic!("{args:?} has failed"))
    }

    fn items(&self, machine: usize, args: &[&str]) -> Value {
        let output = self.run(machine, &[args, &["-o", "json"]].concat());
        serde_json::from_str::<Value>(&output).unwrap()["items"].take()
    }

    fn voters(&self, machine: usize) -> usize {
        let Some(quorum) = self.try_run(machine, &["cluster", "quorum", "-o", "json"]) else { return 0 };
        let quorum: Value = serde_json::from_str(&quorum).unwrap();
        quorum["items"][0]["replicas"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|replica| replica["role"] != "observer")
            .count()
    }

    fn isr_sizes(&self, machine: usize, topic: &str) -> Vec<usize> {
        let described = self.items(machine, &["topic", "describe", topic]);
        let partitions = described[0]["partitions"].as_array().unwrap();
        partitions.iter().map(|partition| partition["isr"].as_array().unwrap().len()).collect()
    }

    fn await_health(&self, machine: usize) {
        wait_until(|| self.try_run(machine, &["cluster", "health"]).is_some() && self.voters(machine) == 3);
    }

    /// Writes a record to each partition, and lets a group read them.
    fn write(&self) {
        self.run(1, &["topic", "create", "orders", "--partitions", "3"]);
        for partition in ["0", "1", "2"] {
            self.run(1, &["produce", "orders", "paid", "--partition", partition]);
        }
        self.run(1, &["consume", "orders", "--group", "billing", "--from", "@earliest", "--exit-at-end"]);
    }

    fn assert_nothing_is_lost(&self, machine: usize) {
        assert_eq!(
            self.run(machine, &["consume", "orders", "--from", "@earliest", "--exit-at-end"]),
            "paid\n".repeat(3)
        );
        assert_eq!(self.items(machine, &["group", "lag", "billing"])[0]["lag_records"], 0);
    }
}

#[test]
fn the_first_node_is_destroyed_and_rejoins_with_its_original_command() {
    let machines = Machines::new(false);
    let registry = |node: &Node| format!("http://{}", node.lines.expect("Node is ready")["registry"].as_str().unwrap());
    let first = machines.start(1);
    machines.write();
    fs::write(machines.dir.join("order.avsc"), SCHEMA).unwrap();
    machines.run(
        1,
        &["schema", "register", "--subject=order", &machines.dir.join("order.avsc"), "--registry", &registry(&first)],
    );

    let second = machines.start(2);
    wait_until(|| machines.isr_sizes(1, "orders") == [2; 3]);
    assert_eq!(machines.voters(1), 1, "two voters would both have to run");
    let _third = machines.start(3);
    machines.await_health(1);

    machines.destroy(1, &first);
    let first = machines.start(1);
    first.lines.expect("rejoining it");
    machines.await_health(1);
    machines.assert_nothing_is_lost(1);
    assert!(machines.run(1, &["schema", "list", "--registry", &registry(&first)]).contains("order"));

    // It is a full member again, also after a restart.
    assert!(first.stop().success());
    let _first = machines.start(1);
    machines.await_health(1);
    machines.destroy(2, &second);
    machines.run(1, &["produce", "other", "written without node 2", "--create"]);
    machines.assert_nothing_is_lost(1);
}

#[test]
fn a_secured_first_node_without_credentials_says_how_to_rejoin() {
    let machines = Machines::new(true);
    let first = machines.start(1);
    let security = machines.dir.join("1/ottla-data/security");
    let settings = fs::read_to_string(format!("{security}/client.properties")).unwrap();
    fs::copy(format!("{security}/ca.pem"), machines.dir.join("ca.pem")).unwrap();
    fs::write(machines.dir.join("admin.properties"), settings.replace(&security, &machines.dir.join("."))).unwrap();
    machines.write();

    let _others = [machines.start(2), machines.start(3)];
    machines.await_health(1);
    machines.destroy(1, &first);

    let error = Process::spawn(&mut machines.command(1, &[])).assert_fails(exit::USAGE, "does not create a cluster");
    assert!(error.contains("--join-bundle join.bundle --set node.id=1"), "{error}");
    machines.copy_bundle(2, 1);
    let flags = ["--join", &machines.address(2), "--join-bundle", "join.bundle", "--set", "node.id=1"];
    let _first = Node::spawn(&mut machines.command(1, &flags));
    machines.await_health(1);
    machines.assert_nothing_is_lost(1);
}

#[test]
fn a_second_cluster_stops_once_the_first_calls_and_keeps_its_records() {
    let machines = Machines::new(false);
    let first = machines.start(1);
    let others = [machines.start(2), machines.start(3)];
    machines.await_health(1);

    others.iter().for_each(|node| node.signal(Signal::STOP));
    machines.destroy(1, &first);
    let impostor = machines.start(1);
    machines.run(1, &["produce", "orders", "stranded", "--create"]);
    others.iter().for_each(|node| node.signal(Signal::CONT));
    impostor.assert_fails(exit::FAILURE, "holds a second cluster");
    Process::spawn(&mut machines.command(1, &[])).assert_fails(exit::USAGE, "holds a second cluster");

    fs::rename(machines.dir.join("1/ottla-data"), machines.dir.join("moved")).unwrap();
    let _first = machines.start(1);
    machines.await_health(1);

    let moved = Node::start_on(&machines.dir.join("moved"), &[]);
    let args = ["consume", "orders", "--from", "@earliest", "--exit-at-end", "--bootstrap", &moved.kafka.to_string()];
    assert_eq!(command(&args).output().unwrap().stdout, b"stranded\n");
}

#[test]
fn a_fourth_node_is_no_voter_and_a_chosen_single_replica_is_a_warning() {
    let machines = Machines::new(false);
    let first = machines.start(1);
    machines.run(1, &["topic", "create", "single", "--replication-factor", "1"]);
    machines.run(1, &["topic", "create", "orders"]);
    let others = [2, 3, 4].map(|machine| machines.start(machine));

    wait_until(|| machines.isr_sizes(1, "orders") == [3] && machines.voters(1) == 3);
    assert_eq!(machines.isr_sizes(1, "single"), [1]);

    let health = command(&["cluster", "health", "-o", "json", "--bootstrap", &machines.address(1)]).output().unwrap();
    let report: Value = serde_json::from_slice(&health.stdout).unwrap();
    assert!(problem_kinds(&report["items"]).contains(&"too_few_replicas"), "{report}");

    let is_alerting = |node: &Node| node.get("/metrics").1.contains(r#"kind="too_few_replicas",severity="warning""#);
    wait_until(|| others.iter().chain([&first]).any(is_alerting));
}

#[test]
fn the_first_node_also_rejoins_once_a_spare_has_taken_its_vote() {
    let machines = Machines::new(false);
    let first = machines.start(1);
    let _others = [2, 3, 4].map(|machine| machines.start(machine));
    machines.await_health(1);
    machines.run(1, &["cluster", "voter", "remove", "1", "--yes"]);
    machines.await_health(2);
    let replicas = machines.items(2, &["cluster", "quorum"])[0]["replicas"].take();
    assert!(
        replicas.as_array().unwrap().iter().all(|it| (it["role"] == "observer") == (it["node"] == 1)),
        "{replicas}"
    );

    machines.destroy(1, &first);
    wait_until(|| machines.items(2, &["broker", "list"])[0]["state"] == "down");
    let first = machines.start(1);
    first.lines.expect("rejoining it");
}

#[test]
fn the_first_node_rejoins_at_once_if_it_was_a_follower() {
    let machines = Machines::new(false);
    let first = machines.start(1);
    let _others = [machines.start(2), machines.start(3)];
    machines.await_health(1);
    assert!(first.stop().success());
    let first = machines.start(1);
    machines.await_health(1);

    machines.destroy(1, &first);
    let first = machines.start(1);
    first.lines.expect("rejoining it");
}

#[test]
fn the_first_node_of_two_rejoins_after_a_recovery() {
    let machines = Machines::new(false);
    let first = machines.start(1);
    machines.write();
    let second = machines.start(2);
    wait_until(|| machines.isr_sizes(1, "orders") == [2; 3] && machines.try_run(1, &["cluster", "health"]).is_some());
    machines.destroy(1, &first);
    second.kill();

    let recover = ["recover", "--data", &machines.dir.join("2/ottla-data"), "--lost", "1", "--yes"];
    assert!(command(&recover).output().unwrap().status.success());
    let second = machines.start(2);
    second.lines.expect("broker.fenced broker:1");
    let first = machines.start(1);
    first.lines.expect("rejoining it");
}

#[test]
fn a_node_starts_although_the_port_of_its_controller_is_taken() {
    let machines = Machines::new(false);
    let port: u16 = machines.ports[0][0].parse().unwrap();
    let _taken = std::net::TcpListener::bind(("127.0.0.1", port + 1001)).unwrap();

    let first = machines.start(1);
    first.lines.expect("using a free port");
    let _second = machines.start(2);
}
