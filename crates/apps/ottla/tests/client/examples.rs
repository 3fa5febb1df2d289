//! Runs the examples in `--help` and in the documentation, with `sh` in an empty directory.
//!
//! An example must exit with 0, with two exceptions. An example that ends with a comment such as
//! `# exits with 10 if ...` may exit with that code. An example with `--watch` or the comment `# until Ctrl-C` is
//! interrupted after its first line of output.
//!
//! The examples use fixed names and `ottla start`, so they always run on their own nodes.

use std::path::Path;
use std::process::Command;
use std::sync::Mutex;

use crate::demo::wait_for_groups;
use crate::harness::{Running, Signal, test_name};
use crate::testkit::{Cluster, HelpPage, TempDir, environment, exit, wait_until};

/// How many help pages are tested at once, each on its own cluster. This saves time, because a cluster
/// mostly waits for elections and rebalances.
const CONCURRENT_CLUSTERS: usize = 4;

/// The setup commands that run before the examples of a help page, on a new cluster with the brokers 1 to 3.
///
/// The group reads to the end, because with `--limit` it could stop before it has an offset for every partition.
const FIXTURE: [&str; 4] = [
    "ottla topic create orders --partitions 3",
    "seq 20 | sed 's/.*/user-&:&/' | ottla produce orders --key-sep :",
    "ottla consume orders --group billing --from @earliest --exit-at-end",
    "seq 21 30 | sed 's/.*/user-&:&/' | ottla produce orders --key-sep :",
];

/// Further setup commands for the pages of `ottla group dead-letters`.
const SHARE_GROUP_FIXTURE: [&str; 4] = [
    "ottla topic create dlq.orders",
    "ottla config set --group workers errors.deadletterqueue.topic.name=dlq.orders",
    "ottla group seek workers --create --share --to @latest --topic orders --yes",
    "ottla produce dlq.orders -H __dlq.errors.group=workers x",
];

/// The examples of these commands run on a single node with an authorizer, so each change is visible at once.
const SECURITY_COMMANDS: [&str; 3] = ["ottla acl", "ottla quota", "ottla user"];
const AUTHORIZER: [&str; 4] = [
    "--set",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "--set",
    "super.users=User:ANONYMOUS",
];

#[test]
fn help_examples_run() {
    let is_client_command = |page: &HelpPage| page.subcommands().count() == 0 && page.text.contains("--bootstrap");
    let pages = Mutex::new(HelpPage::all().into_iter().filter(is_client_command).collect::<Vec<_>>());
    assert!(!pages.lock().unwrap().is_empty());
    let next_page = || pages.lock().unwrap().pop();
    std::thread::scope(|scope| {
        for _ in 0..CONCURRENT_CLUSTERS {
            let thread = std::thread::Builder::new().name(test_name());
            thread.spawn_scoped(scope, || std::iter::from_fn(next_page).for_each(|page| run_page(&page))).unwrap();
        }
    });
}

fn run_page(page: &HelpPage) {
    let examples: Vec<&str> = page.section("Examples:").collect();
    assert!(examples.iter().any(|example| example.contains(&page.command)), "`{}` has no example", page.command);
    if page.command.starts_with("ottla mirror") {
        return run_mirror_page(page, &examples);
    }

    let is_local = ["ottla profile", "ottla completion"].iter().any(|prefix| page.command.starts_with(prefix));
    let is_security = SECURITY_COMMANDS.iter().any(|prefix| page.command.starts_with(prefix));
    let start = || if is_security { Cluster::own_process(1, &AUTHORIZER) } else { Cluster::own(3) };
    let dir = TempDir::new("examples");
    let cluster = (!is_local).then(start);
    let mut commands = Vec::new();
    if !is_local && !is_security {
        commands.extend(FIXTURE);
    }
    if page.command.starts_with("ottla group dead-letters") {
        commands.extend(SHARE_GROUP_FIXTURE);
    }
    commands.extend(examples);
    for command in commands {
        run(command, &dir, cluster.as_ref());
    }
}

/// The fixture is in the source, which has the profile `old`. Unless the page starts the mirror, that is running.
fn run_mirror_page(page: &HelpPage, examples: &[&str]) {
    let source = Cluster::own(1);
    let destination = Cluster::own(1);
    let dir = TempDir::new("examples");
    for command in FIXTURE.into_iter().chain([&*format!("ottla profile set old -b {}", source.bootstrap())]) {
        run(command, &dir, Some(&source));
    }

    let mut mirror = None;
    if page.command != "ottla mirror run" {
        mirror = Some(destination.spawn(&["mirror", "run", "shop", "--readable", "--source", source.bootstrap()]));
        wait_until(|| destination.ottla(&["mirror", "status", "shop"]).code == exit::SUCCESS);
    }
    if page.command == "ottla mirror move" {
        destination.await_topic("orders");
    }

    examples.iter().for_each(|example| run(example, &dir, Some(&destination)));
    drop(mirror);
}

