//! Reads the input of `produce` on its own thread, so that the command can handle Ctrl-C and report a failed record
//! while it waits for input.

use std::fmt;
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read, stdin};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio::sync::mpsc;

use crate::error::{Error, Exit, Result};

const BUFFER_BYTES: usize = 64 * 1024;
const QUEUED_CHUNKS_MAX: usize = 4;
/// The maximum size of an entry, far more than brokers accept. The limit keeps endless input without a delimiter from
/// filling the memory.
const ENTRY_BYTES_MAX: u64 = 256 << 20;

/// Where in the input a record came from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Location {
    /// Arguments and lines are numbered from 1.
    Argument(u64),
    Line(Arc<str>, u64),
    Whole(Arc<str>),
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Argument(number) => write!(f, "record {number}"),
            Self::Line(source, number) => write!(f, "line {number} of {source}"),
            Self::Whole(source) => f.write_str(source),
        }
    }
}

/// Consecutive entries of the input, each of which becomes a record. They share one buffer.
#[derive(Debug, Default)]
pub(super) struct Chunk {
    bytes: Vec<u8>,
    /// Each entry's location and its end in `bytes`.
    entries: Vec<(Location, usize)>,
}

impl Chunk {
    pub(super) fn entries(&self) -> impl Iterator<Item = (&Location, &[u8])> {
        let mut start = 0;
        self.entries
            .iter()
            .map(move |(location, end)| (location, &self.bytes[std::mem::replace(&mut start, *end)..*end]))
    }
}

#[derive(Debug)]
pub(super) struct Input {
    chunks: mpsc::Receiver<Result<Chunk>>,
    /// The total size of the input. `None` unless all sources are regular files.
    pub(super) size_bytes: Option<u64>,
}

impl Input {
    pub(super) fn from_arguments<'a>(values: impl Iterator<Item = &'a [u8]>) -> Self {
        let mut chunk = Chunk::default();
        for (value, number) in values.zip(1..) {
            chunk.bytes.extend_from_slice(value);
            chunk.entries.push((Location::Argument(number), chunk.bytes.len()));
        }

        let (sender, chunks) = mpsc::channel(1);
        sender.try_send(Ok(chunk)).expect("the channel is new");
        Self { chunks, size_bytes: None }
    }

    /// Reads the files in order; `-` is standard input. Without a `delimiter`, each file is one entry.
    ///
    /// # Errors
    /// A file does not exist. This is checked first, so that a mistyped name does not leave the work half done.
    pub(super) fn from_files(paths: Vec<PathBuf>, delimiter: Option<u8>) -> Result<Self> {
        let size_bytes = paths.iter().map(|path| size_of(path)).collect::<Result<Vec<_>>>()?.into_iter().sum();
        let (sender, chunks) = mpsc::channel(QUEUED_CHUNKS_MAX);
        let read = move || {
            let mut emit = |chunk| sender.blocking_send(Ok(chunk)).map_err(io::Error::other);
            for path in &paths {
                if let Err(error) = read_file(path, delimiter, &mut emit) {
                    // Ignore a send error, which only means that the command has stopped reading.
                    let _ = sender.blocking_send(Err(Error::file("read", Path::new(&*name_of(path)), &error)));
                    return;
                }
            }
        };

        match std::thread::Builder::new().name("ottla-input".to_owned()).spawn(read) {
            Ok(_) => Ok(Self { chunks, size_bytes }),
            Err(error) => Err(Error::new(Exit::Failure, "cannot start a thread").why(error)),
        }
    }

    /// Returns `None` at the end of the input. Cancel safe.
    pub(super) async fn next(&mut self) -> Result<Option<Chunk>> {
        self.chunks.recv().await.transpose()
    }
}

pub(super) fn is_stdin(path: &Path) -> bool {
    path.as_os_str() == "-"
}

fn name_of(path: &Path) -> Arc<str> {
    if is_stdin(path) { "standard input".into() } else { path.display().to_string().into() }
}

fn size_of(path: &Path) -> Result<Option<u64>> {
    if is_stdin(path) {
        return Ok(None);
    }
    let metadata = path.metadata().map_err(|error| Error::file("read", path, &error))?;
    Ok(metadata.is_file().then_some(metadata.len()))
}

fn read_file(path: &Path, delimiter: Option<u8>, emit: &mut dyn FnMut(Chunk) -> io::Result<()>) -> io::Result<()> {
    let source: Box<dyn Read> = if is_stdin(path) { Box::new(stdin()) } else { Box::new(File::open(path)?) };
    match delimiter {
        Some(delimiter) => split(source, &name_of(path), delimiter, emit),
        None => {
            let mut bytes = Vec::new();
            let size = check_size(source.take(ENTRY_BYTES_MAX).read_to_end(&mut bytes)?)?;
            emit(Chunk { bytes, entries: vec![(Location::Whole(name_of(path)), size)] })
        }
    }
}

fn split(
    source: impl Read,
    name: &Arc<str>,
    delimiter: u8,
    emit: &mut dyn FnMut(Chunk) -> io::Result<()>,
) -> io::Result<()> {
    let mut reader = BufReader::with_capacity(BUFFER_BYTES, source);
    let mut chunk = Chunk::default();
    let mut number = 0;
    while check_size(reader.by_ref().take(ENTRY_BYTES_MAX).read_until(delimiter, &mut chunk.bytes)?)? > 0 {
        chunk.bytes.pop_if(|last| *last == delimiter);
        number += 1;
        chunk.entries.push((Location::Line(Arc::clone(name), number), chunk.bytes.len()));

        // The next read may block, so first pass on the lines that have already been read.
        if !reader.buffer().contains(&delimiter) {
            emit(std::mem::take(&mut chunk))?;
        }
    }

    Ok(())
}

fn check_size(size: usize) -> io::Result<usize> {
    if size as u64 == ENTRY_BYTES_MAX { Err(io::Error::other("a record is larger than 256 MiB")) } else { Ok(size) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn complete_lines_are_passed_on_before_the_next_read() {
        let mut chunks: Vec<Vec<String>> = Vec::new();
        let mut emit = |chunk: Chunk| {
            chunks.push(chunk.entries().map(|(at, entry)| format!("{at}: {}", entry.escape_ascii())).collect());
            Ok(())
        };
        split(b"a\n\nb".chain(&b"\xff\nc"[..]), &"f".into(), b'\n', &mut emit).unwrap();
        let expected = [&["line 1 of f: a", "line 2 of f: "][..], &["line 3 of f: b\\xff"], &["line 4 of f: c"]];
        assert_eq!(chunks, expected);
    }
}
