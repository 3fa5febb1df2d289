//! The table of contents: `docs/SUMMARY.md`, and the files from outside `docs/`.

use pulldown_cmark::{Event, Tag, TagEnd};

use crate::file::File;
use crate::link::Target;
use crate::manual::Manual;
use crate::markdown::{parse, plain_text};

pub(crate) const SUMMARY: &str = "docs/SUMMARY.md";

/// A top-level division of the contents, such as "Operate".
#[derive(Debug)]
pub struct Part<'a> {
    /// The heading.
    pub title: String,
    /// The lines below it.
    pub entries: Vec<Entry<'a>>,
}

/// One line of the contents.
#[derive(Debug)]
pub struct Entry<'a> {
    /// The text of the line.
    pub title: String,
    /// `None` if the line only heads the nested entries that follow it.
    pub file: Option<&'a File>,
    /// Whether the line belongs to the last one that is not nested.
    pub is_nested: bool,
}

impl Manual {
    /// Returns the contents in reading order.
    #[must_use]
    pub fn contents(&self) -> Vec<Part<'_>> {
        let outside_docs = self.files.iter().filter(|file| !file.path.starts_with("docs/"));
        let entries = outside_docs.map(|file| Entry { title: file.title(), file: Some(file), is_nested: false });

        let mut parts = self.summary();
        parts.push(Part { title: "Changelog and deployment files".to_owned(), entries: entries.collect() });
        parts
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "the other events are the text of a heading or a link")]
    fn summary(&self) -> Vec<Part<'_>> {
        let summary = self.at(SUMMARY).expect("a test reads the contents");
        let source = summary.source();
        let mut parts = Vec::<Part<'_>>::new();
        let mut list_depth = 0;
        let mut file = None;
        let mut text = String::new();

        for event in parse(&source) {
            match event {
                Event::Start(Tag::List(_)) => list_depth += 1,
                Event::End(TagEnd::List(_)) => list_depth -= 1,
                Event::Start(Tag::Heading { .. }) => text.clear(),
                Event::End(TagEnd::Heading(_)) => parts.push(Part { title: text.clone(), entries: Vec::new() }),
                Event::Start(Tag::Link { dest_url, .. }) => {
                    text.clear();
                    file = self.listed_file(summary, &dest_url);
                }
                Event::End(TagEnd::Link) => {
                    let part = parts.last_mut().expect("the summary starts with a heading");
                    part.entries.push(Entry { title: text.clone(), file, is_nested: list_depth > 1 });
                }
                other => text.push_str(plain_text(&other)),
            }
        }
        parts
    }

    /// The heading of a group has an empty link, which leads to the summary itself.
    fn listed_file(&self, summary: &File, link: &str) -> Option<&File> {
        let Target::Manual(file, _) = self.resolve(summary, link) else { return None };
        self.at(&file.path).filter(|file| file.path != SUMMARY)
    }
}
