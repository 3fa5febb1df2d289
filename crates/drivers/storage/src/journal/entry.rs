//! The journal's on-disk format. Integers are big-endian. See `docs/format/journal.md`.

use std::path::{Component, Path};

use bytes::Buf;
use ottla_protocol::records::{crc32c, crc32c_append};

/// The first bytes of the file.
const FILE_MAGIC: [u8; 8] = *b"OTTLA-J1";
/// Size of the header fields that the header checksum covers.
const HEADER_FIELDS_BYTES: usize = 20;
/// Size of the header, including its checksum.
pub(super) const LAYOUT_BYTES: usize = HEADER_FIELDS_BYTES + 4;
/// The header is padded to one page. It is followed by the areas: the fixed-size regions that hold the entries.
pub(super) const FILE_HEADER_BYTES: u64 = 4096;
/// The first bytes of an entry.
pub(super) const ENTRY_MAGIC: [u8; 4] = *b"\xffjrn";
/// Size of the fixed fields that precede an entry's path.
const FIXED_BYTES: usize = 35;

/// The file header, which describes the areas.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Layout {
    pub(super) areas: u32,
    pub(super) area_bytes: u32,
    /// The seed for every entry's checksum.
    pub(super) salt: u32,
}

impl Layout {
    pub(super) fn to_bytes(self) -> Vec<u8> {
        let mut bytes = FILE_MAGIC.to_vec();
        bytes.extend(self.areas.to_be_bytes());
        bytes.extend(self.area_bytes.to_be_bytes());
        bytes.extend(self.salt.to_be_bytes());
        bytes.extend(crc32c(&bytes).to_be_bytes());
        bytes
    }

    /// Returns `None` if `bytes` does not start with a valid header.
    pub(super) fn parse(bytes: &[u8]) -> Option<Self> {
        let (covered, mut crc) = bytes.split_at_checked(HEADER_FIELDS_BYTES)?;
        let mut fields = covered.strip_prefix(&FILE_MAGIC)?;
        let [areas, area_bytes, salt] =
            [fields.try_get_u32().ok()?, fields.try_get_u32().ok()?, fields.try_get_u32().ok()?];
        let layout = Self { areas, area_bytes, salt };
        (crc.try_get_u32().ok()? == crc32c(covered)).then_some(layout)
    }

    /// Returns the file position of an area.
    pub(super) fn start(self, area: usize) -> u64 {
        FILE_HEADER_BYTES + area as u64 * u64::from(self.area_bytes)
    }
}

/// The kind of a journal entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// The entry is followed by data for the segment file.
    Data,
    /// Invalidates all earlier entries for the segment file, which is being truncated, renamed or removed.
    Invalidation,
}

/// The header of a journal entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Entry<'a> {
    /// The generation of the area. Stale entries from earlier uses of the area have a lower generation.
    pub(super) generation: u64,
    pub(super) kind: Kind,
    /// The position of the data in the segment file.
    pub(super) position: u64,
    pub(super) len_bytes: u32,
    /// Validates the data, together with the batches' own CRCs. See `checksum`.
    pub(super) crc: u32,
    /// The path of the segment file, relative to the log directory.
    pub(super) path: &'a str,
}

impl<'a> Entry<'a> {
    /// Returns the size of the entry in the journal, including its data.
    pub(super) fn size_bytes(&self) -> u64 {
        (FIXED_BYTES + self.path.len()) as u64 + u64::from(self.len_bytes)
    }

