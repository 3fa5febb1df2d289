//! A process in test mode, for the tests of its fault API.

use std::io::{BufRead as _, BufReader};
use std::net::{SocketAddr, TcpStream};
use std::process::Stdio;

use serde_json::Value;

use crate::testkit::{Client, Process, batch, command, eventually, exit, http, run_json};

pub(crate) struct TestCluster {
    pub(crate) process: Process,
    pub(crate) addresses: Value,
}

impl TestCluster {
    pub(crate) fn start(topics: &str, args: &[&str]) -> Self {
        let timings = ["group.consumer.min.heartbeat.interval.ms=50", "group.consumer.heartbeat.interval.ms=50"];
        let mut command = command(&[&["start", "--test", "--log-format", "json"], args].concat());
        command.args(timings.map(|it| format!("--set={it}"))).env("KAFKA_CREATE_TOPICS", topics);
        let process = Process::spawn(command.stdout(Stdio::piped()));
        let mut line = String::new();
        BufReader::new(process.child().stdout.take().unwrap()).read_line(&mut line).unwrap();
        Self { process, addresses: serde_json::from_str(&line).unwrap() }
    }

    pub(crate) fn field(&self, name: &str) -> &str {
        self.addresses[name].as_str().unwrap()
    }

    pub(crate) fn connect(&self, index: usize) -> Client {
        Client::connect(self.addresses["nodes"][index]["kafka"].as_str().unwrap().parse().unwrap())
    }

    /// Runs `ottla fault`, and returns its exit code and its output.
    pub(crate) fn try_fault(&self, line: &str) -> (i32, Value) {
        run_json(&Vec::from_iter(
            ["fault"].into_iter().chain(line.split(' ')).chain(["--url", self.field("fault_url")]),
        ))
    }

    /// Returns the first item of the output.
    pub(crate) fn fault(&self, line: &str) -> Value {
        let (code, items) = self.try_fault(line);
        assert_eq!(code, exit::SUCCESS, "{line}");
        items[0].clone()
    }

    pub(crate) fn http(&self, line: &str, headers: &[&str], body: &str) -> (u16, Value) {
        let address: SocketAddr = self.field("fault_url").trim_start_matches("http://").parse().unwrap();
        let (status, _, body) = http::exchange(TcpStream::connect(address).unwrap(), line, headers, body).unwrap();
        (status, serde_json::from_str(&body).unwrap_or_default())
    }

    /// Waits until the partition 0 of `orders` accepts a record, and returns its offset.
    pub(crate) fn append(&self, index: usize) -> i64 {
        eventually(|| self.connect(index).produce("orders", batch(&["x"])).ok()?.ok())
    }
}
