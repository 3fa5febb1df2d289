//! A range of a segment file, for zero-copy transfer.

use std::any::Any;
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use ottla_protocol::records::{Payload, Records};

use crate::open_files::SharedHandle;
use crate::{DiskFile, OpenFiles};

/// Whole record batches in a file. The handle keeps them readable even if the file is deleted.
#[derive(Debug, Clone)]
pub struct FileSlice {
    /// The file. [`DiskFile::descriptor`] provides the descriptor for `sendfile`.
    pub file: Arc<dyn DiskFile>,
    /// The file position of the first byte.
    pub position: u64,
    /// The length in bytes.
    pub len_bytes: u32,
}

impl FileSlice {
    /// Reads the slice into memory.
    ///
    /// # Errors
    /// `UnexpectedEof` if the file has been truncated, or any I/O error.
    pub fn read_into_memory(&self) -> io::Result<Bytes> {
        let mut buffer = vec![0; self.len_bytes as usize];
        self.file.read_exact_at(self.position, &mut buffer)?;
        Ok(Bytes::from(buffer))
    }

    /// Converts the slice into records: a file range if the file supports `sendfile` and the open file limit allows
    /// keeping it open, otherwise a copy in memory.
    pub(crate) fn into_records(self, open_files: &OpenFiles, handle: &SharedHandle) -> io::Result<Records> {
        if self.len_bytes == 0 {
            Ok(Records::EMPTY)
        } else if self.file.descriptor(0..0).is_some()
            && let Some(file) = open_files.retain_shared(&self.file, handle)
        {
            Ok(Records::External(Arc::new(Self { file, ..self })))
        } else {
            Ok(Records::Memory(self.read_into_memory()?))
        }
    }
}

impl Payload for FileSlice {
    fn size_bytes(&self) -> u32 {
        self.len_bytes
    }

    fn as_any(&self) -> &dyn Any {
        self
    }
}
