//! Every change is exactly its preview (ADR 0051).

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpListener};
use std::thread;

use serde_json::{Value, json};

use super::column;
use crate::harness::{Running, unique};
use crate::mirror::Move;
use crate::terminal::Terminal;
use crate::testkit::{CSRF, Cluster, Console, HelpPage, TempDir, exit, wait_until};

/// The commands whose preview cannot age: they never prompt, or they hold the lock of a stopped node's files.
const WITHOUT_PLAN: [&str; 5] = ["backup delete", "backup reset", "log repair", "recover", "restore"];

/// The commands that prompt only with a backup, a second disk or a dead broker.
const UNREACHABLE: [&str; 4] = ["backup purge", "broker empty-dir", "broker move-dir", "partition elect"];

/// Nodes with an authorizer, on which a transaction can hang.
fn start_cluster(count: u16) -> Cluster {
    let cluster = Cluster::own_with(
        count,
        &[
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS",
            "transaction.partition.verification.enable=false",
            "auto.leader.rebalance.enable=false",
            "ottla.balancer.mode=recommend",
            "ottla.balancer.max.disk.percent=100",
            "broker.session.timeout.ms=60000",
        ],
    );
    cluster.change(&["topic create orders -p 1", "produce orders a b c d"]);
    cluster
}

impl Cluster {
    /// Runs commands that must succeed, and waits until every broker knows of their changes.
    #[track_caller]
    fn change(&self, lines: &[&str]) {
        for line in lines {
            self.run(line).success();
            if !line.starts_with("produce") {
                self.catch_up();
            }
        }
    }

    /// Like `await_metadata`, but without processes, because the test needs it so often.
    fn catch_up(&self) {
        let marker = unique("marker");
        self.connect(0).create_topic(&marker, &[]);
        self.await_topic(&marker);
    }

    fn register(&self, schema: &str) {
        self.ottla_with_input(&["schema", "register", "-", "--format", "avro", "--subject", "s"], schema).success();
    }

    /// Writes a dead letter of the group `billing`, whose record is at `offset` of `orders`.
    fn write_dead_letter(&self, offset: usize) {
        let origin = format!("-H __connect.errors.topic=orders -H __connect.errors.offset={offset}");
        let value = ["a", "b", "c", "d"][offset];
        self.change(&[&format!("produce orders-dlt {value} {origin} -H __connect.errors.partition=0")]);
    }

    fn begin_transaction(&self) -> Running {
        let mut producer = self.spawn(&["produce", "ledger", "--transactional-id", "checkout"]);
        producer.write("a\n");
        wait_until(|| self.run("txn describe checkout").text().contains("Ongoing"));
        producer
    }

    fn committed_offset(&self, group: &str) -> Value {
        self.items(&format!("group seek {group} --to @earliest --dry-run"))[0]["committed_offset"].take()
    }
}

fn place(brokers: &str) -> String {
    format!("partition move m -p 0 --to {brokers} --yes")
}

/// A Kafka Connect worker that accepts every request.
fn start_worker() -> SocketAddr {
    let worker = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = worker.local_addr().unwrap();
    thread::spawn(move || {
        for mut stream in worker.incoming().map(Result::unwrap) {
            BufReader::new(&stream).lines().map(Result::unwrap).take_while(|line| !line.is_empty()).for_each(drop);
            write!(stream, "HTTP/1.0 200 OK\r\n\r\n").unwrap();
        }
    });
    address
}

/// The changes that have been tried.
#[derive(Default)]
struct Coverage {
    outdated: BTreeSet<&'static str>,
    applied: BTreeSet<&'static str>,
    prompted: BTreeSet<&'static str>,
}

/// Makes changes as the dialogs and the prompts do.
struct Dialogs<'a> {
    cluster: &'a Cluster,
    console: Console,
    coverage: &'a mut Coverage,
    /// The commands that wait for a reply.
    prompts: Vec<Terminal>,
    _process: Running,
}

impl<'a> Dialogs<'a> {
    fn open(cluster: &'a Cluster, coverage: &'a mut Coverage) -> Self {
        let worker = format!("http://{}", start_worker());
        let mut process = cluster.spawn(&["console", "--listen", "127.0.0.1:0", "--connect", &worker]);
        Self {
            cluster,
            console: Console::at_url(&process.read_line()),
            coverage,
            prompts: Vec::new(),
            _process: process,
        }
    }

    fn prompt(&self, line: &str) -> Terminal {
        let registry = self.cluster.registry().unwrap();
        let mut terminal =
            Terminal::spawn(self.cluster, &Vec::from_iter(line.split_whitespace()), &[("OTTLA_REGISTRY", &registry)]);
        terminal.wait_for("[y/N] ");
        terminal
    }

