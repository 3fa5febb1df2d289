//! Renders a page for the console.

use pulldown_cmark::{Alignment, CowStr, Event, Tag, TagEnd, html};

use crate::file::File;
use crate::link::Target;
use crate::manual::Manual;
use crate::markdown::parse;

impl Manual {
    /// Returns the body of a page as HTML. `root` is the URL of the console's root with its final slash, and may be
    /// relative. The result has no inline styles, which the console's content security policy forbids.
    #[must_use]
    #[expect(clippy::wildcard_enum_match_arm, reason = "the other events need no change")]
    pub fn to_html(&self, page: &File, root: &str) -> String {
        let source = page.source();
        let mut anchors = page.sections().into_iter().map(|section| CowStr::from(section.anchor));
        let mut events = Vec::new();
        // The path of the current link's target, if only the repository has it.
        let mut unlinked_path = None;

        for event in parse(&source) {
            match event {
                Event::Start(Tag::Heading { level, classes, attrs, .. }) => {
                    events.push(Event::Start(Tag::Heading { level, id: anchors.next(), classes, attrs }));
                }
                Event::Start(Tag::Link { link_type, dest_url, title, id }) => match self.url(page, &dest_url, root) {
                    Ok(dest_url) => events.push(Event::Start(Tag::Link { link_type, dest_url, title, id })),
                    Err(path) => unlinked_path = Some(path),
                },
                Event::End(TagEnd::Link) => match unlinked_path.take() {
                    Some(path) => name_path(&mut events, path),
                    None => events.push(event),
                },
                Event::Start(Tag::Image { link_type, dest_url, title, id }) => {
                    let dest_url = self.url(page, &dest_url, root).unwrap_or(dest_url);
                    events.push(Event::Start(Tag::Image { link_type, dest_url, title, id }));
                }
                Event::Start(Tag::Table(columns)) => {
                    // A wide table scrolls by itself, also with the keyboard.
                    events.push(Event::Html(r#"<div class="table" tabindex="0">"#.into()));
                    events.push(Event::Start(Tag::Table(vec![Alignment::None; columns.len()])));
                }
                Event::End(TagEnd::Table) => events.extend([event, Event::Html("</div>".into())]),
                // The pages use blocks of HTML only for comments. What looks like a tag is a placeholder: `<topic>`.
                Event::Html(_) => {}
                Event::InlineHtml(text) => events.push(Event::Text(text)),
                other => events.push(other),
            }
        }

        let mut body = String::new();
        html::push_html(&mut body, events.into_iter());
        body
    }

    /// Returns the URL of a link, or else the path that only the repository has.
    fn url(&self, page: &File, link: &str, root: &str) -> Result<CowStr<'static>, String> {
        match self.resolve(page, link) {
            Target::Manual(file, anchor) => Ok(format!("{root}docs/{}", file.address(anchor)).into()),
            Target::Console(path) => Ok(format!("{root}{path}").into()),
            Target::Web => Ok(link.to_owned().into()),
            Target::Repository(path) => Err(path),
        }
    }
}

/// Says where the file is whose link's text is at the end of `events`.
fn name_path(events: &mut Vec<Event<'_>>, path: String) {
    if matches!(events.last(), Some(Event::Text(text) | Event::Code(text)) if text.trim_end_matches('/') == path) {
        events.push(Event::Text(" (in the repository)".into()));
    } else {
        events.extend([Event::Text(" (".into()), Event::Code(path.into()), Event::Text(" in the repository)".into())]);
    }
}
