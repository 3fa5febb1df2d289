//! The HTML documents of the manual.

use ottla_manual::{Entry, File, Hit, Manual, Part};

pub(super) struct View<'a> {
    pub(super) manual: &'a Manual,
    /// The relative URL of the console, so that the links work under any proxy prefix.
    pub(super) root: &'a str,
}

impl View<'_> {
    pub(super) fn page(&self, page: &File) -> String {
        self.document(&page.title(), "", &self.manual.to_html(page, self.root), Some(page))
    }

    pub(super) fn results(&self, query: &str, hits: &[Hit]) -> String {
        let item =
            |hit: &Hit| format!("<li>{}<p>{}</p></li>", self.link(&hit.address, &hit.title), escape(&hit.excerpt));
        let list = match hits {
            [] => "<p>The manual has none of these words.</p>".to_owned(),
            _ => format!(r#"<ol class="hits">{}</ol>"#, String::from_iter(hits.iter().map(item))),
        };

        let title = format!("Search for “{query}”");
        self.document(&title, query, &format!("<h1>{}</h1>{list}", escape(&title)), None)
    }

    pub(super) fn not_found(&self, candidates: &[&File]) -> String {
        let item = |file: &&File| format!("<li>{}</li>", self.link(file.name(), &file.title()));
        let advice = match candidates {
            [] => "<p>Search the manual, or choose a page from the contents.</p>".to_owned(),
            _ => {
                format!("<p>These have a similar name:</p><ul>{}</ul>", String::from_iter(candidates.iter().map(item)))
            }
        };
        self.document("No such page", "", &format!("<h1>No such page</h1>{advice}"), None)
    }

    fn document(&self, title: &str, query: &str, main: &str, current: Option<&File>) -> String {
        let contents = String::from_iter(self.manual.contents().iter().map(|part| self.part(part, current)));
        format!(
            include_str!("document.html"),
            root = self.root,
            title = escape(title),
            query = escape(query),
            main = main,
            contents = contents,
        )
    }

    /// Only the part with the current page is unfolded.
    fn part(&self, part: &Part<'_>, current: Option<&File>) -> String {
        let is_current = |entry: &Entry<'_>| entry.file.zip(current).is_some_and(|(a, b)| a.name() == b.name());
        let item = |entry: &Entry<'_>| {
            let class = if entry.is_nested { r#" class="nested""# } else { "" };
            let state = if is_current(entry) { r#" aria-current="page""# } else { "" };
            let label = entry.file.map_or_else(|| escape(&entry.title), |file| self.link(file.name(), &entry.title));
            format!("<li{class}{state}>{label}</li>")
        };

        let open = if part.entries.iter().any(is_current) { " open" } else { "" };
        let items = String::from_iter(part.entries.iter().map(item));
        format!("<details{open}><summary>{}</summary><ul>{items}</ul></details>\n", escape(&part.title))
    }

    fn link(&self, address: &str, text: &str) -> String {
        format!(r#"<a href="{}docs/{}">{}</a>"#, self.root, escape(address), escape(text))
    }
}

/// Escapes text for an element or a quoted attribute.
fn escape(text: &str) -> String {
    let mut html = String::new();
    pulldown_cmark_escape::escape_html(&mut html, text).expect("writing to a string cannot fail");
    html
}
