//! Reads the text files that people write. A byte order mark selects UTF-8 or UTF-16, and is not part of the text.
//!
//! [`providers`] resolves the placeholders in properties.
#![warn(missing_docs)]

pub mod providers;

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use encoding_rs_io::DecodeReaderBytesBuilder;

/// The size of the largest file or stream of settings, certificates or passwords. A larger one was given by mistake.
pub const MAX_SETTINGS_BYTES: usize = 16 << 20;

/// Returns a reader of `source` as UTF-8. Bytes that follow no byte order mark pass unchanged, valid or not.
pub fn decoder(source: impl Read) -> impl Read {
    DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(source)
}

/// Reads all of `source`, without decoding it.
///
/// # Errors
/// `source` cannot be read. [`io::ErrorKind::FileTooLarge`] if it has more than [`MAX_SETTINGS_BYTES`].
pub fn read_bytes(source: impl Read) -> io::Result<Vec<u8>> {
    read_within(source, MAX_SETTINGS_BYTES)
}

/// Reads all of `source` through a [`decoder`], for a format whose comments may have any encoding. The format's parser
/// must check the rest.
///
/// # Errors
/// As [`read_bytes`].
pub fn read_unchecked(source: impl Read) -> io::Result<Vec<u8>> {
    read_bytes(decoder(source))
}

/// Reads all of `source` as text.
///
/// # Errors
/// As [`read_bytes`]. [`io::ErrorKind::InvalidData`] names a line that is not text.
pub fn read_text(source: impl Read) -> io::Result<String> {
    read_text_within(source, MAX_SETTINGS_BYTES)
}

/// Like [`read_text`], with another limit on the size of the text.
///
/// # Errors
/// As [`read_text`].
pub fn read_text_within(source: impl Read, max_bytes: usize) -> io::Result<String> {
    let text = String::from_utf8(read_within(decoder(source), max_bytes)?).map_err(|error| {
        let valid = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        not_text(valid, "is not UTF-8")
    })?;

    match text.split_once('\0') {
        Some((valid, _)) => Err(not_text(valid.as_bytes(), "has a NUL byte, like UTF-16 without a byte order mark")),
        None => Ok(text),
    }
}

/// Reads a text file.
///
/// # Errors
/// As [`read_text`].
pub fn read_text_file(path: impl AsRef<Path>) -> io::Result<String> {
    read_text(File::open(path)?)
}

fn read_within(source: impl Read, max_bytes: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if source.take(max_bytes as u64 + 1).read_to_end(&mut bytes)? > max_bytes {
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, format!("it is larger than {max_bytes} bytes")));
    }
    Ok(bytes)
}

/// `valid` is all that precedes the offending byte.
fn not_text(valid: &[u8], cause: &str) -> io::Error {
    let line = valid.split(|byte| *byte == b'\n').count();
    io::Error::new(io::ErrorKind::InvalidData, format!("line {line} {cause}; save the file as UTF-8"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn byte_order_mark_selects_the_encoding_and_is_dropped() {
        let marked = "\u{feff}café\r\n😀";
        let little_endian = Vec::from_iter(marked.encode_utf16().flat_map(u16::to_le_bytes));
        let big_endian = Vec::from_iter(marked.encode_utf16().flat_map(u16::to_be_bytes));
        for file in ["café\r\n😀".as_bytes(), marked.as_bytes(), &little_endian, &big_endian] {
            assert_eq!(read_text(file).unwrap(), "café\r\n😀");
        }
    }

    #[test]
    fn an_endless_source_is_refused() {
        let endless = || io::repeat(b'x');
        for result in
            [read_bytes(endless()).map(drop), read_unchecked(endless()).map(drop), read_text(endless()).map(drop)]
        {
            assert_eq!(result.unwrap_err().kind(), io::ErrorKind::FileTooLarge);
        }
        assert_eq!(read_text_within(&b"abc"[..], 3).unwrap(), "abc");
    }

    #[test]
    fn other_encodings_are_rejected_with_their_line() {
        let error = |file: &[u8]| read_text(file).unwrap_err().to_string();
        assert!(error(b"a\ncaf\xe9\n").starts_with("line 2 is not UTF-8"));
        assert!(error(b"a\0\n\0").starts_with("line 1 has a NUL byte"));
    }
}
