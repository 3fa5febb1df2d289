//! Record batch bytes, either in memory or in a file.

use std::any::Any;
use std::fmt;
use std::sync::Arc;

use bytes::Bytes;

/// Record bytes that are not in memory, such as a range of a segment file. The driver is responsible for sending them.
pub trait Payload: Any + fmt::Debug + Send + Sync {
    /// Returns the size of the payload.
    fn size_bytes(&self) -> u32;

    /// Allows the driver to downcast to the concrete type.
    fn as_any(&self) -> &dyn Any;
}

/// Zero or more consecutive record batches. In a decoded message they are not validated, and the last may be truncated.
#[derive(Clone)]
pub enum Records {
    /// Batches in memory. In a decoded request, this is a slice of the request's buffer.
    Memory(Bytes),
    /// Batches that are not in memory, for example a file range to be sent with `sendfile`.
    External(Arc<dyn Payload>),
}

impl Records {
    /// No batches.
    pub const EMPTY: Self = Self::Memory(Bytes::new());

    /// Returns the total size of the batches.
    #[must_use]
    pub fn size_bytes(&self) -> usize {
        match self {
            Self::Memory(bytes) => bytes.len(),
            Self::External(payload) => payload.size_bytes() as usize,
        }
    }

    /// The bytes, if they are in memory.
    #[must_use]
    pub const fn in_memory(&self) -> Option<&Bytes> {
        match self {
            Self::Memory(bytes) => Some(bytes),
            Self::External(_) => None,
        }
    }
}

impl From<Bytes> for Records {
    fn from(bytes: Bytes) -> Self {
        Self::Memory(bytes)
    }
}

impl fmt::Debug for Records {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Memory(bytes) => write!(f, "Records({} bytes)", bytes.len()),
            Self::External(payload) => write!(f, "Records({payload:?})"),
        }
    }
}

/// In-memory records compare by content, and external payloads by identity.
impl PartialEq for Records {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Memory(a), Self::Memory(b)) => a == b,
            (Self::External(a), Self::External(b)) => Arc::ptr_eq(a, b),
            (Self::Memory(_), Self::External(_)) | (Self::External(_), Self::Memory(_)) => false,
        }
    }
}
impl Eq for Records {}
