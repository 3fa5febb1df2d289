//! Encodes primitive types. Large byte strings and records become separate chunks instead of being copied.

use std::sync::Arc;

use bytes::Bytes;

use super::EncodeError;
use crate::ids::Uuid;
use crate::records::{Payload, Records};

type Result<T> = core::result::Result<T, EncodeError>;

/// Byte strings at least this long are shared instead of copied.
const MIN_SHARED_BYTES: usize = 4096;
/// The size of a frame's length prefix.
const LENGTH_BYTES: usize = 4;
/// Large enough for most responses to be encoded without reallocating.
const INITIAL_FRAME_CAPACITY: usize = 256;

/// A contiguous part of an encoded message.
#[derive(Debug, Clone)]
pub enum Chunk {
    /// Bytes in memory.
    Memory(Bytes),
    /// A payload outside memory, such as a file range.
    External(Arc<dyn Payload>),
}

impl Chunk {
    /// Returns the size of the chunk.
    #[must_use]
    pub fn size_bytes(&self) -> usize {
        match self {
            Self::Memory(bytes) => bytes.len(),
            Self::External(payload) => payload.size_bytes() as usize,
        }
    }
}

/// Accumulates an encoded message.
#[derive(Debug, Default)]
pub struct Writer {
    /// All bytes that are not in `shared`.
    buffer: Vec<u8>,
    /// The uncopied chunks, each with its position in `buffer`.
    shared: Vec<(usize, Chunk)>,
}

macro_rules! numbers {
    ($($name:ident),*) => {
        $(
            /// Writes a big-endian number.
            pub fn $name(&mut self, value: $name) {
                self.raw(&value.to_be_bytes());
            }
        )*
    };
}

impl Writer {
    /// Creates an empty writer.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates an empty writer that does not reallocate for its first `capacity_bytes`.
    pub(crate) fn with_capacity(capacity_bytes: usize) -> Self {
        Self { buffer: Vec::with_capacity(capacity_bytes), shared: Vec::new() }
    }

    /// Creates a writer with space for a length prefix, which [`Self::into_frame`] fills in.
    #[must_use]
    pub fn frame() -> Self {
        let mut writer = Self::with_capacity(INITIAL_FRAME_CAPACITY);
        writer.i32(0);
        writer
    }

    /// Fills in the length prefix reserved by [`Self::frame`] and returns the frame's chunks.
    ///
    /// # Errors
    /// The frame is larger than 2 GiB.
    pub fn into_frame(mut self) -> Result<Vec<Chunk>> {
        let size_bytes = self.size_bytes().saturating_sub(LENGTH_BYTES);
        let length = i32::try_from(size_bytes).map_err(|_| EncodeError::TooLong { size_bytes })?;
        if let Some(start) = self.buffer.first_chunk_mut::<LENGTH_BYTES>() {
            *start = length.to_be_bytes();
        }
        Ok(self.into_chunks())
    }

    /// Returns the output as chunks.
    #[must_use]
    pub fn into_chunks(self) -> Vec<Chunk> {
        let mut rest = Bytes::from(self.buffer);
        let mut chunks = Vec::with_capacity(2 * self.shared.len() + 1);
        let mut consumed = 0;
        for (at, chunk) in self.shared {
            if at > consumed {
                chunks.push(Chunk::Memory(rest.split_to(at - consumed)));
                consumed = at;
            }
            chunks.push(chunk);
        }

        if !rest.is_empty() {
            chunks.push(Chunk::Memory(rest));
        }

        chunks
    }

    /// Returns the output as one buffer. External payloads are omitted: use [`Self::into_chunks`] to keep them.
    #[must_use]
    pub fn into_bytes(self) -> Bytes {
        self.into_vec().into()
    }

    /// Like [`Self::into_bytes`], for output that is only copied, and so need not be shareable.
    #[must_use]
    pub fn into_vec(self) -> Vec<u8> {
        if self.shared.is_empty() {
            return self.buffer;
        }

        let mut out = Vec::with_capacity(self.size_bytes());
        for chunk in &self.into_chunks() {
            if let Chunk::Memory(bytes) = chunk {
                out.extend_from_slice(bytes);
            }
        }

        out
    }

    /// Returns the number of bytes written.
    #[must_use]
    pub fn size_bytes(&self) -> usize {
        self.buffer.len() + self.shared.iter().map(|(_, chunk)| chunk.size_bytes()).sum::<usize>()
    }

    fn push_shared(&mut self, chunk: Chunk) {
        self.shared.push((self.buffer.len(), chunk));
    }

