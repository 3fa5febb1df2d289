//! The commands that need more than one running cluster: test mode, a source, a store, files or a Connect worker.

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpListener};
use std::process::{Command, Output, Stdio};
use std::{fs, io, thread};

use serde_json::{Map, json};

use super::{MARK, Names, check_command, check_output, command_with, run_script};
use crate::test_cluster::TestCluster;
use crate::testkit::{Node, Process, TempDir, poll_until, socket_address};

pub(super) const SCRIPTS: [&[&str]; 7] =
    [ON_SOURCE, &[START_MIRROR], WITH_MIRROR, AFTER_PROMOTION, ON_FILES, AFTER_MIRROR, ON_WORKER];

// Besides the words of the other script, `MIRROR`, `SOURCE`, `REGISTRY`, `STORE` and `DATA` stand for the fields of
// `Setup`.
const ON_SOURCE: &[&str] = &[
    "produce --create --transactional-id=NAME --key=NAME -- TOPIC a b",
    "group seek --create --to @earliest --topic=TOPIC --yes -- NAME",
    "schema register --subject=SUBJECT FILE",
    "fault add delay --ms 1 --group=NAME --client-id=NAME --transactional-id=NAME --topic=TOPIC",
    "fault list",
    "fault remove",
    "! fault move-leader -- TOPIC 0",
    "! fault move-coordinator --group=NAME",
    "! fault rebalance -- NAME",
    "! fault evict-member --client-id=NAME -- NAME",
    "fault fence-producer -- NAME",
    "! fault wait-assigned --timeout-ms 1 -- NAME",
    "! fault wait-caught-up --timeout-ms 1 -- NAME",
    "fault delete-records --offset 0 -- TOPIC",
];
const START_MIRROR: &str = "mirror run --source SOURCE --topic=TOPIC MIRROR";
const WITH_MIRROR: &[&str] = &[
    "! mirror run --source SOURCE -- NAME",
    "mirror run --source SOURCE --source-registry REGISTRY --topic=TOPIC --dry-run MIRROR",
    "mirror status MIRROR",
    "mirror verify --source SOURCE MIRROR",
    "! mirror move --source SOURCE -- MIRROR NAME",
    "mirror promote --source SOURCE --settle 1ms --yes MIRROR",
];
const AFTER_PROMOTION: &[&str] = &[
    "mirror delete --yes MIRROR",
    "produce --transactional-id=NAME --key=NAME -- TOPIC c",
    "topic delete --yes -- TOPIC",
    "backup now",
    "restore --topic=TOPIC STORE",
    "group describe -- NAME",
];
const AFTER_MIRROR: &[&str] = &["fault expire-offsets -- NAME", "! fault expire-offsets -- NAME", "fault reset"];
const ON_FILES: &[&str] =
    &["restore --dry-run STORE", "log verify DATA", "log dump --records DATA", "log repair --dry-run DATA"];
const ON_WORKER: &[&str] =
    &["connector list", "connector pause -- NAME", "connector resume -- NAME", "connector restart --task 0 -- NAME"];

/// The command that takes no `-o`.
const WITHOUT_FORMATS: &str = "restore";

struct Setup {
    source: TestCluster,
    node: Node,
    worker: SocketAddr,
    dir: TempDir,
}

#[derive(Clone, Copy)]
enum Target {
    Source,
    Node,
}

