//! JSON after a line with its CRC-32C, as eight hexadecimal digits.

use ottla_protocol::records::crc32c;
use serde::Serialize;

/// The length of the first line.
pub(crate) const CHECKSUM_BYTES: usize = 9;

pub(crate) fn checksum_line(checksum: u32) -> String {
    format!("{checksum:08x}\n")
}

pub(crate) fn encode(value: &impl Serialize) -> String {
    let json = serde_json::to_string(value).expect("all keys of the maps are strings or numbers");
    checksum_line(crc32c(json.as_bytes())) + &json
}

/// Returns the JSON, or `None` if it does not match its checksum.
pub(crate) fn verify(bytes: &[u8]) -> Option<&[u8]> {
    let (line, json) = bytes.split_at_checked(CHECKSUM_BYTES)?;
    (line == checksum_line(crc32c(json)).as_bytes()).then_some(json)
}
