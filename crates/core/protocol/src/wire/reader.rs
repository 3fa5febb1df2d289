//! Decodes primitive types from a frame.
//!
//! Every length is checked against the remaining input. Every allocation is charged to a memory budget, which by
//! default is derived from the frame's size.

use bytes::Bytes;

use super::{DecodeError, UnknownTags};
use crate::ids::Uuid;
use crate::records::Records;

type Result<T> = core::result::Result<T, DecodeError>;

/// The fixed part of every frame's budget, which covers small messages with many fields.
const BUDGET_BASE_BYTES: usize = 256 * 1024;
/// The budget granted per byte of the frame.
const BUDGET_FACTOR: usize = 16;
/// The cap on the budget granted by [`BUDGET_FACTOR`]. Arrays, strings and unknown tagged fields consume the budget.
/// Records and byte strings do not, because they are slices of the frame.
const MAX_SCALED_BUDGET_BYTES: usize = 64 * 1024 * 1024;

/// A cursor over one frame.
#[derive(Debug)]
pub struct Reader {
    bytes: Bytes,
    at: usize,
    budget: usize,
    left: usize,
}

impl Reader {
    /// Creates a reader with the default budget: `256 KiB + min(16 * frame size, 64 MiB)`.
    #[must_use]
    pub fn new(bytes: Bytes) -> Self {
        let budget = Self::default_budget(bytes.len());
        Self::with_budget(bytes, budget)
    }

    /// Returns the default memory budget for a frame of `size_bytes`.
    #[must_use]
    pub fn default_budget(size_bytes: usize) -> usize {
        BUDGET_BASE_BYTES + size_bytes.saturating_mul(BUDGET_FACTOR).min(MAX_SCALED_BUDGET_BYTES)
    }

    /// Creates a reader that allocates at most `budget` bytes.
    #[must_use]
    pub fn with_budget(bytes: Bytes, budget: usize) -> Self {
        Self { bytes, at: 0, budget, left: budget }
    }

    /// Returns the number of unread bytes.
    #[must_use]
    pub const fn remaining(&self) -> usize {
        self.bytes.len() - self.at
    }

    /// Returns the number of bytes read.
    #[must_use]
    pub const fn position(&self) -> usize {
        self.at
    }

    /// Checks that the whole frame has been read.
    ///
    /// # Errors
    /// [`DecodeError::Extra`] if there are trailing bytes.
    pub const fn finish(&self) -> Result<()> {
        if self.remaining() == 0 { Ok(()) } else { Err(DecodeError::Extra { at: self.at, extra: self.remaining() }) }
    }

    /// Charges `size` bytes to the budget.
    ///
    /// # Errors
    /// [`DecodeError::Budget`] if the budget is exceeded.
    pub const fn charge(&mut self, size: usize) -> Result<()> {
        match self.left.checked_sub(size) {
            Some(left) => {
                self.left = left;
                Ok(())
            }
            None => Err(DecodeError::Budget { budget: self.budget }),
        }
    }

    fn array_of<const N: usize>(&mut self) -> Result<[u8; N]> {
        let missing = N.saturating_sub(self.remaining());
        if missing > 0 {
            return Err(DecodeError::Truncated { at: self.at, missing });
        }

        let mut out = [0; N];
        if let Some(from) = self.bytes.get(self.at..self.at + N) {
            out.copy_from_slice(from);
        }

        self.at += N;
        Ok(out)
    }

    fn take(&mut self, size: usize) -> Result<Bytes> {
        if size > self.remaining() {
            return Err(DecodeError::Truncated { at: self.at, missing: size - self.remaining() });
        }

        let out = self.bytes.slice(self.at..self.at + size);
        self.at += size;
        Ok(out)
    }

    /// Checks a length or count against the remaining input. Every array element takes at least one byte.
    fn checked_length(&self, at: usize, length: i64) -> Result<usize> {
        let error = DecodeError::Length { at, length, remaining: self.remaining() };
        let size = usize::try_from(length).map_err(|_| error.clone())?;
        if size > self.remaining() { Err(error) } else { Ok(size) }
    }

    /// Reads an unsigned varint of at most 5 bytes.
    ///
    /// # Errors
    /// The varint is truncated or too long.
    pub fn unsigned_varint(&mut self) -> Result<u32> {
        let at = self.at;
        let mut value: u32 = 0;
        for shift in [0, 7, 14, 21, 28] {
            let [byte] = self.array_of()?;
            value |= u32::from(byte & 0x7f) << shift;
            if byte & 0x80 == 0 {
                return Ok(value);
            }
        }

        Err(DecodeError::Varint { at })
    }