    /// Writes bytes without a length prefix.
    pub fn raw(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// Writes bytes without a length prefix, sharing large buffers instead of copying them.
    fn share(&mut self, bytes: &Bytes) {
        if bytes.len() < MIN_SHARED_BYTES {
            self.raw(bytes);
        } else {
            self.push_shared(Chunk::Memory(bytes.clone()));
        }
    }

    numbers!(i8, i16, u16, i32, u32, i64, f64);

    /// Writes a boolean as 0 or 1.
    pub fn bool(&mut self, value: bool) {
        self.i8(i8::from(value));
    }

    /// Writes a 16-byte UUID.
    pub fn uuid(&mut self, value: Uuid) {
        self.raw(&value.to_bytes());
    }

    /// Writes an unsigned varint.
    pub fn unsigned_varint(&mut self, mut value: u32) {
        while value >= 0x80 {
            self.buffer.push(0x80 | u8::try_from(value & 0x7f).unwrap_or(0));
            value >>= 7;
        }
        self.buffer.push(u8::try_from(value).unwrap_or(0));
    }

    fn string_length(&mut self, flexible: bool, size: usize) -> Result<()> {
        // Kafka's limit of 32,767 bytes applies to both compact and non-compact strings.
        let short = i16::try_from(size).map_err(|_| EncodeError::TooLong { size_bytes: size })?;
        if flexible {
            return self.compact_length(size);
        }

        self.i16(short);
        Ok(())
    }

    fn long_length(&mut self, flexible: bool, size: usize) -> Result<()> {
        if flexible {
            return self.compact_length(size);
        }
        self.i32(i32::try_from(size).map_err(|_| EncodeError::TooLong { size_bytes: size })?);
        Ok(())
    }

    fn compact_length(&mut self, size: usize) -> Result<()> {
        let length = i32::try_from(size).map_err(|_| EncodeError::TooLong { size_bytes: size })?;
        self.unsigned_varint(length.unsigned_abs() + 1);
        Ok(())
    }

    fn long_null(&mut self, flexible: bool, allowed: bool) -> Result<()> {
        if !allowed {
            return Err(EncodeError::Null);
        }

        if flexible {
            self.unsigned_varint(0)
        } else {
            self.i32(-1)
        }

        Ok(())
    }

    /// Writes a string.
    ///
    /// # Errors
    /// The string is longer than 32,767 bytes.
    pub fn string(&mut self, flexible: bool, value: &str) -> Result<()> {
        self.string_length(flexible, value.len())?;
        self.raw(value.as_bytes());
        Ok(())
    }

    /// Writes a nullable string. `None` is accepted only if `allowed` is true.
    ///
    /// # Errors
    /// The string is too long, or is null when not allowed.
    pub fn nullable_string(&mut self, flexible: bool, allowed: bool, value: Option<&str>) -> Result<()> {
        match value {
            Some(value) => self.string(flexible, value)?,
            None if !allowed => return Err(EncodeError::Null),
            None if flexible => self.unsigned_varint(0),
            None => self.i16(-1),
        }
        Ok(())
    }

    /// Writes a byte string.
    ///
    /// # Errors
    /// The value is larger than 2 GiB.
    pub fn bytes(&mut self, flexible: bool, value: &Bytes) -> Result<()> {
        self.long_length(flexible, value.len())?;
        self.share(value);
        Ok(())
    }

    /// Writes a nullable byte string. `None` is accepted only if `allowed` is true.
    ///
    /// # Errors
    /// The value is too long, or is null when not allowed.
    pub fn nullable_bytes(&mut self, flexible: bool, allowed: bool, value: Option<&Bytes>) -> Result<()> {
        match value {
            Some(value) => self.bytes(flexible, value),
            None => self.long_null(flexible, allowed),
        }
    }

    /// Writes records. Large or external records are not copied.
    ///
    /// # Errors
    /// The records are larger than 2 GiB.
    pub fn records(&mut self, flexible: bool, value: Option<&Records>) -> Result<()> {
        match value {
            Some(Records::Memory(bytes)) => self.bytes(flexible, bytes),
            Some(Records::External(payload)) => {
                self.long_length(flexible, payload.size_bytes() as usize)?;
                self.push_shared(Chunk::External(Arc::clone(payload)));
                Ok(())
            }
            None => self.long_null(flexible, true),
        }
    }

    /// Writes an array.
    ///
    /// # Errors
    /// `element` fails, or the array is too long.
    pub fn array<T>(
        &mut self,
        flexible: bool,
        items: &[T],
        mut element: impl FnMut(&mut Self, &T) -> Result<()>,
    ) -> Result<()> {
        self.long_length(flexible, items.len())?;
        items.iter().try_for_each(|item| element(self, item))
    }

    /// Writes a nullable array. `None` is accepted only if `allowed` is true.
    ///
    /// # Errors
    /// `element` fails, the array is too long, or it is null when not allowed.
    pub fn nullable_array<T>(
        &mut self,
        flexible: bool,
        allowed: bool,
        items: Option<&[T]>,
        element: impl FnMut(&mut Self, &T) -> Result<()>,
    ) -> Result<()> {
        match items {
            Some(items) => self.array(flexible, items, element),
            None => self.long_null(flexible, allowed),
        }
    }

    /// Writes a nullable struct, preceded by a presence byte. `None` is accepted only if `allowed` is true.
    ///
    /// # Errors
    /// `write` fails, or the struct is null when not allowed.
    pub fn nullable_struct<T>(
        &mut self,
        allowed: bool,
        value: Option<&T>,
        write: impl FnOnce(&mut Self, &T) -> Result<()>,
    ) -> Result<()> {
        match value {
            Some(value) => {
                self.i8(1);
                write(self, value)
            }
            None if allowed => {
                self.i8(-1);
                Ok(())
            }
            None => Err(EncodeError::Null),
        }
    }
}
