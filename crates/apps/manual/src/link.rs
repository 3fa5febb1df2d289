//! Decides where a link in a page leads. The pages are written to be read in the repository.

use crate::file::File;
use crate::manual::Manual;

/// How a page links to the console, such as to a chapter of the guide.
const DEFAULT_CONSOLE: &str = "http://localhost:9080/";

#[derive(Debug)]
pub(crate) enum Target<'a> {
    /// A file of the manual, and the anchor of a section.
    Manual(&'a File, Option<&'a str>),
    /// A path relative to the console's root.
    Console(&'a str),
    /// Another site.
    Web,
    /// The path of something that only the repository has.
    Repository(String),
}

impl Manual {
    pub(crate) fn resolve<'a>(&'a self, page: &'a File, link: &'a str) -> Target<'a> {
        if let Some(path) = link.strip_prefix(DEFAULT_CONSOLE) {
            return Target::Console(path);
        }
        if link.contains(':') {
            return Target::Web;
        }

        let (relative, anchor) = link.split_once('#').map_or((link, None), |(path, anchor)| (path, Some(anchor)));
        if relative.is_empty() {
            return Target::Manual(page, anchor);
        }

        let path = beside(&page.path, relative);
        match self.at(&path).or_else(|| self.at(&format!("{path}/README.md"))) {
            Some(file) => Target::Manual(file, anchor),
            None => Target::Repository(path),
        }
    }
}

/// Resolves a path that is relative to the directory of `file`.
fn beside(file: &str, relative: &str) -> String {
    let mut segments = Vec::from_iter(file.split('/'));
    segments.pop();

    for segment in relative.split('/') {
        match segment {
            "" | "." => {}
            ".." => _ = segments.pop(),
            name => segments.push(name),
        }
    }
    segments.join("/")
}
