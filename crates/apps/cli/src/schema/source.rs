//! The argument that names a schema in a file or in the registry.

use std::path::{Path, PathBuf};
use std::str::FromStr;

use ottla_operations::registry::{SubjectVersion, format_of};

/// `FILE`, `id:N` or `SUBJECT[:VERSION]`.
///
/// The form depends only on the text, never on which files exist. A file is `-` or has the extension of a schema
/// format. A subject with such a name needs a version, as in `common.proto:latest`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Source {
    File(PathBuf),
    Id(i32),
    Subject(SubjectVersion),
}

impl FromStr for Source {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let Some(id) = text.strip_prefix("id:") {
            return id.parse().map(Self::Id).map_err(|_| "expected a number after `id:`".to_owned());
        }
        if text == "-" || format_of(Path::new(text)).is_some() {
            return Ok(Self::File(text.into()));
        }
        text.parse().map(Self::Subject)
    }
}