    /// Leaves a command at its prompt. The next alteration must make its plan out of date.
    fn ask(&mut self, command: &'static str, args: &str) {
        self.prompts.push(self.prompt(&format!("{command} {args}")));
        self.coverage.prompted.insert(command);
    }

    #[track_caller]
    fn assert_prompts_are_outdated(&mut self) {
        for terminal in self.prompts.drain(..) {
            let screen = terminal.reply("y", exit::CONFLICT);
            assert!(screen.contains("out of date"), "{screen}");
        }
    }

    /// Returns the path that confirms the preview, and its result.
    #[track_caller]
    fn preview(&self, path: &str, body: &Value) -> (String, Value) {
        let mut preview = self.console.post(&format!("{path}?dry_run=true"), body);
        let text = |field: &str| preview[field].as_str().unwrap_or_default().to_owned();
        (format!("{path}?plan={}&confirm={}", text("plan"), text("confirm")), preview["result"].take())
    }

    /// Asserts that a preview is out of date for this `reason` after `alter`.
    #[track_caller]
    fn assert_outdated_by(&mut self, path: &'static str, body: &Value, alter: impl FnOnce(), reason: &str) {
        let (confirmation, _) = self.preview(path, body);
        alter();

        let (status, response) = self.console.send(&confirmation, &[CSRF], Some(body));
        assert!(status == 412 && response.to_string().contains(reason), "{path}: {status} {response}");
        self.coverage.outdated.insert(path);
        self.assert_prompts_are_outdated();
    }

    #[track_caller]
    fn assert_outdated(&mut self, path: &'static str, body: &Value, commands: &[&str], reason: &str) {
        let cluster = self.cluster;
        self.assert_outdated_by(path, body, || cluster.change(commands), reason);
    }

    /// Asserts that a preview survives `alter` and new records, and that a double click applies it once. Returns the
    /// previewed result.
    #[track_caller]
    fn assert_applied_despite(&mut self, path: &'static str, body: &Value, alter: impl FnOnce()) -> Value {
        let (confirmation, result) = self.preview(path, body);
        self.cluster.change(&["produce orders later"]);
        alter();

        self.assert_one_succeeds([&confirmation, &confirmation], body);
        self.cluster.catch_up();
        self.coverage.applied.insert(path);
        result
    }

    #[track_caller]
    fn assert_applied(&mut self, path: &'static str, body: &Value) -> Value {
        self.assert_applied_despite(path, body, || {})
    }

    #[track_caller]
    fn assert_one_succeeds(&self, confirmations: [&str; 2], body: &Value) {
        let console = self.console;
        let mut responses = thread::scope(|scope| {
            let requests = confirmations.map(|path| scope.spawn(move || console.send(path, &[CSRF], Some(body))));
            requests.map(|request| request.join().unwrap())
        });

        responses.sort_by_key(|(status, _)| *status);
        assert_eq!([responses[0].0, responses[1].0], [200, 412], "{confirmations:?}: {responses:?}");
    }

    #[track_caller]
    fn check(&mut self, path: &'static str, body: &Value, commands: &[&str], reason: &str) -> Value {
        self.assert_outdated(path, body, commands, reason);
        self.assert_applied(path, body)
    }

