//! Schemas in files.

use std::path::Path;

use clap::Args;
use ottla_operations::registry::{
    Definition, Reference, Registry, SubjectVersion, parse_format, read_schema_file, unexpected_response,
};
use ottla_schema::Format;

use crate::error::Result;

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
        let mut definition = read_schema_file(path, self.format)?;
        for (name, target) in &self.references {
            let version = registry.version(target).await?.version.ok_or_else(unexpected_response)?;
            definition.references.push(Reference { name: name.clone(), subject: target.subject.clone(), version });
        }
        Ok(definition)
    }
}

fn parse_reference(text: &str) -> Result<(String, SubjectVersion), String> {
    let parts = text.split_once('=').filter(|(name, _)| !name.is_empty());
    let (name, target) = parts.ok_or("expected NAME=SUBJECT[:VERSION]")?;
    Ok((name.to_owned(), target.parse()?))
}
