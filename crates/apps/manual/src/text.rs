//! Renders a page for a terminal: its Markdown, with each link as a numbered note at the end of its section.
//!
//! A note has the command that prints the target, on a line of its own so that it can be copied.

use std::fmt::Write as _;
use std::ops::Range;

use ottla_text::shell::Command;
use pulldown_cmark::{Event, LinkType, Tag, TagEnd};

use crate::file::{File, FileKind};
use crate::link::Target;
use crate::manual::{Found, Manual};
use crate::markdown::parse;

/// Replaces these bytes of the source with this text.
type Edit = (Range<usize>, String);

impl Manual {
    /// Returns the text of a page, or of a section with its subsections. Any other file is unchanged.
    #[must_use]
    pub fn to_text(&self, Found { file, section }: &Found<'_>) -> String {
        let source = file.source();
        if file.kind() != FileKind::Page {
            return source.into_owned();
        }

        let span = section.as_ref().map_or(0..source.len(), |section| section.span.clone());
        let mut edits = self.edits(file, &source, &span);
        edits.sort_by_key(|(replaced, _)| (replaced.start, replaced.end));

        let mut text = String::new();
        let mut position = span.start;
        for (replaced, replacement) in edits {
            text.push_str(&source[position..replaced.start]);
            text.push_str(&replacement);
            position = replaced.end;
        }
        text.push_str(&source[position..span.end]);
        format!("{}\n", text.trim())
    }

    /// Returns the edits within `span`. They do not overlap.
    #[expect(clippy::wildcard_enum_match_arm, reason = "the other events are printed as they are written")]
    fn edits(&self, page: &File, source: &str, span: &Range<usize>) -> Vec<Edit> {
        let events = parse(source).into_offset_iter();
        let definitions = events.reference_definitions().iter().map(|(_, definition)| definition.span.clone());
        let mut edits = Vec::from_iter(definitions.filter(|it| span.contains(&it.start)).map(|it| (it, String::new())));

        let mut notes = Notes::default();
        // For each open link or image, what follows its text. `None` leaves its markup as it is.
        let mut endings = Vec::new();
        let mut text_end = span.start;

        for (event, bytes) in events.filter(|(_, bytes)| span.contains(&bytes.start)) {
            let start = bytes.start;
            match event {
                Event::Start(Tag::Heading { .. }) => edits.push((start..start, notes.take())),
                Event::Start(Tag::HtmlBlock) => edits.push((bytes, String::new())),
                Event::Start(Tag::Link { link_type: LinkType::Autolink | LinkType::Email, .. }) => endings.push(None),
                Event::Start(Tag::Link { dest_url, .. }) => {
                    text_end = start + "[".len();
                    edits.push((start..text_end, String::new()));
                    endings.push(Some(format!(" [{}]", notes.add(self.note(page, &dest_url)))));
                }
                Event::Start(Tag::Image { .. }) => {
                    text_end = start + "![".len();
                    edits.push((start..text_end, "(Figure: ".to_owned()));
                    endings.push(Some(")".to_owned()));
                }
                Event::End(TagEnd::Link | TagEnd::Image) => {
                    edits.extend(endings.pop().flatten().map(|ending| (text_end..bytes.end, ending)));
                    text_end = bytes.end;
                }
                _ => text_end = bytes.end,
            }
        }

        let separator = if source[..span.end].ends_with("\n\n") { "" } else { "\n" };
        edits.push((span.end..span.end, format!("{separator}{}", notes.take())));
        edits
    }

    fn note(&self, page: &File, link: &str) -> String {
        match self.resolve(page, link) {
            Target::Manual(file, anchor) => Command::new("docs").arg(file.address(anchor)).to_string(),
            Target::Console(_) => format!("{link} (on a running node)"),
            Target::Web => link.to_owned(),
            Target::Repository(path) => format!("{path} (in the repository)"),
        }
    }
}

#[derive(Debug, Default)]
struct Notes {
    /// How many notes the earlier sections have.
    printed: usize,
    pending: Vec<String>,
}

impl Notes {
    /// Returns the note's number. Links of one section to the same target share a note.
    fn add(&mut self, note: String) -> usize {
        let index = self.pending.iter().position(|pending| *pending == note).unwrap_or_else(|| {
            self.pending.push(note);
            self.pending.len() - 1
        });
        self.printed + index + 1
    }

    /// Returns the pending notes as a paragraph.
    fn take(&mut self) -> String {
        let mut paragraph = String::new();
        for note in self.pending.drain(..) {
            self.printed += 1;
            writeln!(paragraph, "  [{}] {note}", self.printed).expect("writing to a string cannot fail");
        }

        if !paragraph.is_empty() {
            paragraph.push('\n');
        }
        paragraph
    }
}
