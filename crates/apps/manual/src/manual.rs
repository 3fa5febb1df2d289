//! Finds a file by the name that somebody has typed or pasted.

use crate::file::{File, FileKind};
use crate::markdown::{Section, anchor_of};

/// The name of the first page.
const FRONT_PAGE: &str = "README";

/// All files of the manual.
#[derive(Debug)]
pub struct Manual {
    pub(crate) files: Vec<File>,
}

/// A file, or one section of a page.
#[derive(Debug)]
pub struct Found<'a> {
    /// The file.
    pub file: &'a File,
    /// `None` for the whole file.
    pub section: Option<Section>,
}

/// Why a name selects nothing.
#[derive(Debug)]
pub enum NotFound<'a> {
    /// No file has this name.
    Unknown {
        /// The name, without what surrounded it.
        name: String,
        /// The files whose names contain it, such as those of a directory.
        similar: Vec<&'a File>,
    },
    /// The names of several files end with this one.
    Ambiguous {
        /// The name, without what surrounded it.
        name: String,
        /// Those files.
        candidates: Vec<&'a File>,
    },
    /// The file exists, but has no such section.
    NoSection {
        /// The file.
        file: &'a File,
        /// The anchor that it lacks.
        anchor: String,
    },
}

impl Manual {
    /// Lists the embedded files. It parses none of them.
    #[must_use]
    pub fn load() -> Self {
        Self { files: File::all() }
    }

    /// Finds a file by its name, the end of its name, its path, its URL, a relative link or the command that prints
    /// it, in any case. An anchor or a heading may follow a `#`.
    ///
    /// # Errors
    /// Fails unless exactly one file matches, and that file has the section.
    pub fn find(&self, typed: &str) -> Result<Found<'_>, NotFound<'_>> {
        let typed = typed.trim().trim_start_matches(['`', '(', '<']).trim_end_matches(['`', ')', '>', '.', ',']);
        let typed = typed.strip_prefix("ottla docs ").unwrap_or(typed).trim_matches('\'');
        let (location, heading) = typed.split_once('#').unwrap_or((typed, ""));
        let file = self.find_file(name_in(location))?;
        if heading.is_empty() {
            return Ok(Found { file, section: None });
        }

        let anchor = anchor_of(heading);
        match file.sections().into_iter().find(|section| section.anchor == anchor) {
            Some(section) => Ok(Found { file, section: Some(section) }),
            None => Err(NotFound::NoSection { file, anchor }),
        }
    }

    fn find_file(&self, name: String) -> Result<&File, NotFound<'_>> {
        if let Some(file) = self.files.iter().find(|file| file.name().eq_ignore_ascii_case(&name)) {
            return Ok(file);
        }

        let texts = || self.files.iter().filter(|file| file.kind() != FileKind::Image);
        let ending = format!("/{name}");
        let candidates = Vec::from_iter(texts().filter(|file| file.name().to_lowercase().ends_with(&ending)));
        match candidates[..] {
            [file] => Ok(file),
            [] => {
                let similar = texts().filter(|file| file.name().to_lowercase().contains(&name)).collect();
                Err(NotFound::Unknown { name, similar })
            }
            _ => Err(NotFound::Ambiguous { name, candidates }),
        }
    }

    /// Returns the file with this path in the repository.
    pub(crate) fn at(&self, path: &str) -> Option<&File> {
        self.files.iter().find(|file| file.path == path)
    }
}

/// Reduces a path, a URL or a relative link to a name in lower case.
fn name_in(location: &str) -> String {
    let location = location.to_lowercase().replace('\\', "/");
    let path = location.split_once('?').map_or(location.as_str(), |(path, _query)| path);
    let path = path.strip_suffix(".md").or_else(|| path.strip_suffix(".html")).unwrap_or(path);

    let segments = Vec::from_iter(path.split('/').filter(|segment| !matches!(*segment, "" | "." | "..")));
    let below_docs = segments.rsplit(|segment| *segment == "docs").next().unwrap_or_default();
    match below_docs {
        [] | ["readme" | "index"] => FRONT_PAGE.to_lowercase(),
        [directory @ .., "readme" | "index"] => directory.join("/"),
        _ => below_docs.join("/"),
    }
}