#[test]
fn readme_examples_run() {
    run_documents(&["README.md"]);
}

#[test]
fn top_level_examples_run() {
    let help = crate::testkit::command(&["--help"]).output().unwrap();
    let page = HelpPage { command: "ottla".to_owned(), text: String::from_utf8(help.stdout).unwrap() };

    let examples: Vec<&str> = page.section("Examples:").collect();
    assert!(!examples.is_empty(), "{}", page.text);
    run_in_order(&examples);
}

#[test]
fn getting_started_examples_run() {
    run_documents(&["docs/start/tour.md"]);
}

#[test]
fn command_line_guide_examples_run() {
    run_documents(&["docs/start/command-line.md", "docs/reference/command-line.md"]);
}

#[test]
fn queue_guide_examples_run() {
    run_documents(&["docs/develop/queues.md", "docs/reference/share-groups.md"]);
}

/// Runs every line in the documents' `sh` blocks that calls `ottla`. A document continues where the previous one ends.
fn run_documents(paths: &[&str]) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    let texts: Vec<String> = paths.iter().map(|path| std::fs::read_to_string(root.join(path)).unwrap()).collect();

    let mut examples = Vec::new();
    for (path, text) in paths.iter().zip(&texts) {
        let lines = text.split("```sh\n").skip(1).flat_map(|block| block.lines().take_while(|line| *line != "```"));
        // A command stands in for the queue's workers, which create its group.
        let worker = "ottla consume jobs --share-group workers --limit 1";
        let lines = lines.map(|line| if line.ends_with("--example worker -- $name & done") { worker } else { line });

        let own: Vec<&str> = lines.filter(|line| line.starts_with("ottla ") || line.contains("| ottla ")).collect();
        assert!(!own.is_empty(), "{path} has no examples");
        examples.extend(own);
    }

    run_in_order(&examples);
}

/// The cluster is initially one empty node. An `ottla start` line replaces it with a new cluster.
fn run_in_order(examples: &[&str]) {
    let dir = TempDir::new("examples");
    let mut cluster = Cluster::own(1);
    for example in examples {
        let words: Vec<&str> = example.split_whitespace().take_while(|word| *word != "#").collect();
        match words[..] {
            ["ottla", "start", "--nodes", count] => {
                cluster = Cluster::own_process(count.parse().unwrap(), &[]).await_brokers();
            }
            ["ottla", "start", "--demo"] => {
                cluster = Cluster::own_process(3, &["--demo"]);
                wait_for_groups(&cluster);
            }
            ["ottla", "start", ref args @ ..] => cluster = Cluster::own_process(1, args),
            _ => run(example, &dir, Some(&cluster)),
        }
    }
}

fn run(example: &str, dir: &TempDir, cluster: Option<&Cluster>) {
    let is_endless = example.contains("--watch") || example.ends_with("# until Ctrl-C");
    let binaries = Path::new(env!("CARGO_BIN_EXE_ottla")).parent().unwrap();
    let mut shell = Command::new("/bin/sh");
    // With `exec`, the signal reaches the command instead of the shell.
    shell.args(["-c", &format!("{}{example}", if is_endless { "exec " } else { "" })]).current_dir(dir.path());
    shell.env_clear().envs(environment()).env("XDG_CONFIG_HOME", dir.path());
    shell.env("PATH", format!("{}:{}", binaries.display(), std::env::var("PATH").unwrap()));
    shell.envs(cluster.map(|cluster| ("OTTLA_BOOTSTRAP", cluster.bootstrap())));
    shell.envs(cluster.and_then(Cluster::registry).map(|url| ("OTTLA_REGISTRY", url)));
    let mut running = Running::spawn(&mut shell);
    if is_endless && running.try_read_line().is_some() {
        running.signal(Signal::INT);
    }
    let outcome = running.wait();
    let announced = example.split_once("# exits with ").and_then(|(_, rest)| rest.split(' ').next()?.parse().ok());
    let is_expected =
        outcome.code == if is_endless { exit::INTERRUPTED } else { exit::SUCCESS } || Some(outcome.code) == announced;
    assert!(is_expected, "`{example}` exited with {}:\n{}{}", outcome.code, outcome.text(), outcome.stderr);
}
