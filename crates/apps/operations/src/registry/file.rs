//! Schemas in files.

use std::fs::File;
use std::io::{self, Read, stdin};
use std::path::Path;

use ottla_schema::Format;
use ottla_schema::limits::MAX_SCHEMA_BYTES;

use super::model::Definition;
use crate::failure::{Failure, Rejection};

/// Reads a schema without references; `-` is standard input. `format` overrides the file's extension.
///
/// # Errors
/// The format is unknown, or the file is unreadable, too large or not UTF-8.
pub fn read_schema_file(path: &Path, format: Option<Format>) -> Result<Definition, Rejection> {
    let format = format.or_else(|| format_of(path)).ok_or_else(|| {
        Rejection::new(Failure::Invalid, format!("the format of {} is unknown", path.display()))
            .why("its name does not end with .avsc, .proto or .json")
            .hint("add --format avro, --format protobuf or --format json")
    })?;

    let bytes = read_bounded(path).map_err(|error| Rejection::unreadable_file(path, &error))?;
    if bytes.len() > MAX_SCHEMA_BYTES {
        return Err(Rejection::new(
            Failure::Invalid,
            format!("{} is larger than {MAX_SCHEMA_BYTES} bytes", path.display()),
        ));
    }

    let text = String::from_utf8(bytes)
        .map_err(|_| Rejection::new(Failure::Invalid, format!("{} is not UTF-8", path.display())))?;
    Ok(Definition { format, text, references: Vec::new() })
}

/// Returns the format that a file's extension stands for.
#[must_use]
pub fn format_of(path: &Path) -> Option<Format> {
    match path.extension()?.to_str()? {
        "avsc" => Some(Format::Avro),
        "proto" => Some(Format::Protobuf),
        "json" => Some(Format::Json),
        _ => None,
    }
}

/// Reads up to the maximum schema size plus one byte, which is enough to detect an oversized file.
fn read_bounded(path: &Path) -> io::Result<Vec<u8>> {
    let source: Box<dyn Read> = if path.as_os_str() == "-" { Box::new(stdin()) } else { Box::new(File::open(path)?) };
    let mut bytes = Vec::new();
    source.take(MAX_SCHEMA_BYTES as u64 + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Parses the name of a format.
///
/// # Errors
/// Lists the valid names.
pub fn parse_format(text: &str) -> Result<Format, String> {
    Format::from_name(text).ok_or_else(|| "expected avro, protobuf or json".to_owned())
}
