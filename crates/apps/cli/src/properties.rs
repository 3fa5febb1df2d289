//! Files of client properties.

use std::fs::File;
use std::path::Path;

use crate::error::{Error, Result};

/// Client properties by their Kafka names. A later entry overrides an earlier one.
pub(crate) type Properties = Vec<(String, String)>;

pub(crate) fn read_properties(path: &Path) -> Result<Properties> {
    parse_properties(path, &read_file(path)?)
}

pub(crate) fn read_file(path: &Path) -> Result<Vec<u8>> {
    File::open(path).and_then(ottla_input::read_unchecked).map_err(|error| Error::file("read", path, &error))
}

/// Parses the content of the file at `path`.
pub(crate) fn parse_properties(path: &Path, file: &[u8]) -> Result<Properties> {
    let properties = ottla_protocol::properties::parse(file)
        .map_err(|error| Error::usage(format!("{} is not a valid properties file", path.display())).why(error))?;
    Ok(properties.into_iter().map(|property| (property.key, property.value)).collect())
}

/// Returns the value that is in effect for `key`.
pub(crate) fn value_of<'a>(properties: &'a Properties, key: &str) -> Option<&'a str> {
    properties.iter().rfind(|(name, _)| name == key).map(|(_, value)| value.as_str())
}
