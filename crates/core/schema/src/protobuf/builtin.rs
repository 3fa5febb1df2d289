//! The files that a schema can import without a reference.
//!
//! Those under `builtin/` are minimal definitions: they have the names and numbers of the originals, and no options.

use prost_reflect::DescriptorPool;
use prost_types::FileDescriptorProto;

macro_rules! embed {
    ($($path:literal,)*) => {
        &[$(($path, include_str!(concat!("builtin/", $path)))),*]
    };
}

/// The import path and the text of each embedded file.
pub(super) const EMBEDDED: &[(&str, &str)] = embed![
    "confluent/meta.proto",
    "confluent/type/decimal.proto",
    "confluent/type/variant.proto",
    "google/type/calendar_period.proto",
    "google/type/color.proto",
    "google/type/date.proto",
    "google/type/datetime.proto",
    "google/type/dayofweek.proto",
    "google/type/decimal.proto",
    "google/type/expr.proto",
    "google/type/fraction.proto",
    "google/type/interval.proto",
    "google/type/latlng.proto",
    "google/type/localized_text.proto",
    "google/type/money.proto",
    "google/type/month.proto",
    "google/type/phone_number.proto",
    "google/type/postal_address.proto",
    "google/type/quaternion.proto",
    "google/type/timeofday.proto",
];

/// Returns the built-in file with this import path.
pub(super) fn file(path: &str) -> Option<FileDescriptorProto> {
    let file = if path.starts_with("google/protobuf/") {
        DescriptorPool::global().get_file_by_name(path)?.file_descriptor_proto().clone()
    } else {
        let (_, text) = EMBEDDED.iter().find(|(name, _)| *name == path)?;
        protox_parse::parse(path, text).expect("a test parses every embedded file")
    };
    Some(FileDescriptorProto { source_code_info: None, ..file })
}