    fn change_topics(&mut self) {
        let recreate = ["topic delete t --yes", "topic create t -p 1", "produce t a b"];

        let new = json!({ "name": "t", "partitions": 1, "configs": { "retention.ms": "7d" } });
        self.assert_outdated("topics/create", &new, &["topic create t"], "has been created");
        self.cluster.change(&["topic delete t --yes"]);
        assert_eq!(self.assert_applied("topics/create", &new)["configs"], json!({ "retention.ms": "604800000" }));

        let record = json!({ "topic": "t", "value": "c" });
        self.check("records/produce", &record, &recreate, "re-created");
        let copy = json!({ "topic": "orders", "ranges": [{ "partition": 0, "start": "0", "end": "2" }], "to": "t" });
        self.check("records/resend", &copy, &recreate, "re-created");
        assert_eq!(self.cluster.partitions("t", "offsets"), json!([4]));

        let cluster = self.cluster;
        let trim = json!({ "name": "t", "before": "latest" });
        self.ask("topic trim", "t --before @latest");
        self.assert_outdated("topics/trim", &trim, &recreate, "re-created");
        self.assert_applied_despite("topics/trim", &trim, || cluster.change(&["produce t kept"]));
        assert_eq!(cluster.partitions("t", "offsets"), json!([1]));

        let retention = json!({ "kind": "topic", "name": "t", "changes": { "retention.ms": "1h" } });
        self.ask("config set", "--topic t retention.ms=1h");
        self.assert_outdated("configs/alter", &retention, &["config set --topic t retention.ms=30d"], "retention.ms");
        let hold = "config set --topic t ottla.retention.hold.groups=audit";
        self.ask("config unset", "--topic t retention.ms");
        self.assert_outdated("configs/alter", &retention, &[hold], "ottla.retention.hold.groups");
        self.assert_applied_despite("configs/alter", &retention, || {
            cluster.change(&["config set --topic t flush.ms=9s"])
        });

        let growth = json!({ "name": "t", "total": 3 });
        self.ask("topic add-partitions", "t --add 2");
        self.check("topics/add-partitions", &growth, &["topic add-partitions t --add 1 --yes"], "more partitions");

        let dir = TempDir::new("changes");
        std::fs::write(dir.join("cluster.yaml"), "topics: []").unwrap();
        let prune = format!("{} --prune topics=t", dir.join("cluster.yaml"));
        self.ask("apply", &prune);
        self.ask("topic delete", "t");
        self.check(
            "topics/delete",
            &json!({ "name": "t" }),
            &["topic delete t --yes", "topic create t -p 3"],
            "re-created",
        );

        cluster.change(&["topic create t -p 1"]);
        let apply = self.prompt(&format!("apply {prune}"));
        cluster.change(&["produce t a", "topic create unrelated -p 1"]);
        apply.reply("y", exit::SUCCESS);
    }

    fn change_groups(&mut self) {
        let cluster = self.cluster;
        let seek = |offset: i64| format!("group seek billing --create --offsets orders-0={offset} --yes");
        cluster.change(&[&seek(0), "topic create orders-dlt -p 1"]);

        let skip = json!({ "group": "billing", "to": "latest" });
        self.ask("group seek", "billing --to @latest");
        let shown = self.check("groups/reset", &skip, &[&seek(1)], "offsets of group billing");
        assert_eq!(cluster.committed_offset("billing").to_string(), shown["partitions"][0]["new_offset"]);

        let seek_to_end = self.prompt("group seek billing --to @latest");
        let end = cluster.partitions("orders", "high_watermark")[0].take();
        cluster.change(&["produce orders later"]);
        seek_to_end.reply("y", exit::SUCCESS);
        assert_eq!(cluster.committed_offset("billing"), end);

        let redrive = json!({ "group": "billing" });
        let elsewhere = || {
            cluster.change(&["group dead-letters redrive billing --yes"]);
            cluster.write_dead_letter(1);
        };
        cluster.write_dead_letter(0);
        self.ask("group dead-letters redrive", "billing");
        self.assert_outdated_by("groups/redrive", &redrive, elsewhere, "another redrive");
        self.assert_applied_despite("groups/redrive", &redrive, || cluster.write_dead_letter(2));

        cluster.write_dead_letter(3);
        let waiting = || column(&cluster.items("group dead-letters list billing"), "value_text");
        let chosen = |offset: i64| json!({ "group": "billing", "letter": format!("orders-dlt-0@{offset}") });
        assert_eq!(self.assert_applied("groups/redrive", &chosen(3))["oldest"][0]["value_text"], "d");
        assert_eq!(waiting(), json!(["c", "d"]));
        self.assert_applied("groups/redrive", &chosen(2));
        assert_eq!(waiting(), json!(["d"]));

        let [(mine, _), (theirs, _)] =
            [self.preview("groups/redrive", &redrive), self.preview("groups/redrive", &redrive)];
        self.assert_one_succeeds([&mine, &theirs], &redrive);

        let rewind = json!({ "group": "billing", "to": "earliest" });
        self.assert_outdated("groups/reset", &rewind, &["topic trim orders --before 1 --yes"], "offset 0 of orders-0");
        self.ask("group delete", "billing");
        self.ask("group delete-offsets", "billing --topic orders");
        self.check("groups/delete", &json!({ "group": "billing" }), &[&seek(2)], "offsets of group billing");
    }