    /// Reads the length of a string. Returns `None` for null.
    fn string_length(&mut self, flexible: bool) -> Result<Option<usize>> {
        let at = self.at;
        let length = if flexible { i64::from(self.unsigned_varint()?) - 1 } else { i64::from(self.i16()?) };
        match self.length(at, length)? {
            // Kafka's limit of 32,767 bytes applies to both compact and non-compact strings.
            Some(size) if i16::try_from(size).is_err() => Err(DecodeError::LongString { at, size }),
            size => Ok(size),
        }
    }

    /// Reads the length of bytes, records or an array. Returns `None` for null.
    fn long_length(&mut self, flexible: bool) -> Result<Option<usize>> {
        let at = self.at;
        let length = if flexible { i64::from(self.unsigned_varint()?) - 1 } else { i64::from(self.i32()?) };
        self.length(at, length)
    }

    /// Validates a length, and returns `None` for null. The protocol encodes null as -1, but any negative length is
    /// treated as null, as in Kafka.
    fn length(&self, at: usize, length: i64) -> Result<Option<usize>> {
        if length < 0 { Ok(None) } else { self.checked_length(at, length).map(Some) }
    }

    /// Reads `size` bytes as a string. Replaces invalid UTF-8 with U+FFFD, as Kafka does, because some clients send
    /// names in their system encoding.
    fn text(&mut self, size: usize) -> Result<String> {
        let at = self.at;
        self.charge(size)?;

        let bytes = self.take(size)?;
        if let Ok(text) = core::str::from_utf8(&bytes) {
            return Ok(text.to_owned());
        }

        let text = String::from_utf8_lossy(&bytes).into_owned();
        // A replacement character takes three bytes. Recheck the limit so that the string can be encoded again.
        if i16::try_from(text.len()).is_err() {
            return Err(DecodeError::LongString { at, size: text.len() });
        }

        self.charge(text.len().saturating_sub(size))?;
        Ok(text)
    }

    /// Reads a string.
    ///
    /// # Errors
    /// The string is null, truncated or too long, or exceeds the budget.
    pub fn string(&mut self, flexible: bool) -> Result<String> {
        let at = self.at;
        let size = self.string_length(flexible)?.ok_or(DecodeError::Null { at })?;
        self.text(size)
    }

    /// Reads a string, accepting null if `allowed`.
    ///
    /// # Errors
    /// See [`Self::string`].
    pub fn nullable_string(&mut self, flexible: bool, allowed: bool) -> Result<Option<String>> {
        let at = self.at;
        match self.string_length(flexible)? {
            Some(size) => self.text(size).map(Some),
            None => null(at, allowed),
        }
    }

    /// Reads a byte string without copying it.
    ///
    /// # Errors
    /// The value is null or truncated.
    pub fn bytes(&mut self, flexible: bool) -> Result<Bytes> {
        let at = self.at;
        let size = self.long_length(flexible)?.ok_or(DecodeError::Null { at })?;
        self.take(size)
    }

    /// Reads a byte string without copying it, accepting null if `allowed`.
    ///
    /// # Errors
    /// See [`Self::bytes`].
    pub fn nullable_bytes(&mut self, flexible: bool, allowed: bool) -> Result<Option<Bytes>> {
        let at = self.at;
        match self.long_length(flexible)? {
            Some(size) => self.take(size).map(Some),
            None => null(at, allowed),
        }
    }

    /// Reads record bytes without copying or parsing them.
    ///
    /// # Errors
    /// The value is truncated.
    pub fn records(&mut self, flexible: bool) -> Result<Option<Records>> {
        match self.long_length(flexible)? {
            Some(size) => Ok(Some(Records::Memory(self.take(size)?))),
            None => Ok(None),
        }
    }

