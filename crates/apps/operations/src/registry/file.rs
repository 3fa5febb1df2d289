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
/// The format is unknown, or the file is unreadable, too large or not text.
pub fn read_schema_file(path: &Path, format: Option<Format>) -> Result<Definition, Rejection> {
    let format = format.or_else(|| format_of(path)).ok_or_else(|| {
        Rejection::new(Failure::Invalid, format!("the format of {} is unknown", path.display()))
            .why("its name does not end with .avsc, .proto or .json")
            .hint("add --format avro, --format protobuf or --format json")
    })?;

    let unreadable = |error| Rejection::unreadable_file(path, &error);
    let text = match ottla_input::read_text_within(open(path).map_err(unreadable)?, MAX_SCHEMA_BYTES) {
        Err(error) if error.kind() == io::ErrorKind::FileTooLarge => {
            let message = format!("{} is larger than {MAX_SCHEMA_BYTES} bytes", path.display());
            return Err(Rejection::new(Failure::Invalid, message));
        }
        text => text.map_err(unreadable)?,
    };

    Ok(Definition { format, text, references: Vec::new() })
}

/// Returns the format that a file's extension stands for, in any case.
#[must_use]
pub fn format_of(path: &Path) -> Option<Format> {
    match path.extension()?.to_str()?.to_ascii_lowercase().as_str() {
        "avsc" => Some(Format::Avro),
        "proto" => Some(Format::Protobuf),
        "json" => Some(Format::Json),
        _ => None,
    }
}

fn open(path: &Path) -> io::Result<Box<dyn Read>> {
    Ok(if path.as_os_str() == "-" { Box::new(stdin()) } else { Box::new(File::open(path)?) })
}

/// Parses the name of a format.
///
/// # Errors
/// Lists the valid names.
pub fn parse_format(text: &str) -> Result<Format, String> {
    Format::from_name(text).ok_or_else(|| "expected avro, protobuf or json".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schema_file_may_come_from_windows() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("ORDER.AVSC");
        let marked = "\u{feff}\"int\"";
        for content in [marked.into(), Vec::from_iter(marked.encode_utf16().flat_map(u16::to_le_bytes))] {
            std::fs::write(&path, content).unwrap();
            let definition = read_schema_file(&path, None).unwrap();
            assert_eq!((definition.format, definition.text.as_str()), (Format::Avro, "\"int\""));
        }

        std::fs::write(&path, "é".repeat(MAX_SCHEMA_BYTES)).unwrap();
        assert!(read_schema_file(&path, None).unwrap_err().message.contains("is larger than"));
    }
}
