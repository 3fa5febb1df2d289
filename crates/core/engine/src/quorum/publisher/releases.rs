//! Maps `metadata.version` levels to Apache Kafka releases.

use alloc::format;
use alloc::string::String;

use crate::metadata::METADATA;

/// The first level of each release. The levels of a release are named IV0, IV1 and so on.
const FIRST_LEVELS: [(&str, i16); 12] = [
    ("3.3", 4),
    ("3.4", 8),
    ("3.5", 9),
    ("3.6", 12),
    ("3.7", 15),
    ("3.8", 20),
    ("3.9", 21),
    ("4.0", 22),
    ("4.1", 26),
    ("4.2", 28),
    ("4.3", 30),
    ("4.4", 31),
];

/// Returns the name that Kafka's tools use for a level, such as `3.9-IV0`.
pub(super) fn name(level: i16) -> String {
    match FIRST_LEVELS.iter().rfind(|(_, first)| *first <= level) {
        Some((release, first)) if level <= METADATA.max => format!("{release}-IV{}", level - first),
        Some(_) | None => format!("level {level}"),
    }
}

/// Checks that this node supports a `metadata.version` level.
///
/// # Errors
///
/// Returns upgrade or downgrade instructions for the operator.
pub fn check(level: i16) -> Result<(), String> {
    let min = name(METADATA.min);
    let max = name(METADATA.max);
    let oldest = &min[..3];

    let newest = &max[..3];
    let step = if level < METADATA.min {
        format!(
            "Upgrade the cluster to Apache Kafka {oldest} or later, run kafka-features --bootstrap-server HOST:PORT \
             upgrade --release-version {oldest}, and start Ottla again. Or copy the data with `ottla mirror` \
             (see `ottla docs operate/mirror`)"
        )
    } else if level > METADATA.max {
        format!(
            "On the Kafka release that set it, run kafka-features --bootstrap-server HOST:PORT downgrade \
             --release-version {newest}, and start Ottla again"
        )
    } else {
        return Ok(());
    };
    Err(format!("the cluster's metadata.version is {}, but Ottla supports {min} to {max}. {step}.", name(level)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn level_names_match_kafka_tools() {
        let names = [7, 8, 11, 14, 19, 20, 21, 25, 27, 29, 30, 33, 34, 3].map(name);
        let expected = [
            "3.3-IV3", "3.4-IV0", "3.5-IV2", "3.6-IV2", "3.7-IV4", "3.8-IV0", "3.9-IV0", "4.0-IV3", "4.1-IV1",
            "4.2-IV1", "4.3-IV0", "4.4-IV2", "level 34", "level 3",
        ];
        assert_eq!(names, expected);
    }

    #[test]
    fn unsupported_metadata_version_error_explains_migration() {
        assert_eq!((check(METADATA.min), check(METADATA.max)), (Ok(()), Ok(())));
        let too_old = check(21).unwrap_err();
        assert!(
            too_old.starts_with("the cluster's metadata.version is 3.9-IV0, but Ottla supports 4.0-IV3 to 4.4-IV2")
        );
        assert!(too_old.contains("upgrade --release-version 4.0,"), "{too_old}");
        assert!(check(34).unwrap_err().contains("downgrade --release-version 4.4"));
    }
}