    /// Reads an array.
    ///
    /// # Errors
    /// The array is null or truncated, exceeds the budget, or has an invalid element.
    pub fn array<T>(&mut self, flexible: bool, element: impl FnMut(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        let at = self.at;
        let count = self.long_length(flexible)?.ok_or(DecodeError::Null { at })?;
        self.elements(count, element)
    }

    /// Reads an array, accepting null if `allowed`.
    ///
    /// # Errors
    /// See [`Self::array`].
    pub fn nullable_array<T>(
        &mut self,
        flexible: bool,
        allowed: bool,
        element: impl FnMut(&mut Self) -> Result<T>,
    ) -> Result<Option<Vec<T>>> {
        let at = self.at;
        match self.long_length(flexible)? {
            Some(count) => self.elements(count, element).map(Some),
            None => null(at, allowed),
        }
    }

    fn elements<T>(&mut self, count: usize, mut element: impl FnMut(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        self.charge(count.saturating_mul(size_of::<T>()))?;
        let mut out = Vec::with_capacity(count);
        for _ in 0..count {
            out.push(element(self)?);
        }
        Ok(out)
    }

    /// Reads a struct preceded by a presence byte, accepting null if `allowed`.
    ///
    /// # Errors
    /// The struct is invalid, or is null when not allowed.
    pub fn nullable_struct<T>(
        &mut self,
        allowed: bool,
        read: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<Option<T>> {
        let at = self.at;
        if self.i8()? < 0 { null(at, allowed) } else { read(self).map(Some) }
    }

    /// Reads a nullable struct inside a tagged field, where the presence marker is a varint and 0 means null.
    ///
    /// # Errors
    /// The struct is invalid, or is null when not allowed.
    pub fn nullable_tagged_struct<T>(
        &mut self,
        allowed: bool,
        read: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<Option<T>> {
        let at = self.at;
        if self.unsigned_varint()? == 0 { null(at, allowed) } else { read(self).map(Some) }
    }

    /// Reads the tagged fields at the end of a struct. `known` is called with each tag. If it recognizes the tag, it
    /// must read the field and return true. All other fields are stored in `unknown`.
    ///
    /// The declared size of a recognized field is ignored, as in Kafka.
    ///
    /// # Errors
    /// A field is truncated, the unknown fields exceed the budget, or `known` returns an error.
    pub fn tagged_fields(
        &mut self,
        unknown: &mut UnknownTags,
        mut known: impl FnMut(&mut Self, u32) -> Result<bool>,
    ) -> Result<()> {
        self.read_tagged_fields(unknown, &mut known)
    }

    /// Implements `tagged_fields`. It is not generic, so it is compiled once instead of once per message.
    fn read_tagged_fields(
        &mut self,
        unknown: &mut UnknownTags,
        known: &mut dyn FnMut(&mut Self, u32) -> Result<bool>,
    ) -> Result<()> {
        let at = self.at;
        let count = self.unsigned_varint()?;
        self.checked_length(at, i64::from(count))?;

        for _ in 0..count {
            let tag = self.unsigned_varint()?;
            let at = self.at;
            let size = i64::from(self.unsigned_varint()?);
            if !known(self, tag)? {
                let size = self.checked_length(at, size)?;
                self.charge(UnknownTags::COST_BYTES)?;
                let data = self.take(size)?;
                unknown.push(tag, data);
            }
        }

        Ok(())
    }

    /// Reads the tagged fields of a struct that defines none.
    ///
    /// # Errors
    /// See [`Self::tagged_fields`].
    pub fn unknown_tags(&mut self, unknown: &mut UnknownTags) -> Result<()> {
        self.tagged_fields(unknown, |_, _| Ok(false))
    }

    /// Reads a boolean. Any non-zero byte is true.
    ///
    /// # Errors
    /// The input is truncated.
    pub fn bool(&mut self) -> Result<bool> {
        Ok(self.i8()? != 0)
    }

    /// Reads a 16-byte UUID.
    ///
    /// # Errors
    /// The input is truncated.
    pub fn uuid(&mut self) -> Result<Uuid> {
        self.array_of().map(Uuid::from_bytes)
    }
}

macro_rules! numbers {
    ($($name:ident),*) => {
        impl Reader {
            $(
                /// Reads a big-endian number.
                ///
                /// # Errors
                /// The input is truncated.
                pub fn $name(&mut self) -> Result<$name> {
                    self.array_of().map($name::from_be_bytes)
                }
            )*
        }
    };
}
numbers!(i8, i16, u16, i32, u32, i64, f64);

const fn null<T>(at: usize, allowed: bool) -> Result<Option<T>> {
    if allowed { Ok(None) } else { Err(DecodeError::Null { at }) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::{Chunk, Writer};

    fn reader(bytes: &'static [u8]) -> Reader {
        Reader::new(Bytes::from_static(bytes))
    }

    #[test]
    fn oversized_length_is_rejected_before_allocating() {
        let mut r = reader(b"\x7f\xff\xff\xff\0\0");
        assert_eq!(
            r.array(false, Reader::i8),
            Err(DecodeError::Length { at: 0, length: i64::from(i32::MAX), remaining: 2 })
        );
        let mut r = reader(b"\xff\xff\xff\xff\x0f");
        assert_eq!(r.string(true), Err(DecodeError::Length { at: 0, length: i64::from(u32::MAX) - 1, remaining: 0 }));
    }

    #[test]
    fn a_string_is_read_if_and_only_if_it_could_be_written() {
        for (size, flexible) in [(32_767, false), (32_767, true), (32_768, true), (100_000, true)] {
            let text = "a".repeat(size);
            let can_be_written = Writer::new().string(flexible, &text).is_ok();
            assert_eq!(can_be_written, size <= 32_767);
            // An oversized string cannot be written, so forge it as a byte string.
            let mut writer = Writer::new();
            if can_be_written {
                writer.string(flexible, &text).unwrap();
            } else {
                writer.bytes(flexible, &Bytes::from(text.clone())).unwrap();
            }
            let chunks = writer.into_chunks().into_iter().map(|chunk| match chunk {
                Chunk::Memory(bytes) => bytes,
                Chunk::External(_) => panic!("all chunks are in memory"),
            });
            let read = Reader::new(chunks.collect::<Vec<_>>().concat().into()).string(flexible);
            assert_eq!(read, if can_be_written { Ok(text) } else { Err(DecodeError::LongString { at: 0, size }) });
        }
    }

    #[test]
    fn every_negative_length_is_null() {
        for length in [-1, -2, i32::MIN] {
            let mut r = Reader::new(Bytes::copy_from_slice(&length.to_be_bytes()));
            assert_eq!(r.nullable_array(false, true, Reader::i8), Ok(None), "{length}");
        }
        assert_eq!(reader(b"\xff\xfb").nullable_string(false, true), Ok(None));
        assert_eq!(reader(b"\xff\xfb").string(false), Err(DecodeError::Null { at: 0 }));
    }

    #[test]
    fn invalid_utf8_is_replaced_within_the_length_limit() {
        assert_eq!(reader(b"\0\x04caf\xe9").string(false), Ok("caf\u{fffd}".to_owned()));
        let latin1 = |count: i16| {
            let bytes = [&count.to_be_bytes()[..], &vec![0xe9; count.unsigned_abs().into()]].concat();
            Reader::new(bytes.into()).string(false).map(|text| text.len())
        };
        assert_eq!(latin1(10_922), Ok(32_766));
        assert_eq!(latin1(10_923), Err(DecodeError::LongString { at: 2, size: 32_769 }));
        let mut r = Reader::with_budget(Bytes::from_static(b"\0\x02\xe9\xe9"), 5);
        assert_eq!(r.string(false), Err(DecodeError::Budget { budget: 5 }));
    }

    #[test]
    fn an_array_of_large_elements_is_charged_to_the_budget() {
        let mut r = Reader::with_budget(Bytes::from(vec![0; 1004]), 1000);
        r.at = 4;
        assert_eq!(r.elements(1000, Reader::bool).map(|v| v.len()), Ok(1000));
        let mut r = Reader::with_budget(Bytes::from(vec![0; 1004]), 1000);
        assert_eq!(r.elements(1000, Reader::i16), Err(DecodeError::Budget { budget: 1000 }));
    }

    #[test]
    fn varints_are_limited_to_five_bytes() {
        assert_eq!(reader(b"\x80\x80\x80\x80\x80\x01").unsigned_varint(), Err(DecodeError::Varint { at: 0 }));
        assert_eq!(reader(b"\xac\x02").unsigned_varint(), Ok(300));
        assert_eq!(reader(b"\x80").unsigned_varint(), Err(DecodeError::Truncated { at: 1, missing: 1 }));
    }

    #[test]
    fn known_tags_ignore_declared_size_and_unknown_tags_are_preserved() {
        for bytes in [b"\x02\x00\x01\x07\x05\x02ab", b"\x02\x00\x00\x07\x05\x02ab", b"\x02\x00\x7f\x07\x05\x02ab"] {
            let mut r = reader(bytes);
            let mut unknown = UnknownTags::NONE;
            let mut seen = 0;
            let read = r.tagged_fields(&mut unknown, |r, tag| {
                if tag == 0 {
                    seen = r.i8()?;
                }
                Ok(tag == 0)
            });
            assert_eq!((read, seen), (Ok(()), 7));
            assert_eq!(unknown.iter().collect::<Vec<_>>(), [(5, &Bytes::from_static(b"ab"))]);
        }
        let read = reader(b"\x01\x05\x03ab").tagged_fields(&mut UnknownTags::default(), |_, _| Ok(false));
        assert_eq!(read, Err(DecodeError::Length { at: 2, length: 3, remaining: 2 }));
    }
}
