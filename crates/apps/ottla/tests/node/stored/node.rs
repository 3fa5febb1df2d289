//! Runs a node, or a cluster in one process, on a fixture, and commands against it.

use std::process::{Command, Output};

use serde_json::Value;

use crate::testkit::{Process, TempDir, command, node_command, retry, with_effects};

pub(super) struct StoredNode {
    _process: Process,
    /// The address for clients. In a cluster, this and the registry are those of the first node.
    kafka: String,
    /// The URL of the schema registry.
    registry: String,
    /// The file with the admin's client properties, if the node is secured.
    admin_properties: Option<String>,
}

impl StoredNode {
    pub(super) fn start(dir: &TempDir, data: &str, flags: &[&str]) -> Self {
        let data = dir.join(data);
        let ready_file = format!("{data}.ready");
        let mut command = node_command(&[&["--data", &data, "--config", &dir.join("node.properties")], flags].concat());
        command.arg("--ready-file").arg(&ready_file);
        // `--secure` saves a profile.
        let process = Process::spawn(command.env("XDG_CONFIG_HOME", dir.path()));

        let addresses = process.ready_file(&ready_file);
        let kafka = addresses["kafka"].as_str().unwrap().to_owned();
        let registry = format!("http://{}", addresses["registry"].as_str().unwrap());
        let admin_properties = flags.contains(&"--secure").then(|| format!("{data}/security/client.properties"));
        Self { _process: process, kafka, registry, admin_properties }
    }

    /// Builds a command for this node.
    pub(super) fn command(&self, line: &str) -> Command {
        let mut command = command(&Vec::from_iter(line.split(' ')));
        match &self.admin_properties {
            Some(file) => command.args(["--config", file]),
            None => command.args(["-b", &self.kafka]).env("OTTLA_REGISTRY", &self.registry),
        };
        command
    }

    pub(super) fn output(&self, line: &str) -> Output {
        self.command(line).output().unwrap()
    }

    /// Runs a command that must succeed, and returns its items.
    #[track_caller]
    pub(super) fn run(&self, line: &str) -> Vec<Value> {
        let mut report: Value = serde_json::from_str(&self.json(line)).unwrap();
        serde_json::from_value(report["items"].take()).unwrap()
    }

    /// Returns all records of a topic at an isolation level.
    #[track_caller]
    pub(super) fn records(&self, topic: &str, isolation: &str) -> Vec<Value> {
        self.consume(&format!("{topic} --exit-at-end --isolation {isolation}"))
    }

    /// Returns the records that `ottla consume` prints with these arguments.
    #[track_caller]
    pub(super) fn consume(&self, args: &str) -> Vec<Value> {
        let lines = self.json(&format!("consume {args}"));
        lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// Waits until health has a problem of this kind with all of these subjects, and returns it.
    #[track_caller]
    pub(super) fn await_problem(&self, kind: &str, subjects: &[Value]) -> Value {
        let is_awaited = |problem: &Value| {
            let named = problem["subjects"].as_array().unwrap();
            problem["kind"] == kind && subjects.iter().all(|subject| named.contains(subject))
        };

        retry(|| {
            // The exit code depends on the other problems.
            let output = self.output("cluster health -o json");
            let Ok(report) = serde_json::from_slice::<Value>(&output.stdout) else {
                return Err(format!("health has failed: {output:?}"));
            };

            let problem = with_effects(&report["items"]).into_iter().find(|problem| is_awaited(problem));
            problem.cloned().ok_or_else(|| format!("health has no {kind} of {subjects:?}: {report}"))
        })
    }

    /// Returns the flags with which a mirror reads from this node.
    pub(super) fn source_flags(&self) -> String {
        format!("--source {} --source-registry {}", self.kafka, self.registry)
    }

    #[track_caller]
    fn json(&self, line: &str) -> String {
        let output = self.output(&format!("{line} -o json"));
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }
}
