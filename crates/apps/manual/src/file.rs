//! The embedded files, and their names.
//!
//! The folders contain or are symbolic links into the repository, which `cargo package` follows. Release builds embed
//! the files, and debug builds read them from the source tree.

use std::borrow::Cow;

use rust_embed::Embed;

#[derive(Embed)]
#[folder = "docs"]
#[prefix = "docs/"]
struct Docs;

#[derive(Embed)]
#[folder = "deploy"]
#[prefix = "deploy/"]
struct Deploy;

#[derive(Embed)]
#[folder = "root"]
struct Root;

/// What a file contains.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileKind {
    /// A page in Markdown.
    Page,
    /// A figure or a screenshot.
    Image,
    /// A text file that is used as it is, such as a systemd unit.
    Verbatim,
}

/// One file of the manual.
#[derive(Debug)]
pub struct File {
    /// Relative to the repository's root.
    pub(crate) path: Cow<'static, str>,
    pub(crate) bytes: Cow<'static, [u8]>,
}

impl File {
    pub(crate) fn all() -> Vec<Self> {
        fn read<Folder: Embed>() -> impl Iterator<Item = File> {
            Folder::iter().filter_map(|path| Some(File { bytes: Folder::get(&path)?.data, path }))
        }

        read::<Docs>().chain(read::<Root>()).chain(read::<Deploy>()).collect()
    }

    /// Returns the name that follows `ottla docs` and the console's `/docs/`, such as `operate/security`. A directory's
    /// `README.md` has the name of the directory.
    #[must_use]
    pub fn name(&self) -> &str {
        let name = self.path.strip_prefix("docs/").unwrap_or(&self.path);
        name.strip_suffix("/README.md").or_else(|| name.strip_suffix(".md")).unwrap_or(name)
    }

    /// Returns the name with the anchor of a section, if there is one.
    #[must_use]
    pub fn address(&self, anchor: Option<&str>) -> String {
        anchor.map_or_else(|| self.name().to_owned(), |anchor| format!("{}#{anchor}", self.name()))
    }

    /// Returns what the file contains.
    #[must_use]
    pub fn kind(&self) -> FileKind {
        if self.path.ends_with(".md") {
            FileKind::Page
        } else if self.path.starts_with("docs/images/") {
            FileKind::Image
        } else {
            FileKind::Verbatim
        }
    }

    /// Returns the file's content, unchanged.
    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    pub(crate) fn source(&self) -> Cow<'_, str> {
        String::from_utf8_lossy(&self.bytes)
    }
}
