//! Names that clients choose stay text in every command, output format and response of the console.

mod tools;

use std::collections::BTreeSet;
use std::process::{Command, Output};
use std::{fs, thread};

use ottla_operations::registry::SubjectVersion;
use ottla_operations::shell;
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::testkit::{CSRF, Client, Node, TempDir, command, exit, http, poll_until, socket_address};

/// Generated from the definitions of the commands.
const REFERENCE: &str = include_str!("../../../../../../docs/reference/commands.md");
/// Every hostile name contains this, so that the checks can find the name in whatever form it is printed.
const MARK: &str = "zq";
/// For `admin:secret`.
const ADMIN: &str = "Authorization: Basic YWRtaW46c2VjcmV0";
/// Follows a line feed in a name.
const FORGED: &str = "FORGED";
const CONTROLS: &str = "\x1b\x7f\r\u{85}\u{9b}\u{200f}\u{2028}\u{202e}\u{2066}";
const SHELL_SYNTAX: &str = "'\"; echo $(echo a) $0 * ~ \\ ! | & <b> %s,#:1";

/// These run in order. `NAME`, `USER`, `SUBJECT` and `TOPIC` stand for the fields of [`Names`], and `FILE` for a
/// schema. A `!` marks a command that must fail.
const SCRIPT: &[&str] = &[
    "! produce -- TOPIC a",
    "topic create -- TOPIC",
    "produce -X client.id=NAME --transactional-id=NAME -- TOPIC a b",
    "! group describe -- NAME",
    "group seek --create --to @earliest --topic=TOPIC --yes -- NAME",
    "group seek --to +1 --yes -- NAME",
    "! group seek --to +1 -- NAME",
    "! consume --group=NAME --from 1 -- TOPIC",
    "! consume --share-group=NAME --from 1 -- TOPIC",
    "group list",
    "! group list NAME",
    "! group NAME",
    "! group lag --output=NAME",
    "! group seek --to=NAME -- NAME",
    "group describe -- NAME",
    "group lag -- NAME",
    "group explain -- NAME",
    "! group dead-letters list -- NAME",
    "! group dead-letters redrive -- NAME",
    "config set --group=NAME consumer.session.timeout.ms=50000",
    "config get --group=NAME",
    "config explain --group=NAME consumer.session.timeout.ms",
    "config unset --group=NAME consumer.session.timeout.ms",
    "config set --topic=TOPIC max.message.bytes=2000000",
    "topic list",
    "topic describe -- TOPIC",
    "topic analyze -- TOPIC",
    "topic trace --partition 0 --offset 0 -- TOPIC",
    "topic which-partition --key=NAME -- TOPIC",
    "topic add-partitions --add 1 --dry-run -- TOPIC",
    "topic trim --before @latest --dry-run -- TOPIC",
    "topic delete --dry-run -- TOPIC",
    "group delete-offsets --topic=TOPIC --dry-run -- NAME",
    "! group delete -- NAME",
    "client list --all",
    "client describe -- NAME",
    "txn list",
    "txn describe -- NAME",
    "! txn abort -- NAME",
    "schema register --subject=SUBJECT FILE",
    "! schema register --subject=SUBJECT OTHER_FILE",
    "schema check --subject=SUBJECT:1 FILE",
    "schema list",
    "schema get -- SUBJECT:1",
    "schema diff -- SUBJECT:1 SUBJECT:1",
    "schema config -- SUBJECT",
    "schema delete --dry-run -- SUBJECT:",
    "! acl check --principal=User:NAME --group=NAME --operation read",
    "acl add --principal=User:USER --group=USER --operation read,describe",
    "acl list",
    "acl remove --principal=User:USER --operation describe --group=USER --yes",
    "user create --generate -- USER",
    "! user create --generate -- USER",
    "user password --generate -- USER",
    "user list",
    "user delete --dry-run -- USER",
    "quota set --user=NAME --client-id=NAME --produce 1GiB --fetch 1GiB",
    "quota list",
    "export --only schemas,users,acls,quotas",
    "quota delete --user=NAME --client-id=NAME --yes fetch",
    "cluster events",
    "cluster health",
    "doctor",
    "migrate check",
];

