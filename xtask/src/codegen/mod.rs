//! Generates the message types of `protocol` from Apache Kafka's JSON definitions.

mod bodies;
mod emit;
mod fetch;
mod model;
mod names;
mod schema;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail};

use self::model::{Kind, Message};
use crate::workspace::Workspace;

/// The path of the file that lists the definitions as Rust tables. Only the codec tests use it.
const SCHEMA: &str = "crates/core/protocol/tests/messages/schema/tables.rs";

pub(crate) struct Options {
    /// The directory of the definitions. If `None`, the definitions are downloaded.
    pub(crate) definitions: Option<PathBuf>,
    /// Compare with the committed files instead of writing them.
    pub(crate) check: bool,
}

/// Generates the files, then writes them or compares them with the committed ones.
pub(crate) fn run(workspace: &Workspace, options: &Options) -> Result<()> {
    let definitions = match &options.definitions {
        Some(dir) => dir.clone(),
        None => fetch::definitions(&workspace.target.join("kafka-definitions"))?,
    };
    let messages = load(&definitions)?;
    let dir = workspace.root.join("crates/core/protocol/src/messages");
    let mut files: BTreeMap<PathBuf, String> = BTreeMap::new();
    for message in &messages {
        files.insert(dir.join(format!("{}.rs", names::snake(&message.name))), emit::message(message)?);
    }
    files.insert(dir.join("mod.rs"), bodies::module(&messages));
    files.insert(dir.join("api_key.rs"), bodies::api_keys(&messages));
    files.insert(workspace.root.join(SCHEMA), schema::tables(&messages));
    let files = format(files, &workspace.root)?;
    if options.check { compare(&dir, &files) } else { write(&dir, &files) }
}

/// Loads the definitions that have at least one valid version, sorted by name.
fn load(definitions: &Path) -> Result<Vec<Message>> {
    let mut messages = Vec::new();
    for part in ["common/message", "common/metadata", "message"] {
        let dir = definitions.join(part);
        let entries = fs::read_dir(&dir).with_context(|| format!("reading the definitions in {}", dir.display()))?;
        for entry in entries {
            let path = entry?.path();
            if path.extension().is_some_and(|e| e == "json") {
                let text = fs::read_to_string(&path)?;
                let message = Message::parse(&text).with_context(|| format!("reading {}", path.display()))?;
                // The records of tiered storage are framed like metadata records, but are not in the metadata log.
                let is_remote = part == "message";
                messages.extend(
                    message.map(|it| if is_remote { Message { kind: Kind::Data, api_key: None, ..it } } else { it }),
                );
            }
        }
    }
    messages.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(messages)
}

/// Runs rustfmt over every file, so that the committed code is formatted like the rest.
fn format(files: BTreeMap<PathBuf, String>, root: &Path) -> Result<BTreeMap<PathBuf, String>> {
    files
        .into_iter()
        .map(|(path, text)| {
            let text = rustfmt(&text, root).with_context(|| format!("formatting {}", path.display()))?;
            Ok((path, text))
        })
        .collect()
}

fn rustfmt(text: &str, root: &Path) -> Result<String> {
    use std::io::Write as _;
    let mut child = Command::new("rustfmt")
        .args(["--edition", "2024", "--config-path"])
        .arg(root)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .context("starting rustfmt (rustup component add rustfmt)")?;
    let mut stdin = child.stdin.take().context("rustfmt has no standard input")?;
    let input = text.to_owned();
    let writer = std::thread::spawn(move || stdin.write_all(input.as_bytes()));
    let output = child.wait_with_output()?;
    writer.join().ok().context("the thread that feeds rustfmt panicked")??;
    if !output.status.success() {
        bail!("rustfmt rejected the generated code");
    }
    Ok(String::from_utf8(output.stdout)?)
}

fn write(dir: &Path, files: &BTreeMap<PathBuf, String>) -> Result<()> {
    fs::create_dir_all(dir)?;
    for stale in stale(dir, files)? {
        fs::remove_file(stale)?;
    }
    for (path, text) in files {
        if fs::read_to_string(path).ok().as_ref() != Some(text) {
            fs::write(path, text)?;
        }
    }
    println!("wrote {} files", files.len());
    Ok(())
}

fn compare(dir: &Path, files: &BTreeMap<PathBuf, String>) -> Result<()> {
    let mut differing = stale(dir, files)?;
    differing
        .extend(files.iter().filter(|(p, t)| fs::read_to_string(p).ok().as_ref() != Some(*t)).map(|(p, _)| p.clone()));
    if differing.is_empty() {
        println!("{} generated files are current", files.len());
        return Ok(());
    }
    for path in &differing {
        println!("differs: {}", path.display());
    }
    bail!("{} generated files differ: run `cargo xtask codegen` and commit", differing.len())
}

/// Returns the files in `dir` that the generator no longer produces.
fn stale(dir: &Path, files: &BTreeMap<PathBuf, String>) -> Result<Vec<PathBuf>> {
    let mut stale = Vec::new();
    if dir.exists() {
        for entry in fs::read_dir(dir)? {
            let path = entry?.path();
            if !files.contains_key(&path) {
                stale.push(path);
            }
        }
    }
    Ok(stale)
}
