//! Files of client properties.

use std::path::Path;

use crate::error::{Error, Result};

/// Client properties by their Kafka names. A later entry overrides an earlier one.
pub(crate) type Properties = Vec<(String, String)>;

pub(crate) fn read_properties(path: &Path) -> Result<Properties> {
    let file = std::fs::read(path).map_err(|error| Error::file("read", path, &error))?;
    let properties = ottla_protocol::properties::parse(file)
        .map_err(|error| Error::usage(format!("{} is not a properties file", path.display())).why(error))?;
    Ok(properties.into_iter().map(|property| (property.key, property.value)).collect())
}
