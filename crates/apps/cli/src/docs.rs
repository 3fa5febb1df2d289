//! `ottla docs`: the manual. It needs no cluster, because the pages on recovery are read while none runs.

use clap::Args;
use ottla_manual::{File, FileKind, Manual, NotFound};
use ottla_operations::shell::Command;
use serde::Serialize;

use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::output::{self, Report, Table};
use crate::terminal::Format;

/// How many sections a search lists.
const MAX_HITS: usize = 10;

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla docs                                   # list the pages",
    "ottla docs operate/security",
    "ottla docs troubleshoot/problems#fenced_brokers",
    "ottla docs --search lost disk",
    "ottla docs deploy/systemd/ottla.service > ottla.service",
]))]
pub(crate) struct DocsArgs {
    /// The page to print: its name, the end of its name, or a link to it. PAGE#SECTION prints one section. Several
    /// words are searched for.
    #[arg(value_name = "PAGE|WORDS", allow_negative_numbers = true)]
    words: Vec<String>,
    /// List the sections that match the words best, even if there is only one word.
    #[arg(short, long, requires = "words")]
    search: bool,
}

#[derive(Debug, Serialize)]
struct Item {
    /// The argument of `ottla docs` that prints it.
    name: String,
    title: String,
    /// The whole text if it was requested, an excerpt in a search, and absent in the list of pages.
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<String>,
}

pub(crate) fn run(args: &DocsArgs, cx: &Context) -> Result<()> {
    let manual = Manual::load();
    match &args.words[..] {
        [] => list(&manual, cx),
        [page] if !args.search => print(&manual, page, cx),
        words => search(&manual, &words.join(" "), cx),
    }
}

fn list(manual: &Manual, cx: &Context) -> Result<()> {
    let entries = manual.contents().into_iter().flat_map(|part| part.entries);
    let items = Vec::from_iter(
        entries.filter_map(|entry| Some(Item { name: entry.file?.name().to_owned(), title: entry.title, text: None })),
    );

    cx.print(&Report::new("Page", &items).table(table(&items)))?;
    if cx.format() == Format::Table {
        cx.note("Print a page with `ottla docs PAGE`, or find one with `ottla docs --search WORDS`.");
    }
    Ok(())
}

fn print(manual: &Manual, page: &str, cx: &Context) -> Result<()> {
    let found = manual.find(page).map_err(|error| explain(manual, error))?;
    let name = found.file.address(found.section.as_ref().map(|section| section.anchor.as_str()));
    if found.file.kind() == FileKind::Image {
        return Err(Error::usage(format!("{name} is an image")).hint(format!("open /docs/{name} in the web console")));
    }

    let text = manual.to_text(&found);
    if !cx.format().is_json() {
        return output::write_bytes(text.as_bytes());
    }

    let title = found.section.map_or_else(|| found.file.title(), |section| section.heading);
    cx.print(&Report::new("Page", [Item { name, title, text: Some(text) }]))
}

fn search(manual: &Manual, query: &str, cx: &Context) -> Result<()> {
    let hits = manual.search(query, MAX_HITS).into_iter();
    let items = Vec::from_iter(hits.map(|hit| Item { name: hit.address, title: hit.title, text: Some(hit.excerpt) }));
    let advice = "The manual has none of these words. For a failure, start at `ottla docs troubleshoot`.";
    let report = Report::new("Page", &items).if_empty(advice);
    if cx.format() != Format::Table {
        return cx.print(&report.table(table(&items)));
    }

    // An excerpt is too long for a column.
    let paragraph = |Item { name, title, text }: &Item| {
        let excerpt = text.iter().filter(|text| !text.is_empty()).map(|text| format!("  {text}"));
        let command = format!("  {}", Command::new("docs").arg(name));
        Vec::from_iter([title.clone()].into_iter().chain(excerpt).chain([command]))
    };
    cx.print(&items.iter().map(paragraph).fold(report, Report::lines))
}

fn table(items: &[Item]) -> Table {
    Table::new(["PAGE", "TITLE"], items.iter().map(|item| [item.name.as_str().into(), item.title.as_str().into()]))
}

fn explain(manual: &Manual, error: NotFound<'_>) -> Error {
    let offer = |error: Error, file: &File| {
        let command = Command::new("docs").arg(file.name());
        error.hint(format!("{command}    # {}", file.title()))
    };

    match error {
        NotFound::Ambiguous { name, candidates } => {
            candidates.into_iter().fold(Error::usage(format!("several pages are named \"{name}\"")), offer)
        }
        NotFound::Unknown { name, similar } => {
            // People often type only the end of a name, so a typo is compared with that too.
            let files = manual.contents().into_iter().flat_map(|part| part.entries).filter_map(|entry| entry.file);
            let names = files.flat_map(|file| [file.name(), file.name().rsplit('/').next().unwrap_or_default()]);

            let error = similar.into_iter().fold(Error::not_found("page", &name, names), offer);
            error.hint(Command::new("docs").flag("--search").arg(&name).to_string())
        }
        NotFound::NoSection { file, anchor } => {
            let anchors = Vec::from_iter(file.sections().into_iter().map(|section| section.anchor));
            let error = Error::new(Exit::NotFound, format!("{} has no section \"{anchor}\"", file.name()));
            let error = if anchors.is_empty() { error } else { error.why(format!("it has {}", anchors.join(", "))) };
            offer(error.suggest(&anchor, &anchors), file)
        }
    }
}