/// See `visit_files`.
const APPLY: &str = "apply --check";

/// These commands handle no names of clients' choice, except those of topics, whose characters Kafka restricts.
const WITHOUT_NAMES: &[&str] = &[
    "backup",
    "bench",
    "broker",
    "cluster features",
    "cluster heal",
    "cluster info",
    "cluster quorum",
    "cluster voter",
    "completion",
    "console",
    "docs",
    "fault kill-node",
    "fault start-node",
    "fault stop-node",
    "partition",
    "profile",
    "recover",
    "rekey",
    "sim",
    "start",
];

/// The names for one run of `SCRIPT`, each as hostile as its kind may be.
#[derive(Clone)]
struct Names {
    format: &'static str,
    /// For a group, a client or a transactional id.
    name: String,
    user: String,
    subject: String,
    topic: String,
}

impl Names {
    fn new(format: &'static str, start: &str) -> Self {
        let id = format!("{MARK}{format}");
        Self {
            format,
            name: format!("{start}{id}\n{FORGED}\t`{CONTROLS}{SHELL_SYNTAX}"),
            user: format!("{start}{id}{SHELL_SYNTAX}"),
            subject: format!("{start}{id}\u{202e}{SHELL_SYNTAX}"),
            topic: format!("--{id}"),
        }
    }

    fn for_each_format() -> [Self; 3] {
        [Self::new("table", "--"), Self::new("json", "@"), Self::new("tsv", "=")]
    }

    fn fill(&self, word: &str) -> String {
        let word = word.replace("SUBJECT", &self.subject).replace("USER", &self.user);
        word.replace("TOPIC", &self.topic).replace("NAME", &self.name)
    }

    fn is_named_by(&self, word: &str, command: &[String]) -> bool {
        if command.starts_with(&["schema".to_owned(), "delete".to_owned()]) {
            return word.parse::<SubjectVersion>().is_ok_and(|it| it.subject == self.subject);
        }

        let word = word.strip_prefix("User:").unwrap_or(word);
        let is_offset = word.starts_with(&format!("{}-0=", self.topic));
        is_offset || [&self.name, &self.user, &self.subject, &self.topic].iter().any(|name| *name == word)
    }
}

