//! Ottla's manual, for `ottla docs` and the web console: `docs/`, the changelog, and the files in `deploy/`.
//!
//! Nothing is read or indexed before [`Manual::load`], so the manual costs a node nothing until somebody opens it.
//!
//! # Modules
//!
//! - `file` embeds the files and names them, and `manual` finds one by what people type.
//! - `markdown` splits a page into sections, and `contents` reads `SUMMARY.md`.
//! - `link` decides where a link leads. `html` and `text` render a page.
//! - `search` ranks the sections, and `query` matches the words.
#![forbid(unsafe_code)]

mod contents;
mod file;
mod html;
mod link;
mod manual;
mod markdown;
mod query;
mod search;
#[cfg(test)]
mod tests;
mod text;

pub use contents::{Entry, Part};
pub use file::{File, FileKind};
pub use manual::{Found, Manual, NotFound};
pub use markdown::Section;
pub use search::Hit;
