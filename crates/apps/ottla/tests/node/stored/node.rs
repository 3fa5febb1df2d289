//! Runs a node on a fixture, and commands against it.

use std::process::{Command, Output};

use serde_json::Value;

use crate::testkit::{Node, TempDir, command, node_command};

pub(super) struct StoredNode {
    node: Node,
    /// The URL of the schema registry.
    registry: String,
    /// The file with the admin's client properties, if the node is secured.
    admin_properties: Option<String>,
}

impl StoredNode {
    pub(super) fn start(dir: &TempDir, data: &str, flags: &[&str]) -> Self {
        let data = dir.join(data);
        let mut command = node_command(&[&["--data", &data, "--config", &dir.join("node.properties")], flags].concat());
        // `--secure` saves a profile.
        let node = Node::spawn(command.env("XDG_CONFIG_HOME", dir.path()));

        let registry = format!("http://{}", node.lines.expect("Node is ready")["registry"].as_str().unwrap());
        let admin_properties = flags.contains(&"--secure").then(|| format!("{data}/security/client.properties"));
        Self { node, registry, admin_properties }
    }

    /// Builds a command for this node.
    pub(super) fn command(&self, line: &str) -> Command {
        let mut command = command(&Vec::from_iter(line.split(' ')));
        match &self.admin_properties {
            Some(file) => command.args(["--config", file]),
            None => command.args(["-b", &self.node.kafka.to_string()]).env("OTTLA_REGISTRY", &self.registry),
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
        let lines = self.json(&format!("consume {topic} --exit-at-end --isolation {isolation}"));
        lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// Returns the flags with which a mirror reads from this node.
    pub(super) fn source_flags(&self) -> String {
        format!("--source {} --source-registry {}", self.node.kafka, self.registry)
    }

    #[track_caller]
    fn json(&self, line: &str) -> String {
        let output = self.output(&format!("{line} -o json"));
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }
}
