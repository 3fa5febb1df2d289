//! Reads the file, and the files that it refers to, within one limit of size.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use crate::failure::{Failure, Rejection};

/// The most that a file and those that it refers to may hold together, because a plan keeps them in memory.
pub(super) const MAX_MIB: usize = 64;
pub(super) const MAX_BYTES: usize = MAX_MIB << 20;

/// Counts the bytes that have been read.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Input {
    read_bytes: usize,
}

impl Input {
    /// Reads a text file.
    pub(super) fn read_file(&mut self, path: &Path) -> Result<String, Rejection> {
        let file = File::open(path).map_err(|error| Rejection::unreadable_file(path, &error))?;
        self.read(path, file)
    }

    /// Reads a text, which errors call `path`. It stops at the limit, so `source` may be endless.
    pub(super) fn read(&mut self, path: &Path, source: impl Read) -> Result<String, Rejection> {
        let text =
            ottla_input::read_text_within(source, MAX_BYTES.saturating_sub(self.read_bytes)).map_err(|error| {
                if error.kind() == std::io::ErrorKind::FileTooLarge {
                    too_large(path)
                } else {
                    Rejection::unreadable_file(path, &error)
                }
            })?;

        self.count(path, &text)?;
        Ok(text)
    }

    /// Counts a text that has been read from `path`.
    pub(super) fn count(&mut self, path: &Path, text: &str) -> Result<(), Rejection> {
        self.read_bytes += text.len();
        if self.read_bytes > MAX_BYTES { Err(too_large(path)) } else { Ok(()) }
    }
}

fn too_large(path: &Path) -> Rejection {
    Rejection::new(Failure::Invalid, format!("{} is too large", path.display()))
        .why(format!("a cluster file and the files that it refers to may have {MAX_MIB} MiB together"))
        .hint("check the path, or split the cluster file")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_byte_order_mark_is_not_part_of_the_text() {
        for bytes in [&b"\xef\xbb\xbfa\xc3\xa9"[..], b"\xff\xfea\0\xe9\0", b"\xfe\xff\0a\0\xe9"] {
            assert_eq!(Input::default().read(Path::new("file"), bytes).unwrap(), "aé");
        }
    }

    #[test]
    fn all_files_share_the_limit_and_an_endless_one_stops_at_it() {
        let path = Path::new("file");
        let nearly_full = || Input { read_bytes: MAX_BYTES - 4 };

        let mut input = nearly_full();
        assert_eq!(input.read(path, &b"abcd"[..]).unwrap(), "abcd");
        assert!(input.count(path, "e").is_err());

        let error = nearly_full().read(path, std::io::repeat(0xff)).unwrap_err();
        assert!(error.to_string().contains("64 MiB"), "{error}");
    }
}