    pub(super) fn to_bytes(self, salt: u32) -> Vec<u8> {
        let path_bytes = u16::try_from(self.path.len()).expect("topic and segment names are short");
        let mut covered = Vec::with_capacity(FIXED_BYTES + self.path.len());
        covered.extend(ENTRY_MAGIC);
        covered.extend([0; 4]);
        covered.extend(self.generation.to_be_bytes());

        covered.push(u8::from(self.kind == Kind::Invalidation));
        covered.extend(self.position.to_be_bytes());
        covered.extend(self.len_bytes.to_be_bytes());
        covered.extend(self.crc.to_be_bytes());
        covered.extend(path_bytes.to_be_bytes());
        covered.extend(self.path.as_bytes());

        let crc = crc32c_append(salt, covered.get(8..).unwrap_or_default());
        covered.iter_mut().skip(4).zip(crc.to_be_bytes()).for_each(|(to, from)| *to = from);
        covered
    }

    /// Parses the entry header at the start of `bytes` and returns it with its size. Returns `None` if it is invalid.
    pub(super) fn parse(bytes: &'a [u8], salt: u32) -> Option<(Self, usize)> {
        let mut fields = bytes.strip_prefix(&ENTRY_MAGIC)?;
        let crc_of_entry = fields.try_get_u32().ok()?;
        let generation = fields.try_get_u64().ok()?;

        let kind = match fields.try_get_u8().ok()? {
            0 => Kind::Data,
            1 => Kind::Invalidation,
            _ => return None,
        };

        let position = fields.try_get_u64().ok()?;
        let len_bytes = fields.try_get_u32().ok()?;

        let crc = fields.try_get_u32().ok()?;
        let path_bytes = usize::from(fields.try_get_u16().ok()?);
        let size = FIXED_BYTES + path_bytes;
        if crc_of_entry != crc32c_append(salt, bytes.get(8..size)?) {
            return None;
        }

        let path = std::str::from_utf8(fields.get(..path_bytes)?).ok()?;
        let is_inside_log_dir =
            !path.is_empty() && Path::new(path).components().all(|part| matches!(part, Component::Normal(_)));
        is_inside_log_dir.then_some((Self { generation, kind, position, len_bytes, crc, path }, size))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SALT: u32 = 0x5a17;
    const ENTRY: Entry<'_> = Entry {
        generation: 7,
        kind: Kind::Data,
        position: 1 << 40,
        len_bytes: 3,
        crc: 0xdead_beef,
        path: "orders-0/00000000000000000000.log",
    };

    #[test]
    fn entry_round_trips_and_corruption_is_detected() {
        for entry in [ENTRY, Entry { kind: Kind::Invalidation, len_bytes: 0, ..ENTRY }] {
            let mut bytes = entry.to_bytes(SALT);
            let size = bytes.len();
            assert_eq!(size, FIXED_BYTES + entry.path.len());
            bytes.extend(b"what follows");
            assert_eq!(Entry::parse(&bytes, SALT), Some((entry, size)));
            assert_eq!(Entry::parse(&bytes, SALT + 1), None, "an entry with the wrong salt is rejected");
            for at in 0..size {
                assert_eq!(Entry::parse(&bytes[..at], SALT), None, "truncated at {at}");
                let mut corrupted = bytes.clone();
                corrupted[at] ^= 0x10;
                assert_eq!(Entry::parse(&corrupted, SALT), None, "corrupted at {at}");
            }
        }
    }

    #[test]
    fn path_outside_the_log_dir_is_rejected() {
        for path in ["../other/00000000000000000000.log", "/etc/passwd", "t-0/../../x"] {
            assert_eq!(Entry::parse(&Entry { path, ..ENTRY }.to_bytes(SALT), SALT), None, "{path}");
        }
    }

    #[test]
    fn layout_round_trips_and_corruption_is_detected() {
        let layout = Layout { areas: 4, area_bytes: 8 << 20, salt: SALT };
        let bytes = layout.to_bytes();
        assert_eq!(Layout::parse(&bytes), Some(layout));
        for at in 0..bytes.len() {
            let mut corrupted = bytes.clone();
            corrupted[at] ^= 1;
            assert_eq!(Layout::parse(&corrupted), None, "corrupted at {at}");
        }
        assert_eq!((layout.start(0), layout.start(2)), (4096, 4096 + (16 << 20)));
    }
}