    fn change_access(&mut self) {
        let cluster = self.cluster;
        let ann = json!({ "name": "ann", "password": "correct horse" });
        self.assert_outdated("users/create", &ann, &["user create ann --generate"], "has been created");
        self.ask("user delete", "ann");
        self.assert_outdated("users/set-password", &ann, &["user delete ann --yes"], "has been deleted");
        self.assert_applied("users/create", &ann);
        self.assert_applied("users/set-password", &ann);
        let harden = "user password ann --generate --iterations 4097";
        self.check("users/delete", &json!({ "name": "ann" }), &[harden], "credentials");

        let acl = json!({
            "principal": "User:ann", "host": "*", "permission": "ALLOW", "operation": "READ",
            "resource_type": "TOPIC", "pattern_type": "LITERAL", "resource_name": "orders",
        });
        let flags = "--principal ann --topic orders --operation read";
        self.check("acls/create", &acl, &[&format!("acl add {flags} --deny")], "other ACLs");
        self.ask("acl remove", flags);
        self.assert_outdated("acls/delete", &acl, &[&format!("acl remove {flags} --yes")], "has been removed");
        cluster.change(&[&format!("acl add {flags}")]);
        self.assert_applied("acls/delete", &acl);

        let mut quota = json!({ "entity": { "user": "ann" }, "key": "producer_byte_rate" });
        let removal = quota.clone();
        quota["value"] = "1MiB".into();
        self.check("quotas/set", &quota, &["quota set --user ann --produce 2MiB"], "producer_byte_rate");
        self.ask("quota delete", "--user ann");
        self.check("quotas/delete", &removal, &["quota set --user ann --produce 3MiB"], "producer_byte_rate");
    }

    fn change_schemas(&mut self) {
        let cluster = self.cluster;
        let schema = |subject: &str, text: &str| json!({ "subject": subject, "format": "AVRO", "text": text });
        cluster.register("\"int\"");

        let level = json!({ "subject": "s", "level": "NONE" });
        self.check("schemas/compatibility", &level, &["schema config s --compatibility full"], "level");
        let long = schema("s", "\"long\"");
        self.check("schemas/register", &long, &["schema config s --compatibility backward"], "level");
        assert_eq!(self.assert_applied("schemas/register", &schema("s", "\"int\""))["existing_version"], 1);
        assert_eq!(self.console.rejection("schemas/register?dry_run=true", &schema("s ", "\"int\"")), "invalid");

        let subject = json!({ "subject": "s" });
        self.ask("schema delete", "s");
        self.assert_outdated_by("schemas/delete", &subject, || cluster.register("\"double\""), "versions");
        assert_eq!(self.assert_applied("schemas/delete", &subject), json!([1, 2, 3]));
    }

    async fn abort_transactions(&mut self) {
        let cluster = self.cluster;
        cluster.change(&["topic create ledger -p 1", "topic create stuck -p 1 -r 1"]);

        let checkout = json!({ "transactional_id": "checkout" });
        let first = cluster.begin_transaction();
        let mut second = None;
        let begin_next = || {
            first.wait().success();
            second = Some(cluster.begin_transaction());
        };
        self.ask("txn abort", "checkout");
        self.assert_outdated_by("transactions/abort", &checkout, begin_next, "has ended");
        self.assert_applied("transactions/abort", &checkout);

        let hanging = |offset: &str| json!({ "topic": "stuck", "partition": 0, "first_offset": offset, "force": true });
        let abort = "txn abort -t stuck -p 0 --start-offset 0 --force --yes";
        cluster.hang_transaction("stuck", 77).await;
        self.ask("txn abort", "-t stuck -p 0 --start-offset 0 --force");
        self.assert_outdated("transactions/abort-hanging", &hanging("0"), &[abort], "has ended");
        cluster.hang_transaction("stuck", 78).await;
        self.assert_applied("transactions/abort-hanging", &hanging("2"));
    }

    fn change_services(&mut self) {
        let nothing = json!({});
        self.assert_outdated("sample/start", &nothing, &["topic create ottla-sample-orders"], "has been created");
        self.assert_outdated("sample/stop", &nothing, &["topic delete ottla-sample-orders --yes"], "has been deleted");
        self.assert_applied("sample/start", &nothing);
        self.assert_applied("sample/stop", &nothing);

        self.assert_applied("connectors/control", &json!({ "name": "archive", "action": "restart" }));
    }

    fn replace_mirror(&mut self, mirror: &Move) {
        let cluster = self.cluster;
        let start = || {
            let process = cluster.spawn(&Vec::from_iter(mirror.line("run shop").split(' ')));
            mirror.await_copy();
            process
        };

        let first = start();
        self.ask("mirror delete", "shop");
        self.ask("mirror promote", "shop --force");
        drop(first);
        cluster.change(&["mirror delete shop --yes"]);
        let _second = start();
        self.assert_prompts_are_outdated();

        let promotion = self.prompt("mirror promote shop --force");
        promotion.reply("y", exit::SUCCESS);
    }

