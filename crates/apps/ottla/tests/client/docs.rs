//! `ottla docs`. None of these tests has a cluster.

use std::process::Stdio;

use ottla_health::Kind;

use crate::harness::{Outcome, Running};
use crate::testkit::{HelpPage, command, exit};

fn docs(args: &[&str]) -> Outcome {
    Running::spawn(command(&["docs"]).args(args)).wait()
}

/// Runs a command that Ottla has printed, and returns its output.
fn follow(line: &str) -> String {
    let args = line.strip_prefix("ottla docs").unwrap().split_whitespace().map(|word| word.trim_matches('\''));
    docs(&Vec::from_iter(args.take_while(|word| !["#", ">"].contains(word)))).success()
}

fn commands_in(text: &str) -> Vec<&str> {
    text.lines().filter_map(|line| Some(&line[line.find("ottla docs ")?..])).collect()
}

#[test]
fn examples_print_something() {
    let page = HelpPage { command: "ottla docs".to_owned(), text: docs(&["--help"]).success() };
    let examples = Vec::from_iter(page.section("Examples:"));

    assert!(!examples.is_empty());
    examples.iter().for_each(|example| assert!(!follow(example.trim()).is_empty(), "{example}"));
}

#[test]
fn list_starts_with_the_introduction_and_has_the_deployment_files() {
    let names = docs(&["-o", "name"]).success();
    assert!(names.starts_with("README\n") && names.contains("\ndeploy/systemd/ottla.service\n"), "{names}");

    let unit = include_str!("../../../../../deploy/systemd/ottla.service");
    assert_eq!(docs(&["ottla.service"]).success(), unit);
}

#[test]
fn section_is_printed_alone_with_links_that_can_be_followed() {
    let text = docs(&["http://localhost:9080/docs/reference/glossary#observer"]).success();
    assert!(text.starts_with("## Observer\n") && text.matches("## ").count() == 1, "{text}");
    assert!(follow(commands_in(&text)[0]).starts_with("## Voter\n"));

    let item = docs(&["glossary#observer", "-o", "json"]).json()["items"][0].take();
    assert_eq!([&item["name"], &item["title"], &item["text"]], ["reference/glossary#observer", "Observer", &text]);
}

#[test]
fn every_problem_names_its_section() {
    for kind in Kind::ALL {
        assert!(follow(kind.docs_command()).starts_with(&format!("### {}\n", kind.name())), "{kind:?}");
    }
}

#[test]
fn search_prints_the_command_for_each_hit() {
    let hits = docs(&["--search", "Restore", "points"]).success();
    assert!(follow(commands_in(&hits)[0]).starts_with("## Restore point\n"), "{hits}");

    assert_eq!(docs(&["--search", "zqzq", "-o", "json"]).json()["items"], serde_json::json!([]));
}

#[test]
fn messages_of_clients_find_their_page_as_they_are_pasted() {
    for message in [
        "Connection to node -1 could not be established",
        "Timed out waiting for a node assignment",
        "--search org.apache.kafka.clients.consumer.CommitFailedException:",
        "--search RecordTooLargeException",
        "Group authorization failed",
    ] {
        let names = docs(&Vec::from_iter(message.split(' ').chain(["-o", "name"]))).success();
        assert!(names.lines().take(3).any(|name| name == "troubleshoot/errors"), "{message}: {names}");
    }

    assert!(docs(&["--search", "--", "--join-bundle"]).success().contains("--join-bundle"));
}

#[test]
fn wrong_name_gets_the_candidates() {
    let ambiguous = docs(&["security"]).failure(exit::USAGE);
    let titles = Vec::from_iter(commands_in(&ambiguous).into_iter().map(follow));
    assert!(titles.len() == 2 && titles[0] != titles[1], "{ambiguous}");

    for (name, advice) in [
        ("glosary", "did you mean \"glossary\""),
        ("operate", "ottla docs operate/security"),
        ("glossary#votter", "did you mean \"voter\""),
        ("lost disk", "ottla docs 'lost disk' --search"),
    ] {
        let error = docs(&[name]).failure(exit::NOT_FOUND);
        assert!(error.contains(advice), "{error}");
    }
}

#[test]
fn closed_pipe_is_no_error() {
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);

    let outcome = Running::spawn_with_stdout(&mut command(&["docs", "glossary"]), Stdio::from(writer)).wait();
    assert_eq!((outcome.code, outcome.stderr.as_str()), (exit::SUCCESS, ""));
}
