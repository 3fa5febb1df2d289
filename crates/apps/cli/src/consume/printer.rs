//! Writes records to standard output.

use std::io::{self, ErrorKind};

use ottla_client::ConsumerRecord;
use ottla_operations::records::{Decoded, HeaderFormats, json};
use ottla_operations::registry::Field;
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::template::Template;
use crate::error::{Error, Result};
use crate::output;

/// The buffer is flushed when it reaches this size, even if more records are available.
const BUFFER_BYTES: usize = 64 * 1024;

#[derive(Debug)]
pub(super) enum RecordFormat {
    Template(Template),
    Json,
}

#[derive(Debug)]
pub(super) struct Printer {
    format: RecordFormat,
    buffer: Vec<u8>,
    /// The first write error. After such an error, the output lacks records, so every later flush fails too.
    failure: Option<Error>,
}

impl Printer {
    pub(super) const fn new(format: RecordFormat) -> Self {
        Self { format, buffer: Vec::new(), failure: None }
    }

    /// Returns the fields whose decoded form is printed.
    pub(super) fn text_fields(&self) -> Vec<Field> {
        match &self.format {
            RecordFormat::Template(template) => template.text_fields(),
            RecordFormat::Json => Field::ALL.to_vec(),
        }
    }

    /// Buffers a record. It counts as printed only after a successful flush.
    pub(super) fn push(
        &mut self,
        record: &ConsumerRecord,
        delivery_count: Option<u16>,
        decoded: &Decoded,
        headers: &HeaderFormats,
    ) -> Result<()> {
        match &self.format {
            RecordFormat::Template(template) => template.write(record, decoded, headers, &mut self.buffer),
            RecordFormat::Json => json::write_delivery(record, delivery_count, decoded, &mut self.buffer),
        }
        if self.buffer.len() >= BUFFER_BYTES { self.flush() } else { Ok(()) }
    }

    pub(super) const fn is_flushed(&self) -> bool {
        self.buffer.is_empty()
    }

    /// Succeeds only if all records so far have been written.
    pub(super) fn flush(&mut self) -> Result<()> {
        if self.failure.is_none() && !self.buffer.is_empty() {
            self.failure = output::write_bytes(&self.buffer).err();
            self.buffer.clear();
        }
        self.failure.clone().map_or(Ok(()), Err)
    }

    /// Fails if the reader of a pipe has exited. This check is needed on an idle topic, where no write would detect the
    /// closed pipe.
    pub(super) fn check_reader(&mut self) -> Result<()> {
        let stdout = io::stdout();
        let mut fds = [PollFd::new(&stdout, PollFlags::OUT)];
        let is_polled = poll(&mut fds, Some(&Timespec::default())).is_ok();
        if is_polled && fds[0].revents().intersects(PollFlags::ERR | PollFlags::HUP) {
            self.failure.get_or_insert_with(|| Error::output(ErrorKind::BrokenPipe.into()));
        }
        self.flush()
    }
}