    fn change_nodes(&mut self) {
        let cluster = self.cluster;
        let nothing = json!({});

        for (command, level) in [("cluster features downgrade", 0), ("cluster features upgrade", 1)] {
            self.ask(command, &format!("streams.version={level}"));
            cluster.change(&[&format!("{command} streams.version={level} --yes")]);
            self.assert_prompts_are_outdated();
        }

        cluster.change(&["topic create m -p 1 -r 1", &place("1,2,4"), &format!("{} --no-wait", place("2,1,4"))]);
        self.check("partitions/elect", &nothing, &["partition elect"], "m-0");

        cluster.change(&["topic create slow -p 1 -r 1", "partition move slow -p 0 --to 1 --yes"]);
        cluster
            .ottla_with_input(
                &["produce", "slow", "-X", "batch.size=1"],
                format!("{}\n", "v".repeat(500_000)).repeat(8),
            )
            .success();
        cluster.change(&["partition move slow -p 0 --to 2 --throttle 1 --no-wait --yes"]);
        self.ask("partition cancel", "");
        cluster.change(&["partition cancel --yes", "topic delete slow --yes"]);
        self.assert_prompts_are_outdated();

        cluster.change(&["cluster features upgrade kraft.version=1 --yes"]);
        self.ask("cluster voter remove", "3");
        cluster.change(&["cluster voter remove 4 --yes"]);
        self.assert_prompts_are_outdated();

        let maintenance = json!({ "broker": 4, "is_active": false });
        self.check("brokers/maintenance", &maintenance, &["broker maintenance 4 --force --no-wait"], "has entered");
    }

    fn move_replicas(&mut self) {
        let cluster = self.cluster;
        let nothing = json!({});
        let crowd = ["topic create crowd -p 12 -r 1", "partition move crowd -p 0,1,2,3,4,5,6,7,8,9,10,11 --to 1 --yes"];

        cluster.change(&crowd);
        cluster.change(&["config set --cluster ottla.balancer.filling.brokers=4 --yes"]);
        let relief = ["topic delete crowd --yes", "config unset --cluster ottla.balancer.filling.brokers --yes"];
        self.ask("cluster heal", "");
        self.assert_outdated("healing/apply", &nothing, &relief, "out of date");
        self.assert_applied("healing/apply", &nothing);

        cluster.change(&["partition status --wait"]);
        cluster.change(&crowd);
        self.ask("partition balance", "");
        self.ask("partition replicate", "--topic crowd");
        self.check("partitions/balance", &nothing, &["topic delete crowd --yes"], "crowd");

        cluster.change(&["partition status --wait", &place("4")]);
        self.ask("broker remove", "4");
        self.ask("broker drain", "4");
        self.ask("partition move", "m -p 0 --to 2");
        self.check("brokers/remove", &json!({ "broker": "4" }), &[&place("1")], "m-0");
    }
}

#[tokio::test]
async fn every_change_is_applied_as_previewed_once_or_not_at_all() {
    let coverage = &mut Coverage::default();

    let cluster = start_cluster(1);
    Dialogs::open(&cluster, coverage).change_topics();
    Dialogs::open(&cluster, coverage).change_groups();
    Dialogs::open(&cluster, coverage).change_access();
    Dialogs::open(&cluster, coverage).change_schemas();
    Dialogs::open(&cluster, coverage).abort_transactions().await;
    Dialogs::open(&cluster, coverage).change_services();

    let mirror = Move::to(Cluster::own(1));
    Dialogs::open(&mirror.destination, coverage).replace_mirror(&mirror);

    let cluster = start_cluster(4);
    Dialogs::open(&cluster, coverage).change_nodes();
    Dialogs::open(&cluster, coverage).move_replicas();

    let api = Dialogs::open(&cluster, coverage).console.get("openapi.json");
    let paths = api["paths"].as_object().unwrap().iter();
    let changes = paths.filter(|(_, it)| it["post"]["x-commands"].is_array()).map(|(path, _)| &path[1..]);
    let mut changes = BTreeSet::from_iter(changes);
    assert_eq!(coverage.applied, changes, "every change needs a case in this test");

    // Its preview says nothing about the connector.
    changes.remove("connectors/control");
    assert_eq!(coverage.outdated, changes, "every change needs a case in which its preview is out of date");

    let pages = HelpPage::all();
    let confirmed = pages.iter().filter(|page| page.text.contains("-y, --yes"));
    let commands = BTreeSet::from_iter(confirmed.map(|page| page.command.trim_start_matches("ottla ")));
    coverage.prompted.extend(WITHOUT_PLAN.into_iter().chain(UNREACHABLE));
    assert_eq!(coverage.prompted, commands, "every command that asks needs a case in this test");
}
