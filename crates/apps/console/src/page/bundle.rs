//! The web bundle: the files that Vite builds from `web/`.

use std::borrow::Cow;
use std::path::PathBuf;

pub(super) const INDEX: &str = "index.html";

// Declares `BuiltIn`.
include!(concat!(env!("OUT_DIR"), "/built_in.rs"));

/// The source of the page's files.
#[derive(Debug, Clone)]
pub enum Bundle {
    /// The pages that the build script provides, if any. Release builds embed them; debug builds read `web/dist`.
    BuiltIn,
    /// A directory that is read on every request.
    Dir(PathBuf),
}

impl Bundle {
    /// Returns whether the bundle contains `index.html`.
    #[must_use]
    pub fn has_page(&self) -> bool {
        self.file(INDEX).is_some()
    }

    /// Returns a file by its relative path. Rejects hidden files and paths that would escape the bundle.
    pub(super) fn file(&self, path: &str) -> Option<Cow<'static, [u8]>> {
        if path.split(['/', '\\']).any(|name| name.is_empty() || name.starts_with('.')) {
            return None;
        }

        match self {
            Self::BuiltIn => BuiltIn::get(path).map(|file| file.data),
            Self::Dir(dir) => std::fs::read(dir.join(path)).ok().map(Cow::Owned),
        }
    }
}