/// Returns the arguments of each call of `ottla` in a line, as `shell` splits them.
fn split(shell: &str, line: &str) -> Vec<Vec<String>> {
    let script = format!(r#"ottla() {{ cat; printf '%s\0' "$@" END; }}; {line}"#);
    let output = Command::new(shell).args(["-c", &script]).output().unwrap();
    assert!(output.status.success() && output.stderr.is_empty(), "{line}: {output:?}");

    let text = String::from_utf8(output.stdout).unwrap();
    assert!(text.ends_with("END\0"), "{line} runs something else: {text:?}");
    text.split_terminator("END\0").map(|call| call.split_terminator('\0').map(str::to_owned).collect()).collect()
}

/// Checks output, and collects the suggested commands that contain a name.
fn check_text(text: &str, commands: &mut BTreeSet<String>) {
    assert!(!text.contains(|character| CONTROLS.contains(character)), "control characters: {text:?}");

    for line in text.lines() {
        assert!(!line.trim_start().starts_with(FORGED), "a name has started a line: {text}");
        match serde_json::from_str(line) {
            Ok(json) => for_each_string(&json, &mut |text| collect_commands(text, commands)),
            Err(_) => collect_commands(line, commands),
        }
    }
}

fn for_each_string(json: &Value, visit: &mut impl FnMut(&str)) {
    match json {
        Value::String(text) => visit(text),
        Value::Array(items) => items.iter().for_each(|item| for_each_string(item, visit)),
        Value::Object(fields) => fields.values().for_each(|field| for_each_string(field, visit)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// A command ends at a backquote, or with its line.
fn collect_commands(line: &str, commands: &mut BTreeSet<String>) {
    for command in line.split('`').filter_map(|part| Some(&part[part.find("ottla ")?..])) {
        // `ottla` is also the name of a client, and of its library.
        let noun = command.split(' ').nth(1).unwrap_or_default();
        if command.contains(MARK) && REFERENCE.contains(&format!("\n## ottla {noun}\n")) {
            commands.insert(command.to_owned());
        }
    }
}

/// Asserts that each name in a command arrives whole, and not as a flag.
fn check_command(line: &str, all_names: &[Names]) {
    for words in split("sh", line) {
        for (index, word) in words.iter().enumerate().filter(|(_, word)| word.contains(MARK)) {
            let is_flag = word.starts_with('-') && !words[..index].contains(&"--".to_owned());
            let value = if is_flag { word.split_once('=').map_or("", |(_, value)| value) } else { word };
            assert!(all_names.iter().any(|names| names.is_named_by(value, &words)), "{line} has the word {word:?}");
        }
    }
}

/// Runs and checks the lines of a script. `run` takes the words of one, and adds the format and the connection.
fn run_script(script: &[&str], names: &Names, dir: &TempDir, run: impl Fn(&[String]) -> Output) -> BTreeSet<String> {
    let mut commands = BTreeSet::new();

    for line in script {
        let step = line.trim_start_matches("! ");
        let file_or_name =
            |word: &str| if word.ends_with("FILE") { dir.join(&format!("{word}.avsc")) } else { names.fill(word) };
        let output = run(&Vec::from_iter(step.split(' ').map(file_or_name)));

        // The checks of the whole cluster fail or not, depending on what the other runs have done.
        let is_done = [exit::SUCCESS, exit::CHECK_FAILED].contains(&output.status.code().unwrap());
        assert!(if step == *line { is_done } else { !output.status.success() }, "{line}: {output:?}");
        check_output(&output, names, &mut commands);
    }

    commands
}

fn check_output(output: &Output, names: &Names, commands: &mut BTreeSet<String>) {
    let stdout = str::from_utf8(&output.stdout).unwrap();
    check_text(stdout, commands);
    check_text(str::from_utf8(&output.stderr).unwrap(), commands);

    if names.format == "tsv" {
        let is_formula = |cell: &str| cell.starts_with(['=', '+', '-', '@']) && cell.contains(MARK);
        assert!(!stdout.split(['\t', '\n']).any(is_formula), "{stdout}");
    }
}

/// Returns a command that has `flags` before its `--`, if it has one.
fn command_with(words: &[impl AsRef<str>], flags: &[&str]) -> Command {
    let words = Vec::from_iter(words.iter().map(AsRef::as_ref));
    let (before, after) = words.split_at(words.iter().position(|word| *word == "--").unwrap_or(words.len()));
    command(&[before, flags, after].concat())
}

/// Returns the name for a parameter of the console's API, if it takes one.
fn name_for<'a>(path: &str, parameter: &str, names: &'a Names) -> Option<&'a str> {
    match parameter {
        "name" if path.contains("topic") || path.contains("configs") => Some(&names.topic),
        "topic" => Some(&names.topic),
        "name" if path.contains("subject") => Some(&names.subject),
        "subject" => Some(&names.subject),
        "name" | "resource_name" => Some(&names.user),
        "id" | "group" | "client_id" | "transactional_id" => Some(&names.name),
        _ => None,
    }
}

/// Sends every query of the console's API, and a dry run of every change.
fn visit_console(node: &Node, names: &Names, commands: &mut BTreeSet<String>) {
    for (path, operations) in ottla_console::openapi()["paths"].as_object().unwrap() {
        let url = format!("/api/v1/console{path}");
        if let Some(parameters) = operations["get"]["parameters"].as_array() {
            let keys = parameters.iter().filter_map(|parameter| parameter["name"].as_str());
            let query = Vec::from_iter(keys.filter_map(|key| Some((key, name_for(path, key, names)?))));
            check_text(&get(node, &format!("{url}?{}", serde_urlencoded::to_string(query).unwrap())), commands);
        }

        let examples = &operations["post"]["requestBody"]["content"]["application/json"]["schema"]["examples"];
        for mut body in examples.as_array().cloned().unwrap_or_default() {
            for (key, value) in body.as_object_mut().unwrap() {
                if let Some(name) = name_for(path, key, names) {
                    *value = json!(name);
                }
            }

            let stream = Client::connect(node.http).stream;
            let response =
                http::exchange(stream, &format!("POST {url}?dry_run=true"), &[CSRF, ADMIN], &body.to_string());
            check_text(&response.unwrap().2, commands);
        }
    }

    for path in ["/metrics", "/api/v1/groups", "/api/v1/state"] {
        let text = get(node, path);
        assert!(text.contains(MARK), "{path}: {text}");
        check_text(&text, commands);
    }

    let registry = socket_address(&node.lines.expect("Node is ready")["registry"]);
    let subjects = http::get(registry, "/subjects", &[ADMIN]).2;
    assert!(subjects.contains(MARK), "{subjects}");
    check_text(&subjects, commands);
}

/// Compares the cluster with an export whose quotas differ.
fn visit_files(node: &Node, dir: &TempDir, commands: &mut BTreeSet<String>) {
    let exported = String::from_utf8(run(node, "admin", "table", &["export", "--only", "quotas"]).stdout).unwrap();
    fs::write(dir.join("cluster.yaml"), exported.replace("1073741824", "1024")).unwrap();

    for format in ["table", "json", "tsv"] {
        let output = run(node, "admin", format, &Vec::from_iter(APPLY.split(' ').chain([&*dir.join("cluster.yaml")])));
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(output.status.code() == Some(exit::CHECK_FAILED) && printed.contains(MARK), "{printed}");
        check_text(&printed, commands);
    }
}

/// Starts a node with the super user `admin`, and the users `guest` and `*`, who have no permissions.
fn start_node() -> Node {
    let settings = [
        "listeners=SASL_PLAINTEXT://127.0.0.1:9092",
        "security.inter.broker.protocol=SASL_PLAINTEXT",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
         required username=admin password=secret user_admin=secret user_guest=secret user_*=secret;",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:admin",
    ];
    Node::start_empty(&Vec::from_iter(settings.into_iter().flat_map(|setting| ["--set", setting])))
}

fn run(node: &Node, user: &str, format: &str, words: &[impl AsRef<str>]) -> Output {
    let registry = format!("http://{}", socket_address(&node.lines.expect("Node is ready")["registry"]));
    let bootstrap = node.kafka.to_string();
    let username = format!("sasl.username={user}");

    let mut flags = vec!["-o", format, "-b", &bootstrap, "--registry", &registry];
    flags.extend(["-X", "security.protocol=SASL_PLAINTEXT", "-X", "basic.auth.credentials.source=SASL_INHERIT"]);
    flags.extend(["-X", "sasl.mechanism=PLAIN", "-X", &username, "-X", "sasl.password=secret"]);
    command_with(words, &flags).output().unwrap()
}

fn be_denied(node: &Node, user: &str, words: &[&str]) {
    // Health ignores the lookups of Ottla's own tools.
    let output = run(node, user, "table", &[words, &["-X", "client.id=app"]].concat());
    assert_eq!(output.status.code(), Some(exit::NOT_AUTHORIZED), "{output:?}");
}

fn get(node: &Node, path: &str) -> String {
    http::get(node.http, path, &[ADMIN]).2
}

#[test]
fn hostile_names_stay_text_in_every_command_format_and_response() {
    let all_names = Names::for_each_format();
    let dir = TempDir::new("names");
    fs::write(dir.join("FILE.avsc"), r#""int""#).unwrap();
    fs::write(dir.join("OTHER_FILE.avsc"), r#""string""#).unwrap();

    let node = start_node();
    be_denied(&node, "guest", &["group", "describe", &all_names[2].name]);

    let mut commands = thread::scope(|scope| {
        let run_all = |names: &Names| run_script(SCRIPT, names, &dir, |words| run(&node, "admin", names.format, words));
        let runs = Vec::from_iter(all_names.iter().map(|names| scope.spawn(move || run_all(names))));
        BTreeSet::from_iter(runs.into_iter().flat_map(|run| run.join().unwrap()))
    });
    for format in ["ndjson", "name"] {
        for noun in ["acl", "client", "group", "quota", "schema", "txn", "user"] {
            let output = run(&node, "admin", format, &[noun, "list"]);
            assert!(output.status.success(), "{output:?}");
            check_text(str::from_utf8(&output.stdout).unwrap(), &mut commands);
        }
    }
    visit_console(&node, &all_names[0], &mut commands);
    visit_files(&node, &dir, &mut commands);

    for verb in ["acl add", "config unset", "group delete", "group seek", "quota set", "schema delete", "topic create"]
    {
        assert!(commands.iter().any(|line| line.starts_with(&format!("ottla {verb} "))), "{verb}: {commands:#?}");
    }
    commands.iter().for_each(|line| check_command(line, &all_names));
}

#[test]
fn every_command_gets_hostile_names_or_is_exempt() {
    let usages = REFERENCE.lines().filter_map(|line| line.strip_prefix("Usage: ottla "));
    let verbs = usages.filter(|usage| !usage.contains("COMMAND")).filter_map(|usage| usage.split(['[', '<']).next());
    let verbs = Vec::from_iter(verbs);
    assert!(verbs.contains(&"group lag "), "{verbs:?}");

    for verb in verbs {
        let verb = format!("{} ", verb.trim_end());
        let mut lines = tools::SCRIPTS.into_iter().chain([SCRIPT, &[APPLY]]).flatten();
        let is_in_script = lines.any(|line| format!("{} ", line.trim_start_matches("! ")).starts_with(&verb));
        let is_exempt = WITHOUT_NAMES.iter().any(|exempt| verb.starts_with(&format!("{exempt} ")));
        assert!(is_in_script || is_exempt, "add this command to SCRIPT: {verb}");
    }
}

#[test]
fn health_suggests_no_acl_for_a_wildcard() {
    let node = start_node();
    be_denied(&node, "guest", &["produce", "news", "a"]);
    be_denied(&node, "*", &["produce", "news", "a"]);
    be_denied(&node, "guest", &["produce", "*", "a"]);
    be_denied(&node, "guest", &["group", "describe", "*"]);

    let health = poll_until(|| get(&node, "/api/v1/console/health"), |it| it.matches(" to use ").count() == 4);
    assert!(health.contains("ottla acl add --principal User:guest --topic news"), "{health}");
    assert!(!health.contains("*'"), "{health}");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(50))]

    #[test]
    fn shell_receives_any_name_unchanged(name in r"([ -~\t\n\x1b\x{9b}\x{202e}]|[-'`\\%\n]|\PC){0,12}") {
        let line = shell::Command::new("a").option("--b", &name).arg(&name).to_string();
        prop_assert!(!line.contains(|it| it == '\n' || it == '`' || CONTROLS.contains(it)), "{line:?}");

        let joined = format!("--b={name}");
        let expected = if name.starts_with('-') { ["a", &joined, "--", &name] } else { ["a", &name, "--b", &name] };
        // Older versions of `sh` cannot write a final line feed.
        let shell = if name.ends_with('\n') { "bash" } else { "sh" };
        prop_assert_eq!(split(shell, &line), [expected]);
    }
}