impl Setup {
    fn start(all_names: &[Names]) -> Self {
        let dir = TempDir::new("names");
        fs::write(dir.join("FILE.avsc"), r#""int""#).unwrap();
        fs::create_dir(dir.join("store")).unwrap();

        let store = format!("--set=ottla.remote.storage.url={}", dir.join("store"));
        let node = Node::start_on(&dir.join("data"), &[&store, "--set=ottla.backup.interval.ms=3600000"]);
        Self { source: TestCluster::start("", &[]), node, worker: start_worker(all_names), dir }
    }

    fn command(&self, target: Target, names: &Names, words: &[impl AsRef<str>]) -> Command {
        let source = self.source.field("bootstrap_servers");
        let source_registry = self.source.field("registry_url");
        let words = Vec::from_iter(words.iter().map(|word| match word.as_ref() {
            "MIRROR" => names.format.to_owned(),
            "SOURCE" => source.to_owned(),
            "REGISTRY" => source_registry.to_owned(),
            "STORE" => self.dir.join("store"),
            "DATA" => self.dir.join("data"),
            word => word.to_owned(),
        }));

        let flags: &[&str] = if words[0] == WITHOUT_FORMATS { &[] } else { &["-o", names.format] };
        let mut command = command_with(&words, flags);
        command.env("OTTLA_FAULT_URL", self.source.field("fault_url"));
        command.env("OTTLA_CONNECT", format!("http://{}", self.worker));
        match target {
            Target::Source => command.env("OTTLA_BOOTSTRAP", source).env("OTTLA_REGISTRY", source_registry),
            Target::Node => {
                let registry = socket_address(&self.node.lines.expect("Node is ready")["registry"]);
                command.env("OTTLA_BOOTSTRAP", self.node.kafka.to_string());
                command.env("OTTLA_REGISTRY", format!("http://{registry}"))
            }
        };
        command
    }

    fn output(&self, target: Target, names: &Names, words: &[impl AsRef<str>]) -> Output {
        self.command(target, names, words).output().unwrap()
    }

    fn run(&self, target: Target, names: &Names, script: &[&str]) -> BTreeSet<String> {
        let in_table = Names { format: "table", ..names.clone() };
        let run_line = |line: &&str| {
            let names = if line.starts_with(WITHOUT_FORMATS) { &in_table } else { names };
            run_script(&[line], names, &self.dir, |words| self.output(target, names, words))
        };
        script.iter().flat_map(run_line).collect()
    }

    /// Takes a topic and its group from the source to the node, and there through the backup.
    fn move_topic(&self, names: &Names) -> BTreeSet<String> {
        let mut commands = self.run(Target::Source, names, ON_SOURCE);

        let words = Vec::from_iter(START_MIRROR.split(' ').map(|word| names.fill(word)));
        let mut mirror = self.command(Target::Node, names, &words);
        let mirror = Process::spawn_unread(mirror.stdout(Stdio::piped()).stderr(Stdio::piped()));
        let promotion = ["mirror", "promote", "--source", "SOURCE", "--settle", "1ms", "--dry-run", "MIRROR"];
        poll_until(|| self.output(Target::Node, names, &promotion), |output| output.status.success());

        commands.extend(self.run(Target::Node, names, WITH_MIRROR));
        check_output(&output_of(&mirror), names, &mut commands);

        commands.extend(self.run(Target::Node, names, AFTER_PROMOTION));
        commands.extend(self.run(Target::Source, names, AFTER_MIRROR));
        commands
    }
}

fn output_of(process: &Process) -> Output {
    let status = process.wait();
    let mut child = process.child();
    let stdout = io::read_to_string(child.stdout.take().unwrap()).unwrap();
    let stderr = io::read_to_string(child.stderr.take().unwrap()).unwrap();
    Output { status, stdout: stdout.into(), stderr: stderr.into() }
}

/// Serves a Connect worker that has a failed connector for each name, whatever the request.
fn start_worker(all_names: &[Names]) -> SocketAddr {
    let connectors = Map::from_iter(all_names.iter().map(|Names { name, .. }| {
        let task = json!({ "id": 0, "state": "FAILED", "worker_id": name, "trace": name });
        let connector = json!({ "state": "RUNNING", "worker_id": name });
        (name.clone(), json!({ "status": { "name": name, "type": "sink", "connector": connector, "tasks": [task] } }))
    }));

    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || {
        for mut stream in listener.incoming().map(Result::unwrap) {
            BufReader::new(&stream).lines().map(Result::unwrap).take_while(|line| !line.is_empty()).for_each(drop);
            write!(stream, "HTTP/1.0 200 OK\r\n\r\n{}", json!(connectors)).unwrap();
        }
    });
    address
}

#[test]
fn hostile_names_stay_text_in_faults_mirrors_restores_log_files_and_connectors() {
    let all_names = Names::for_each_format();
    let setup = Setup::start(&all_names);

    let mut commands = BTreeSet::new();
    for names in &all_names {
        commands.extend(setup.move_topic(names));
        commands.extend(setup.run(Target::Node, names, ON_WORKER));
    }

    setup.node.stop();
    for names in &all_names {
        commands.extend(setup.run(Target::Node, names, ON_FILES));
    }

    for words in [&["log", "dump", "--records", "DATA"][..], &["connector", "list"]] {
        let output = setup.output(Target::Node, &all_names[0], words);
        assert!(String::from_utf8(output.stdout).unwrap().contains(&format!("{MARK}table\\n")), "{words:?}");
    }
    commands.iter().for_each(|line| check_command(line, &all_names));
}
