//! End-to-end tests through the player and the session.

mod builtin_scenarios;
mod challenges;
mod commands;
mod consumers;
mod defaults;
mod disks;
mod golden;
mod invalid_requests;
mod logs;
mod messages;
mod narration;
mod random;
mod reassignments;
mod reference;
mod results;
mod schemas;
mod time;
mod transactions;

use serde_json::{Value, json};

use crate::contract::{Filter, Group, Partition, Run, Seq, StopReason};
use crate::{Move, Player};

const SECOND: u64 = 1_000_000;

/// Returns a spec with three brokers, one producer and a group of two consumers.
fn spec() -> Value {
    json!({
        "v": 1,
        "name": "Test",
        "cluster": { "brokers": 3 },
        "topics": [{ "id": "orders", "partitions": 3, "rf": 3, "config": { "min.insync.replicas": "2" } }],
        "producers": [{ "id": "shop", "topic": "orders", "rate": 0, "keys": { "dist": "uniform", "prefix": "user-", "n": 9 } }],
        "groups": [{ "id": "billing", "topic": "orders", "members": 2, "commit": "sync" }],
    })
}

/// Returns the default spec with the value at a JSON pointer replaced.
fn spec_with(pointer: &str, value: impl Into<Value>) -> Value {
    let mut spec = spec();
    let (parent, key) = pointer.rsplit_once('/').unwrap();
    spec.pointer_mut(parent).unwrap()[key] = value.into();
    spec
}

/// Returns a spec in which `invoicer` copies `orders` to `invoices` in transactions of 2 s. `ledger` reads the invoices
/// with `read_committed`, and `audit` with `read_uncommitted`.
fn pipeline_spec() -> Value {
    let mut spec = spec_with("/registry", json!({}));
    spec["topics"].as_array_mut().unwrap().push(json!({ "id": "invoices", "partitions": 1, "rf": 3 }));
    spec["groups"] = json!([
        {
            "id": "invoicer", "topic": "orders", "members": 1, "is_static": true, "is_transactional": true,
            "output": { "topic": "invoices" }, "commit_interval_us": 2 * SECOND,
        },
        { "id": "ledger", "topic": "invoices", "members": 1, "config": { "isolation.level": "read_committed" } },
        { "id": "audit", "topic": "invoices", "members": 1 },
    ]);
    spec
}

/// Returns the seeds of a randomized test. `OTTLA_SEEDS` overrides their number.
fn seeds(default: u64) -> std::ops::Range<u64> {
    0..std::env::var("OTTLA_SEEDS").map_or(default, |count| count.parse().unwrap())
}

fn heal(target: &str) -> Value {
    json!({ "type": "heal", "target": target })
}

fn player(spec: Value) -> Player {
    Player::new(Run { v: 1, spec: Some(serde_json::from_value(spec).unwrap()), ..Run::default() }).unwrap()
}

fn send(count: u32) -> Value {
    json!({ "type": "send", "prod": "shop", "key": "user-42", "count": count })
}

fn to(target: &str, command: &str, count: u32) -> Value {
    json!({ "type": command, "target": target, "count": count })
}

fn fault(fault: &str, target: &str) -> Value {
    json!({ "type": "fault", "fault": fault, "target": target })
}

fn set(target: &str, key: &str, value: impl Into<Value>) -> Value {
    json!({ "type": "set", "target": target, "key": key, "value": value.into() })
}

impl Player {
    fn execute(&mut self, command: Value) {
        self.command(serde_json::from_value(command).unwrap()).unwrap();
    }

    /// Executes commands, and lets a second pass after each.
    fn execute_slowly(&mut self, commands: impl IntoIterator<Item = Value>) {
        for command in commands {
            self.execute(command);
            self.run_for(SECOND);
        }
    }

    fn group(&self, id: &str) -> &Group {
        self.state().group(id).unwrap()
    }

    /// Returns the partition that `send` writes to.
    fn partition(&self) -> &Partition {
        &self.state().topics[0].partitions[1]
    }

    fn count(&self, kind: &str) -> usize {
        self.events(&[Filter::of_kind(kind)]).count()
    }

    fn go_to(&mut self, t_us: u64, seq: Option<Seq>) {
        assert_eq!(self.move_until_done(&Move { t_us, seq, stop: Vec::new() }), StopReason::Time);
    }

    fn run_for(&mut self, us: u64) {
        self.go_to(self.t_us() + us, None);
    }

    fn run_until(&mut self, kind: &str) {
        let to = Move { t_us: self.t_us() + 60 * SECOND, seq: None, stop: vec![Filter::of_kind(kind)] };
        assert_eq!(self.move_until_done(&to), StopReason::Event, "no {kind} event within a minute");
    }

    /// Returns the kind of each event in the cause chain of the event at the player's position, starting with that
    /// event itself.
    fn chain(&self) -> Vec<&'static str> {
        self.cause_chain(self.seq()).iter().map(|it| it.event.detail.kind()).collect()
    }

    /// Saves the run, reloads it into a new player and moves to the same position.
    fn replayed(&self) -> Self {
        let run: Run = serde_json::from_str(&serde_json::to_string(&self.saved()).unwrap()).unwrap();
        let mut other = Self::new(run.clone()).unwrap();
        other.go_to(run.t_us.unwrap(), run.seq);
        other
    }
}
