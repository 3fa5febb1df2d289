//! Schemas in files.

use std::fs::File;
use std::io::{self, Read, stdin};
use std::path::Path;

use clap::Args;
use ottla_operations::registry::{Definition, Reference, Registry, SubjectVersion, unexpected_response};
use ottla_schema::Format;
use ottla_schema::limits::MAX_SCHEMA_BYTES;

use crate::error::{Error, Result};

#[derive(Debug, Args)]
pub(super) struct FileOptions {
    /// The file's format: avro, protobuf or json [default: by its extension, .avsc, .proto or .json].
    #[arg(long, value_name = "FORMAT", value_parser = parse_format)]
    format: Option<Format>,
    /// Resolve an Avro type name, a Protobuf import or a $ref to a registered schema; may be repeated.
    #[arg(short, long = "reference", value_name = "NAME=SUBJECT[:VERSION]", value_parser = parse_reference)]
    references: Vec<(String, SubjectVersion)>,
}

impl FileOptions {
    /// Reads a schema, and pins each of its references to a version number.
    pub(super) async fn load(&self, path: &Path, registry: &mut Registry) -> Result<Definition> {
        let mut definition = read(path, self.format)?;
        for (name, target) in &self.references {
            let version = registry.version(target).await?.version.ok_or_else(unexpected_response)?;
            definition.references.push(Reference { name: name.clone(), subject: target.subject.clone(), version });
        }
        Ok(definition)
    }
}

/// Reads a schema without references; `-` is standard input. `format` overrides the file's extension.
pub(crate) fn read(path: &Path, format: Option<Format>) -> Result<Definition> {
    let format = format.or_else(|| format_of(path)).ok_or_else(|| {
        Error::usage(format!("the format of {} is unknown", path.display()))
            .why("its name does not end with .avsc, .proto or .json")
            .hint("add --format avro, --format protobuf or --format json")
    })?;
    let bytes = read_bounded(path).map_err(|error| Error::file("read", path, &error))?;
    if bytes.len() > MAX_SCHEMA_BYTES {
        return Err(Error::usage(format!("{} is larger than {MAX_SCHEMA_BYTES} bytes", path.display())));
    }
    let text = String::from_utf8(bytes).map_err(|_| Error::usage(format!("{} is not UTF-8", path.display())))?;
    Ok(Definition { format, text, references: Vec::new() })
}

/// Returns the format that a file's extension stands for.
pub(super) fn format_of(path: &Path) -> Option<Format> {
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

pub(crate) fn parse_format(text: &str) -> Result<Format, String> {
    Format::from_name(text).ok_or_else(|| "expected avro, protobuf or json".to_owned())
}

fn parse_reference(text: &str) -> Result<(String, SubjectVersion), String> {
    let parts = text.split_once('=').filter(|(name, _)| !name.is_empty());
    let (name, target) = parts.ok_or("expected NAME=SUBJECT[:VERSION]")?;
    Ok((name.to_owned(), target.parse()?))
}
