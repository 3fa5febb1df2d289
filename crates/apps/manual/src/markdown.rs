//! The dialect of the pages, and their sections.

use std::collections::HashMap;
use std::ops::Range;

use pulldown_cmark::{Event, HeadingLevel, Options, Parser, Tag, TagEnd};

use crate::file::{File, FileKind};

/// A heading and the text up to the next heading.
#[derive(Debug, Clone)]
pub struct Section {
    /// The heading, without markup.
    pub heading: String,
    /// The id that GitHub gives to the heading.
    pub anchor: String,
    pub(crate) level: HeadingLevel,
    /// The bytes of the page's source that have this section and its subsections.
    pub(crate) span: Range<usize>,
    /// The text without markup, with one line per paragraph, list item, table row or line of code.
    pub(crate) body: String,
}

impl Section {
    /// Returns whether the heading is the title of its page.
    #[must_use]
    pub fn is_title(&self) -> bool {
        self.level == HeadingLevel::H1
    }
}

impl File {
    /// Returns the sections in order. Only a page has any.
    #[must_use]
    pub fn sections(&self) -> Vec<Section> {
        if self.kind() != FileKind::Page {
            return Vec::new();
        }

        let mut sections = split(&self.source());
        number_repeated_anchors(&mut sections);
        end_spans(&mut sections);
        sections
    }

    /// Returns the first heading of a page, or else the file's name.
    #[must_use]
    pub fn title(&self) -> String {
        self.sections().into_iter().next().map_or_else(|| self.name().to_owned(), |section| section.heading)
    }
}

pub(crate) fn parse(source: &str) -> Parser<'_> {
    Parser::new_ext(source, Options::ENABLE_TABLES | Options::ENABLE_STRIKETHROUGH)
}

/// Returns the anchor of a heading, by GitHub's rule.
pub(crate) fn anchor_of(heading: &str) -> String {
    let is_kept = |character: &char| character.is_alphanumeric() || matches!(character, ' ' | '-' | '_');
    heading.to_lowercase().chars().filter(is_kept).collect::<String>().replace(' ', "-")
}

/// Returns the sections, each with a span to the end of the page.
fn split(source: &str) -> Vec<Section> {
    let mut sections = Vec::new();
    let mut text = String::new();

    for (event, span) in parse(source).into_offset_iter() {
        if let Event::Start(Tag::Heading { .. }) = event {
            end_body(&mut sections, &mut text);
        } else if let Event::End(TagEnd::Heading(level)) = event {
            let heading = std::mem::take(&mut text);
            let anchor = anchor_of(&heading);
            sections.push(Section { heading, anchor, level, span: span.start..source.len(), body: String::new() });
        } else {
            text.push_str(plain_text(&event));
        }
    }

    end_body(&mut sections, &mut text);
    sections
}

fn end_body(sections: &mut [Section], text: &mut String) {
    let body = std::mem::take(text);
    if let Some(section) = sections.last_mut() {
        section.body = body;
    }
}

/// Returns what an event adds to the text without markup.
#[expect(clippy::wildcard_enum_match_arm, reason = "the other events are markup")]
pub(crate) fn plain_text<'a>(event: &'a Event<'_>) -> &'a str {
    match event {
        Event::Text(text) | Event::Code(text) | Event::InlineHtml(text) => text,
        Event::SoftBreak | Event::HardBreak => " ",
        Event::End(TagEnd::TableCell) => " | ",
        Event::End(TagEnd::Paragraph | TagEnd::Item | TagEnd::TableHead | TagEnd::TableRow)
        | Event::Start(Tag::List(_) | Tag::CodeBlock(_)) => "\n",
        _ => "",
    }
}

/// Appends `-1` to the second use of an anchor, `-2` to the third, and so on.
fn number_repeated_anchors(sections: &mut [Section]) {
    let mut uses = HashMap::new();
    for section in sections {
        let earlier = *uses.entry(section.anchor.clone()).and_modify(|count| *count += 1).or_insert(0_usize);
        if earlier > 0 {
            section.anchor = format!("{}-{earlier}", section.anchor);
        }
    }
}

/// Ends each span at the next heading that is not below its own.
fn end_spans(sections: &mut [Section]) {
    let mut rest = sections;
    while let Some((section, later)) = rest.split_first_mut() {
        if let Some(next) = later.iter().find(|next| next.level <= section.level) {
            section.span.end = next.span.start;
        }
        rest = later;
    }
}
